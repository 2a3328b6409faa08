"""The replay of the states of VMs in a simulation, and the check that it has reached them."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from contextvars import Context
from functools import partial

from cluster.roles.vrm.vms.lifecycle import VmLifecycle
from cluster.simulated.time.party import PARTY
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.fault_forecast.course import LOOK_S, FaultCourse
from cluster.tools.fault_forecast.vm_changes import Halt, VmChange
from fusion.base.names import format_names
from fusion.errors import FusionError
from fusion.health.accounts.causes import Cause
from fusion.health.accounts.outage_account import expected_return_s
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_span

#: Time before the present at which the waits of the simulation are read.
_BEFORE_S = 0.01

#: Time in which a halt has taken effect.
_HALT_S = 0.5

#: Waits that are a part of the configuration, which a launch has without any replay.
_OF_SETTINGS = (Cause.ORDER, Cause.NO_NETWORK)

#: Limit of the VMs that a note names.
_NAMED = 20


class VmReplay:
    """Makes ``changes`` at their instants of ``course``, and reads ``waits`` at the present."""

    def __init__(
        self, world: SimulatedWorld, changes: Sequence[VmChange], course: FaultCourse
    ) -> None:
        #: Open waits of the simulation, with instants that count from the present.
        self.waits: tuple[Wait, ...] = ()
        self._world = world
        self._course = course
        #: Actions with their instants, in the order of time.
        self._coming: deque[tuple[float, Callable[[], None]]] = deque(
            (self._instant_s(change), partial(self._apply, change))
            for change in sorted(changes, key=self._instant_s)
        )
        self._coming.append((course.began_s - _BEFORE_S, self._read_waits))

    def follow(self) -> None:
        """Schedule the actions of the run's next step, and let no skip pass a later one."""
        now_s, loop, skips = self._course.now_s, self._world.loop, self._course.skips
        while self._coming and self._coming[0][0] <= now_s + 2 * LOOK_S:
            at_s, action = self._coming.popleft()
            loop.call_later(max(at_s - now_s, 0.0), action, context=self._context_of_vrm())
        if self._coming:
            skips.until_s = min(skips.until_s, loop.now_s + self._coming[0][0] - now_s - LOOK_S)
        if now_s < self._course.began_s and not self._coming:
            skips.until_s = loop.now_s

    def _instant_s(self, change: VmChange) -> float:
        first_s = 0.0 if isinstance(change, Halt) else _HALT_S
        return max(self._course.began_s - max(change.age_s, 2 * _BEFORE_S), first_s)

    def _context_of_vrm(self) -> Context:
        context = Context()
        if self._world.vrm_process is not None:
            context.run(PARTY.set, self._world.vrm_process.party)
        return context

    def _apply(self, change: VmChange) -> None:
        if (vrm := self._world.vrm_facts) is None:
            return
        core = vrm.part(VmLifecycle).core
        with suppress(FusionError):  # the comparison of the waits shows what has failed
            change.apply(vrm, core.inventory.vm(change.name), self._present_s(core.clock.now()))
        core.hooks.waits_changed()

    def _read_waits(self) -> None:
        if (vrm := self._world.vrm_facts) is not None:
            core = vrm.part(VmLifecycle).core
            present_s = self._present_s(core.clock.now())
            self.waits = tuple(wait.since(present_s) for _, wait in core.waits.open())

    def _present_s(self, clock_s: float) -> float:
        return clock_s + self._course.began_s - self._course.now_s


def differences(
    real: Iterable[Wait],
    copied: Iterable[Wait],
    working: Collection[str],
    stopped: Collection[str],
    slack_s: float,
) -> Iterator[str]:
    """Yield notes on the VMs that return at other times in the simulation than in the datacenter.

    The open waits of both count from the present. The VMs ``working`` do so in the datacenter, and
    those that are ``stopped`` do not start in the simulation.
    """
    real_s, copied_s = _returns_s(real), _returns_s(copied)
    groups: dict[tuple[str, str], list[str]] = {}
    for vm in {**real_s, **{vm: 0.0 for vm in copied_s if vm in working}}:
        there_s = real_s.get(vm, 0.0)
        here_s = copied_s.get(vm, math.inf if vm in stopped else 0.0)
        if not math.isclose(there_s, here_s, abs_tol=slack_s):
            groups.setdefault((_state(there_s), _state(here_s)), []).append(vm)
    for (there, here), vms in groups.items():
        yield (
            f"the simulation differs for {format_names(vms, _NAMED)}: {there} in the datacenter, "
            f"but {here} in the simulation, so results that depend on this may be wrong"
        )


def _returns_s(waits: Iterable[Wait]) -> dict[str, float]:
    by_vm: dict[str, list[Wait]] = {}
    for wait in waits:
        if wait.vm and wait.cause not in _OF_SETTINGS:
            by_vm.setdefault(wait.vm, []).append(wait)
    return {vm: max(expected_return_s(own), 0.0) for vm, own in by_vm.items()}


def _state(returns_s: float) -> str:
    if returns_s == math.inf:
        return "down with no return time"
    return f"back in about {format_span(returns_s)}" if returns_s else "running"
