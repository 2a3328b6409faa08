"""Expansion of the facts that a file marks as unknown, without those that it states by now."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Sequence

from cluster.files.datacenter.expansion.plan import HostPlan, VmPlan
from cluster.files.datacenter.expansion.storage_expansion import counted_volumes, datastores_by_name
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.unknown_schema import Unknowns
from fusion.base.names import some_of
from fusion.settings.unknowns import Unknown, UnknownKind

#: Keys whose names are those of parts of the file.
_NOUNS = {
    UnknownKind.TYPE: "datastore",
    UnknownKind.VSAN: "datastore",
    UnknownKind.REPLICATION: "datastore",
    UnknownKind.SHARED_DATASTORES: "datastore",
    UnknownKind.CLUSTER_VMS: "cluster",
    UnknownKind.SHARED_VCENTER: "VM",
    UnknownKind.SHARED_SERVICES: "VM",
    UnknownKind.DATASTORE: "datastore",
    UnknownKind.CAPACITY: "datastore",
    UnknownKind.COPIES: "datastore",
    UnknownKind.PREFERRED_HOST: "host",
    UnknownKind.HA: "cluster",
    UnknownKind.NO_HA: "cluster",
    UnknownKind.STORAGE_FAULT: "cluster",
    UnknownKind.MANAGER: "VM",
    UnknownKind.QDEVICE: "cluster",
    UnknownKind.AUTOSTART: "VM",
    UnknownKind.INITIAL_HOST: "VM",
    UnknownKind.MHZ: "host",
    UnknownKind.MEMORY_USED: "cluster",
    UnknownKind.HOST_MEMORY: "host",
}


def unknowns_of(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: Sequence[VmPlan]
) -> tuple[Unknown, ...]:
    """Return the facts that are still open.

    A mark stops counting when the file states the fact, or no longer has the part that it is about.
    """
    measured = tuple(
        Unknown(UnknownKind.MEASURED_DOM0, name)
        for plan in hosts
        if plan.group.dom0.measured
        for name in plan.names
    )
    marked = file.unknown
    if marked is None:
        return measured
    return (
        *measured,
        *_of_racks(marked, hosts),
        *_of_storage(marked, file, vms),
        *_of_clusters(marked, file, vms),
        *_of_shared_vms(marked, file, vms),
        *_of_shared_datastores(marked, file),
        *_of_hosts(marked, hosts),
        *_of_pools(marked, file),
        *_of_cluster_settings(marked, file),
        *_of_vms(marked, file, vms),
        *_of_volumes(marked, file, vms),
    )


def _of_racks(marked: Unknowns, hosts: Sequence[HostPlan]) -> Iterator[Unknown]:
    for plan in hosts:
        is_assumed = "rack" not in plan.group.given and plan.group.rack in marked.rack
        if is_assumed:
            yield from (Unknown(UnknownKind.RACK, name) for name in plan.names)


def _of_storage(marked: Unknowns, file: DatacenterFile, vms: Sequence[VmPlan]) -> Iterator[Unknown]:
    storage = file.storage
    array_of = {store.name: array.name for array in storage.arrays for store in array.datastores}
    on_assumed_arrays = [name for name, array in array_of.items() if array in marked.array]
    yield from (Unknown(UnknownKind.ARRAY, name) for name in on_assumed_arrays)
    may_lack_type = on_assumed_arrays if marked.array else array_of
    yield from _still_open(UnknownKind.TYPE, marked.type, may_lack_type)
    yield from _still_open(UnknownKind.VSAN, marked.vsan, {pool.name for pool in storage.pools})
    in_use = {volume.datastore for plan in vms for _, volume in counted_volumes(plan, storage)}
    local = {name for name, store in datastores_by_name(storage).items() if store.host}
    local -= {f"{it.name}.{host}" for it in storage.local if it.replication for host in it.hosts}
    yield from _still_open(UnknownKind.REPLICATION, marked.replication, local & in_use)


def _of_clusters(
    marked: Unknowns, file: DatacenterFile, vms: Sequence[VmPlan]
) -> Iterator[Unknown]:
    clusters = {cluster.name for cluster in file.clusters}
    absent = set(marked.other_clusters) - clusters
    yield from _still_open(UnknownKind.OTHER_CLUSTERS, marked.other_clusters, absent)
    without_vms = clusters - {plan.cluster for plan in vms}
    yield from _still_open(UnknownKind.CLUSTER_VMS, marked.cluster_vms, without_vms)


def _of_shared_vms(
    marked: Unknowns, file: DatacenterFile, vms: Sequence[VmPlan]
) -> Iterator[Unknown]:
    vm_names = _names(vms)
    yield from _still_open(UnknownKind.SHARED_VCENTER, marked.shared_vcenter, vm_names)
    if file.services:
        yield from _still_open(UnknownKind.SHARED_SERVICES, marked.shared_services, vm_names)


def _of_shared_datastores(marked: Unknowns, file: DatacenterFile) -> Iterator[Unknown]:
    stores = datastores_by_name(file.storage)
    for name, size_bytes in marked.shared_datastores.items():
        if name in stores:
            yield Unknown(UnknownKind.SHARED_DATASTORES, name, foreign_bytes=size_bytes)


def _of_hosts(marked: Unknowns, hosts: Sequence[HostPlan]) -> Iterator[Unknown]:
    for plan in hosts:
        group = plan.group
        for name in plan.names:
            if (mhz := marked.mhz.get(name)) in group.mhz:
                yield Unknown(UnknownKind.MHZ, name, f"{mhz} MHz")
            if name in marked.host_memory and not group.dom0.memory:
                yield Unknown(UnknownKind.HOST_MEMORY, name, memory_bytes=marked.host_memory[name])


def _of_pools(marked: Unknowns, file: DatacenterFile) -> Iterator[Unknown]:
    pools = file.storage.pools
    for pool in pools:
        if pool.name in marked.copies and marked.copies[pool.name] == pool.copies:
            yield Unknown(UnknownKind.COPIES, pool.name, str(pool.copies))
    first_of_two = {pool.hosts[0] for pool in pools if len(pool.hosts) == 2}
    yield from _still_open(UnknownKind.PREFERRED_HOST, marked.preferred_host, first_of_two)


def _of_cluster_settings(marked: Unknowns, file: DatacenterFile) -> Iterator[Unknown]:
    clusters = file.clusters
    with_ha = [each for each in clusters if each.ha]
    still_assumed = {
        UnknownKind.HA: [each for each in clusters if "ha" not in each.given],
        UnknownKind.NO_HA: [each for each in clusters if not each.ha],
        UnknownKind.STORAGE_FAULT: [it for it in with_ha if "storage_fault" not in it.given],
        UnknownKind.QDEVICE: [
            each for each in clusters if each.quorum and "arbiter" not in each.quorum.given
        ],
        UnknownKind.MEMORY_USED: clusters,
    }
    for kind, own in still_assumed.items():
        yield from _still_open(kind, getattr(marked, kind), {cluster.name for cluster in own})


def _of_vms(marked: Unknowns, file: DatacenterFile, vms: Sequence[VmPlan]) -> Iterator[Unknown]:
    left_off = (plan for plan in vms if not plan.group.ha and "autostart" not in plan.group.given)
    yield from _still_open(UnknownKind.AUTOSTART, marked.autostart, _names(left_off))
    names = _names(vms)
    yield from _still_open(UnknownKind.INITIAL_HOST, marked.initial_host, names)
    if "vms" not in file.vrm.given:
        yield from _still_open(UnknownKind.MANAGER, marked.manager, names)


def _of_volumes(marked: Unknowns, file: DatacenterFile, vms: Sequence[VmPlan]) -> Iterator[Unknown]:
    stores = datastores_by_name(file.storage)
    yield from _still_open(UnknownKind.CAPACITY, marked.capacity, stores)
    assumed_on = {vm: store for store, names in marked.datastore.items() for vm in names}
    for plan in vms if assumed_on else ():
        in_use = {volume.datastore for _, volume in counted_volumes(plan, file.storage)}
        for name in plan.names:
            if (store := assumed_on.get(name, "")) in in_use:
                # The local datastores of all hosts share one name.
                entry = store.removesuffix(f".{stores[store].host}")
                yield Unknown(UnknownKind.DATASTORE, name, entry)


def _names(vms: Iterable[VmPlan]) -> set[str]:
    return {name for plan in vms for name in plan.names}


def _still_open(
    kind: UnknownKind, marked: Iterable[str], candidates: Container[str]
) -> list[Unknown]:
    """Return a fact of ``kind`` for each of the ``marked`` names that is among ``candidates``."""
    return [Unknown(kind, name) for name in marked if name in candidates]


def unmatched_unknowns(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: Sequence[VmPlan]
) -> Iterator[str]:
    """Yield notes on names that match nothing, since a part that was renamed loses its caveat.

    They are no mistakes: the part may be gone. Racks and arrays are meant to get other names.
    """
    marked = file.unknown
    if marked is None:
        return
    present = {
        "datastore": set(datastores_by_name(file.storage)),
        "cluster": {cluster.name for cluster in file.clusters},
        "host": {name for plan in hosts for name in plan.names},
        "VM": _names(vms),
    }
    for kind, noun in _NOUNS.items():
        if missing := [name for name in getattr(marked, kind) if name not in present[noun]]:
            yield (
                f"unknown.{kind}: {noun} {some_of(missing)} not found; update the name there, or "
                "delete it"
            )
