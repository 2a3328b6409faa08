"""gRPC service of the VRM for guest clusters."""

from __future__ import annotations

import grpc

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.guest_clusters.watch import ClusterWatch, Condition
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.errors import NO_ANSWER, error_of, unary
from cluster.rpc.v1 import guest_clusters_pb2 as pb
from cluster.rpc.v1.guest_clusters_pb2_grpc import ClusterMembersStub, GuestClustersServicer
from cluster.runtime.network import Stubs
from fusion.availability.guest_clusters.condition import UNKNOWN
from fusion.availability.guest_clusters.roles import Role
from fusion.availability.guest_clusters.spec import GuestClusterSpec
from fusion.base.names import narrowed, suggestion
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import FusionError, NotFound, Refused

#: Time limit of a planned takeover.
SWITCH_S = 3.0


class GuestClustersService(GuestClustersServicer):
    """Answers from what members report; the volume decides who is active, and not the VRM."""

    def __init__(self, core: Core, watch: ClusterWatch, hosts: Stubs[ClusterMembersStub]) -> None:
        self._core = core
        self._watch = watch
        self._hosts = hosts

    @unary
    async def ListGuestClusters(
        self, request: pb.ListGuestClustersRequest
    ) -> pb.ListGuestClustersReply:
        found = await self._watch.read([*narrowed(self._watch.clusters, request.only).values()])
        return pb.ListGuestClustersReply(guest_clusters=map(_message, found))

    def last_seen(self, only: str = "") -> pb.ListGuestClustersReply:
        """Return the guest clusters as members have reported last, without asking them."""
        watch = self._watch
        found = (
            watch.last.get(name) or Condition(each, dict.fromkeys(each.vms, UNKNOWN), {}, 0)
            for name, each in narrowed(watch.clusters, only).items()
        )
        return pb.ListGuestClustersReply(guest_clusters=map(_message, found))

    @unary
    async def SwitchGuestCluster(self, request: pb.SwitchGuestClusterRequest) -> pb.GuestCluster:
        cluster = self._find(request.name)
        [before] = await self._watch.read([cluster])
        name = _successor(before, request.to)
        vm = self._core.inventory.vm_named(name)
        if vm is None or not before.hosts.get(name):
            raise Refused(
                f"{name} is not on any host; 'fusion guest-cluster list' shows the members"
            )
        order = pb.TakeOverMemberRequest(vm_number=vm.number, takeovers=before.takeovers)
        try:
            await self._hosts[before.hosts[name]].TakeOver(order, timeout=SWITCH_S)
        except grpc.aio.AioRpcError as failure:
            if failure.code() not in NO_ANSWER:
                raise error_of(failure, f"host {before.hosts[name]}") from None
            raise FusionError(
                f"{name} has not confirmed that it took over; 'fusion guest-cluster list' shows "
                "which member is active"
            ) from None
        text = f"guest cluster {cluster.name} was switched to {name}"
        self._core.events.emit_about(vm, Severity.INFO, "guest-cluster.switch", text)
        [after] = await self._watch.read([cluster])
        return _message(after)

    def _find(self, name: str) -> GuestClusterSpec:
        known = self._watch.clusters
        if name not in known:
            hint = suggestion(name, known, "'fusion guest-cluster list' shows all guest clusters")
            raise NotFound(f"guest cluster {name!r} not found; {hint}")
        return known[name]


def _successor(condition: Condition, wanted: str) -> str:
    """Return the standby that is to take over: ``wanted``, or the next one after the active."""
    cluster, standbys = condition.cluster, condition.having(Role.STANDBY)
    if wanted and wanted not in cluster.vms:
        members = ", ".join(cluster.vms)
        raise NotFound(f"member {wanted!r} not found in {cluster.name}; available: {members}")
    if cluster.together:
        raise Refused(
            blocked_by(
                ObstacleKind.SETTING,
                f"all members of {cluster.name} are active, so there is no standby",
            )
        )
    if wanted and wanted not in standbys:
        raise Refused(f"{wanted} is {condition.roles[wanted]}, and only a standby can take over")
    if not standbys:
        raise Refused(
            f"guest cluster {cluster.name} currently has no standby; start a member, or wait"
        )
    last = max(map(cluster.vms.index, condition.having(Role.ACTIVE)), default=-1)
    return wanted or next((vm for vm in standbys if cluster.vms.index(vm) > last), standbys[0])


def _message(condition: Condition) -> pb.GuestCluster:
    cluster = condition.cluster
    return pb.GuestCluster(
        name=cluster.name,
        mode=cluster.mode,
        takeover_s=cluster.takeover_s,
        state=condition.state,
        takeovers=condition.takeovers,
        members=(
            pb.GuestCluster.Member(vm=vm, host=condition.hosts.get(vm, ""), role=role)
            for vm, role in condition.roles.items()
        ),
    )
