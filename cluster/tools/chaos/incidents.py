"""Random faults in a running datacenter, as incidents for a demo or a class."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from enum import StrEnum
from glob import escape

from cluster.runtime.clock import Clock
from cluster.runtime.faults import FaultControl, StartedFault
from cluster.tools.chaos.actions.planned_faults import as_planned
from cluster.tools.chaos.random_faults import MOST_S, contradicts
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.experiment.spec import PlannedFault
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError, Refused


class IncidentStep(StrEnum):
    """Things that happen to a drawn fault."""

    BEGAN = "began"
    HEALED = "healed"
    SKIPPED = "skipped"  # the datacenter cannot have it at that moment
    NOT_HEALED = "not-healed"


@dataclass(frozen=True, slots=True)
class IncidentReport:
    """One step of a fault. ``name`` is its ID, which a skipped one lacks."""

    step: IncidentStep
    fault: Fault
    name: str = ""
    detail: str = ""  # its first effect, or the reason of a failure


class Incidents:
    """Starts drawn faults at their instants of ``clock``, and heals only those."""

    def __init__(
        self,
        control: FaultControl,
        clock: Clock,
        parties: Parties,
        report: Callable[[IncidentReport], None],
    ) -> None:
        self._control = control
        self._clock = clock
        self._parties = parties
        self._report = report
        self._starting: asyncio.Task[None] | None = None
        self._healers: set[asyncio.Task[None]] = set()
        self._is_ending = asyncio.Event()

    async def inject(
        self, faults: Iterable[PlannedFault], every_s: float, for_s: float = math.inf
    ) -> None:
        """Start ``faults`` until ``for_s`` have passed, or until it is cancelled.

        If time jumps by more than ``every_s``, the rest is postponed and isn't injected at once.
        """
        zero_s = self._clock.now()
        end_s = zero_s + for_s
        for planned in faults:
            due_s = zero_s + planned.at_s
            await self._sleep_until(min(due_s, end_s))
            if self._clock.now() >= end_s:
                return
            if (late_s := self._clock.now() - due_s) > every_s:
                zero_s += late_s
            # A start that was cancelled halfway would leave a fault that nobody heals.
            self._starting = asyncio.create_task(self._start(_wanted(planned)))
            await asyncio.shield(self._starting)
        await self._sleep_until(end_s)

    async def heal(self) -> None:
        """Heal the faults that are still active, and return when all are reported."""
        self._is_ending.set()
        if self._starting is not None:
            await asyncio.wait([self._starting])
        await asyncio.gather(*self._healers)

    async def abandon(self) -> None:
        """Stop without healing, for a datacenter that has ended."""
        tasks = [*self._healers, *filter(None, [self._starting])]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def _sleep_until(self, at_s: float) -> None:
        await self._clock.sleep(max(at_s - self._clock.now(), 0.0))

    async def _start(self, wanted: Fault) -> None:
        try:
            await self._check_active_faults(wanted)
            started = await self._control.start(wanted)
        except FusionError as failure:
            self._report(IncidentReport(IncidentStep.SKIPPED, wanted, detail=str(failure)))
            return
        if started.fault.has_duration:
            healer = asyncio.create_task(self._heal_when_over(started))
            self._healers.add(healer)
            healer.add_done_callback(self._healers.discard)
        detail = started.health.detail
        self._report(IncidentReport(IncidentStep.BEGAN, started.fault, started.name, detail))

    async def _check_active_faults(self, wanted: Fault) -> None:
        """Raise ``Refused`` if an active fault, whoever has started it, excludes ``wanted``."""
        planned = replace(as_planned(wanted, "wanted"), at_s=1.0)  # after the active ones
        for active in await self._control.under_way(examined=False):
            lasting = replace(as_planned(active.fault, active.name), at_s=0.0, lasts_s=math.inf)
            if contradicts(planned, [lasting], self._parties):
                raise Refused(f"it conflicts with {active.name} ({active.fault.kind})")

    async def _heal_when_over(self, started: StartedFault) -> None:
        name, fault = started.name, started.fault
        waits = [
            asyncio.create_task(self._control.wait(name)),
            asyncio.create_task(self._is_ending.wait()),
        ]
        try:
            await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for wait in waits:
                wait.cancel()
            await asyncio.gather(*waits, return_exceptions=True)  # healing reports a failure
        try:
            await self._control.end(name)
        except FusionError as failure:
            self._report(IncidentReport(IncidentStep.NOT_HEALED, fault, name, str(failure)))
        else:
            self._report(IncidentReport(IncidentStep.HEALED, fault, name))


def _wanted(planned: PlannedFault) -> Fault:
    """Return a drawn fault as operators ask for it. One that may stay for ever gets an end."""
    spec, parameters = planned.kind.spec, planned.parameters
    if isinstance(parameters, LinkFault) and planned.peers is not None:
        parameters = replace(parameters, peers=tuple(map(escape, planned.peers.names)))
    lasts_s = MOST_S if spec.can_be_timed else planned.lasts_s
    targets = tuple(map(escape, planned.targets.names))
    is_timed = spec.is_timed_by(lasts_s)
    return Fault(planned.kind, 0.0, lasts_s, targets, parameters, is_timed=is_timed)
