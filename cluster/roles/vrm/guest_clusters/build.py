"""Construction of the parts for guest clusters."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.guest_clusters.alarms import ClusterAlarms
from cluster.roles.vrm.guest_clusters.member_starts import MemberStarts
from cluster.roles.vrm.guest_clusters.service import GuestClustersService
from cluster.roles.vrm.guest_clusters.volumes import ClusterVolumes
from cluster.roles.vrm.guest_clusters.watch import ClusterWatch
from cluster.roles.vrm.volumes.sharing import SharedVolumes
from cluster.rpc.v1.guest_clusters_pb2_grpc import ClusterMembersStub
from cluster.runtime.network import Network, Stubs
from fusion.spec import LaunchedDatacenter


def build(core: Core, datacenter: LaunchedDatacenter, network: Network) -> None:
    """Give members their volume before their first start, and watch their roles."""
    clusters, published = datacenter.guest_clusters, core.published
    hosts = Stubs(network, ClusterMembersStub)
    watch = ClusterWatch(core, clusters, hosts)
    published.serve(GuestClustersService(core, watch, hosts))
    if not clusters:
        return
    volumes = ClusterVolumes(core, clusters, published.part(SharedVolumes))
    core.hooks.check_startable.follow(volumes.check_startable)
    alarms = ClusterAlarms(core, watch)
    core.guest_clusters = MemberStarts(volumes, alarms)
    core.hooks.serving.follow(lambda: core.spawn(alarms.keep_watch()))
    # Prometheus gives the label "role" to each process.
    text = "Guest cluster members by role"
    published.gauge("fusion_guest_cluster_members", text, watch.members, "guest_cluster", "state")
    text = "1 while a guest cluster has an active member but is not accepting writes"
    published.gauge("fusion_guest_cluster_no_writes", text, watch.without_writes, "guest_cluster")
    text = "Takeovers, including planned ones; in 'together' mode, evictions"
    published.counter("fusion_guest_cluster_takeovers", text, watch.takeovers, "guest_cluster")
    text = "1 while a guest cluster's members may still be on their first boot"
    published.gauge("fusion_guest_cluster_forming", text, alarms.forming, "guest_cluster")
