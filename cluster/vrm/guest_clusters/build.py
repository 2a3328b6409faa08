"""Construction of the parts for guest clusters."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from cluster.network import Network, Stubs
from cluster.rpc.v1.guest_clusters_pb2_grpc import ClusterMembersStub
from cluster.vrm.core import Core
from cluster.vrm.guest_clusters.alarms import ClusterAlarms
from cluster.vrm.guest_clusters.service import GuestClustersService
from cluster.vrm.guest_clusters.watch import ClusterWatch
from cluster.vrm.inventory.records import Vm
from cluster.vrm.volumes.sharing import SharedVolumes
from fusion.errors import FusionError
from fusion.guest_clusters.spec import GuestClusterSpec
from fusion.spec import Datacenter


def build(core: Core, datacenter: Datacenter, network: Network) -> None:
    """Give members their volume before their first start, and watch their roles."""
    clusters, published = datacenter.guest_clusters, core.published
    hosts = Stubs(network, ClusterMembersStub)
    watch = ClusterWatch(core, clusters, hosts)
    published.serve(GuestClustersService(core, watch, hosts))
    if not clusters:
        return
    core.hooks.equip.answer_with(partial(_equip, published.part(SharedVolumes), clusters))
    alarms = ClusterAlarms(core, watch)
    core.hooks.serving.follow(lambda: core.spawn(alarms.keep_watch()))
    text = "Members of a guest cluster by role"
    published.gauge("fusion_guest_cluster_members", text, watch.members, "guest_cluster", "role")
    text = "Takeovers, also planned ones; in mode together, evictions"
    published.counter("fusion_guest_cluster_takeovers", text, watch.takeovers, "guest_cluster")


async def _equip(
    volumes: SharedVolumes, clusters: Sequence[GuestClusterSpec], vms: Sequence[Vm]
) -> dict[int, str]:
    """Attach the volumes of guest clusters to their members; return the reasons for failures."""
    named, refusals = {vm.name: vm for vm in vms}, dict[int, str]()
    for cluster in clusters:
        members = [named[name] for name in cluster.vms if name in named]
        try:
            if members:
                await volumes.provide(cluster.name, cluster.volume, members)
        except FusionError as refusal:
            reason = f"it lacks the volume of guest cluster {cluster.name}: {refusal}"
            refusals |= {vm.number: reason for vm in members}
    return refusals
