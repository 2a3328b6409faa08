"""Present and desired states of VMs."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.inventory.assignments import VmAssignments
from cluster.roles.vrm.inventory.columns import VmFigures
from cluster.roles.vrm.inventory.epochs import VmEpochs
from cluster.roles.vrm.inventory.hooks import Hooks
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from cluster.roles.vrm.inventory.revisions import Revisions
from cluster.roles.vrm.inventory.tables import InventoryTables
from cluster.roles.vrm.inventory.usage import Usage
from fusion.vms.states import ON_HOST, VmState

#: States in which a VM has stopped, or its guest boots.
RESTARTS = frozenset({VmState.STOPPED, VmState.STARTING, VmState.FAULT_RESUMING})

#: States in which a pause by an operator may last.
_PAUSE = frozenset({VmState.PAUSING, VmState.PAUSED, VmState.RESUMING, VmState.UNKNOWN})


@dataclass(eq=False, kw_only=True)
class VmStates:
    """Changes the states of VMs, with all that follows for their hosts, epochs and images."""

    tables: InventoryTables
    revisions: Revisions
    epochs: VmEpochs
    assignments: VmAssignments
    vm_figures: VmFigures
    usage: Usage
    hooks: Hooks

    def set_state(self, vm: Vm, state: VmState) -> None:
        """Set the state of a VM, and free its host if that no longer holds it."""
        if vm.state is not state:
            vm.state = state
            self.vm_figures.set_state(vm.number, state)
            self.revisions.count(vm.host)
        if state not in ON_HOST:
            self.assignments.release(vm)
            self.hooks.vm_placed(vm)
        if state not in ON_HOST or state is VmState.UNKNOWN:
            self.usage.idle_vm(vm.number)
        if vm.paused and state not in _PAUSE:
            self.set_paused(vm, paused=False)
        if vm.at_restart is not None and state in RESTARTS:
            self.hooks.settings_due(vm)
        vm.settle(state)

    def set_desired(self, vm: Vm, desired: Desired) -> None:
        if vm.desired is not desired:
            self.tables.write_vm(vm, desired=desired)
            vm.desired = desired
            self.revisions.desired += 1
            self.hooks.vm_desired(vm)

    def set_given_up(self, vm: Vm, array: str) -> None:
        """Record that only an operator starts ``vm``; without an ``array``, that this is over."""
        if vm.given_up_for != array:
            self.tables.write_vm(vm, given_up_for=array)
            vm.given_up_for = array
            self.revisions.count(vm.host)

    def set_paused(self, vm: Vm, *, paused: bool) -> None:
        self.tables.write_vm(vm, paused=paused)
        vm.paused = paused

    def hibernate(self, vm: Vm, image_epoch: int, cpu_generation: str = "") -> None:
        """Record that the array has a valid memory image of the VM, which is on no host.

        Its guest may use all instructions of ``cpu_generation``, by default those it used last.
        """
        if vm.host is not None:
            cpu_generation = cpu_generation or vm.cpu_on(vm.host)
        with self.tables.store.transaction():
            self.set_desired(vm, Desired.STOPPED)
            self.tables.write_vm(
                vm, epoch=image_epoch, image_epoch=image_epoch, image_cpu=cpu_generation
            )
            self.tables.write_vm(vm, started_cpu=cpu_generation)  # it wakes with the same features
            self.epochs.set_stored(vm, image_epoch)
            vm.image_epoch = image_epoch
            vm.image_cpu = vm.started_cpu = cpu_generation
            self.set_state(vm, VmState.HIBERNATED)

    def take_down(self, vm: Vm) -> None:
        """Record that a VM is stopped at a new epoch, without its memory, wherever it was."""
        with self.tables.store.transaction():
            self.set_desired(vm, Desired.STOPPED)
            self._drop_image(vm)
            self.epochs.raise_epoch(vm)
            self.set_state(vm, VmState.STOPPED)

    def wake(self, vm: Vm, host: Host, epoch: int) -> None:
        """Record that the array gave a hibernated VM to ``host``; its image is gone."""
        with self.tables.store.transaction():
            self.set_desired(vm, Desired.RUNNING)
            self._drop_image(vm)
            self.assignments.hand_over(vm, host, epoch)

    def _drop_image(self, vm: Vm) -> None:
        self.tables.write_vm(vm, image_epoch=0)
        vm.image_epoch = 0
