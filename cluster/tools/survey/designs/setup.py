"""Setup of a design by its file: platform, hardware, memory rule, VMs, and timers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from fusion.availability.assumed_values import assumed_values
from fusion.availability.guest_clusters.spec import without_guest_clusters
from fusion.availability.timers import boot_span, whose_timers
from fusion.policy.memory_settings import memory_limit_share
from fusion.settings.platforms import NO_PLATFORM, PLATFORMS
from fusion.spec import ClusterSpec, Datacenter, HostSpec
from fusion.storage.pool_spec import PoolKind, PoolSpec
from fusion.units import format_count, format_duration

_POOL_TITLES = {
    PoolKind.CEPH: "Ceph",
    PoolKind.VSAN: "vSAN",
    PoolKind.FUSIONSTORAGE: "FusionStorage",
}


@dataclass(frozen=True, slots=True)
class Timers:
    """Origin of the times in a design's results, and which of them have no source."""

    whose: str
    guest_boot: str
    is_failover_assumed: bool
    is_stall_assumed: bool
    is_boot_assumed: bool


@dataclass(frozen=True, slots=True)
class Setup:
    """A design in words and numbers. Cores and memory are those of all hosts together."""

    platform: str
    hosts: int
    clusters: int
    cores: int
    memory_bytes: int
    #: Each kind of storage, such as ``Ceph, 3 copies``.
    storage: tuple[str, ...]
    #: Each rule by which clusters with VMs count memory.
    memory_rules: tuple[str, ...]
    timers: Timers
    #: The VMs that should run all the time, except those that are a part of their host.
    vms: tuple[str, ...]
    #: The services that its file declares.
    services: tuple[str, ...]
    #: Protection that another design can lack: these VMs, guest clusters, and affinity rules.
    fault_tolerant_vms: tuple[str, ...] = ()
    guest_clusters: tuple[str, ...] = ()
    rules: tuple[str, ...] = ()


def setup_of(datacenter: Datacenter, *, declares_services: bool) -> Setup:
    hosts = datacenter.hosts
    vms = [vm.spec for vm in datacenter.vms if vm.lasting and not vm.spec.belongs_to_host]
    in_use = {vm.cluster for vm in vms}
    clusters = {each.name: each for each in datacenter.clusters if each.name in in_use}
    rules = {_memory_rule(it, clusters[it.cluster]) for it in hosts if it.cluster in clusters}
    return Setup(
        platform=_platform_title(datacenter),
        hosts=len(hosts),
        clusters=len({host.cluster for host in hosts}),
        cores=sum(host.sockets * host.cores_per_socket for host in hosts),
        memory_bytes=sum(host.memory_bytes for host in hosts),
        storage=tuple(_storage(datacenter)),
        memory_rules=tuple(sorted(rules)),
        timers=_timers(datacenter),
        vms=tuple(vm.name for vm in vms),
        services=tuple(each.name for each in datacenter.services if declares_services),
        fault_tolerant_vms=tuple(vm.name for vm in vms if vm.fault_tolerance),
        guest_clusters=tuple(each.name for each in datacenter.guest_clusters),
        rules=tuple(
            rule.name
            for cluster in without_guest_clusters(datacenter).clusters
            for rule in cluster.rules
            if rule.enabled
        ),
    )


def _platform_title(datacenter: Datacenter) -> str:
    platform = PLATFORMS.get(datacenter.platform)
    return platform.title if platform else NO_PLATFORM


def _memory_rule(host: HostSpec, cluster: ClusterSpec) -> str:
    clauses = ["used memory" if cluster.counts_used_memory else "configured memory"]
    if cluster.memory_overcommit and cluster.memory_ratio != 1:
        clauses.append(f"overcommit {cluster.memory_ratio:g}")
    if (limit := round(100 * memory_limit_share(host, cluster), 1)) < 100:
        clauses.append(f"limit {limit:g} %")
    return ", ".join(clauses)


def _storage(datacenter: Datacenter) -> Iterator[str]:
    size = " (assumed, unlimited)" if datacenter.has_unlimited_storage else ""
    arrays = Counter(array.standby for array in datacenter.arrays if not array.on_hosts)
    for has_standby, count in arrays.items():
        yield format_count(count, "array") + (" with a standby" if has_standby else "") + size
    yield from dict.fromkeys(map(_pool, datacenter.pools.values()))


def _pool(pool: PoolSpec) -> str:
    if pool.kind is not PoolKind.LOCAL:
        return f"{_POOL_TITLES[pool.kind]}, {format_count(pool.copies, 'copy')}"
    if pool.replication_s:
        return f"local disks, copied every {format_duration(pool.replication_s)}"
    return "local disks"


def _timers(datacenter: Datacenter) -> Timers:
    def is_assumed(key: str) -> bool:
        return bool(assumed_values(datacenter, key))

    # A quorum fences by its watchdog and the lease, so missed heartbeats do not time a failover.
    counts_heartbeats = not all(cluster.quorum for cluster in datacenter.clusters)
    failover = is_assumed("storage.lease") or (counts_heartbeats and is_assumed("heartbeat.misses"))
    return Timers(
        whose=whose_timers(datacenter).replace(datacenter.platform, _platform_title(datacenter)),
        guest_boot=boot_span([vm.spec.boot_s for vm in datacenter.vms]),
        is_failover_assumed=failover,
        is_stall_assumed=is_assumed("storage.pools.stall") if datacenter.shared_pools else failover,
        is_boot_assumed=is_assumed("vms.boot"),
    )
