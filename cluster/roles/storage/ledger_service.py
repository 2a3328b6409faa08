"""gRPC service of an array that finds the entries of clients on its volumes."""

from __future__ import annotations

from collections import defaultdict

from cluster.roles.storage.controller import Controller
from cluster.roles.storage.gate import VolumeGate
from cluster.rpc.errors import unary
from cluster.rpc.v1 import stored_ledgers_pb2 as pb
from cluster.rpc.v1.stored_ledgers_pb2_grpc import StoredLedgersServicer
from fusion.base.volume_id import VolumeId
from fusion.storage.pool_spec import Condition
from fusion.storage.stored_ledgers import entries_by_client


class LedgerService(StoredLedgersServicer):
    """Reads past locks, queue and counters, since a measurement must not affect the guests."""

    def __init__(self, controller: Controller, gate: VolumeGate) -> None:
        self._controller = controller
        self._keeper = gate.keeper

    @unary
    async def FindLedgers(self, request: pb.FindLedgersRequest) -> pb.FindLedgersReply:
        volumes = self._controller.volumes
        wanted_anywhere = {client.name for client in request.clients if not client.vm_number}
        wanted_on = defaultdict[VolumeId, set[str]](set)
        for client in request.clients:
            for vm_number in client.vm_number:
                for volume in volumes.attached_to(vm_number).values():
                    wanted_on[volume.id].add(client.name)

        unserved = self._keeper.unserved if self._keeper is not None else {}
        reply = pb.FindLedgersReply()
        for volume in volumes.all():
            if not wanted_anywhere and volume.id not in wanted_on:
                continue
            condition = unserved.get(volume.id, Condition.HEALTHY)
            for name, entries in entries_by_client(self._controller.pieces(volume)).items():
                if name in wanted_anywhere or name in wanted_on[volume.id]:
                    first, last = entries.runs
                    reply.ledgers.add(client=name, condition=condition, first=first, last=last)
        return reply
