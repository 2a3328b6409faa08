"""Stays of VMs at the other site, which aren't downtime although no guest runs at this one.

This site doesn't see a VM start or stop there. The VM's clients do, if it has any.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.waits import Wait

_NO_ESTIMATE = "no time estimate"


class OtherSite(NamedTuple):
    """The paired site, the VMs of all site groups, and those of them that it serves now."""

    name: str
    group_vms: Collection[str]
    served_vms: Collection[str]


class _Stay(NamedTuple):
    """Instants of one stay at the other site; infinite while they are still to come."""

    handed_over_s: float
    started_there_s: float
    stopped_there_s: float
    booted_here_s: float


def with_stays_elsewhere(facts: Facts, other: OtherSite) -> Facts:
    """Return ``facts`` in which only the moves to and from the ``other`` site are downtime."""
    if not (facts.guests and other.name):
        return facts
    waits_of: dict[str, list[Wait]] = {}
    for wait in facts.waits:
        waits_of.setdefault(wait.vm, []).append(wait)
    guests: dict[str, list[GuestOutage]] = {}
    for vm, outages in facts.guests.items():
        guests[vm] = []
        remaining = list(outages)
        while remaining:
            outage = remaining.pop(0)
            waits = waits_of.get(vm, [])
            if stay := _first_stay(outage, waits, facts, other):
                moves = _moves(vm, stay, here=facts.datacenter.name, there=other.name)
                waits_of[vm] = [*_outside(waits, stay), *moves]
                if after := tuple(it for it in outage.steps if it.from_s >= stay.booted_here_s):
                    remaining.insert(0, replace(outage, steps=after))
                outage = outage.ended(stay.started_there_s)
            guests[vm].append(outage)
    return replace(facts, guests=guests, waits=[it for own in waits_of.values() for it in own])


def _first_stay(
    outage: GuestOutage, waits: Sequence[Wait], facts: Facts, other: OtherSite
) -> _Stay | None:
    is_there_now = outage.is_open and outage.vm in other.served_vms
    given_up_s = [wait.from_s for wait in waits if _marks_giving_up(wait)]
    handed_over_s = min(
        (at_s for at_s in given_up_s if at_s >= outage.from_s - facts.slack_s),
        default=outage.steps[-1].from_s if is_there_now else math.inf,
    )
    if handed_over_s >= outage.to_s:
        return None

    boots_s = (step.from_s for step in outage.steps[1:] if step.cause is DownCause.BOOTING)
    booted_s = next((at_s for at_s in boots_s if at_s > handed_over_s), outage.to_s)
    gaps = [gap for gap in facts.gaps.get(outage.vm, ()) if gap[1] > outage.from_s]
    answered_s = min((to_s for _, to_s in gaps), default=math.inf)
    may_be_deleted = outage.vm not in other.group_vms and answered_s >= booted_s
    if may_be_deleted:
        return None

    steps_s = (step.from_s for step in outage.steps if step.from_s < booted_s)
    started_s = min(answered_s, booted_s) if gaps else max(steps_s, default=outage.from_s)
    is_coming_back = booted_s < math.inf or not is_there_now
    silent_s = (from_s for from_s, to_s in gaps if is_coming_back and from_s < booted_s <= to_s)
    stopped_s = max(started_s, min(silent_s, default=booted_s))
    return _Stay(handed_over_s, started_s, stopped_s, booted_s)


def _marks_giving_up(wait: Wait) -> bool:
    """Return whether ``wait`` is the VRM's record that a VM was handed over or deleted."""
    return wait.cause is WaitCause.ORDER and wait.from_s == wait.to_s


def _moves(vm: str, stay: _Stay, *, here: str, there: str) -> list[Wait]:
    moves = (
        Wait(vm, WaitCause.SITE_RECOVERY, there, stay.handed_over_s, stay.started_there_s),
        Wait(vm, WaitCause.SITE_RECOVERY, here, stay.stopped_there_s, stay.booted_here_s),
    )
    return [
        replace(move, detail=_NO_ESTIMATE) if move.is_open else move
        for move in moves
        if move.from_s < move.to_s
    ]


def _outside(waits: Sequence[Wait], stay: _Stay) -> Iterator[Wait]:
    """Yield the parts of ``waits`` before and after the time in which the VM ran there."""
    for wait in waits:
        if _marks_giving_up(wait) and stay.handed_over_s <= wait.from_s <= stay.booted_here_s:
            continue
        if wait.from_s < stay.started_there_s:
            yield wait.ended(stay.started_there_s)
        if wait.to_s > stay.stopped_there_s:
            yield replace(wait, from_s=max(wait.from_s, stay.stopped_there_s))
