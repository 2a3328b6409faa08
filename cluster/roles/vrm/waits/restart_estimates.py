"""Everything that a stopped VM still waits for, according to its restart plan.

The parts of the VRM declare only the waits that their own procedures impose. This adds what stands
in the way beside them: hosts, arrays and management. Then each wait gets the steps that follow it.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from cluster.roles.vrm.availability.given_up_starts import GivenUpStarts
from cluster.roles.vrm.availability.restart_plans import plan_of
from cluster.roles.vrm.availability.restart_steps import RestartSteps
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from cluster.roles.vrm.waits.array_waits import ArrayWaits
from cluster.roles.vrm.waits.host_boots import HostBoots
from cluster.roles.vrm.waits.host_waits import HostWaits
from cluster.roles.vrm.waits.management_estimates import with_management
from cluster.roles.vrm.waits.needs_estimates import with_needs
from cluster.roles.vrm.waits.queue_estimates import with_turns
from cluster.roles.vrm.waits.room_estimates import RoomEstimator
from cluster.rpc.v1.common_pb2 import GUEST_FAULT_DISK_TIMEOUT
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.steps import Step
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.restart_plan import RestartPlan, Starter
from fusion.vms.states import VmState

#: Timers after which HA takes a VM from its host, or has fenced it.
_UNTIL_FENCED = (
    WaitCause.DETECTION,
    WaitCause.FENCING,
    WaitCause.ISOLATION_DELAY,
    WaitCause.STORAGE_DELAY,
)

_OF_ARRAYS = (WaitCause.NO_STORAGE, WaitCause.ARRAY_BOOT)

#: Waits after which the VRM has found a silent host dead.
_WITH_VERDICT = (*_UNTIL_FENCED, WaitCause.ARRAY_BOOT)

#: Waits of the restart queue that say nothing while a VM lacks all hosts, or its storage.
_OF_THE_QUEUE = (WaitCause.QUEUE, WaitCause.NO_ROOM, WaitCause.NO_HOST)

#: Waits whose end starts no VM, or that have their steps already.
_WITHOUT_FURTHER_STEPS = (
    WaitCause.HA_OFF,
    WaitCause.NO_NETWORK,
    WaitCause.VOLUME_LOST,
    WaitCause.ORDER,
    WaitCause.GUEST_BOOT,
)


@dataclass(eq=False)
class RestartEstimator:
    """Completes the declared waits, so that no status promises a return too early."""

    core: Core
    boots: HostBoots
    arrays: ArrayWaits
    given_up: GivenUpStarts
    room: RoomEstimator
    priorities: RestartSteps

    def complete(self, declared: Sequence[Wait], lost_s: Mapping[Vm, float]) -> list[Wait]:
        """Return all waits. ``lost_s`` has the VMs that need a start, each with its loss."""
        inventory = self.core.inventory
        waits: dict[Vm, list[Wait]] = {vm: [] for vm in lost_s}
        for wait in declared:
            vm = inventory.vm_named(wait.vm)
            # Nothing else that a VM waits for would start it once that is given up.
            if vm is not None and (not vm.given_up_for or wait.cause is WaitCause.START_TIMEOUT):
                waits.setdefault(vm, []).append(
                    _with_disk_timeout(vm, self.arrays.with_reason(wait))
                )
        hosts = HostWaits(self.core, self.boots)
        plans = {
            vm: plan_of(self.core, vm)
            for vm, own in waits.items()
            if vm in lost_s or _has_any(own, _UNTIL_FENCED)
        }
        for vm, plan in plans.items():
            with_obstacles = self._with_obstacles(vm, plan, waits[vm], hosts, lost_s.get(vm))
            waits[vm] = self._with_steps(vm, plan, with_obstacles)
        restarted = {vm: plan for vm, plan in plans.items() if plan.starter is Starter.HA}
        unmanaged = with_management(self.core, restarted, waits, hosts)
        on_own_host = {
            vm for vm, own in unmanaged.items() if not _has_any(own, [WaitCause.MANAGEMENT])
        }
        waits |= unmanaged
        for vm, plan in plans.items():
            waits[vm] = [self._with_timeout(vm, plan, wait, waits[vm]) for wait in waits[vm]]
        waits = self.room.with_lack_of_room(waits, hosts, on_own_host)
        completed = with_turns(waits, self.core, hosts, self.priorities)
        return with_needs(completed, inventory, self.core.clock.now())

    def _with_obstacles(
        self,
        vm: Vm,
        plan: RestartPlan,
        declared: list[Wait],
        hosts: HostWaits,
        lost_s: float | None,
    ) -> list[Wait]:
        """Return the ``declared`` waits of ``vm`` with those for arrays and hosts."""
        declared = [_with_earlier_verdict(vm, wait, hosts) for wait in declared]
        obstacles: list[Wait] = []
        if plan.starter is not Starter.OPERATOR and lost_s is not None:
            standby = vm.pair.standby if vm.pair else None
            candidates = [standby] if standby else hosts.candidates(vm, plan).usable
            obstacles += map(self.arrays.with_reason, self.arrays.waits_of(vm, candidates))
        # Without an array there is no verdict on a silent host, which may only be cut off.
        has_verdict = vm.host is None or _has_any([*declared, *obstacles], _WITH_VERDICT)
        if has_verdict or plan.starter is not Starter.HA or hosts.is_bound(vm):
            fits_nowhere = _has_any(declared, (WaitCause.NO_ROOM, WaitCause.NO_HOST))
            since_s = FIRST_SEEN if lost_s is None else lost_s
            obstacles += filter(None, [hosts.wait_of(vm, plan, since_s, fits_nowhere=fits_nowhere)])
        waits = [it for it in declared if not (obstacles and it.cause in _OF_THE_QUEUE)]
        return [*map(hosts.with_boot_of_pool, waits), *obstacles]

    def _with_steps(self, vm: Vm, plan: RestartPlan, waits: list[Wait]) -> list[Wait]:
        """Let each wait list the steps of ``plan`` that can begin only after it."""
        before_delays = self._before_delays(vm, plan, waits)
        completed = []
        for wait in waits:
            steps: list[Step] = []
            if wait.cause is WaitCause.ARRAY_BOOT and _needs_fencing(vm, plan):
                steps += plan.preparation  # an array that has booted knows no leases
            if wait.cause is WaitCause.HOST_BOOT and _needs_fencing(vm, plan):
                steps += self._fencing_after_boot(vm, wait, waits)
            if wait in before_delays:
                steps += plan.delays
            steps += (step for step in plan.start if step.cause is not wait.cause)
            is_complete = wait.cause in _WITHOUT_FURTHER_STEPS
            completed.append(wait if is_complete else wait.followed_by(*steps))
        return completed

    def _fencing_after_boot(self, vm: Vm, boot: Wait, waits: list[Wait]) -> list[Step]:
        """Return the rest of the lease of a VM with local disks that HA has not taken yet."""
        if vm.host is None or not vm.spec.local_host or _has_any(waits, _UNTIL_FENCED):
            return []
        left_s = self.boots.local_leases_end_s(vm.host) - boot.returns_s
        return [Step(WaitCause.FENCING, vm.host.name, left_s)] if left_s > 0 else []

    def _before_delays(self, vm: Vm, plan: RestartPlan, waits: list[Wait]) -> list[Wait]:
        """Return those of ``waits`` that have to end before the delays of ``plan`` begin."""
        if plan.starter is not Starter.HA:
            has_host = self.core.autostarts.is_pending(vm)
            return [] if has_host else [it for it in waits if it.cause not in _OF_ARRAYS]
        if not _needs_fencing(vm, plan):
            return []
        # A VM that stays on its dead host is fenced only when that host is back.
        return [it for it in waits if it.cause in (*_UNTIL_FENCED, *_OF_ARRAYS)] or waits

    def _with_timeout(self, vm: Vm, plan: RestartPlan, wait: Wait, waits: list[Wait]) -> Wait:
        """Promise no start after the boot of an array, if the start is given up before that."""
        if wait.cause is not WaitCause.ARRAY_BOOT or plan.timeout_s == math.inf:
            return wait
        gives_up_s = self.given_up.deadlines_s.get(vm)
        if gives_up_s is None:
            others = (it for it in waits if it.cause is not WaitCause.ARRAY_BOOT)
            tried_s = max(
                (it.end_before(WaitCause.QUEUE, WaitCause.GUEST_BOOT) for it in others),
                default=self.core.clock.now(),
            )
            gives_up_s = tried_s + plan.timeout_s
        if gives_up_s >= wait.due_s:
            return wait
        return replace(wait, then=(Step(WaitCause.START_TIMEOUT, wait.subject, math.inf),))


def _with_disk_timeout(vm: Vm, wait: Wait) -> Wait:
    """Promise no return to a guest that has timed out while it waits for its storage."""
    has_timed_out = vm.guest_fault == GUEST_FAULT_DISK_TIMEOUT and vm.state is not VmState.UNKNOWN
    of_pools = WaitCause.POOL_STALL, WaitCause.POOL_BLOCKED, WaitCause.CONTROLLER_BOOT
    if has_timed_out and wait.cause in (*_OF_ARRAYS, *of_pools):
        return wait.followed_by(Step(WaitCause.DISK_TIMEOUT, vm.name, math.inf))
    return wait


def _with_earlier_verdict(vm: Vm, wait: Wait, hosts: HostWaits) -> Wait:
    """Spare a VM on local disks the wait for an array's verdict, if its host is back sooner."""
    if vm.spec.local_host and wait.cause in _OF_ARRAYS and wait.subject not in vm.spec.arrays:
        return min((wait, *hosts.for_own_host(vm)), key=lambda it: it.due_s)
    return wait


def _has_any(waits: Sequence[Wait], causes: Sequence[WaitCause]) -> bool:
    return any(wait.cause in causes for wait in waits)


def _needs_fencing(vm: Vm, plan: RestartPlan) -> bool:
    return plan.starter is Starter.HA and (vm.host is not None or vm.being_fenced)
