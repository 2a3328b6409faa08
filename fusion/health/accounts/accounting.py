"""The functions that make accounts of outages from facts."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from fusion.availability.services.outages import Outage, OutagePeriod
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.needs import Needs
from fusion.health.accounts.network_faults import hosts_during
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.health.accounts.prospects import with_prospects
from fusion.health.accounts.silences import Silences, with_ends
from fusion.health.accounts.timeline import Stretch, clipped, without_slivers
from fusion.health.accounts.waits import Wait
from fusion.health.faults import AFTER_S, likeliest_fault

#: Needs that are met within this time are met together.
_TOGETHER_S = 1.0


def all_accounts(facts: Facts) -> tuple[OutageAccount, ...]:
    """Return the accounts of all services with downtime, and then those of such VMs."""
    silences = Silences(facts)
    return _accounts(facts, silences, list(facts.states), silences.vms)


def open_accounts(facts: Facts) -> tuple[OutageAccount, ...]:
    """Return those of ``all_accounts`` that are open, without explaining the others."""
    silences = Silences(facts)
    services = [name for name in facts.states if _is_down(name, facts)]
    vms = [vm for vm in silences.vms if any(each.is_open for each in silences.of_vm(vm))]
    accounts = _accounts(facts, silences, services, vms)
    return tuple(account for account in accounts if account.is_open)


def _is_down(service: str, facts: Facts) -> bool:
    return any(step.to_s >= facts.now_s for step in _steps(service, facts))


def _accounts(
    facts: Facts, silences: Silences, services: Sequence[str], vms: Sequence[str]
) -> tuple[OutageAccount, ...]:
    needs = Needs(facts, silences)
    accounts = [_of_service(name, facts, needs) for name in services]
    accounts += (_of_vm(vm, facts, silences) for vm in vms)
    return tuple(with_prospects(_with_faults(it, facts), facts) for it in accounts if it.phases)


def _of_vm(vm: str, facts: Facts, silences: Silences) -> OutageAccount:
    phases: list[Phase] = []
    awaited: tuple[Wait, ...] = ()
    for silence in silences.of_vm(vm):
        stretches, awaited = silences.explain(silence)
        phases += (_phase(each, each.to_s - each.from_s, (vm,), facts) for each in stretches)
    return OutageAccount(AccountKind.VM, vm, tuple(phases), awaited)


def _of_service(name: str, facts: Facts, needs: Needs) -> OutageAccount:
    """Go back from the end of each outage, from one missed need to the one before it."""
    steps = _steps(name, facts)
    phases: list[Phase] = []
    awaited: tuple[Wait, ...] = ()
    while steps:
        to_s = steps[-1].to_s
        missed = needs.missed(name, to_s)
        if to_s >= facts.now_s:
            awaited = missed.why.awaited
        part = Outage(_take_steps(steps, missed.since_s, facts.slack_s))
        stretches = clipped(missed.why.stretches, part.steps[0].from_s, to_s)
        for stretch in reversed(without_slivers(stretches, facts.slack_s, renewal_s=0.0)):
            phase = _phase(stretch, part.within(stretch.from_s, stretch.to_s), missed.silent, facts)
            phases.append(replace(phase, need=missed.need, via=missed.via))
    return OutageAccount(AccountKind.SERVICE, name, _merged(phases[::-1]), awaited)


def _steps(name: str, facts: Facts) -> list[OutagePeriod]:
    """Return a step for each state of a service in which users had no answers."""
    steps = (
        OutagePeriod(
            max(state.at_s, facts.from_s), min(to_s, facts.now_s), state.share, state.reason
        )
        for state, to_s in with_ends(facts.states[name], facts.now_s)
        if state.state.is_outage
    )
    return [step for step in steps if step.from_s < step.to_s]


def _take_steps(
    steps: list[OutagePeriod], since_s: float, slack_s: float
) -> tuple[OutagePeriod, ...]:
    """Remove and return the last of ``steps``, as far as a need that is missed ``since_s`` covers.

    It does not cover steps in which more users had no answers. The clients of VMs that fail
    together notice that a little apart, so it also takes such a short beginning of an outage.
    """
    taken = [steps.pop()]
    share = taken[0].share
    while steps and steps[-1].to_s == taken[-1].from_s and steps[-1].share >= share:
        if steps[-1].to_s <= since_s and steps[-1].from_s < since_s - slack_s / 2:
            break
        taken.append(steps.pop())
    first = taken[-1]
    if first.from_s + slack_s / 2 < since_s < first.to_s:
        steps.append(replace(first, to_s=since_s))
        taken[-1] = replace(first, from_s=since_s)
    return tuple(reversed(taken))


def _phase(stretch: Stretch, lost_s: float, silent: tuple[str, ...], facts: Facts) -> Phase:
    # A wait can outlast its timer until the end is noticed, such as that for the boot of an array.
    waited_until_s = min(stretch.wait.to_s, stretch.wait.due_s, facts.now_s)
    return Phase(
        wait=stretch.wait,
        from_s=stretch.from_s,
        to_s=stretch.to_s,
        lost_s=lost_s,
        silent=silent,
        is_overtaken=waited_until_s > stretch.to_s + facts.slack_s,
    )


def _merged(phases: Sequence[Phase]) -> tuple[Phase, ...]:
    """Join neighbours with the same wait, and those of two needs that were met together."""
    merged: list[Phase] = []
    for phase in phases:
        if merged and _goes_on(merged[-1], phase):
            lost_s = merged[-1].lost_s + phase.lost_s
            merged[-1] = replace(
                merged[-1], to_s=phase.to_s, lost_s=lost_s, is_overtaken=phase.is_overtaken
            )
        else:
            merged.append(phase)
    return tuple(merged)


def _goes_on(older: Phase, phase: Phase) -> bool:
    """Return whether the wait of the ``older`` phase explains the next one too."""
    stops_all = math.isclose(older.lost_s, older.to_s - older.from_s, rel_tol=0.1)
    end_together = older.need != phase.need and abs(older.wait.to_s - phase.to_s) <= _TOGETHER_S
    is_same = older.wait == phase.wait or (stops_all and end_together)
    return older.to_s == phase.from_s and is_same


def _with_faults(account: OutageAccount, facts: Facts) -> OutageAccount:
    """Label each phase with a fault: one that began with it, or else that of the phase before."""
    if not facts.faults:
        return account
    phases = []
    for outage in account.outages():
        fault = None
        for phase in outage.phases:
            names = {phase.vm, phase.wait.subject}
            if phase.cause is WaitCause.NO_NETWORK:
                names |= hosts_during(phase.vm, phase.from_s, phase.to_s, facts)
            likeliest = likeliest_fault(facts.faults, names, phase.from_s, phase.to_s)
            is_new = likeliest is not None and abs(likeliest.from_s - phase.from_s) <= AFTER_S
            is_boot = phase.cause is WaitCause.GUEST_BOOT
            if phase.cause is WaitCause.ORDER:
                fault = None
            elif phase is outage.phases[0] or (not is_boot and (is_new or fault is None)):
                fault = likeliest
            phases.append(replace(phase, fault=fault))
    return replace(account, phases=tuple(phases))
