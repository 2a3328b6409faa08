"""End of the VMs of a group at a site that is not to serve it any longer."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Desired, Vm
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.lifecycle import FORCE, FORCED, VmLifecycle
from cluster.rpc.v1 import common_pb2
from fusion.base.names import some_of
from fusion.errors import Refused
from fusion.vms.shutdown_limits import PATIENCE_S, ShutdownLimits, explain_overdue
from fusion.vms.states import VmState

#: States of VMs that no host has.
AT_REST = (VmState.STOPPED, VmState.CREATING, VmState.HIBERNATED)

#: Polls of the VMs in each heartbeat interval.
POLLS = 2


@dataclass(eq=False)
class GroupStop:
    """Stops VMs, whatever else happens to them.

    Those of a silent host are fenced first, as after any other loss of a host.
    """

    core: Core
    _: KW_ONLY
    lifecycle: VmLifecycle
    hibernation: Hibernation

    async def shut_down(self, vms: Sequence[Vm], wanted: Callable[[], bool]) -> list[str]:
        """Wait until ``vms`` are stopped with everything written, or that is not ``wanted``.

        Paused and hibernated guests go on for that. Returns the guests that were stopped by force,
        each with the reason. Raises ``Refused`` if it takes too long.
        """
        clock, tasks = self.core.clock, dict[Vm, Task]()
        limits = ShutdownLimits()
        while wanted() and (left := [vm for vm in vms if vm.image_epoch or not is_at_rest(vm)]):
            overdue_s = {vm: limits.overdue_s(vm.spec, vm.state, clock.now()) for vm in left}
            if stuck := [f"{vm.name} ({vm.state})" for vm in left if overdue_s[vm] > PATIENCE_S]:
                raise Refused(f"some VMs failed to stop: {some_of(stuck)}")
            for vm in left:
                if vm.state is VmState.HIBERNATED:
                    with suppress(Refused), vm.holds.unbarred():
                        self.hibernation.wake(vm, "")
                elif overdue_s[vm] > 0.0:
                    self._order(vm, tasks, forced=True, why=explain_overdue(vm.spec, vm.state))
                else:
                    self._order(vm, tasks, forced=False)
            await clock.sleep(self.core.interval_s / POLLS)
        return [task.forced_stops for task in tasks.values() if task.forced_stops]

    async def switch_off(self, vms: Sequence[Vm], wanted: Callable[[], bool]) -> None:
        """Return when no host has any of ``vms``, or that is not ``wanted`` any longer."""
        tasks = dict[Vm, Task]()
        while wanted() and (left := [vm for vm in vms if not is_at_rest(vm)]):
            for vm in left:
                self._order(vm, tasks, forced=True)
            await self.core.clock.sleep(self.core.interval_s / POLLS)

    def _order(self, vm: Vm, tasks: dict[Vm, Task], *, forced: bool, why: str = "") -> None:
        """Request the next step towards the stop of a VM, unless the last one is under way.

        ``why`` is the reason for force against a guest that was to shut down.
        """
        if vm.desired is not Desired.STOPPED:
            self.core.inventory.vm_states.set_desired(vm, Desired.STOPPED)
        task = tasks.get(vm)
        urges = forced and not vm.failing_over
        if task is not None and not task.ended and (task.mode == FORCED or not urges):
            return
        try:
            with vm.holds.unbarred():
                if why:
                    tasks[vm] = self.lifecycle.stop_by_force(vm, why)
                elif forced:
                    tasks[vm] = self.lifecycle.stop(vm, FORCE, "")
                elif vm.frozen or vm.state is VmState.STARTING:
                    condition = "frozen" if vm.frozen else vm.state
                    tasks[vm] = self.lifecycle.stop_by_force(vm, f"it was {condition}")
                elif vm.state is VmState.PAUSED:
                    tasks[vm] = self.lifecycle.resume(vm, "")
                else:
                    tasks[vm] = self.lifecycle.stop(vm, common_pb2.STOP_MODE_SAFE, "")
        except Refused:
            pass  # it migrates, or its host is silent: the next attempt may succeed


def is_at_rest(vm: Vm) -> bool:
    """Return whether no host has ``vm``, and none will get it."""
    if vm.awaits_host:
        return False
    busy = vm.failing_over or vm.recovering or vm.operation is not None or vm.host is not None
    return vm.deleted or (vm.state in AT_REST and not busy and vm.holds.holder(Hold.PLACE) is None)
