"""Answers of a node of a pair to operators."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from cluster.rpc.errors import unary
from cluster.rpc.v1 import replicas_pb2 as pb
from cluster.rpc.v1 import replicas_pb2_grpc
from fusion.errors import Refused
from fusion.policy.active_standby import PairRole, Term

NO_STANDBY = "there is no standby to take over"


class NodeService(replicas_pb2_grpc.VrmNodeServicer):
    """Service by which operators read the role of a node, and request a planned switchover.

    It is served under the name of the node, so it also answers on a standby, where no role runs. A
    client calls ``GetRole`` on both nodes, then ``GiveRole`` on the active one, and then
    ``GetRole`` until the other one serves.

    ``describe`` returns the role of the node, ``release`` begins a planned switchover.

    ``ask_other`` returns the role of the other node, with the answer of the witness to it if
    wanted, and ``ask_witness`` the present term; both return ``None`` without an answer.
    """

    def __init__(
        self,
        describe: Callable[[], pb.NodeRole],
        release: Callable[[], bool],
        ask_other: Callable[[bool], Awaitable[pb.NodeRole | None]],
        ask_witness: Callable[[], Awaitable[Term | None]],
    ) -> None:
        self._describe = describe
        self._release = release
        self._ask_other = ask_other
        self._ask_witness = ask_witness

    @unary
    async def GetRole(self, request: pb.GetRoleRequest) -> pb.NodeRole:
        # A node with a failed disk could not store what follows from the answer.
        asks = request.ask_witness and not self._describe().disk_error
        term = await self._ask_witness() if asks else None
        role = self._describe()
        if term is not None:
            role.witness.CopyFrom(pb.Term(**term._asdict()))
        return role

    @unary
    async def GiveRole(self, request: pb.GiveRoleRequest) -> pb.GiveRoleReply:
        """Release the role. That cannot be undone without the witness, so all is checked first."""
        term = request.term or self._describe().term
        other = await self._ask_other(True)
        own = self._describe()
        if own.term != term:
            raise Refused("the roles changed in the meantime")
        if own.role == "released":
            return pb.GiveRoleReply()
        if other is None or other.role != PairRole.STANDBY or other.term != term:
            raise Refused(NO_STANDBY)
        if other.disk_error:
            raise Refused(f"the standby cannot write to its disk ({other.disk_error})")
        if not other.HasField("witness"):
            raise Refused("the standby can't reach the witness, so it couldn't take over")
        if not self._release():
            raise Refused(NO_STANDBY)
        return pb.GiveRoleReply()
