"""Rows of waits and accounts. What lasts has no end, so that a row does not change with time."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from cluster.telemetry.state_history.source import Row, end_of, fault_row, written
from fusion.health.accounts.causes import WaitCause, is_outage
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.health.accounts.silences import with_ends
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_need, format_wait, recovery_estimate


def wait_row(wait: Wait) -> Row:
    return {
        "vm": wait.vm,
        "cause": wait.cause.value,
        "subject": wait.subject,
        "detail": wait.detail,
        "began": written(wait.from_s),
        "ended": written(wait.to_s),
        "due": written(wait.due_s),
    }


def wait_of(row: Row) -> Wait:
    return Wait(
        vm=row["vm"],
        cause=WaitCause(row["cause"]),
        subject=row["subject"],
        from_s=row["began"],
        to_s=end_of(row["ended"]),
        due_s=end_of(row["due"]),
        detail=row["detail"],
    )


def estimate_row(account: OutageAccount, now_s: float) -> Row:
    """Return what an open account waits for. The page counts down to ``due``."""
    words = recovery_estimate(account, now_s)
    healed_s = account.healed_s if words.when else None
    return {
        "began": written(now_s),
        "now": list(words.now),
        "due": written(account.awaited[0].due_s)
        if words.has_timer
        else healed_s and written(healed_s),
        "returns": written(account.returns_s),
        "end": "" if words.has_timer else words.end,
        "then": words.then,
        "waits": [wait_row(wait) for wait in account.awaited],
    }


def account_row(outage: OutageAccount, facts: Facts, estimates: Sequence[Row]) -> Row:
    """Return one uninterrupted outage, with those of ``estimates`` that were made during it."""
    phases = [row for phase in outage.phases for row in _phase_rows(outage, phase, facts)]
    if outage.is_open:
        phases[-1]["ended"] = None
    began_s = phases[0]["began"]
    ended_s = phases[-1]["ended"]
    first = outage.phases[0]
    return {
        "kind": outage.kind.value,
        "name": outage.name,
        "began": began_s,
        "ended": ended_s,
        "need": format_need(outage) if outage.kind is AccountKind.SERVICE else "",
        "subject": first.wait.subject,
        "fault": fault_row(first.fault) if first.fault else None,
        "phases": phases,
        "outlooks": [row for row in estimates if began_s <= row["began"] <= end_of(ended_s)],
    }


def vm_outages(accounts: Iterable[Row]) -> list[tuple[Row, Row]]:
    """Return each phase in which a VM was down, after its account."""
    of_vms = (row for row in accounts if row["kind"] == AccountKind.VM)
    return [(row, phase) for row in of_vms for phase in row["phases"] if is_outage(phase["cause"])]


def phase_row(cause: WaitCause, text: str, from_s: float, to_s: float, weight: float = 1.0) -> Row:
    """Return a phase in which the share ``weight`` of the users had no answers."""
    return {
        "cause": cause.value,
        "ending": cause.spec.ending.name.lower(),
        "text": text,
        "began": written(from_s),
        "ended": written(to_s),
        "weight": round(weight, 6),
    }


def _phase_rows(outage: OutageAccount, phase: Phase, facts: Facts) -> Iterator[Row]:
    """Yield the parts of a phase that have one weight each, so that any instant has exact sums."""
    text = format_wait(phase.wait, with_key=not phase.is_overtaken)
    if outage.kind is AccountKind.VM:
        yield phase_row(phase.cause, text, phase.from_s, phase.to_s)
        return
    for state, until_s in with_ends(facts.states[outage.name], facts.now_s):
        from_s = max(state.at_s, phase.from_s)
        to_s = min(until_s, phase.to_s)
        if from_s < to_s:
            yield phase_row(phase.cause, text, from_s, to_s, 1.0 - state.share)
