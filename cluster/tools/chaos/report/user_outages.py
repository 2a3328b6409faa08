"""Table of the outages of services and VMs, with their causes."""

from __future__ import annotations

from cluster.files.reports.charts.elements import Child, Markup, element
from cluster.files.reports.tables import Cells, grid
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.formatting import NOTHING, format_count, format_seconds
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.health.accounts.words import MOST_NAMES, format_causes, format_span

#: Limit of the rows.
MOST = 12

_HEADINGS = ("Down", "#Started", "#Downtime", "Fault", "Causes")


def outages_of(run: Run) -> list[OutageAccount]:
    """Return each uninterrupted outage: those of services first, and the longest first."""
    outages = (outage for account in run.accounts for outage in account.outages())
    return sorted(outages, key=lambda outage: (outage.kind is AccountKind.VM, -outage.lost_s))


def outage_table(run: Run, found: list[OutageAccount], shown: str) -> list[Markup]:
    """Return a table of the first outages. ``shown`` is the address of the run's console."""
    rows = [_cells(outage, shown, run.began_s) for outage in found[:MOST]]
    more = len(found) - len(rows)
    notes = [f"Not listed: {format_count(more, 'more outage')}."] if more else []
    if shown:
        notes.append(
            "Times in this report are relative to the first sample. The console's clock starts at "
            f"launch, {format_seconds(run.began_s)} earlier."
        )
    table = grid("Outages", _HEADINGS, rows)
    return [table, *(element("p", note, class_="note") for note in notes)]


def _cells(outage: OutageAccount, shown: str, zero_s: float) -> Cells:
    faults = dict.fromkeys(phase.fault for phase in outage.phases if phase.fault)
    named = [f"{fault.kind} on {format_names(fault.targets, MOST_NAMES)}" for fault in faults]
    return (
        _linked(outage, shown, zero_s),
        format_span(outage.phases[0].from_s),
        format_span(outage.lost_s) + (", still down" if outage.is_open else ""),
        format_names(named, MOST_NAMES) or NOTHING,
        format_causes(outage),
    )


def _linked(outage: OutageAccount, shown: str, zero_s: float) -> Child:
    text = f"service {outage.name}" if outage.kind is AccountKind.SERVICE else outage.name
    if not shown:
        return text
    from_s = zero_s + outage.phases[0].from_s
    to_s = zero_s + outage.phases[-1].to_s
    view = f"failures?at={to_s + 1:.0f}&failure={from_s:.0f}"
    return element("a", text, href=f"{shown.partition('#')[0]}#{view}")
