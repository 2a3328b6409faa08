"""The accounts of the outages in a run."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace

from cluster.tools.chaos.observation.observer import Observer
from cluster.tools.chaos.results.ordered_phases import OrderedPhases
from fusion.availability.guest_record.outages import GuestOutage
from fusion.availability.guest_record.record import GuestRecord
from fusion.base.periods import Period, without
from fusion.chaos.experiment.evidence import Run
from fusion.health.accounts.accounting import all_accounts
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.guest_waits import OF_DISKS
from fusion.health.accounts.site_waits import with_site_waits
from fusion.health.accounts.waits import Wait
from fusion.health.faults import InjectedFault


def recorded_waits(observer: Observer, lasts_s: float) -> list[Wait]:
    """Return the waits that the VRM has recorded during a run of ``lasts_s``."""
    waits = (wait.within(observer.vrm_zero_s, lasts_s) for wait in observer.waits.waits)
    return [wait for wait in waits if wait is not None]


def injected_faults(run: Run) -> list[InjectedFault]:
    ends_s = ((it, math.inf if it.to_the_end else it.ended_s) for it in run.faults)
    return [InjectedFault(it.kind, it.targets, it.began_s, to_s, it.planes) for it, to_s in ends_s]


def with_accounts(
    run: Run, observer: Observer, record: GuestRecord, recorded: Sequence[Wait]
) -> Run:
    """Return ``run`` with its waits and accounts.

    ``record`` and the ``recorded`` waits are those of the first site.
    """
    lasts_s = run.lasted_s
    faults = injected_faults(run)
    failed_vms = dict.fromkeys(outage.vm for outage in run.guest_outages)
    waits = with_site_waits(recorded, [*_site_recoveries(run)], faults, failed_vms)
    states = observer.services.final_states() if observer.services else {}
    gaps: dict[str, list[tuple[float, float]]] = {}
    for client in run.clients:
        gaps.setdefault(client.vm, []).extend(client.gaps)
    facts = Facts(
        datacenter=observer.datacenter,
        now_s=lasts_s,
        states={
            name: [state.shifted(-observer.gateway_zero_s) for state in own]
            for name, own in states.items()
        },
        waits=waits,
        guests=None if run.unrecorded else _guests(run, record, observer.vrm_zero_s),
        places={
            vm: [place._replace(from_s=place.from_s - observer.vrm_zero_s) for place in own]
            for vm, own in record.places.items()
        },
        gaps=gaps,
        downtimes=_downtimes_without_clients(run),
        cuts={each.vm: each.cuts for each in run.downtimes},
        faults=faults,
    )
    accounts = all_accounts(facts)
    if run.orders:
        accounts = tuple(map(OrderedPhases(run.orders, facts).name_orders, accounts))
    return replace(run, waits=tuple(waits), accounts=accounts)


def _downtimes_without_clients(run: Run) -> dict[str, list[Period]]:
    """Return the outages of each VM, apart from those that accounts take from its clients.

    Clients date a wait for a disk better than a host. They also show whether requests outlast a
    short cut, and the console has only their view.
    """
    seen: dict[str, list[Period]] = {}
    for outage in run.guest_outages:
        if all(step.cause in OF_DISKS for step in outage.steps):
            seen.setdefault(outage.vm, []).append((outage.from_s, outage.to_s))
    asked = {client.vm for client in run.clients}
    for each in run.downtimes:
        seen.setdefault(each.vm, []).extend(each.cuts if each.vm in asked else ())
    return {each.vm: without(each.outages, seen[each.vm]) for each in run.downtimes}


def _guests(run: Run, record: GuestRecord, zero_s: float) -> dict[str, list[GuestOutage]]:
    """Return the failures of guests at both sites, and the ordered outages of those that stayed."""
    moved = {vm for each in run.site_takeovers for step in each.steps for vm in step.vms}
    outages = (outage for vm, own in record.outages.items() if vm not in moved for outage in own)
    parts = (outage.within(zero_s, run.lasted_s) for outage in outages)
    ordered = [part for part in parts if part is not None and not part.failures]
    guests: dict[str, list[GuestOutage]] = {}
    for outage in sorted((*run.guest_outages, *ordered), key=lambda outage: outage.from_s):
        guests.setdefault(outage.vm, []).append(outage)
    return guests


def _site_recoveries(run: Run) -> Iterator[Wait]:
    for recovery in run.site_takeovers:
        due_s = math.inf if recovery.problem else recovery.began_s + recovery.bound_s
        wait = Wait("", WaitCause.SITE_RECOVERY, recovery.site, recovery.began_s, due_s=due_s)
        for step in recovery.steps:
            to_s = math.inf if step.answered_s is None else step.answered_s
            for vm in step.vms:
                own = replace(wait, vm=vm, to_s=to_s, detail=recovery.problem)
                yield from filter(None, [own.within(0.0, run.lasted_s)])
