"""Conversion of datacenters to the columns of a study."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace
from itertools import groupby

import numpy as np

from cluster.studies.loads import load_of, source_of
from fusion.arrays import Floats, Ints
from fusion.policy.host_vms import workloads_only
from fusion.policy.swap_room import scarce_bytes, swap_needs, volumes_at_launch
from fusion.programs.notes import AS_MODELS
from fusion.spec import Datacenter, HostSpec, Trace, VmSpec
from fusion.studies.assumed_power import with_assumed_power
from fusion.studies.estate import NO_HOST, Estate, Names
from fusion.studies.load import Load
from fusion.units import format_count

_NO_LOAD = Trace(b"\0", 1.0)


def estate_of(datacenter: Datacenter) -> Estate:
    """Return the hosts and VMs of ``datacenter`` as columns."""
    whole, datacenter = datacenter, workloads_only(datacenter)
    clusters = {cluster.name: row for row, cluster in enumerate(datacenter.clusters)}
    names = dict.fromkeys(host.rack for host in datacenter.hosts)
    racks = {rack: row for row, rack in enumerate(names)}
    kinds: dict[HostSpec, HostSpec] = {}
    for host in datacenter.hosts:
        kinds.setdefault(replace(host, name=""), host)
    kind_row = {kind: row for row, kind in enumerate(kinds)}
    host_row = {host.name: row for row, host in enumerate(datacenter.hosts)}
    vms = [planned for planned in datacenter.vms if planned.start]
    needs = swap_needs(((1, each.spec) for each in whole.vms if each.start), datacenter.clusters)
    scarce = scarce_bytes(volumes_at_launch(datacenter), needs) if needs else {}
    groups, vm_group = grouped([each.spec for each in vms], scarce)
    full_mhz = np.array([vm.cpu_mhz for vm in groups], dtype=np.float64)[vm_group]
    estate = Estate(
        name=datacenter.name,
        clusters=datacenter.clusters,
        host_kinds=with_assumed_power(tuple(kinds.values())),
        host_kind=_ints([kind_row[replace(host, name="")] for host in datacenter.hosts]),
        host_cluster=_ints([clusters[host.cluster] for host in datacenter.hosts]),
        host_rack=_ints([racks[host.rack] for host in datacenter.hosts]),
        rack_names=tuple(racks),
        host_names=Names([[host.name for host in datacenter.hosts]]),
        vm_groups=groups,
        vm_group=vm_group,
        vm_names=Names(
            [[each.spec.name for each in group] for _, group in groupby(vms, lambda vm: vm.group)]
        ),
        vm_first_host=_ints([host_row.get(each.initial_host, NO_HOST) for each in vms]),
        vm_starts_s=np.array([each.created_s for each in vms], dtype=np.float64),
        vm_ends_s=np.array([each.deleted_s for each in vms], dtype=np.float64),
        load=_load(full_mhz, [each.spec for each in vms], datacenter),
        vm_load_assumed=np.array([each.assumed_load for each in vms], dtype=np.bool_),
        assumed_peaks=Counter(each.assumed_peak for each in vms if each.assumed_peak),
        seed=datacenter.seed,
        starts_at=datacenter.starts_at,
        heartbeat_s=datacenter.heartbeat_interval_s,
        hosts_per_actor=datacenter.hosts_per_actor,
        notes=_notes(datacenter),
        settings=datacenter.study,
        has_protected=any(each.spec.fault_tolerance for each in vms),
        scarce_bytes=scarce,
        swap_bytes=needs,
        arrays=datacenter.arrays,
        host_vms=sum(vm.start for vm in whole.vms) - len(vms),
        unknowns=datacenter.unknowns,
    )
    return _with_pools(estate, whole) if datacenter.pools else estate


def _with_pools(estate: Estate, datacenter: Datacenter) -> Estate:
    from fusion.policy.balancing.disk_hosts import disk_hosts  # few datacenters need these
    from fusion.studies.capacity.pools import pools_of
    from fusion.unknowns.implied import implied_unknowns

    workloads = (vm for vm in datacenter.vms if not vm.spec.belongs_to_host)
    volumes = (volume for vm in workloads for volume in vm.spec.volumes)
    hosts = disk_hosts(datacenter.pools, volumes)
    unknowns = (*estate.unknowns, *implied_unknowns(datacenter))
    return replace(estate, pools=pools_of(datacenter), disk_hosts=hosts, unknowns=unknowns)


def grouped(vms: Sequence[VmSpec], scarce: Collection[str] = ()) -> tuple[Sequence[VmSpec], Ints]:
    """Return the first of ``vms`` of each kind, and the place of its kind for each of them.

    VMs are of one kind if they differ in nothing but their names, loads and disks, unless their
    swap files are on different datastores of which one is ``scarce``, or local volumes bind them.
    """
    first: dict[object, int] = {}
    kinds = [
        (
            replace(vm, name="", workload=_NO_LOAD, volumes=(), labels=()),
            _home(vm, scarce),
            vm.local_host,
        )
        for vm in vms
    ]
    which = _ints([first.setdefault(kind, place) for place, kind in enumerate(kinds)])
    places, numbers = np.unique(which, return_inverse=True)
    return [vms[place] for place in places.tolist()], numbers.astype(np.int64)


def _home(vm: VmSpec, scarce: Collection[str]) -> str | bool:
    """Return the datastore of the first volume if it is ``scarce``, or whether there is one."""
    first = vm.volumes[0].datastore if vm.volumes else ""
    return first if first in scarce else bool(vm.volumes)


def _load(full_mhz: Floats, vms: Sequence[VmSpec], datacenter: Datacenter) -> Load:
    keys = [source_of(vm.workload, vm.name) for vm in vms]
    place = {key: index for index, key in enumerate(dict.fromkeys(keys))}
    which = _ints([place[key] for key in keys])
    return load_of(full_mhz, list(place), which, seed=datacenter.seed, tick_s=datacenter.tick_s)


def _notes(datacenter: Datacenter) -> tuple[str, ...]:
    left_out = left_out_of(
        faults=datacenter.faults is not None,
        clients=bool(datacenter.clients),
        programs=datacenter.programs is not None,
        protected=sum(bool(vm.start and vm.spec.fault_tolerance) for vm in datacenter.vms),
    )
    return datacenter.notes + left_out


def left_out_of(*, faults: bool, clients: bool, programs: bool, protected: int) -> tuple[str, ...]:
    """Return a note for each part of a datacenter that a study leaves out.

    So many VMs are ``protected`` by a standby.
    """
    notes = []
    if protected:
        notes.append(
            f"standbys for {format_count(protected, 'protected VM')}: left out; the results list "
            "the VMs whose standby doesn't fit at launch"
        )
    if faults:
        notes.append("faults: left out; use fusion sim to study failures")
    if clients:
        notes.append("clients: left out; use fusion sim to measure latency and downtime")
    if programs:
        notes.append(AS_MODELS)
    return tuple(notes)


def _ints(values: Sequence[int]) -> Ints:
    return np.array(values, dtype=np.int64)
