"""Service for the copies that the other datacenter sends."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.rpc.errors import unary
from cluster.rpc.v1 import copies_pb2 as pb
from cluster.rpc.v1 import copies_pb2_grpc


@dataclass(eq=False)
class GroupCopiesService(copies_pb2_grpc.GroupCopiesServicer):
    """Receives copies, one request about a group at a time except for blocks."""

    copies: GroupCopies

    @unary
    async def CheckCopy(self, request: pb.BeginCopyRequest) -> pb.CheckCopyReply:
        self.copies.incoming.check(request)
        return pb.CheckCopyReply()

    @unary
    async def BeginCopy(self, request: pb.BeginCopyRequest) -> pb.BeginCopyReply:
        async with self.copies.log.turns[request.group]:
            self.copies.core.hooks.check_copy(request.group, request.turn)
            return await self.copies.incoming.begin(request)

    @unary
    async def WriteCopy(self, request: pb.WriteCopyRequest) -> pb.WriteCopyReply:
        await self.copies.incoming.write(request)
        return pb.WriteCopyReply()

    @unary
    async def CompleteCopy(self, request: pb.CompleteCopyRequest) -> pb.CompleteCopyReply:
        async with self.copies.log.turns[request.group]:
            await self.copies.incoming.complete(request)
        return pb.CompleteCopyReply()
