"""The replay of the states of VMs in a simulation, and the check that it has reached them."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from contextvars import Context
from functools import partial

from cluster.roles.vrm.vms.lifecycle import VmLifecycle
from cluster.simulated.time.party import PARTY
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.fault_forecast.course import SAMPLE_EVERY_S, FaultCourse
from cluster.tools.fault_forecast.vm_changes import AwaitHa, AwaitHost, Halt, VmChange
from fusion.availability.guest_record.entries import DownCause
from fusion.errors import FusionError
from fusion.health.accounts.waits import Wait

#: Time before the present at which the last change is made.
_BEFORE_S = 0.02

#: Heartbeat intervals from the present at which the waits of the simulation are read. Its VRM can
#: notice a change that much earlier or later than the real one.
_READINGS = (-1.9, -0.01, 1.9)

#: Time in which a halt has taken effect.
_HALT_S = 0.5

#: An instant of the run, and what happens then.
_Action = tuple[float, Callable[[], None]]


class VmReplay:
    """Makes ``changes`` at their instants of ``course``, and reads the waits at the present."""

    def __init__(
        self, world: SimulatedWorld, changes: Sequence[VmChange], course: FaultCourse
    ) -> None:
        #: Open waits of the simulation at each reading, with instants that count from the present.
        self.readings: list[tuple[Wait, ...]] = []
        self._world = world
        self._course = course
        actions: list[_Action] = [(self._instant_s(it), partial(self._apply, it)) for it in changes]
        interval_s = world.datacenter.heartbeat_interval_s
        actions += ((course.began_s + it * interval_s, self._read_waits) for it in _READINGS)
        self._coming = deque(sorted(actions, key=lambda action: action[0]))

    def follow(self) -> None:
        """Schedule the actions of the run's next step, and let no skip pass a later one."""
        now_s, loop, skips = self._course.now_s, self._world.loop, self._course.skips
        while self._coming and self._coming[0][0] <= now_s + 2 * SAMPLE_EVERY_S:
            at_s, action = self._coming.popleft()
            loop.call_later(max(at_s - now_s, 0.0), action, context=self._context_of_vrm())
        if self._coming:
            skips.until_s = min(
                skips.until_s, loop.now_s + self._coming[0][0] - now_s - SAMPLE_EVERY_S
            )
        elif len(self.readings) < len(_READINGS):
            skips.until_s = loop.now_s

    def _instant_s(self, change: VmChange) -> float:
        first_s = 0.0 if isinstance(change, Halt) else _HALT_S
        return max(self._course.began_s - max(change.age_s, _BEFORE_S), first_s)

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
        if isinstance(change, AwaitHa | AwaitHost):
            self._record_as_lost(change.name, core.clock.now())
        core.hooks.waits_changed()

    def _record_as_lost(self, vm: str, now_s: float) -> None:
        """Record the halt as a failure, since forecasts don't list VMs that are off on purpose."""
        record = self._world.guests.record
        if (last := record.latest.get(vm)) is not None and last.cause is DownCause.STOPPED:
            record.add(last._replace(cause=DownCause.HALTED, at_s=now_s, since_s=now_s))

    def _read_waits(self) -> None:
        if (vrm := self._world.vrm_facts) is not None:
            core = vrm.part(VmLifecycle).core
            present_s = self._present_s(core.clock.now())
            self.readings.append(tuple(wait.since(present_s) for _, wait in core.waits.open()))

    def _present_s(self, clock_s: float) -> float:
        return clock_s + self._course.began_s - self._course.now_s
