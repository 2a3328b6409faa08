"""Outages of a run as the console lists them: what users lost, and under which fault."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.files.reports.charts.elements import Child, Markup, element
from cluster.files.reports.tables import grid
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.formatting import NOTHING, format_count, format_seconds
from fusion.health.outages import (
    InjectedFault,
    Loss,
    LossKind,
    Outage,
    find_outages,
    service_losses,
)
from fusion.health.verdict import Observations, VmCounts, assess

#: Limits of the rows, and of the faults and targets that a row names.
MOST, NAMED = 20, 3

_HEADINGS = ("Users affected", "Fault", "#Began", "#Lasted")


def outages_of(run: Run) -> list[Outage]:
    faults = [
        InjectedFault(str(each.kind), each.targets, each.began_s, each.ended_s)
        for each in run.faults
    ]
    return find_outages(_losses(run), faults)


def outage_table(run: Run, found: list[Outage], shown: str) -> list[Markup]:
    """Return a table of the longest outages. ``shown`` is the address of the run's console."""
    longest = sorted(found, key=lambda outage: -outage.worst.lasts_s)[:MOST]
    rows = [
        (
            _linked(outage, shown, run.began_s),
            format_names([_fault(each) for each in outage.faults], NAMED) or NOTHING,
            format_seconds(max(0.0, outage.worst.from_s)),
            format_seconds(outage.worst.lasts_s),
        )
        for outage in sorted(longest, key=lambda outage: outage.from_s)
    ]
    more = len(found) - len(longest)
    notes = [f"Not listed: {format_count(more, 'shorter outage')}."] if more else []
    if shown:
        notes.append(
            "Times in this report count from the first measurement. The clock of the console "
            f"counts from the launch, {format_seconds(run.began_s)} earlier."
        )
    table = grid("Outages", _HEADINGS, rows)
    return [table, *(element("p", note, class_="note") for note in notes)]


def _losses(run: Run) -> Iterator[Loss]:
    for service in run.services:
        yield from service_losses(service.name, service.outages)
    for client in run.clients:
        for from_s, to_s in client.gaps if client.complete else ():
            if client.expected or from_s > client.began_s:  # a VM that boots has lost nothing
                yield Loss(LossKind.CLIENT, client.vm, from_s, to_s)
    for each in run.recoveries:
        to_s = each.began_s + sum(lasted_s for _, lasted_s in each.phases)
        yield Loss(LossKind.RESTART, each.vm, each.began_s, to_s, each.from_host)


def _summary(outage: Outage) -> str:
    """Return the health of the datacenter during ``outage``."""
    seen = Observations(
        services={loss.name: "down" for loss in outage.of(LossKind.SERVICE)},
        unanswered=list(dict.fromkeys(loss.name for loss in outage.of(LossKind.CLIENT))),
        vms=VmCounts(restarting=len({loss.name for loss in outage.of(LossKind.RESTART)})),
    )
    return "; ".join(problem.text for problem in assess(seen).problems)


def _fault(fault: InjectedFault) -> str:
    return f"{fault.kind} of {format_names(fault.targets, NAMED)}"


def _linked(outage: Outage, shown: str, zero_s: float) -> Child:
    text = _summary(outage)
    if not shown:
        return text
    view = f"failures?at={zero_s + outage.to_s + 1:.0f}&failure={zero_s + outage.from_s:.0f}"
    return element("a", text, href=f"{shown.partition('#')[0]}#{view}")
