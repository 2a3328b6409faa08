"""Volumes of the VMs of an RVTools export."""

from __future__ import annotations

import re
from collections.abc import Collection

from cluster.files.importers.inventory import Datastore, ImportedInventory, Vm, Volume
from cluster.files.importers.rvtools.datastores import Datastores
from cluster.files.importers.rvtools.shared_disks import Disk, set_volumes
from cluster.files.importers.rvtools.vms import VmRows, links_to
from cluster.files.importers.storage_products import ERASURE_CODING
from cluster.files.importers.tables.table import Row, Table
from fusion.units import MIB

#: Path of a disk: ``[datastore] folder/file``.
_PATH = re.compile(r"\[([^\]]+)\]")


def read_volumes(
    disks: Table | None, datastores: Datastores, vms: VmRows, inventory: ImportedInventory
) -> None:
    """Set the volumes of VMs: their disks, or one volume as large as all of them."""
    links = links_to(disks, vms[0][0].table) if disks is not None and vms else None
    policies: dict[Datastore | None, set[str]] = {}
    disks_of: dict[Vm, list[Disk]] = {}
    for row, vm in vms:
        rows = links.find(row) if links is not None else None
        disks_of[vm] = [
            Disk(each, Volume(size_bytes, _datastore(each, row, vm, datastores), _thin(each)))
            for each in rows or ()
            if (size_bytes := each.mib("capacity") * MIB)
        ] or [Disk(row, volume) for volume in _whole_volume(row, vm, datastores, inventory)]
        for each, volume in disks_of[vm]:
            if policy := each.text("policy") or row.text("policy"):
                policies.setdefault(volume.datastore, set()).add(policy)
    if disks is not None:
        disks.check()
    set_volumes(disks_of, inventory)
    for pool in inventory.pools:
        _name_policies(pool, policies.get(pool, ()))


def _name_policies(pool: Datastore, policies: Collection[str]) -> None:
    if any(map(ERASURE_CODING.search, policies)):
        pool.lacks("erasure coding")
    if len(policies) > 1:
        pool.lacks("storage policies per VM")
    else:
        pool.lacks(*(f"storage policy {it[:40]}" for it in policies if "default" not in it.lower()))


def _datastore(disk: Row, info: Row, vm: Vm, datastores: Datastores) -> Datastore | None:
    """Return the datastore of a disk, or else that of the VM's own files."""
    name = disk.text("datastore") or _name_in(disk.text("path") or info.text("path"))
    if not name:
        return None
    return datastores.named(name, vm, disk.text("datastore_id"), disk.text("datastore_type"))


def _name_in(path: str) -> str:
    named = _PATH.match(path)
    return " ".join(named[1].split()) if named else ""


def _thin(row: Row) -> bool:
    return row.yes("thin") or not row.text("thin")


def _whole_volume(
    row: Row, vm: Vm, datastores: Datastores, inventory: ImportedInventory
) -> tuple[Volume, ...]:
    size = row.mib("disk") * MIB
    if not size and "disk" not in row.table.columns:
        # What a VM may take includes a swap file as large as its memory.
        size = max(row.mib("provisioned") * MIB - vm.memory_bytes, 0)
        inventory.assume(
            "vms",
            "disk size is the provisioned space minus the memory, because the export doesn't "
            "include capacities",
        )
    name = row.text("datastore").partition(",")[0].strip() or _name_in(row.text("path"))
    datastore = datastores.named(name, vm) if name else None
    return (Volume(size, datastore),) if size else ()
