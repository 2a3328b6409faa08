"""Delays of restart plans, which the VRM waits out before it starts a VM."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from cluster.runtime.quiet import SkipConditions
from fusion.health.accounts.steps import Step
from fusion.health.accounts.waits import Wait

_ROUNDING_S = 1e-9


class _Delay(NamedTuple):
    wait: Wait
    #: Whether the VM is still to be started afterwards.
    is_due: Callable[[], bool]


class RestartDelays:
    """Waits out any delay of a plan, and declares it. So a new delay needs no code in the VRM."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._delays: dict[Vm, _Delay] = {}
        core.hooks.declare_waits.follow(self._declare_waits)
        core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def holds(self, vm: Vm) -> bool:
        return vm in self._delays

    async def wait_out(
        self, vm: Vm, steps: Sequence[Step], since_s: float, is_due: Callable[[], bool]
    ) -> None:
        """Return when ``steps`` have passed, the first of which began at ``since_s``.

        Return within a heartbeat interval if the start of ``vm`` is no longer due.
        """
        core, due_s = self._core, since_s
        for number, step in enumerate(steps, start=1):
            due_s = step.ends_s(due_s)
            wait = Wait(vm.name, step.cause, step.subject, FIRST_SEEN, due_s=due_s)
            delay = self._delays[vm] = _Delay(wait.followed_by(*steps[number:]), is_due)
            core.hooks.waits_changed()
            while (left_s := due_s - core.clock.now()) > _ROUNDING_S and is_due():
                await core.clock.sleep(min(left_s, core.interval_s))
            if self._delays.get(vm) is delay:  # otherwise a later start has replaced this one
                del self._delays[vm]

    def _declare_waits(self, waits: list[Wait]) -> None:
        waits += (delay.wait for delay in self._delays.values() if delay.is_due())

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        for delay in self._delays.values():
            conditions.expect("a start is delayed", delay.wait.due_s - self._core.clock.now())
