"""Swap files: room on a datastore for all pages that a host may take from a VM."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from fusion.base.reasons import LackOfRoom
from fusion.errors import DatastoreFull
from fusion.spec import ClusterSpec, VmSpec
from fusion.units import distinct_sizes

if TYPE_CHECKING:
    from fusion.storage.volumes import Volumes


class SwapFile(NamedTuple):
    """Swap file of a VM."""

    datastore: str
    size_bytes: int


def unreserved_bytes(vm: VmSpec) -> int:
    """Return the memory of a VM that a host may swap out."""
    return max(vm.memory_bytes - vm.reserved_bytes, 0)


def swap_bytes(vm: VmSpec, cluster: ClusterSpec) -> int:
    """Return the size of the swap file of a VM from its start to its stop; 0 if it has none."""
    return unreserved_bytes(vm) if cluster.memory_overcommit and vm.volumes else 0


def swap_file(vm: VmSpec, cluster: ClusterSpec) -> SwapFile | None:
    """Return the swap file that a VM needs to run, on the datastore of its first volume."""
    size_bytes = swap_bytes(vm, cluster)
    return SwapFile(vm.volumes[0].datastore, size_bytes) if size_bytes else None


def why_no_room(file: SwapFile, free_bytes: int) -> str:
    """Return the reason for which a VM does not get a swap file."""
    free, size = distinct_sizes(max(free_bytes, 0), file.size_bytes)
    return LackOfRoom(
        f"datastore {file.datastore} has {free} free, not enough for the VM's {size} swap file; "
        "expand the datastore, or reserve more of the VM's memory"
    )


class SwapFiles:
    """Swap files on the datastores of an array, by the numbers of their VMs."""

    def __init__(self, volumes: Volumes) -> None:
        self._volumes = volumes
        self.files: dict[int, SwapFile] = {}

    def set(self, vm_number: int, file: SwapFile | None) -> None:
        """Replace the swap file of a VM.

        Raises ``InvalidInput`` or ``DatastoreFull``; then it keeps the one that it has.
        """
        before = self.files.get(vm_number)
        if file is not None:
            stays = before is not None and before.datastore == file.datastore
            own_bytes = before.size_bytes if before is not None and stays else 0
            free_bytes = self._volumes.datastore(file.datastore).free_bytes + own_bytes
            if file.size_bytes > max(free_bytes, own_bytes):
                raise DatastoreFull(why_no_room(file, free_bytes))
        if before is not None:
            self._count(self.files.pop(vm_number), -1)
        if file is not None:
            self.restore(vm_number, file)

    def restore(self, vm_number: int, file: SwapFile) -> None:
        """Add a swap file without a check of the space."""
        self.files[vm_number] = file
        self._count(file, 1)

    def grows(self, vm_number: int, file: SwapFile | None) -> bool:
        """Return whether ``file`` needs room that the VM does not have."""
        return not fits(file, self.files.get(vm_number))

    def _count(self, file: SwapFile, times: int) -> None:
        datastore = self._volumes.datastore(file.datastore)
        datastore.swap_bytes += times * file.size_bytes
        datastore.allocated_bytes += times * file.size_bytes
        datastore.take(0)  # ends the wait of a refused write that fits now


def fits(file: SwapFile | None, into: SwapFile | None) -> bool:
    """Return whether ``file`` needs no room beyond that of the file ``into``."""
    if file is None or into is None:
        return file is None
    return file.datastore == into.datastore and file.size_bytes <= into.size_bytes
