"""Tables with all data of a run."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.tables import Cells, folded_table
from cluster.tools.chaos.report.fault_spans import shown_faults
from cluster.tools.chaos.report.left_out import approximation_of
from cluster.tools.chaos.report.order_lanes import ORDERS, order_cells
from cluster.tools.chaos.report.service_lanes import format_least, service_notes
from fusion.base.request_counts import RequestCounts
from fusion.chaos.experiment.evidence import Evidence, Run
from fusion.chaos.experiment.figures import ERROR_BUDGET_USED, SERVICE_AVAILABILITY
from fusion.chaos.experiment.formatting import (
    NOTHING,
    FigureKey,
    format_count,
    format_seconds,
    format_share,
)
from fusion.chaos.experiment.recovery_times import left_out_vms
from fusion.chaos.experiment.service_figures import availability, budget_use, matching
from fusion.health.accounts.words import causes_of_outages
from fusion.health.vm_fates.words import format_state

_FOLDED = 12


def tables(evidence: Evidence) -> list[Markup]:
    """Return a table of every kind of data that the run has."""
    run = evidence.run
    made = [
        _table("Faults", "fault", _FAULTS, _faults(run)),
        _table("Operations", "operation", ORDERS, order_cells(run.orders)),
        _table("Outcomes", "measurement", _OUTCOMES, _outcomes(evidence)),
        _table("VMs that were down", "VM", _VMS, _vms(run)),
        _table("Services", "service", _SERVICES, _services(evidence)),
        _table("Clients", "client", _CLIENTS, _clients(run)),
        _table("Requests between VMs", "pair", _TRAFFIC, _traffic(run)),
        _table("Failovers", "VM failure", _FAILOVERS, _failovers(run)),
        _table("Migrations", "migration", _MIGRATIONS, _migrations(run)),
        _table("DRS migrations", "move", _MOVES, _moves(run)),
        _table("DPM power actions", "request", _SWITCHES, _switches(run)),
        _table("Prometheus alerts", "alert", _ALERTS, _alerts(run)),
        _table("Event log", "event", _EVENTS, _events(run)),
    ]
    return [each for each in made if each is not None]


# A heading that begins with # is that of a numeric column.
_FAULTS = ("Fault", "Kind", "Targets", "Peers", "#Started", "#Until", "Observed", "Healed")
_VMS = ("VM", "#Downtime", "#Longest outage", "At the end")
_OUTCOMES = ("Measurement", "#This run", "#Without faults", "Meaning")
_SERVICES = ("Service", "#Downtime", "#Longest outage", "#Degraded", "#Availability", "Notes")
_CLIENTS = (
    "Client",
    "VM",
    "#Requests",
    "#Answered",
    "#Longest gap",
    "#Lost",
    "#Lost durable entries",
)
_TRAFFIC = ("Traffic", "From", "To", "#Requests", "#Answered", "#Longest gap")
_FAILOVERS = ("VM", "From", "To", "Cause", "#Started", "#Duration", "Why", "Outcome")
_MIGRATIONS = ("VM", "From", "To", "#Started", "#Duration", "#Paused", "Cause", "Outcome")
_MOVES = (
    *("VM", "From", "To", "#Started", "Reason", "#Source load", "#Destination load"),
    *("#Deviation", "#Gain", "#Cost", "Outcome"),
)
_SWITCHES = ("Host", "Action", "#Started", "#Duration", "Reason", "#Cluster load", "Outcome")
_ALERTS = ("Alert", "Object", "Severity", "#Active", "#Fired")
_EVENTS = ("#At", "Severity", "Kind", "What happened")


def _faults(run: Run) -> list[Cells]:
    return [
        (
            fault.name,
            fault.kind.replace("_", " "),
            ", ".join(fault.targets),
            ", ".join(fault.peers) or NOTHING,
            format_seconds(fault.began_s),
            format_seconds(fault.ended_s),
            "yes" if fault.observed else "no",
            f"no: {fault.unhealed}"
            if fault.unhealed
            else "after the end"
            if fault.to_the_end
            else "yes",
        )
        for fault in shown_faults(run)
    ]


def _outcomes(evidence: Evidence) -> list[Cells]:
    run, control = evidence.run.outcomes, evidence.control.outcomes
    keys = [FigureKey.parsed(key) for key in run]
    if not _with_budget(evidence):
        keys = [key for key in keys if key.figure != ERROR_BUDGET_USED]
    return [
        (
            key.title,
            key.shown(run[str(key)]),
            key.shown(control.get(str(key))),
            "; ".join(filter(None, _remarks_on(key, evidence.run))),
        )
        for key in keys
    ]


def _remarks_on(key: FigureKey, run: Run) -> tuple[str, ...]:
    return key.meaning, left_out_vms(key.figure, run), approximation_of(key, run)


def _vms(run: Run) -> list[Cells]:
    return [
        (it.vm, format_seconds(it.downtime_s), format_seconds(it.longest_s), format_state(it))
        for it in run.fates
    ]


def _with_budget(evidence: Evidence) -> set[str]:
    """Return the services with a written objective, or with a condition on their error budget."""
    services = evidence.run.services
    asked = (it for it in evidence.experiment.expectations if it.figure == ERROR_BUDGET_USED)
    names = {service.name for it in asked for service in matching(services, it.pattern)}
    return names | {service.name for service in services if service.has_objective}


def _services(evidence: Evidence) -> list[Cells]:
    with_budget = _with_budget(evidence)
    rows: list[Cells] = []
    for each in evidence.run.services:
        share = FigureKey(SERVICE_AVAILABILITY).shown(availability(each.lost_s, each.period_s))
        if each.unknown:
            share = f"≤ {share}" if each.lost_s else "unknown"
        remarks = [service_notes(each, evidence.verdict)]
        if each.name in with_budget and (each.lost_s or not each.unknown):
            allowed = f"{format_seconds(each.error_budget_s)} at {100 * each.objective:.10g} %"
            remarks.append(f"used {budget_use(each)} ({allowed})")
        times_s = each.lost_s, each.longest_outage_s, each.degraded_s
        times = (format_least(value_s, each) for value_s in times_s)
        rows.append((each.name, *times, share, "; ".join(filter(None, remarks)) or NOTHING))
    return rows


def _clients(run: Run) -> list[Cells]:
    return [
        (
            client.name,
            client.vm,
            _requests(client.counts),
            _answered(client.counts),
            "-" if client.longest_gap_s is None else format_seconds(client.longest_gap_s),
            _count(client.lost),
            _count(client.lost_durable),
        )
        for client in run.clients
    ]


def _traffic(run: Run) -> list[Cells]:
    return [
        (
            pair.traffic,
            pair.sender,
            pair.receiver,
            _requests(pair.counts),
            _answered(pair.counts),
            "-" if pair.longest_gap_s is None else format_seconds(pair.longest_gap_s),
        )
        for pair in run.traffic
    ]


def _requests(counts: RequestCounts) -> str:
    sent = f"{counts.requests:,}"
    return f"{sent} of {counts.due:,} due" if counts.unsent else sent


def _answered(counts: RequestCounts) -> str:
    return NOTHING if counts.share is None else format_share(counts.share)


def _count(number: int | None) -> str:
    return NOTHING if number is None else f"{number:,}"


def _failovers(run: Run) -> list[Cells]:
    losses = (
        (each.vm, each.began_s, each.began_s + dict(each.phases).get("detect", 0.0))
        for each in run.recoveries
    )
    return [
        (
            recovery.vm,
            recovery.from_host,
            recovery.to_host or NOTHING,
            recovery.cause,
            format_seconds(recovery.began_s),
            format_seconds(recovery.lasted_s),
            causes or NOTHING,
            recovery.outcome,
        )
        for recovery, causes in zip(
            run.recoveries, causes_of_outages(run.accounts, losses), strict=True
        )
    ]


def _migrations(run: Run) -> list[Cells]:
    return [
        (
            moved.vm,
            moved.source,
            moved.destination,
            format_seconds(moved.began_s),
            format_seconds(moved.ended_s - moved.began_s),
            "-" if moved.downtime_s is None else format_seconds(moved.downtime_s),
            moved.cause,
            moved.outcome,
        )
        for moved in run.migrations
    ]


def _moves(run: Run) -> list[Cells]:
    return [
        (
            move.vm,
            move.host,
            move.destination,
            format_seconds(move.began_s),
            element("span", move.reason, title=move.why),
            _change(move.host_loads),
            _change(move.destination_loads),
            _change(move.deviations),
            format_seconds(move.gain_s),
            format_seconds(move.cost_s),
            move.outcome,
        )
        for move in run.recommendations
        if move.vm
    ]


def _switches(run: Run) -> list[Cells]:
    return [
        (
            switch.host,
            switch.action.replace("-", " "),
            format_seconds(switch.began_s),
            format_seconds(switch.ended_s - switch.began_s),
            element("span", switch.reason, title=switch.why),
            _change(switch.host_loads),
            switch.outcome,
        )
        for switch in run.recommendations
        if not switch.vm
    ]


def _change(shares: tuple[float, float] | None) -> str:
    if shares is None:
        return NOTHING
    before, after = (f"{share * 100:.0f}" for share in shares)
    return f"{before} → {after} %"


def _alerts(run: Run) -> list[Cells]:
    return [
        (
            alert.name,
            alert.of,
            alert.severity,
            format_seconds(alert.active_s),
            NOTHING if alert.firing_s is None else format_seconds(alert.firing_s),
        )
        for alert in run.alerts or ()
    ]


def _events(run: Run) -> list[Cells]:
    return [
        (
            format_seconds(event.at_s),
            element("span", event.severity, class_=f"severity {event.severity}"),
            event.kind,
            event.message,
        )
        for event in run.events
    ]


def _table(title: str, noun: str, headings: Sequence[str], rows: Sequence[Cells]) -> Markup | None:
    return folded_table(title, format_count(len(rows), noun), headings, rows, least=_FOLDED)
