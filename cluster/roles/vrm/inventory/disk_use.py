"""Disk loads of VMs, as their hosts reported them last."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from cluster.rpc.columns import check_lengths
from cluster.rpc.figures import from_message
from cluster.rpc.v1 import registry_pb2
from fusion.errors import InvalidInput


class VmDiskUse(NamedTuple):
    """Operations per second that a guest wants of its disk, and gets."""

    wanted_iops: float
    served_iops: float

    @property
    def slowness(self) -> float:
        """Time that a boot takes, as a multiple of that without waiting for its disk."""
        return self.wanted_iops / self.served_iops if self.served_iops else 1.0


NO_DISK_USE = VmDiskUse(0.0, 0.0)


class DiskUse:
    """Disk loads by VM number. Reports are decoded when they are read, which is rare."""

    def __init__(self) -> None:
        self._reports: dict[str, registry_pb2.DiskRows] = {}  # by process, the latest last
        self._of_vms: dict[int, dict[int, VmDiskUse]] | None = {}  # each by index of the volume

    def apply(self, rows: registry_pb2.DiskRows) -> None:
        """Replace what a process reported before. Raises ``InvalidInput``."""
        try:
            check_lengths(len(rows.vm_number), from_message(rows.figures, 2)[0])
            check_lengths(len(rows.vm_number), rows.index or rows.vm_number)
        except ValueError:
            raise InvalidInput("disks: the columns differ in length") from None
        self._reports.pop(rows.process, None)
        if rows.vm_number:
            self._reports[rows.process] = rows
        self._of_vms = None

    def of(self, vm_number: int) -> VmDiskUse:
        """Return the load of a VM on all its volumes; it is zero if it has none."""
        uses = self.by_volume(vm_number).values()
        return VmDiskUse(*map(sum, zip(*uses, strict=True))) if uses else NO_DISK_USE

    def by_volume(self, vm_number: int) -> Mapping[int, VmDiskUse]:
        """Return the loads of a VM by the indexes of its volumes."""
        if self._of_vms is None:
            self._of_vms = {}
            for rows in self._reports.values():
                uses = map(VmDiskUse, *from_message(rows.figures, 2).tolist())
                indexes = rows.index or [0] * len(rows.vm_number)
                found: dict[int, dict[int, VmDiskUse]] = {}
                for number, index, use in zip(rows.vm_number, indexes, uses, strict=True):
                    found.setdefault(number, {})[index] = use
                self._of_vms.update(found)
        return self._of_vms.get(vm_number, {})
