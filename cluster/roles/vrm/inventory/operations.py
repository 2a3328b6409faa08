"""Operations under way on VMs: started by the table of states, ended by reports of agents."""

from __future__ import annotations

import asyncio

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Desired, Vm, VmOperation
from cluster.roles.vrm.tasks.tasks import Task
from fusion.vms.states import TRANSIENT, VmAction, VmState, next_state


class VmOperations:
    """Rules that keep requests and reports from contradicting each other.

    While a request is unanswered, the VM's state in reports is ignored. After the answer, older
    reports are recognised by their sequence. A request is given up only once the session of its
    host has ended, so that it can no longer be executed.
    """

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory

    def begin(self, vm: Vm, action: VmAction, task: Task) -> VmOperation:
        """Begin ``action`` on ``vm``. Raises ``Refused`` if its state does not permit that."""
        state = next_state(vm.title, vm.state, action)
        previous = vm.operation
        operation = self.resume(vm, action, task)
        if previous is not None:
            operation.previous = previous.answered
            if not previous.arrival.done():
                previous.arrival.set_result(state)
        self._inventory.vm_states.set_state(vm, state)
        return operation

    def resume(self, vm: Vm, action: VmAction, task: Task) -> VmOperation:
        """Continue an ``action`` that had begun before a restart of the VRM."""
        vm.operation = VmOperation(
            vm=vm,
            action=action,
            before=vm.state,
            desired_before=vm.desired,
            task=task,
            arrival=asyncio.get_running_loop().create_future(),
        )
        return vm.operation

    def confirm(self, operation: VmOperation, state: VmState) -> None:
        """Record that the agent executed the request, and that the VM is in ``state`` now.

        If a later request superseded it, only STOPPED counts, which ends both.
        """
        vm = operation.vm
        operation.answered.set()
        if operation.void:
            return
        current = vm.operation is operation or state is VmState.STOPPED
        if current and vm.state in TRANSIENT:
            self.observe(vm, state)

    def observe(self, vm: Vm, state: VmState) -> None:
        """Record the ``state`` of ``vm`` that an agent reports."""
        self._inventory.vm_states.set_state(vm, state)

    def has_unanswered_request(self, vm: Vm) -> bool:
        """Return whether reports about ``vm`` may be older or newer than a request under way."""
        return vm.operation is not None and vm.operation.unanswered

    def starting(self, vm: Vm) -> bool:
        """Return whether a start of ``vm`` is unanswered: if it fails, no running VM was lost."""
        operation = vm.operation
        return operation is not None and operation.unanswered and operation.action is VmAction.START

    def end(self, operation: VmOperation) -> None:
        """End the operation; from now on the VM's state in reports counts."""
        operation.answered.set()
        if operation.vm.operation is operation:
            operation.vm.operation = None

    def undo(self, operation: VmOperation) -> None:
        """End an operation that was not executed, and restore the VM's earlier state."""
        vm = operation.vm
        superseded = vm.operation is not operation
        self.end(operation)
        if operation.void:
            return
        if not superseded:
            self._inventory.vm_states.set_desired(vm, operation.desired_before)
        # A stop that superseded this start has reached its goal if the start was not executed.
        if vm.state in TRANSIENT and (not superseded or operation.before is VmState.STOPPED):
            self._inventory.vm_states.set_state(vm, operation.before)

    def abandon(self, operation: VmOperation) -> None:
        """End an operation that may have been executed: the next session of its host shows it."""
        vm = operation.vm
        superseded = vm.operation is not operation
        self.end(operation)
        if superseded or operation.void:
            return
        if (
            vm.state is not VmState.STOPPED
            or desired_after(operation.action) is not Desired.STOPPED
        ):
            self._inventory.vm_states.set_desired(vm, operation.desired_before)
        if vm.host is not None and vm.state in TRANSIENT:
            self._inventory.vm_states.set_state(vm, VmState.UNKNOWN)

    def void(self, vm: Vm) -> None:
        """End the operation on a VM that was taken from its host.

        A stop that was under way fails, so the VM is to run as before. An operator's start
        that the host has never answered fails too, as in ``abandon``.
        """
        if (operation := vm.operation) is not None:
            is_lost_order = operation.unanswered and operation.task.kind == "vm.start"
            if operation.desired_before is Desired.RUNNING or is_lost_order:
                self._inventory.vm_states.set_desired(vm, operation.desired_before)
            self.end(operation)


def desired_after(action: VmAction) -> Desired | None:
    """Return the state that an operator requests with ``action``, if it is a lasting one."""
    match action:
        case VmAction.START | VmAction.RESUME:
            return Desired.RUNNING
        case VmAction.STOP | VmAction.FORCE_STOP:
            return Desired.STOPPED
        case _:
            return None
