"""The unknown facts on which an answer about certain faults or operations depends."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Mapping, Sequence, Set
from dataclasses import dataclass, field

from fusion.settings.unknowns import Unknown, UnknownKind
from fusion.spec import Datacenter
from fusion.unknowns.implied import implied_unknowns
from fusion.unknowns.questions import all_unknowns

#: Kinds with which a refused maintenance may be possible. The others could only add obstacles.
_OF_REFUSALS = (
    UnknownKind.REPLICATION,
    UnknownKind.VSAN,
    UnknownKind.NOT_MODELLED,
    UnknownKind.DATASTORE,
    UnknownKind.QDEVICE,
    UnknownKind.MEASURED_DOM0,
)


@dataclass(frozen=True, slots=True)
class Scope:
    """Parts that fail in an answer, or are taken out of service, and what became of them."""

    hosts: Set[str] = frozenset()
    storage: Set[str] = frozenset()  # arrays, their nodes, and datastores
    vms: Set[str] = frozenset()  # beside those of the hosts
    by_rack: bool = False  # the hosts were chosen by their rack
    #: Hosts that go into maintenance, one after the other.
    evacuated: Set[str] = frozenset()
    #: Parties whose storage links fail.
    cut_from_storage: Set[str] = frozenset()
    #: Whether failed hosts boot again.
    hosts_return: bool = False
    #: VMs that the answer is about; None for all.
    asked: Set[str] | None = None
    #: VMs that were on the failed hosts; None if that can be any VM of their clusters.
    residents: Set[str] | None = None
    #: Whether volumes were moved or cloned.
    copies_data: bool = False
    #: Clusters in which VMs lacked room.
    full_clusters: Set[str] = frozenset()
    #: Memory that is left on the hosts whose room the answer relies on.
    spare_bytes: Mapping[str, int] = field(default_factory=dict)


def unknowns_of_refusal(hosts: Set[str], site: Datacenter, *, lacks_room: bool) -> list[Unknown]:
    """Return the facts on which it depends that ``hosts`` cannot go into maintenance."""
    scope = Scope(evacuated=hosts, full_clusters=clusters_of(hosts, site) if lacks_room else set())
    return [each for each in unknowns_in(scope, site) if each.kind in _OF_REFUSALS]


def clusters_of(hosts: Set[str], site: Datacenter) -> set[str]:
    return {host.cluster for host in site.hosts if host.name in hosts}


def clusters_of_vms(vms: Collection[str], site: Datacenter) -> set[str]:
    return {vm.spec.cluster for vm in site.vms if vm.spec.name in vms}


def without_spare_memory(clusters: Set[str], site: Datacenter) -> dict[str, int]:
    """Return ``spare_bytes`` for an answer that may rely on all the room of ``clusters``."""
    return {host.name: 0 for host in site.hosts if host.cluster in clusters}


def unknowns_in(scope: Scope, site: Datacenter) -> list[Unknown]:
    """Return the facts of ``site`` and of its second site that matter in ``scope``."""
    found = [*all_unknowns(site.unknowns, site.arrays), *implied_unknowns(site)]
    if found:
        concerned = _concerned(scope, site, found)
        found = [each for each in found if each.name in concerned[each.kind]]
    if site.second_site is not None:
        found += unknowns_in(scope, site.second_site.datacenter)
    return found


def _concerned(
    scope: Scope, site: Datacenter, facts: Sequence[Unknown]
) -> Mapping[UnknownKind, Set[str]]:
    """Return the parts that matter for each kind."""
    every_part = {each.name for each in facts}
    absent = {*scope.hosts, *scope.evacuated}
    clusters, failed_clusters = clusters_of(absent, site), clusters_of(scope.hosts, site)
    # VMs move within their cluster, and a datastore of unknown type may be on any of its hosts.
    neighbours = [vm.spec for vm in site.vms if vm.spec.cluster in clusters]
    used = {volume.datastore for vm in neighbours for volume in site.volumes_of(vm)}
    arrays = [it for it in site.arrays if not scope.storage.isdisjoint((it.name, *it.nodes))]
    on_arrays = {store.name for array in arrays for store in array.datastores}
    on_hosts = {name for name, pool in site.pools.items() if not absent.isdisjoint(pool.hosts)}
    affected = {*scope.storage, *on_arrays, *on_hosts}
    on_affected = (vm.spec for vm in site.vms for it in vm.spec.volumes if it.datastore in affected)
    hit_vms = {*scope.vms, *(vm.name for vm in on_affected)}
    vms = {*hit_vms, *(vm.name for vm in neighbours)}
    # A part whose place is unknown may be in any rack or on any array, also in a named one.
    by_array = any(not array.on_hosts for array in arrays)
    asked = {vm.spec.name for vm in site.vms} if scope.asked is None else scope.asked
    residents = _residents(scope, site, failed_clusters)
    failed_vms = residents & asked
    moved_vms = _vms_of(clusters_of(scope.evacuated, site), site) & asked
    tight_hosts = {
        each.name
        for each in facts
        if each.memory_bytes > scope.spare_bytes.get(each.name, math.inf)
    }
    return {
        UnknownKind.RACK: every_part if scope.by_rack else set(),
        UnknownKind.ARRAY: every_part if by_array else set(),
        UnknownKind.TYPE: used | on_arrays,
        UnknownKind.VSAN: every_part if by_array else on_hosts,
        UnknownKind.REPLICATION: affected,
        UnknownKind.NOT_MODELLED: used | affected,
        UnknownKind.OTHER_CLUSTERS: every_part if scope.by_rack or by_array else set(),
        UnknownKind.CLUSTER_VMS: clusters,
        UnknownKind.SHARED_DATASTORES: affected,
        UnknownKind.SHARED_VCENTER: vms,
        UnknownKind.SHARED_SERVICES: vms,
        UnknownKind.DATASTORE: _with_decisive_datastore(
            scope, site, affected, asked, on_hosts=failed_vms | moved_vms
        ),
        UnknownKind.CAPACITY: every_part if scope.copies_data else set(),
        UnknownKind.COPIES: on_hosts,
        UnknownKind.PREFERRED_HOST: _split_pool_hosts(scope, site),
        UnknownKind.HA: failed_clusters,
        UnknownKind.NO_HA: failed_clusters,
        UnknownKind.STORAGE_FAULT: _losing_storage(scope, site),
        UnknownKind.MANAGER: hit_vms | residents,
        UnknownKind.QDEVICE: _without_majority(scope, site),
        UnknownKind.AUTOSTART: failed_vms if scope.hosts_return else set(),
        UnknownKind.INITIAL_HOST: _vms_of(clusters, site) & asked,
        UnknownKind.MHZ: set(),  # loads are shares of the same speed
        UnknownKind.MEMORY_USED: scope.full_clusters | clusters_of(scope.evacuated, site),
        UnknownKind.HOST_MEMORY: tight_hosts | absent,  # it may be VMs that need room
        UnknownKind.MEASURED_DOM0: {
            host.name for host in site.hosts if host.cluster in scope.full_clusters
        },
        UnknownKind.STORAGE_MEMORY: tight_hosts,
        UnknownKind.REPLICA_RULE: failed_vms,
    }


def _vms_of(clusters: Set[str], site: Datacenter) -> set[str]:
    return {vm.spec.name for vm in site.vms if vm.spec.cluster in clusters}


def _residents(scope: Scope, site: Datacenter, failed_clusters: Set[str]) -> Set[str]:
    """Return the VMs that may have been on the failed hosts."""
    if scope.residents is not None:
        return scope.residents
    return {
        vm.spec.name
        for vm in site.vms
        if vm.spec.cluster in failed_clusters and vm.spec.only_host in ("", *scope.hosts)
    }


def _with_decisive_datastore(
    scope: Scope, site: Datacenter, affected: Set[str], asked: Set[str], *, on_hosts: Set[str]
) -> Set[str]:
    """Return the VMs that would fare differently with their disks on another datastore."""
    stores = [store for array in site.arrays for store in array.datastores]
    failed = (it for it in stores if it.name in affected)
    if any(not store.host or store.name in scope.storage for store in failed):
        return asked  # any of them may really be on the datastore that failed
    # For the failure of a host, all arrays are alike, and so are its plain local disks.
    kinds = {(bool(it.host), it.pool and (it.pool.kind, it.pool.replication_s)) for it in stores}
    return on_hosts if len(kinds) > 1 else set()


def _split_pool_hosts(scope: Scope, site: Datacenter) -> set[str]:
    split = (it for it in site.pools.values() if not scope.cut_from_storage.isdisjoint(it.hosts))
    return {host for pool in split for host in pool.hosts}


def _losing_storage(scope: Scope, site: Datacenter) -> set[str]:
    """Return the clusters with hosts that may lose an array while other hosts still reach it."""
    on_arrays = (
        vm.spec
        for vm in site.vms
        if any(volume.datastore not in site.pools for volume in site.volumes_of(vm.spec))
    )
    return clusters_of(scope.cut_from_storage, site) & {vm.cluster for vm in on_arrays}


def _without_majority(scope: Scope, site: Datacenter) -> set[str]:
    """Return the clusters that are left with half of their hosts, or fewer."""
    sizes = Counter(host.cluster for host in site.hosts)
    left = Counter(it.cluster for it in site.hosts if it.start and it.name not in scope.hosts)
    left.subtract(clusters_of(scope.evacuated - scope.hosts, site))
    concerned = clusters_of({*scope.hosts, *scope.evacuated}, site)
    return {cluster for cluster in concerned if 2 * left[cluster] <= sizes[cluster]}
