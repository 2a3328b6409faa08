"""Epochs of VMs, by which arrays tell the present owner of a volume from earlier ones."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.inventory.columns import VmFigures
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.inventory.revisions import Revisions
from cluster.roles.vrm.inventory.tables import InventoryTables


@dataclass(eq=False)
class VmEpochs:
    """Issues epochs. Each is stored before it is used, so that no restart issues it again."""

    tables: InventoryTables
    revisions: Revisions
    vm_figures: VmFigures

    def raise_epoch(self, vm: Vm) -> None:
        """Raise the epoch of a VM, durably, above those of all its copies."""
        self.note_epoch(vm, vm.next_epoch)

    def reserve_epochs(self, vm: Vm) -> tuple[int, int]:
        """Reserve two epochs above all earlier ones, durably.

        The destination of a migration gets the VM at the first, and a memory image is valid at it.
        A source that takes the VM back has it at the second.
        """
        first = self.reserve(vm, 2)
        return first, first + 1

    def reserve(self, vm: Vm, count: int) -> int:
        """Reserve ``count`` epochs above all earlier ones, durably; return the first."""
        first = vm.next_epoch
        last = first + count - 1
        self.tables.write_vm(vm, epoch_reserved=last)
        vm.epoch_reserved = last
        return first

    def note_epoch(self, vm: Vm, epoch: int) -> None:
        """Record a reserved epoch that a VM had last, which has no host by now."""
        if epoch > vm.epoch:
            self.tables.write_vm(vm, epoch=epoch)
            self.set_stored(vm, epoch)
            self.revisions.total += 1

    def set_stored(self, vm: Vm, epoch: int) -> None:
        """Give a VM an epoch that the caller has stored, together with other columns."""
        vm.epoch = epoch
        self.vm_figures.epoch[vm.number] = epoch
