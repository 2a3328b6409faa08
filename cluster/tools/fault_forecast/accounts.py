"""The accounts of a simulation, with instants that count from the beginning of its fault."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import replace

from cluster.tools.fault_forecast.course import FaultInstants
from fusion.chaos.experiment.evidence import Run
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import OutageAccount, Phase
from fusion.health.accounts.waits import Wait

#: Time before the end of the simulated fault that shows who waits for that end.
_STUCK_S = 1.5


def waits_at_healing(account: OutageAccount, run: Run, course: FaultInstants) -> list[Wait]:
    """Return what it waits for when the fault ends, the decisive wait first; none if it is up.

    A network fault that made it unreachable before the fault comes before all of them.
    """
    at_s = min(course.healed_s, run.lasted_s) - _STUCK_S
    phase = next((it for it in account.phases if it.from_s <= at_s < it.to_s), None)
    if phase is None:
        return list(account.awaited)
    waits = {wait.cause: wait for wait in (*_earlier_network_waits(account, course), phase.wait)}
    for wait in run.waits:
        if wait.vm == phase.vm and wait.from_s <= at_s < wait.to_s:
            waits.setdefault(wait.cause, wait)
    return list(waits.values())


def _earlier_network_waits(account: OutageAccount, course: FaultInstants) -> list[Wait]:
    at_s = course.began_s - _STUCK_S
    waits = (it.wait for it in account.phases if it.from_s <= at_s < it.to_s)
    return [wait for wait in waits if wait.cause is WaitCause.NO_NETWORK]


def accounts_of(run: Run, course: FaultInstants) -> Iterator[OutageAccount]:
    """Yield the accounts from the beginning of the fault on."""
    began_s = course.began_s
    for account in run.accounts:
        phases = [_phase_since(it, began_s) for it in account.phases if it.to_s > began_s]
        # A fault is healed before the results are read, which ends none of the waits of its run.
        awaited = (replace(it, to_s=math.inf).since(began_s) for it in account.awaited)
        if phases:
            yield replace(account, phases=tuple(phases), awaited=tuple(awaited))


def _phase_since(phase: Phase, began_s: float) -> Phase:
    part, wait = phase.since(began_s), phase.wait.since(began_s)
    return replace(part, wait=wait, from_s=part.from_s - began_s, to_s=part.to_s - began_s)
