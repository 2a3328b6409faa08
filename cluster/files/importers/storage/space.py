"""Capacities and used space with which all volumes and swap files of the launch have room."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

from cluster.files.importers.inventory import Datastore, ImportedInventory
from cluster.files.importers.memory import memory_spec
from fusion.settings.unknowns import UnknownKind
from fusion.storage.pool_spec import PoolSpec
from fusion.storage.swap_files import unreserved_bytes
from fusion.units import MIB, TIB, format_size


def fit_space(inventory: ImportedInventory) -> None:
    """Assume missing capacities, and make volumes thin where they would not fit."""
    sizes, thick = Counter[Datastore | None](), Counter[Datastore | None]()
    for vm in inventory.vms:
        for volume in vm.volumes:
            sizes[volume.datastore] += volume.size_bytes
            thick[volume.datastore] += 0 if volume.thin else volume.size_bytes
    swap, thinned = _swap_bytes(inventory), set()
    for each in inventory.datastores:
        _fit_capacity(each, sizes[each], swap[each], inventory)
        if each.spans_racks and not _fits_racks(each):
            each.spans_racks = False
            each.lacks("fault domains (too unequal for its data, with equal disks)")
        if thick[each] + swap[each] > each.capacity_bytes:
            thinned.add(each)
            each.remarks.append("all volumes made thin, because thick ones wouldn't fit")
        elif each.product and each.used_bytes is not None and thick[each] > each.used_bytes:
            thinned.add(each)  # as with deduplication; the pool would seem to need more hosts
            each.remarks.append(
                "all volumes made thin, because thick ones would exceed the space in use"
            )
    for vm in inventory.vms if thinned else ():
        vm.volumes = tuple(
            replace(it, thin=it.thin or it.datastore in thinned) for it in vm.volumes
        )


def allocated_bytes(inventory: ImportedInventory) -> Counter[Datastore | None]:
    """Return the space that thick volumes and swap files take of each datastore."""
    found = _swap_bytes(inventory)
    for vm in inventory.vms:
        for volume in vm.volumes:
            found[volume.datastore] += 0 if volume.thin else volume.size_bytes
    return found


def _fits_racks(pool: Datastore) -> bool:
    """Return whether the data has room with each copy in another rack."""
    assert pool.product is not None
    copies, racks = pool.product.copies, tuple(host.rack for host in pool.hosts)
    hosts = tuple(map(str, range(len(racks))))  # their names are not unique yet
    disk_bytes = -(-pool.capacity_bytes * copies // len(hosts))
    spec = PoolSpec(pool.product.like, hosts, disk_bytes, copies, racks=racks)
    return (pool.used_bytes or 0) <= spec.room_bytes(hosts)


def _swap_bytes(inventory: ImportedInventory) -> Counter[Datastore | None]:
    found = Counter[Datastore | None]()
    for vm in inventory.vms:
        if vm.start and vm.cluster.memory_ratio > 1:
            found[vm.volumes[0].datastore] += unreserved_bytes(memory_spec(vm))
    return found


def _fit_capacity(
    datastore: Datastore, volume_bytes: int, swap_bytes: int, inventory: ImportedInventory
) -> None:
    used_bytes = datastore.used_bytes or 0
    if datastore.capacity_bytes < MIB:
        needed_bytes = max(volume_bytes + swap_bytes, used_bytes)
        datastore.capacity_bytes = (2 * needed_bytes // TIB + 1) * TIB
        datastore.remarks.append("assumed capacity")
        if datastore.product is None:  # a pool has that among the properties that it lacks
            datastore.unknown.add(UnknownKind.CAPACITY)
    if used_bytes > datastore.capacity_bytes:
        datastore.remarks.append(f"{format_size(used_bytes)} used in the export")
        datastore.used_bytes = used_bytes = datastore.capacity_bytes
    if swap_bytes >= datastore.capacity_bytes:
        datastore.remarks.append(f"{format_size(datastore.capacity_bytes)} in the export")
        datastore.capacity_bytes += swap_bytes
        datastore.used_bytes = used_bytes + swap_bytes
        inventory.assume_of(
            datastore, "extra space is added for swap files that don't fit", is_minor=True
        )
