"""Datastores of an RVTools export, and the volumes of its VMs."""

from __future__ import annotations

import re

from cluster.files.importers.inventory import Datastore, Inventory, Vm, Volume
from cluster.files.importers.rvtools.hosts import TOTALS
from cluster.files.importers.rvtools.vms import VmRows, links_to
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Row, Table
from fusion.units import MIB

#: Columns of which a datastore has at least one.
_DETAILS = ("capacity", "server")
#: Path of a disk: ``[datastore] folder/file``.
_PATH = re.compile(r"\[([^\]]+)\]")


class Datastores:
    """Datastores by vCenter and name; those that only paths name are added."""

    def __init__(self, table: Table | None, inventory: Inventory) -> None:
        self._inventory = inventory
        self._found: dict[tuple[str, str], Datastore] = {}
        for row in table.rows() if table is not None else ():
            key = row.text("server").casefold(), row.text("name").casefold()
            is_total = key[1] in TOTALS and not key[0]
            if is_total or not key[1] or key in self._found or not row.has_any(*_DETAILS):
                reason = "repeated datastores, and rows that are not datastores"
                if key in self._found and not _is_local(row):
                    self._found[key].is_local = False
                inventory.skip(reason, row.table.sheet.title, row.number)
                continue
            self._found[key] = Datastore(
                row.text("name"),
                row.mib("capacity") * MIB,
                is_local=_is_local(row),
                group=row.text("server"),
            )
        if table is not None:
            table.check()
        inventory.datastores += self._found.values()
        if table is None or table.columns.keys().isdisjoint(("host_count", "hosts")):
            inventory.assume(
                "storage",
                "all hosts reach all datastores, as the export does not mark local datastores",
            )

    def of_path(self, path: str, server: str) -> Datastore | None:
        """Return the datastore that a path begins with."""
        named = _PATH.match(path)
        if named is None:
            return None
        return self.named(" ".join(named[1].split()), server)

    def named(self, name: str, server: str) -> Datastore:
        """Return the datastore ``name`` of a vCenter."""
        found = self._found.get((server.casefold(), name.casefold()))
        found = found or self._found.get(("", name.casefold()))
        if found is None:
            found = Datastore(name, group=server)
            self._found[server.casefold(), name.casefold()] = found
            self._inventory.datastores.append(found)
        return found


def _is_local(row: Row) -> bool:
    """Return whether one host reaches a datastore, by their number or else by their names."""
    count, names = cells.whole(row.value("host_count")), row.text("hosts")
    if count is None and names.isdecimal():
        count = int(names)
    return count == 1 if count is not None else len(re.findall(r"[^,; ]+", names)) == 1


def read_volumes(
    disks: Table | None, datastores: Datastores, vms: VmRows, inventory: Inventory
) -> None:
    """Set the volumes of VMs: their disks, or one volume as large as all of them."""
    links = links_to(disks, vms[0][0].table) if disks is not None and vms else None
    for row, vm in vms:
        rows = links.find(row) if links is not None else None
        vm.volumes = tuple(
            Volume(size_bytes, _datastore(each, row, datastores), _thin(each))
            for each in rows or ()
            if (size_bytes := each.mib("capacity") * MIB)
        ) or _whole_volume(row, vm, datastores, inventory)
    if disks is not None:
        disks.check()


def _datastore(disk: Row, info: Row, datastores: Datastores) -> Datastore | None:
    """Return the datastore of a disk, or else that of the VM's own files."""
    server = info.text("server")
    if disk.text("datastore"):
        return datastores.named(disk.text("datastore"), server)
    return datastores.of_path(disk.text("path") or info.text("path"), server)


def _thin(row: Row) -> bool:
    return row.yes("thin") or not row.text("thin")


def _whole_volume(
    row: Row, vm: Vm, datastores: Datastores, inventory: Inventory
) -> tuple[Volume, ...]:
    size = row.mib("disk") * MIB
    if not size and "disk" not in row.table.columns:
        # What a VM may take includes a swap file as large as its memory.
        size = max(row.mib("provisioned") * MIB - vm.memory_bytes, 0)
        inventory.assume(
            "vms",
            "disks are as large as the provisioned space less the memory, as the export has no "
            "capacities",
        )
    datastore = datastores.of_path(row.text("path"), vm.group)
    if first := row.text("datastore").partition(",")[0].strip():
        datastore = datastores.named(first, vm.group)
    return (Volume(size, datastore),) if size else ()
