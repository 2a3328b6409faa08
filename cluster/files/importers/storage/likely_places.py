"""Datastores for the disks of VMs, where an export has only the space that each has in use."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace

from cluster.files.importers.inventory import Datastore, ImportedInventory, Vm
from fusion.base.names import some_of
from fusion.settings.unknowns import UnknownKind
from fusion.units import format_count, format_size

#: Share of their size that thin disks are taken to have filled at least.
_LEAST_FILLED = 0.1

_ADVICE = "the export doesn't say which datastores the VMs use, so check each volume's datastore"


def follow_used_space(inventory: ImportedInventory, only_disks: Collection[Datastore]) -> None:
    """Move the only volume of VMs off their assumed datastore if the space in use contradicts it.

    Other datastores than ``only_disks`` may be full of backups, so their figures prove less.
    """
    for assumed, vms in inventory.vms_by_datastore().items():
        others = _likelier(assumed, vms, inventory, only_disks)
        if others and (moved := _share_out(vms, assumed, others)):
            names = some_of(sorted({it.name for vm in moved for it in vm.datastores}))
            inventory.warnings.append(
                f"the disks of {format_count(len(moved), 'VM')} are assumed to be on {names}, "
                f"because {assumed.name} has only {format_size(_used(assumed))} in use for "
                f"{format_size(_size(vms))} of disks; {_ADVICE}"
            )
    if unexplained := [
        each.name
        for each, vms in inventory.vms_by_datastore().items()
        if each.is_local and each in only_disks and not vms
        if _used(each)
        >= _LEAST_FILLED * _size([it for it in inventory.vms if it.host in each.hosts])
        > 0
    ]:
        inventory.warnings.append(
            f"no volumes were placed on {some_of(unexplained)}, although there is local data that "
            f"would go down with its host; {_ADVICE}"
        )


def mark_guessed_places(inventory: ImportedInventory) -> None:
    """Mark the VMs whose host has data on another datastore than the one that they were given."""
    with_data = [it for it in inventory.datastores if it.capacity_bytes and it.used_bytes != 0]
    for vm in inventory.vms:
        reached = (each for each in with_data if vm.host is None or vm.host in each.hosts)
        if vm.datastores and any(each not in vm.datastores for each in reached):
            vm.unknown.add(UnknownKind.DATASTORE)


def _likelier(
    assumed: Datastore,
    vms: Sequence[Vm],
    inventory: ImportedInventory,
    only_disks: Collection[Datastore],
) -> list[Datastore]:
    """Return the other datastores of ``vms``, if most of their data seems to be there."""
    size_bytes, hosts = _size(vms), {vm.host for vm in vms}
    if assumed.used_bytes is None or not assumed.capacity_bytes or _used(assumed) >= size_bytes:
        return []
    least_bytes = _LEAST_FILLED * size_bytes
    others = [it for it in inventory.datastores if it is not assumed and hosts & {*it.hosts}]
    if _used(assumed) >= least_bytes:
        # In doubt no array replaces a pool, since that would hide that disks fail with hosts.
        others = [it for it in others if it in only_disks and (it.is_local or not assumed.product)]
    return others if sum(map(_used, others)) > max(_used(assumed), least_bytes) else []


def _share_out(vms: Sequence[Vm], assumed: Datastore, others: Sequence[Datastore]) -> list[Vm]:
    """Give datastores volumes in proportion to their data; return the VMs on the ``others``."""
    given = Counter[Datastore]()
    for vm in sorted(vms, key=lambda vm: -_size([vm])):
        (volume,) = vm.volumes
        usable = (assumed, *(each for each in others if vm.host in each.hosts))
        filled = {it: _used(it) / (given[it] + volume.size_bytes / 2) for it in usable}
        chosen = max(filled, key=filled.__getitem__)
        given[chosen] += volume.size_bytes
        vm.volumes = (replace(volume, datastore=chosen),)
    return [vm for vm in vms if assumed not in vm.datastores]


def _used(datastore: Datastore) -> int:
    return datastore.used_bytes or 0


def _size(vms: Sequence[Vm]) -> int:
    return sum(volume.size_bytes for vm in vms for volume in vm.volumes)
