"""Start of the VMs of a group, step by step."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Desired, Vm
from cluster.roles.vrm.sites.recovery_log import RecoveryLog
from cluster.roles.vrm.sites.room import GroupRoom
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.group_start import GroupStart, summary
from cluster.roles.vrm.vms.starter import StartFailure
from cluster.rpc.v1.recoveries_pb2 import Recovery, RecoveryStep
from cluster.rpc.v1.registry_pb2 import HOLD_CAUSE_UNSPECIFIED
from fusion.base.names import some_of
from fusion.policy.availability.restarts import back_off_s
from fusion.policy.site_groups import start_bound_s, start_steps
from fusion.spec import ArraySpec
from fusion.storage.load_boots import longest_boots_s
from fusion.vms.states import VmState

#: Time for which a step may wait after its first attempt, before that counts as a problem.
PATIENCE_S = 60.0

#: Polls of the VMs of a step in each heartbeat interval.
POLLS = 4


@dataclass(frozen=True, slots=True)
class StartOrder:
    """Start of ``vms``, by their names in the group, for as long as it is ``wanted``.

    ``stuck`` is called with the reason if a step waits too long.
    """

    task: Task
    recovery: Recovery
    vms: Mapping[str, Vm]
    order: Sequence[str]
    answers: Callable[[Vm], bool]
    wanted: Callable[[], bool]
    stuck: Callable[[str], None]


@dataclass(eq=False)
class OrderedStart:
    """Starts VMs in the order of their group. No step begins before all VMs of the last one answer.

    VMs that do not start are tried again, so that a further failure only delays the others.
    """

    core: Core
    _: KW_ONLY
    group_start: GroupStart
    room: GroupRoom
    recoveries: RecoveryLog
    arrays: Sequence[ArraySpec]

    async def start(self, order: StartOrder, bound_before_s: float) -> bool:
        """Start the VMs; return whether all of them answer. It can be repeated after a restart.

        The recovery may have taken ``bound_before_s`` until the takeover.
        """
        recovery = order.recovery
        if not recovery.steps:
            self._plan(order, bound_before_s)
        await self.group_start.starter.resync.wait()
        for vm in order.vms.values():  # a release that was given up may not have stopped it
            if vm.host is not None and vm.operation is None and vm.desired is Desired.STOPPED:
                self.core.inventory.vm_states.set_desired(vm, Desired.RUNNING)
        for step in recovery.steps:
            if step.answered_s < 0 and not await self._carry_out(order, step):
                return False
        return order.wanted()

    def _plan(self, order: StartOrder, bound_before_s: float) -> None:
        steps = start_steps([*order.vms], order.order)
        specs = ([order.vms[name].spec for name in names] for names in steps)
        boots_s = [max(longest_boots_s(self.arrays, each)) for each in specs]
        # Each step may wait for hosts on standby, and the slowest ones may each delay another step.
        hosts = self.room.hosts_to_power_on([vm for vm in order.vms.values() if vm.host is None])
        boots_s += sorted((host.spec.boot_s for host in hosts), reverse=True)[: len(steps)]
        order.recovery.bound_s = bound_before_s + start_bound_s(boots_s, self.core.interval_s)
        for names in steps:
            order.recovery.steps.add(vms=names, started_s=-1.0, answered_s=-1.0)
        self.recoveries.put(order.recovery)

    async def _carry_out(self, order: StartOrder, step: RecoveryStep) -> bool:
        """Start the VMs of a step, and wait for their answers; return whether all have come."""
        clock, task = self.core.clock, order.task
        if step.started_s < 0:
            step.started_s = clock.now()
            self.recoveries.put(order.recovery)
        waiting = [order.vms[name] for name in step.vms if name in order.vms]
        failures: list[StartFailure] = []
        attempts, next_s, stuck_s = 0, 0.0, None
        while order.wanted():
            waiting = [vm for vm in waiting if not (order.answers(vm) or self._left_out(task, vm))]
            self._progress(order, step, len(waiting))
            if not waiting:
                step.answered_s, order.recovery.problem = clock.now(), ""
                self.recoveries.put(order.recovery)
                self.core.tasks.set_wait_reason(task, "")
                return True
            stopped = [vm for vm in waiting if _can_start(vm)]
            if stopped and clock.now() >= next_s:
                failures = await self._attempt(task, stopped, again=attempts > 0)
                attempts += 1
                next_s = clock.now() + back_off_s(attempts)
                continue
            stuck_s = stuck_s or clock.now() + PATIENCE_S
            failures = [each for each in failures if each.vm in stopped]
            why = summary(failures, len(step.vms)) if failures else _without_answer(waiting)
            if failures or clock.now() > stuck_s:
                self.core.tasks.set_wait_reason(task, why)
            if clock.now() > stuck_s and not order.recovery.problem:
                order.stuck(why)
                continue
            await clock.sleep(self.core.interval_s / (1 if order.recovery.problem else POLLS))
        return False

    async def _attempt(self, task: Task, vms: Sequence[Vm], *, again: bool) -> list[StartFailure]:
        """Start VMs; ``again`` only those with room, since each failure is an event."""
        lacking = self.room.lacking(vms) if again else []
        without = {failure.vm for failure in lacking}
        fitting = [vm for vm in vms if vm not in without]
        if not fitting:
            return lacking
        return lacking + await self.group_start.start(task, fitting, lambda _: None)

    def _left_out(self, task: Task, vm: Vm) -> bool:
        """Return whether an operator has decided that ``vm`` is not to run."""
        if vm.failing_over or vm.operation is not None or vm.holds.holder(Hold.PLACE):
            return False
        if vm.state is VmState.STOPPED:
            return vm.deleted or self.core.tasks.superseded(task, vm.id)
        paused = vm.state is VmState.PAUSED and vm.held == HOLD_CAUSE_UNSPECIFIED
        return vm.deleted or paused or vm.state is VmState.HIBERNATED

    def _progress(self, order: StartOrder, step: RecoveryStep, waiting: int) -> None:
        steps = order.recovery.steps
        done = sum(len(each.vms) for each in steps if each.answered_s >= 0)
        share = (done + len(step.vms) - waiting) / sum(len(each.vms) for each in steps)
        self.core.tasks.progress(order.task, min(share, 0.99))


def _can_start(vm: Vm) -> bool:
    busy = vm.failing_over or vm.recovering or vm.operation is not None
    return vm.state is VmState.STOPPED and not busy and vm.holds.holder(Hold.PLACE) is None


def _without_answer(vms: Sequence[Vm]) -> str:
    states = [
        f"{vm.name} ({'unmet boot_needs' if vm.lacks_boot_needs else vm.state})" for vm in vms
    ]
    return f"there is no response from {some_of(states)}"
