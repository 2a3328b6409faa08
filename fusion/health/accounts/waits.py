"""Waits: periods in which a VM could not work, or not be restarted, for one cause."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from itertools import takewhile

from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.steps import Step


@dataclass(frozen=True, slots=True)
class Wait:
    """One wait of a VM. The waits of a VM may overlap, and one that lasts ends at infinity."""

    #: Empty if it concerns many VMs: the absence of the VRM, or the takeover of an array.
    vm: str
    cause: WaitCause
    #: Host, VM, datastore or site that the words of the cause name.
    subject: str
    from_s: float
    to_s: float = math.inf
    #: Expected end; infinite if no timer ends it.
    due_s: float = math.inf
    #: Clause for people. No code reads it.
    detail: str = ""
    #: Key of the file that governs it, where that is not the usual one of its cause.
    other_key: str = ""
    #: Steps that have to follow before its VM works again.
    then: tuple[Step, ...] = ()
    #: Whether its VM is down because of a blocked port. Some ports are blocked by design.
    cuts_off: bool = False

    @property
    def key(self) -> str:
        return self.other_key or self.cause.spec.key

    @property
    def is_open(self) -> bool:
        return self.to_s == math.inf

    @property
    def is_of_port(self) -> bool:
        """Whether port settings keep users out. The subject of failed uplinks is their host."""
        return self.cause is WaitCause.NO_NETWORK and self.subject == self.vm

    @property
    def has_timer(self) -> bool:
        return self.due_s < math.inf

    @property
    def leads_to_boot(self) -> bool:
        return self.leads_to(WaitCause.GUEST_BOOT)

    def leads_to(self, cause: WaitCause) -> bool:
        """Return whether it or one of its steps has ``cause``."""
        return self.cause is cause or cause in [step.cause for step in self.then]

    @property
    def needs_operator(self) -> bool:
        """Whether neither a timer nor a repair leads to a start of its VM."""
        if any(step.cause.spec.needs_operator for step in self.then):
            return True
        return self.cause.spec.needs_operator and not (self.has_timer or self.leads_to_boot)

    @property
    def returns_s(self) -> float:
        """Expected end of its last step; infinite unless timers end it and all its steps."""
        return self.end_before()

    def expected(self) -> list[Wait]:
        """Return it and the waits that will follow, each with its expected beginning and end."""
        waits = [self]
        for step in self.then:
            from_s = waits[-1].due_s
            wait = Wait(self.vm, step.cause, step.subject, from_s, due_s=step.ends_s(from_s))
            waits.append(replace(wait, detail=step.detail))
        return waits

    def end_before(self, *causes: WaitCause) -> float:
        """Return when the first step with one of ``causes`` begins, or else when the last ends.

        If the wait itself has such a cause, that has begun already: return minus infinity.
        """
        if self.cause in causes:
            return -math.inf
        ends_s = self.due_s
        for step in takewhile(lambda step: step.cause not in causes, self.then):
            ends_s = step.ends_s(ends_s)
        return ends_s

    def as_step(self) -> Step:
        """Return it as a step of another wait, with the same end."""
        return Step(self.cause, self.subject, until_s=self.due_s, detail=self.detail)

    def followed_by(self, *steps: Step) -> Wait:
        return self.with_steps((*self.then, *steps))

    def with_steps(self, then: tuple[Step, ...]) -> Wait:
        """Return it with other steps. ``replace`` is too slow for each VM and second."""
        times_s = self.from_s, self.to_s, self.due_s
        return Wait(self.vm, self.cause, self.subject, *times_s, self.detail, self.other_key, then)

    def ended(self, at_s: float) -> Wait:
        """Return it as ended by ``at_s``."""
        return replace(self, to_s=min(self.to_s, at_s))

    def within(self, zero_s: float, lasts_s: float) -> Wait | None:
        """Return it as of the end of a run of ``lasts_s``, with instants from ``zero_s``."""
        end_s = zero_s + lasts_s
        if self.to_s < zero_s or self.from_s > end_s:
            return None
        to_s = self.to_s - zero_s if self.to_s <= end_s else math.inf
        return replace(self.since(zero_s), to_s=to_s)

    def since(self, zero_s: float) -> Wait:
        """Return it with instants that count from ``zero_s``."""
        return replace(
            self,
            from_s=self.from_s - zero_s,
            to_s=self.to_s - zero_s,
            due_s=self.due_s - zero_s,
            then=tuple(replace(step, until_s=step.until_s - zero_s) for step in self.then),
        )
