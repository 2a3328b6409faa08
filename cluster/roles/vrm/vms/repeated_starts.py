"""Starts of VMs on the host that has returned, without HA: by ``autostart``, or as its own VMs."""

from __future__ import annotations

import math
from collections.abc import Callable
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.array_probes import ArrayProbes
from cluster.roles.vrm.availability.given_up_starts import GivenUpStarts
from cluster.roles.vrm.availability.pending_losses import awaits_volume
from cluster.roles.vrm.availability.restart_delays import RestartDelays
from cluster.roles.vrm.availability.restart_plans import plan_of
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.interfaces.autostarts import Autostarts
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from cluster.roles.vrm.vms.lifecycle import VmLifecycle
from cluster.roles.vrm.vms.starter import StartFailure
from cluster.runtime.quiet import SkipConditions
from fusion.errors import FusionError
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.restarts import back_off_s
from fusion.vms.states import VmState

#: Attempts at a start: admission control refuses it until enough other hosts are back.
ATTEMPTS = 8


@dataclass(slots=True, eq=False)
class PendingStart:
    """Start of ``vm`` on ``host``, for as long as it ``is_due``."""

    vm: Vm
    host: Host
    is_due: Callable[[], bool]
    #: Instant from which the delays of the VM's restart plan count.
    returned_s: float
    #: Whether it waits for an array that does not answer.
    awaits_array: bool = False
    #: Reason of the last refusal, while it waits for its next attempt.
    refusal: str = ""


@dataclass(eq=False)
class RepeatedStarts(Autostarts):
    """Tries starts until they succeed. A wait for storage counts as no attempt."""

    core: Core
    _: KW_ONLY
    lifecycle: VmLifecycle
    delays: RestartDelays
    probes: ArrayProbes
    given_up: GivenUpStarts

    def __post_init__(self) -> None:
        self._pending: dict[Vm, PendingStart] = {}
        self.core.hooks.declare_waits.follow(self._declare_waits)
        self.core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def is_pending(self, vm: Vm) -> bool:
        return vm in self._pending and self._pending[vm].is_due()

    def pending_hosts(self) -> set[Host]:
        return {start.host for start in self._pending.values() if start.is_due()}

    def _declare_waits(self, waits: list[Wait]) -> None:
        due = (it for it in self._pending.values() if it.is_due() and not _boots(it.vm))
        for start in (start for start in due if start.refusal):
            name = start.vm.name
            waits.append(Wait(name, WaitCause.NO_HOST, name, FIRST_SEEN, detail=start.refusal))

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        now_s = self.core.clock.now()
        for start in self._pending.values():
            left_s = self.given_up.deadlines_s.get(start.vm, math.inf) - now_s
            if start.refusal:
                conditions.busy_with("a refused autostart is about to be retried")
            elif start.awaits_array and left_s < math.inf:
                conditions.expect("an autostart is waiting for storage", left_s)

    async def carry_out(self, start: PendingStart) -> str:
        """Start the VM; return the last refusal if the attempts have run out, and else nothing."""
        if not start.is_due():
            return ""
        vm, plan = start.vm, plan_of(self.core, start.vm)
        self.given_up.deadlines_s[vm] = start.returned_s + plan.delay_s + plan.timeout_s
        self._pending[vm] = start
        await self.delays.wait_out(
            vm, plan.delays, start.returned_s, lambda: start.is_due() and not _boots(vm)
        )
        refusal = await self._repeat(start)
        if self._pending.get(start.vm) is start:  # otherwise its host has returned again
            del self._pending[start.vm]
            self.given_up.deadlines_s.pop(vm, None)
        return refusal

    async def _repeat(self, start: PendingStart) -> str:
        vm, refusal = start.vm, ""
        attempts = 0
        missed_arrays = 0
        while attempts < ATTEMPTS:
            await self._wait_until_possible(start)
            if not start.is_due():
                return ""
            refusal, failure = await self._try_start(start)
            if not start.is_due():
                return ""
            if failure is not None and failure.silent_array in self.probes.arrays_of(vm):
                missed_arrays += 1
                await self._wait_for_path(start, failure.silent_array, back_off_s(missed_arrays))
                continue
            attempts += 1
            if attempts < ATTEMPTS:
                start.refusal = str(failure.reason if failure else refusal)
                self.core.hooks.waits_changed()
                await self.core.clock.sleep(back_off_s(attempts))
                start.refusal = ""
        return refusal

    async def _wait_until_possible(self, start: PendingStart) -> None:
        """Wait for the arrays, the fencing and the pools of the VM.

        This has no task, which would fail if the host went away again meanwhile.
        """
        core, vm = self.core, start.vm
        await core.pools.refresh(vm.spec.arrays)
        while start.is_due():
            if array := await self.probes.first_silent(vm):
                await self._wait_for_array(start, array)
                continue
            if (failover := core.failovers.open_for(vm)) is not None:
                with suppress(TimeoutError):
                    async with core.clock.timeout(core.interval_s):
                        await core.tasks.wait_until_ended(failover.task)
            elif awaits_volume(core.inventory, vm):
                await core.clock.sleep(core.interval_s)
            else:
                return

    async def _wait_for_path(self, start: PendingStart, array: str, least_s: float) -> None:
        """Wait for an array that answers the VRM, and has not answered the host."""
        until_s = self.core.clock.now() + least_s
        while start.is_due() and (array in start.host.missed or self.core.clock.now() < until_s):
            await self._wait_for_array(start, array)

    async def _wait_for_array(self, start: PendingStart, array: str) -> None:
        """Wait for one interval, or give up if the time is over."""
        gives_up_s = self.given_up.deadlines_s.get(start.vm, math.inf)
        if self.core.clock.now() < gives_up_s or _boots(start.vm):
            start.awaits_array = True
            await self.core.clock.sleep(self.core.interval_s)
            start.awaits_array = False
        elif start.is_due():
            self.given_up.give_up(start.vm, array)

    async def _try_start(self, start: PendingStart) -> tuple[str, StartFailure | None]:
        """Return the refusal of the order, and the failure of its task, which reports that."""
        vm = start.vm
        if vm.recovering or vm.operation is not None:
            return "an earlier task on it hasn't finished", None
        failures: list[StartFailure] = []
        try:
            task = self.lifecycle.start(
                vm, "", start.host, after_failure=Desired.RUNNING, failed=failures.append
            )
        except FusionError as error:
            return str(error), None
        await self.core.tasks.wait_until_ended(task)
        return "", next(iter(failures), None)


def _boots(vm: Vm) -> bool:
    """Return whether ``vm`` has been started meanwhile, as by an operator."""
    return vm.state is VmState.STARTING
