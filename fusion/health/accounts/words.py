"""The words of accounts, for all views."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from fusion.base.names import format_names
from fusion.health.accounts.causes import SHUTDOWN_KEY, WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.health.accounts.waits import Wait
from fusion.settings.services import format_group
from fusion.units import format_duration

NO_TIMER = "won't recover automatically; it needs a repair or an operator"
BY_OPERATOR = "stopped by an operator; it won't come back by itself"
NO_KNOWN_END = "may not recover automatically"
AFTER_FAULT = "should recover by itself once the fault is over"

#: Estimates for waits that usually end by themselves, where their duration isn't known.
_UNTIMED_ENDS = {
    WaitCause.GUEST_BOOT: "will be back when it has booted",
    WaitCause.CONTAINER_MOVE: "will be back when it has migrated",
    WaitCause.SITE_RECOVERY: "won't be back until the recovery has finished",
}

#: Names that a sentence lists; more are counted.
MOST_NAMES = 3

#: Words for the steps that most restarts have.
_SHORT_STEPS = {WaitCause.FENCING: "fencing", WaitCause.QUEUE: "other restarts"}


class CauseRow(NamedTuple):
    """Downtime with one cause, in rounded ``seconds``, and the longest of its phases."""

    seconds: float
    phase: Phase
    #: Subjects of all its phases, those with the most downtime first.
    subjects: tuple[str, ...]

    @property
    def words(self) -> str:
        """Its words without any remark: ``fencing of h1``."""
        return _words(self.phase.wait, format_names(self.subjects, MOST_NAMES))

    def text(self, *, with_key: bool = True) -> str:
        """Return its words: ``fencing of h1 (storage.lease)``."""
        subjects = format_names(self.subjects, MOST_NAMES)
        return _format(self.phase.wait, subjects, with_key and not self.phase.is_overtaken)


def format_span(seconds: float) -> str:
    """Return whole seconds, unless there is less than one."""
    return format_duration(round(seconds) if seconds >= 1.0 else round(seconds, 2))


def format_wait(wait: Wait, *, with_key: bool = True) -> str:
    """Return the words of a wait, with its detail or else its key."""
    return _format(wait, wait.subject, with_key)


def _words(wait: Wait, subject: str) -> str:
    form = "requested shutdown of {}" if wait.key == SHUTDOWN_KEY else wait.cause.spec.words
    return form.format(subject, vm=wait.vm)


def _format(wait: Wait, subject: str, with_key: bool) -> str:
    words = _words(wait, subject)
    remark = wait.detail or (wait.key if with_key else "")
    return f"{words} ({remark})" if remark else words


def cause_rows(account: OutageAccount) -> list[CauseRow]:
    """Return a row for each cause, in the order of time. They add up to the rounded downtime."""
    by_cause: dict[WaitCause, list[Phase]] = {}
    for phase in account.phases:
        by_cause.setdefault(phase.cause, []).append(phase)
    digits = 0 if account.lost_s >= 1.0 else 2
    rows = []
    exact_s = 0.0
    shown_s = 0.0
    for phases in by_cause.values():
        exact_s += sum(phase.lost_s for phase in phases)
        seconds = round(round(exact_s, digits) - shown_s, digits)
        shown_s += seconds
        phases.sort(key=lambda phase: -phase.lost_s)
        # Words that name a VM beside the subject are true only of the subjects of that VM.
        names_vm = "{vm}" in phases[0].cause.spec.words
        named = (phase for phase in phases if not names_vm or phase.vm == phases[0].vm)
        subjects = tuple(dict.fromkeys(phase.wait.subject for phase in named))
        rows.append(CauseRow(seconds, phases[0], subjects))
    return [row for row in rows if row.seconds] or rows[:1]


def main_phase(account: OutageAccount) -> Phase:
    """Return the longest phase of the cause with the most downtime. There has to be a phase."""
    return max(cause_rows(account), key=lambda row: row.seconds).phase


def format_need(account: OutageAccount) -> str:
    """Return what was missing: ``dns needs any dns-*; dns-1, dns-2 did not answer``."""
    phase = main_phase(account)
    group = format_group(phase.need)
    needed = ", which needs ".join((*phase.via, group))
    if needed in ("", account.name):
        return f"{account.name} didn't respond"
    if phase.silent in ((), (group,)):
        return f"{account.name} needs {needed}"
    return f"{account.name} needs {needed}; {format_names(phase.silent, MOST_NAMES)} didn't respond"


def format_causes(account: OutageAccount, *, with_details: bool = True) -> str:
    """Return all causes on one line: ``6s fencing of h1, 31s boot of dns-2``."""
    rows = cause_rows(account)
    texts = (row.text(with_key=False) if with_details else row.words for row in rows)
    return ", ".join(
        f"{format_span(it.seconds)} {text}" for it, text in zip(rows, texts, strict=True)
    )


def causes_of_outages(
    accounts: Iterable[OutageAccount], failovers: Iterable[tuple[str, float, float]]
) -> list[str]:
    """Return the causes of the outage in which each VM failed over; empty where it has none.

    ``failovers`` have the name of a VM, the instant of its loss, and the instant at which the VRM
    detected that. Downtime from before the loss, such as by a closed port, is left out.
    """
    outages_of = {it.name: it.outages() for it in accounts if it.kind is AccountKind.VM}
    found = []
    for vm, down_since_s, detected_s in failovers:
        begun = [it for it in outages_of.get(vm, ()) if it.phases[0].from_s <= detected_s]
        found.append(format_causes(begun[-1].since(down_since_s)) if begun else "")
    return found


class RecoveryEstimate(NamedTuple):
    """Clauses on an open outage: what it is waiting for, for how long, and what follows."""

    #: Its present waits. With a timer, this is one wait.
    now: tuple[str, ...]
    #: ``about 35s more``, or that no timer ends it.
    end: str
    has_timer: bool
    #: The steps that follow; may be empty.
    then: str = ""
    #: ``, in about 35s`` if ``end`` refers to a fault with a duration.
    when: str = ""

    def lines(self) -> list[str]:
        if not self.has_timer:
            then = [f"then: {self.then}"] if self.then else []
            return [*(f"now: {wait}" for wait in self.now), *then, self.end + self.when]
        now = f"now: {self.now[0]}, {self.end}"
        return [now, f"then: {self.then}"] if self.then else [now]


def recovery_estimate(account: OutageAccount, now_s: float) -> RecoveryEstimate:
    """Return what an open account waits for, and until when."""
    awaited, healed_s = account.awaited, account.healed_s
    untimed = (
        NO_KNOWN_END if healed_s is None else NO_TIMER if healed_s == math.inf else AFTER_FAULT
    )
    left_s = (healed_s or 0.0) - now_s
    when = f", in about {format_span(max(left_s, 1.0))}" if 0 < left_s < math.inf else ""
    if endless := [wait for wait in awaited if not wait.has_timer]:
        if all(wait.cause in _UNTIMED_ENDS for wait in endless):
            untimed = _UNTIMED_ENDS[endless[0].cause]
        elif untimed == NO_TIMER and all(wait.cause is WaitCause.ORDER for wait in endless):
            untimed = BY_OPERATOR
        return RecoveryEstimate(tuple(map(format_wait, endless)), untimed, False, when=when)
    wait = next((it for it in awaited if it.returns_s == math.inf), awaited[0])
    end = f"about {format_span(max(wait.due_s - now_s, 1.0))} left"
    then = "; ".join(_format_steps(wait))
    if wait.returns_s == math.inf:
        return RecoveryEstimate((format_wait(wait),), untimed, False, then, when)
    return RecoveryEstimate((format_wait(wait),), end, has_timer=True, then=then)


def _format_steps(wait: Wait) -> Iterator[str]:
    """Yield the steps that follow ``wait`` and take time, up to the first without a timer."""
    present, *steps = wait.expected()
    needs_host = any(it.cause is WaitCause.QUEUE for it in (present, *steps))
    for step in steps:
        if not step.has_timer:
            yield format_wait(step)
            return
        span = format_span(step.due_s - step.from_s)
        if step.cause is WaitCause.GUEST_BOOT:
            condition = ", if a host has room" if needs_host else ""
            yield f"{format_wait(step, with_key=False)}, {span}{condition}"
        elif step.due_s - step.from_s >= 1.0:
            yield f"{_SHORT_STEPS.get(step.cause) or format_wait(step)}, {span}"
