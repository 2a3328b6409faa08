"""VMs that stay off until an operator starts them, since their storage did not answer in time."""

from __future__ import annotations

from cluster.roles.vrm.availability.pending_losses import why_given_up
from cluster.roles.vrm.availability.restart_plans import plan_of
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Desired, Vm
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from cluster.roles.vrm.tasks.events import Severity
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait


class GivenUpStarts:
    """Marks such VMs durably, declares their wait, and removes the mark after an order."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._vms = {vm: None for vm in core.inventory.vms.values() if vm.given_up_for}
        #: Instant at which each start that is being tried gives up, if an array is silent then.
        self.deadlines_s: dict[Vm, float] = {}
        for vm in self._vms:
            vm.loss_count = 1  # it is off after a failure, and this count is not stored
        core.hooks.declare_waits.follow(self._declare_waits)
        core.hooks.swept.follow(self._note_survivors)
        core.hooks.vm_placed.follow(self._note_host)
        core.hooks.vm_desired.follow(self._note_desired)

    def give_up(self, vm: Vm, array: str) -> None:
        """Leave ``vm`` off, since ``array`` does not answer."""
        core = self._core
        with core.store.transaction():
            core.inventory.vm_states.set_given_up(vm, array)
            text = f"VM {vm.title} stays off: {why_given_up(core.inventory, vm)}"
            core.events.emit_about(vm, Severity.WARNING, "vm.failover.gave-up", text)
        self._vms[vm] = None
        core.hooks.waits_changed()

    def _note_host(self, vm: Vm) -> None:
        if vm.host is not None:
            self._core.inventory.vm_states.set_given_up(vm, "")

    def _note_survivors(self) -> None:
        """A VM with fault tolerance is not fenced, and goes on if its hosts have only hung."""
        for vm in self._vms:
            if vm.works:
                self._core.inventory.vm_states.set_given_up(vm, "")

    def _note_desired(self, vm: Vm) -> None:
        if vm.desired is Desired.STOPPED:
            self._core.inventory.vm_states.set_given_up(vm, "")

    def _declare_waits(self, waits: list[Wait]) -> None:
        self._vms = {vm: None for vm in self._vms if vm.given_up_for and not vm.deleted}
        for vm in self._vms:
            key = plan_of(self._core, vm).timeout_key
            waits.append(
                Wait(vm.name, WaitCause.START_TIMEOUT, vm.given_up_for, FIRST_SEEN, other_key=key)
            )
