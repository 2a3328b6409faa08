"""Shared disks and raw device mappings (RDM)."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import NamedTuple

from cluster.files.importers.inventory import Cluster, Datastore, ImportedInventory, Vm, Volume
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Row
from fusion.units import MIB

_RAW_DATASTORE = "raw-disks"


class Disk(NamedTuple):
    """Row of a disk, and the volume that it would be on the datastore in its path."""

    row: Row
    volume: Volume


def set_volumes(disks_of: Mapping[Vm, Sequence[Disk]], inventory: ImportedInventory) -> None:
    """Give the VMs their volumes, so that each disk takes its space once and where it really is."""
    disks = _Disks(disks_of, inventory)
    for vm, own in disks_of.items():
        vm.volumes = _without_needless_links([it for disk in own for it in disks.parts(disk, vm)])
        if any(_is_raw(disk.row) for disk in own):
            inventory.assume_of(
                vm,
                "raw disks (RDM) are thick volumes on a separate datastore, not the one that "
                "holds their mapping files",
            )
        if any(len(disks.users(disk)) > 1 for disk in own):
            inventory.assume_of(
                vm,
                "a shared disk is counted once, as a volume of its first VM; the other VMs just "
                "depend on its datastore",
            )


class _Part(NamedTuple):
    """Volume of a VM. If it ``is_link``, it only makes the VM depend on a datastore."""

    volume: Volume
    is_link: bool = False


class _Disks:
    """Disks of all VMs, with the datastores that are added for raw ones."""

    def __init__(self, disks_of: Mapping[Vm, Sequence[Disk]], inventory: ImportedInventory) -> None:
        self._inventory = inventory
        self._raw_datastores: dict[Cluster, Datastore] = {}
        users: dict[Hashable, list[Vm]] = {}
        for vm, disks in disks_of.items():
            for identity in filter(None, map(self._identity, disks)):
                users.setdefault(identity, []).append(vm)
        # No VM has one disk twice. Such cells were anonymised, and identify nothing.
        self._users = {key: vms for key, vms in users.items() if len(set(vms)) == len(vms)}

    def users(self, disk: Disk) -> Sequence[Vm]:
        """Return the VMs that have ``disk``; none if the export doesn't identify it."""
        return self._users.get(self._identity(disk), ())

    def parts(self, disk: Disk, vm: Vm) -> Iterator[_Part]:
        """Yield what ``disk`` adds to the volumes of ``vm``."""
        owner, volume = next(iter(self.users(disk)), vm), disk.volume
        if _is_raw(disk.row):
            yield _link(volume.datastore)  # its mapping file
            volume = Volume(volume.size_bytes, self._raw_datastore(owner.cluster), thin=False)
        yield _Part(volume) if vm is owner else _link(volume.datastore)

    def _identity(self, disk: Disk) -> Hashable:
        """Return what the rows of one disk have in common, or None."""
        row, volume = disk
        if _is_raw(row) and row.text("lun"):  # each VM may have its own mapping file
            return row.text("lun"), volume.size_bytes
        if row.text("path").casefold().endswith(".vmdk"):
            return row.text("path"), volume.size_bytes, volume.datastore
        # In vSphere, the disks of clones can have the same UUID.
        if self._inventory.platform == "fusioncompute" and row.text("disk_id"):
            return row.text("disk_id"), volume.size_bytes, volume.datastore
        return None

    def _raw_datastore(self, cluster: Cluster) -> Datastore:
        if cluster not in self._raw_datastores:
            datastore = Datastore(_RAW_DATASTORE, group=cluster.name)
            datastore.remarks.append("represents the LUNs behind raw disks")
            self._raw_datastores[cluster] = datastore
            self._inventory.datastores.append(datastore)
        return self._raw_datastores[cluster]


def _is_raw(row: Row) -> bool:
    return bool(cells.truth(row.value("raw")))


def _link(datastore: Datastore | None) -> _Part:
    return _Part(Volume(MIB, datastore, thin=False), is_link=True)


def _without_needless_links(parts: Sequence[_Part]) -> tuple[Volume, ...]:
    """Return the volumes, with a link only to each datastore that the VM has nothing else on."""
    reached = {None, *(volume.datastore for volume, is_link in parts if not is_link)}
    volumes = []
    for volume, is_link in parts:
        if not (is_link and volume.datastore in reached):
            volumes.append(volume)
            reached.add(volume.datastore)
    return tuple(volumes)
