"""Conversion of the groups of a datacenter file to the columns of a study.

Nothing here is done for each host or VM, unless the file says something about each.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from math import lcm

import numpy as np

from cluster.files.datacenter.expansion.expansion import (
    cluster_of,
    hosts_of,
    notes_of,
    vms_of,
    workloads_of,
)
from cluster.files.datacenter.expansion.plan import HostPlan, VmPlan
from cluster.files.datacenter.expansion.study_expansion import study_settings
from cluster.files.datacenter.expansion.unknown_expansion import unknowns_of, unmatched_unknowns
from cluster.files.datacenter.loader import CheckedFile
from cluster.studies.columns import estate_of, grouped, left_out_of
from cluster.studies.file_datastores import arrays_of_file, volumes_of_file, volumes_of_groups
from cluster.studies.loads import Source, load_of, source_of
from fusion.arrays import Floats, Ints
from fusion.base.blocks import block_of
from fusion.policy.availability.admission import keeps_room
from fusion.policy.swap_room import scarce_bytes, swap_needs, with_swap_files
from fusion.settings.unknowns import Unknown
from fusion.spec import Bursts, ClusterSpec, Datacenter, HostSpec, VmSpec
from fusion.studies.assumed_power import with_assumed_power
from fusion.studies.estate import NO_HOST, Estate, Names
from fusion.studies.load import Load


def estate_of_file(checked: CheckedFile, expanded: Datacenter | None = None) -> Estate:
    """Return the hosts and VMs of a checked file as columns. It may be ``expanded`` already.

    Raises ``DatacenterFileError`` if its VMs leave too little room for failovers.
    """
    if any(plan.group.belongs_to_host for plan in checked.vms):  # hosts of a group may differ then
        return estate_of(expanded or checked.expand())
    file = checked.file
    clusters = tuple(map(cluster_of, file.clusters))
    if any(map(keeps_room, clusters)):
        expanded = expanded or checked.expand()  # checks the room
    hosts = _HostColumns(checked, clusters)
    vms = _VmColumns(checked, expanded)

    # VMs of one size form one group, unless their swap files compete for different datastores.
    swap_bytes, launch_swap_bytes = vms.swap_bytes(clusters)
    arrays = arrays_of_file(checked, launch_swap_bytes)
    scarce = scarce_bytes(volumes_of_file(checked, arrays), swap_bytes) if swap_bytes else {}
    groups, group_of_size = grouped(vms.sizes, scarce)
    vm_group = group_of_size[vms.size_of]
    protected = _count_protected(groups, vm_group)

    estate = Estate(
        name=file.datacenter,
        clusters=clusters,
        host_kinds=with_assumed_power(hosts.kinds),
        host_kind=hosts.kind,
        host_cluster=hosts.cluster,
        host_rack=hosts.rack,
        rack_names=hosts.rack_names,
        host_names=hosts.names,
        vm_groups=groups,
        vm_group=vm_group,
        vm_names=vms.names,
        vm_first_host=_concatenated([_first_hosts(plan, hosts) for plan in vms.plans]),
        vm_starts_s=vms.starts_s,
        vm_ends_s=vms.ends_s,
        load=_load(checked, vms.plans, groups, vm_group),
        vm_load_assumed=vms.is_load_assumed,
        assumed_peaks=_assumed_peaks(vms.plans),
        seed=file.seed,
        starts_at=file.starts_at,
        heartbeat_s=file.heartbeat.interval,
        hosts_per_actor=1 if file.hosts_per_actor == "auto" else file.hosts_per_actor,
        notes=_notes(checked, protected),
        settings=study_settings(file.study),
        has_protected=protected > 0,
        scarce_bytes=scarce,
        swap_bytes=swap_bytes,
        arrays=arrays,
        unknowns=unknowns_of(file, checked.hosts, checked.vms),
    )
    if not any(each.on_hosts for each in arrays):
        return estate
    unknowns = (*estate.unknowns, *_implied_unknowns(estate, checked, expanded))
    return _with_pools(replace(estate, unknowns=unknowns), checked, launch_swap_bytes)


class _HostColumns:
    """Columns with a row for each host. ``kind``, ``cluster`` and ``rack`` hold indices."""

    def __init__(self, checked: CheckedFile, clusters: Sequence[ClusterSpec]) -> None:
        plans = checked.hosts
        counts = [len(plan.names) for plan in plans]
        self.names = Names([plan.names for plan in plans])
        self.kinds, self.kind = _joined([_host_kinds(plan, checked) for plan in plans])
        cluster_row = {cluster.name: row for row, cluster in enumerate(clusters)}
        self.cluster = _repeated([cluster_row[plan.cluster] for plan in plans], counts)
        self.rack_names = tuple(dict.fromkeys(plan.group.rack for plan in plans))
        rack_row = {rack: row for row, rack in enumerate(self.rack_names)}
        self.rack = _repeated([rack_row[plan.group.rack] for plan in plans], counts)

    @cached_property
    def row_of(self) -> dict[str, int]:
        """Row of each host. It is computed on demand, since few files need it."""
        return {name: row for row, name in enumerate(self.names)}


class _VmColumns:
    """Columns with a row for each VM that is started. ``size_of`` holds indices into ``sizes``."""

    def __init__(self, checked: CheckedFile, expanded: Datacenter | None) -> None:
        made = {} if expanded is None else {vm.spec.name: vm.spec for vm in expanded.vms}
        plans = [plan for plan in checked.vms if plan.group.start]
        self.plans = plans
        counts = [len(plan.names) for plan in plans]
        self.names = Names([plan.names for plan in plans])
        self.sizes, self.size_of = _joined([_vm_groups(plan, checked, made) for plan in plans])
        self.starts_s = _times([plan.created_s for plan in plans], counts)
        self.ends_s = _times([plan.deleted_s for plan in plans], counts)
        self.is_load_assumed = np.repeat([plan.assumed_load for plan in plans], counts)

    def swap_bytes(self, clusters: Sequence[ClusterSpec]) -> tuple[Counter[str], Counter[str]]:
        """Return the swap files by datastore: those of all VMs, and those at the launch."""
        counts = np.bincount(self.size_of, minlength=len(self.sizes)).tolist()
        of_all = swap_needs(zip(counts, self.sizes, strict=True), clusters)
        launched = self.size_of[self.starts_s <= 0]
        if len(launched) == len(self.size_of):
            return of_all, of_all
        counts = np.bincount(launched, minlength=len(self.sizes)).tolist()
        return of_all, swap_needs(zip(counts, self.sizes, strict=True), clusters)


def _count_protected(groups: Sequence[VmSpec], vm_group: Ints) -> int:
    """Return the number of VMs with fault tolerance."""
    counts = np.bincount(vm_group, minlength=len(groups)).tolist()
    return sum(
        count for vm, count in zip(groups, counts, strict=True) if vm.fault_tolerance is not None
    )


def _load(
    checked: CheckedFile, plans: Sequence[VmPlan], groups: Sequence[VmSpec], vm_group: Ints
) -> Load:
    file = checked.file
    sources, source_of_vm = _joined([_sources(plan) for plan in plans])
    full_mhz = np.array([vm.cpu_mhz for vm in groups], dtype=np.float64)[vm_group]
    tick_s = file.heartbeat.interval if file.tick is None else file.tick
    return load_of(full_mhz, sources, source_of_vm, seed=file.seed, tick_s=tick_s)


def _notes(checked: CheckedFile, protected: int) -> tuple[str, ...]:
    file = checked.file
    left_out = left_out_of(
        faults=file.faults is not None,
        clients=bool(file.clients),
        programs=file.has_programs,
        protected=protected,
    )
    return (
        *notes_of(checked.vms),
        *unmatched_unknowns(file, checked.hosts, checked.vms),
        *checked.design_warnings(),
        *left_out,
    )


def _with_pools(estate: Estate, checked: CheckedFile, swap_bytes: Mapping[str, int]) -> Estate:
    from fusion.policy.balancing.disk_hosts import disk_hosts  # few files need these
    from fusion.studies.capacity.pools import sized_pools

    specs = {it.name: it.pool for array in estate.arrays for it in array.datastores if it.pool}
    uses = with_swap_files(volumes_of_file(checked, estate.arrays), swap_bytes)
    off = {host.name for host in estate.vrm_hosts.specs if host.maintenance or not host.start}
    hosts = disk_hosts(specs, (volume for _, volume in volumes_of_groups(checked)))
    return replace(estate, pools=sized_pools(specs, uses, off), disk_hosts=hosts)


def _implied_unknowns(
    estate: Estate, checked: CheckedFile, expanded: Datacenter | None
) -> list[Unknown]:
    """Return what the storage of a file implies. Only replication needs each of its VMs."""
    from fusion.unknowns.implied import implied_unknowns, measured_hosts
    from fusion.unknowns.storage_memory import uncounted_storage_memory

    if any(local.replication for local in checked.file.storage.local):
        return implied_unknowns(expanded or checked.expand())
    measured = measured_hosts(estate.unknowns)
    return uncounted_storage_memory(estate.vrm_hosts.specs, estate.arrays, measured)


def _host_kinds(plan: HostPlan, checked: CheckedFile) -> tuple[Sequence[HostSpec], Ints]:
    """Return the kinds of the hosts of a group, which alternate, and that of each host."""
    power = plan.group.power
    curves = 1 if isinstance(power, str) else max(len(power), 1)
    period = lcm(len(plan.group.mhz), curves)
    first = replace(plan, names=plan.names[:period])
    kinds = list(hosts_of(first, checked.file))
    return kinds, np.arange(len(plan.names)) % len(kinds)


def _vm_groups(
    plan: VmPlan, checked: CheckedFile, made: Mapping[str, VmSpec]
) -> tuple[Sequence[VmSpec], Ints]:
    """Return the distinct VMs of a group but for their loads, and which of them each VM is.

    Some VMs may be ``made`` already, by their names.
    """
    if len(plan.names) == len(plan.sizes) == 1 and plan.names[0] in made:
        return [made[plan.names[0]]], np.zeros(1, dtype=np.int64)
    if plan.disk_hosts:
        return [each.spec for each in vms_of(plan, checked.file)], np.arange(len(plan.names))
    distinct = {id(size): (place, size) for place, size in plan.sizes}
    row = {key: index for index, key in enumerate(distinct)}
    which = np.array([row[id(size)] for _, size in plan.sizes], dtype=np.int64)
    first = replace(
        plan,
        names=plan.names[:1] * len(distinct),
        sizes=list(distinct.values()),
        traces=plan.traces[:1],
        created_s=plan.created_s[:1],
        deleted_s=plan.deleted_s[:1],
    )
    count = len(plan.names)
    return [each.spec for each in vms_of(first, checked.file)], which[
        block_of(np.arange(count), count, len(plan.sizes))
    ]


def _assumed_peaks(vms: Sequence[VmPlan]) -> Mapping[str, int]:
    counts = Counter[str]()
    for plan in vms:
        if plan.assumed_peak:
            counts[plan.assumed_peak] += len(plan.names)
    return counts


def _sources(plan: VmPlan) -> tuple[Sequence[Source], Ints]:
    """Return the sources of the loads of a group, and that of each VM."""
    workloads = workloads_of(plan)
    if isinstance(workloads[0], Bursts):
        sources = [source_of(workloads[0], name) for name in plan.names]
    else:
        sources = [source_of(workload, "") for workload in workloads]
    return sources, np.arange(len(plan.names)) % len(sources)


def _first_hosts(plan: VmPlan, hosts: _HostColumns) -> Ints:
    names = plan.group.initial_host
    if not names:
        return np.full(len(plan.names), NO_HOST)
    rows = np.array([hosts.row_of[name] for name in names], dtype=np.int64)
    return np.resize(rows, len(plan.names))


def _joined[Item](parts: Sequence[tuple[Sequence[Item], Ints]]) -> tuple[list[Item], Ints]:
    """Return the items of all parts, and the indices into them."""
    items: list[Item] = []
    which = []
    for own, indices in parts:
        which.append(indices + len(items))
        items += own
    return items, _concatenated(which)


def _times(of_groups: Sequence[Sequence[float]], sizes: Sequence[int]) -> Floats:
    """Return a time for each VM; a group has one for all or one for each."""
    if all(len(times) == 1 for times in of_groups):
        return np.repeat(np.array([times[0] for times in of_groups], dtype=np.float64), sizes)
    columns = [
        np.resize(np.array(times, dtype=np.float64), size)
        for times, size in zip(of_groups, sizes, strict=True)
    ]
    return np.concatenate(columns) if columns else np.zeros(0)


def _repeated(values: Sequence[int], times: Sequence[int]) -> Ints:
    return np.repeat(np.array(values, dtype=np.int64), times)


def _concatenated(columns: Sequence[Ints]) -> Ints:
    return np.concatenate(columns) if columns else np.zeros(0, dtype=np.int64)
