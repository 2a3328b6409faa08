"""Settings of the datacenter around the hosts of a process."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from fusion.availability.guest_clusters.spec import GuestClusterSpec
from fusion.hosts.chassis import chassis_of
from fusion.networks.switching.config import NetworkConfig
from fusion.settings.traffic import NO_TRAFFIC, Traffic, TrafficIndex
from fusion.spec import SERVICE_PORT, ClusterSpec, Datacenter, IsolationResponse


@dataclass(frozen=True, slots=True)
class Surroundings:
    """Arrays by name, limits of leases on them, and the hosts of each cluster.

    Without arrays there are no leases, no storage heartbeats and no isolation. Without a
    ``gateway``, locations of VMs are not announced.
    """

    arrays: tuple[str, ...] = ()
    lease_s: float = 9.0
    renewal_s: float = 3.0
    heartbeat_misses: int = 3
    heartbeat_interval_s: float = 1.0
    hosts_of: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  # by cluster
    isolation_response: Mapping[str, IsolationResponse] = field(default_factory=dict)
    gateway: bool = False
    sample: float = 0.0  # share of migrated pages with real content, sent and compared
    network: NetworkConfig | None = None  # the distributed switch at revision 0, if there is one
    traffic: Traffic = field(default_factory=Traffic)  # between all VMs
    traffic_index: TrafficIndex = NO_TRAFFIC
    process_of: Mapping[str, str] = field(default_factory=dict)  # by host
    guest_clusters: tuple[GuestClusterSpec, ...] = ()
    quorums: tuple[ClusterSpec, ...] = ()  # clusters that have one
    paired_arrays: frozenset[str] = frozenset()  # those with a standby
    replicated: frozenset[str] = frozenset()  # local datastores with copies on other hosts
    client_ports: Mapping[str, int] = field(default_factory=dict)  # by VM, unless the usual one
    #: By pool: hosts, each with the name of its storage controller.
    controllers: Mapping[str, tuple[tuple[str, str], ...]] = field(default_factory=dict)
    launched_controllers: frozenset[str] = frozenset()  # those that start at the launch

    @staticmethod
    def of(datacenter: Datacenter) -> Surroundings:
        """Return the settings that the hosts of ``datacenter`` need."""
        controllers = {n: it.controllers for n, it in datacenter.pools.items() if it.controllers}
        names = {vm for its in controllers.values() for _, vm in its}
        launched = (vm.spec.name for vm in datacenter.vms if vm.at_launch)
        return Surroundings(
            controllers=controllers,
            launched_controllers=frozenset(names.intersection(launched)),
            arrays=tuple(array.name for array in datacenter.arrays),
            paired_arrays=frozenset(array.name for array in datacenter.arrays if array.standby),
            replicated=frozenset(name for name, it in datacenter.pools.items() if it.replication_s),
            lease_s=datacenter.lease_s,
            renewal_s=datacenter.renewal_s,
            heartbeat_interval_s=datacenter.heartbeat_interval_s,
            heartbeat_misses=datacenter.heartbeat_misses,
            hosts_of={
                cluster.name: tuple(
                    host.name for host in datacenter.hosts if host.cluster == cluster.name
                )
                for cluster in datacenter.clusters
            },
            isolation_response={
                cluster.name: cluster.isolation_response
                for cluster in datacenter.clusters
                if cluster.isolation_delay_s is None  # otherwise the VRM responds
            },
            quorums=tuple(cluster for cluster in datacenter.clusters if cluster.quorum is not None),
            gateway=bool(datacenter.clients),
            sample=datacenter.sample,
            network=datacenter.network,
            traffic=datacenter.traffic,
            traffic_index=TrafficIndex.of(datacenter.traffic),
            process_of=_processes(datacenter),
            guest_clusters=datacenter.guest_clusters,
            client_ports=_client_ports(datacenter),
        )


def _client_ports(datacenter: Datacenter) -> dict[str, int]:
    unusual = (client for client in datacenter.clients if client.port != SERVICE_PORT)
    return {vm: client.port for client in unusual for vm in client.vms}


def _processes(datacenter: Datacenter) -> dict[str, str]:
    """Return the process of each host, by a name that it can be called by."""
    return {
        host.name: chassis.hosts[0].name
        for chassis in chassis_of(datacenter)
        for host in chassis.hosts
    }
