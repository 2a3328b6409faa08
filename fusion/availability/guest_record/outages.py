"""Outages of guests: periods in which they did not work, step by step."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from fusion.availability.guest_record.entries import OFF_HOST, WITHOUT_STORAGE, DownCause


@dataclass(frozen=True, slots=True)
class OutageStep:
    """Cause of an outage from an instant until the next step."""

    from_s: float
    cause: DownCause
    host: str


@dataclass(frozen=True, slots=True)
class GuestOutage:
    """Period in which a guest worked on no host; ``to_s`` is infinite while it lasts."""

    vm: str
    steps: tuple[OutageStep, ...]
    to_s: float = math.inf

    @property
    def from_s(self) -> float:
        return self.steps[0].from_s

    @property
    def is_open(self) -> bool:
        return self.to_s == math.inf

    def ended(self, at_s: float) -> GuestOutage:
        """Return it as over by ``at_s``, when its VM worked at another site."""
        if at_s >= self.to_s:
            return self
        return GuestOutage(self.vm, tuple(it for it in self.steps if it.from_s <= at_s), at_s)

    @property
    def failures(self) -> list[OutageStep]:
        """The steps that nobody has ordered."""
        return [step for step in self.steps if step.cause.is_failure]

    @property
    def down_since_s(self) -> float:
        """Instant of its first failure, or without one its beginning.

        A VM that is lost between two hosts has no failure, since neither host has it then.
        """
        return (self.failures or self.steps)[0].from_s

    @property
    def recovery_s(self) -> float:
        """Time from its first failure until the guest worked again."""
        return self.to_s - self.down_since_s

    def cause_at(self, at_s: float) -> DownCause | None:
        """Return the cause of the last step by ``at_s``; None before the outage."""
        return next((step.cause for step in reversed(self.steps) if step.from_s <= at_s), None)

    def time_in_s(self, causes: Collection[DownCause]) -> float:
        """Return the total length of the steps with these ``causes``."""
        return sum(to_s - step.from_s for step, to_s in self.periods() if step.cause in causes)

    def storage_waits_in_place(self) -> list[tuple[float, float]]:
        """Return beginning and end of each wait for storage after which the guest kept its memory.

        Only such a guest can suffer from the wait. One that boots afterwards has a fresh start.
        """
        waits: list[tuple[float, float]] = []
        for step, to_s in self.periods():
            if step.cause in OFF_HOST and step.cause is not DownCause.LEFT_HOST:
                waits.clear()
            elif step.cause in WITHOUT_STORAGE:
                if waits and waits[-1][1] == step.from_s:
                    waits[-1] = waits[-1][0], to_s
                elif step.cause is not DownCause.LEASE_ENDED:  # a paused guest loses its lease too
                    waits.append((step.from_s, to_s))
        return waits

    def within(self, zero_s: float, lasts_s: float) -> GuestOutage | None:
        """Return its part in a run of ``lasts_s``, with instants that count from ``zero_s``."""
        end_s = zero_s + lasts_s
        steps = tuple(
            OutageStep(max(step.from_s - zero_s, 0.0), step.cause, step.host)
            for step, to_s in self.periods()
            if to_s >= zero_s and step.from_s <= end_s
        )
        if not steps:
            return None
        return GuestOutage(self.vm, steps, self.to_s - zero_s if self.to_s <= end_s else math.inf)

    def shifted(self, by_s: float) -> GuestOutage:
        steps = tuple(OutageStep(it.from_s + by_s, it.cause, it.host) for it in self.steps)
        return GuestOutage(self.vm, steps, self.to_s + by_s)

    def periods(self) -> Iterator[tuple[OutageStep, float]]:
        """Return each step with its end."""
        ends_s = [*(step.from_s for step in self.steps[1:]), self.to_s]
        return zip(self.steps, ends_s, strict=True)
