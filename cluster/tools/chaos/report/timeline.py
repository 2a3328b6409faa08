"""Timeline of a run: faults, requests, states of hosts and VMs, and results of clients."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.axis import TimeAxis, union_of
from cluster.files.reports.charts.elements import Child, Markup, element
from cluster.files.reports.charts.lanes import (
    Bar,
    Row,
    group,
    key_entry,
    lane,
    marks,
    rows_as_lanes,
)
from cluster.files.reports.charts.plots import background, scale, scatter
from cluster.tools.chaos.report.account_lanes import (
    OF_STORAGE,
    account_row,
    key_of_causes,
    storage_rows,
    vm_accounts,
)
from cluster.tools.chaos.report.fault_spans import shown_faults
from cluster.tools.chaos.report.fault_tolerance_lanes import (
    key_of_protection,
    others,
    protection_rows,
)
from cluster.tools.chaos.report.gauges import gauge_lanes
from cluster.tools.chaos.report.host_states import UNMEASURED, host_states
from cluster.tools.chaos.report.migration_lanes import (
    key_of_migrations,
    key_of_switches,
    migration_lanes,
    switch_rows,
)
from cluster.tools.chaos.report.order_lanes import order_lanes
from cluster.tools.chaos.report.programs import program_lanes
from cluster.tools.chaos.report.service_lanes import key_of_services, other_services, service_rows
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import (
    HEALTHY_STATES,
    ClientResult,
    Evidence,
    ObservedFault,
    Run,
    Span,
    TrafficResult,
)
from fusion.chaos.experiment.formatting import format_count, format_period, format_seconds

#: Limit of the targets beside the bar of a fault; its tooltip has all.
_MOST_TARGETS = 3

#: Style classes of states.
_STYLES = {
    **dict.fromkeys(HEALTHY_STATES, "well"),
    **dict.fromkeys(("booting", "initialising"), "coming"),
    **dict.fromkeys(("disconnected", "isolated"), "doubtful"),
    "maintenance": "wanted",
    **dict.fromkeys(("powered-off", UNMEASURED), "off"),
}
#: Explanations of states whose names are not clear.
_EXPLAINED = {
    UNMEASURED: "not measured: the VRM wasn't responding",
    "disconnected": "disconnected (not responding)",
}
#: States that give a host no row of its own: without the VRM, all hosts are not measured.
_USUAL = frozenset({*HEALTHY_STATES, UNMEASURED})
_SEVERITIES = ("error", "warning", "info")


def timeline(evidence: Evidence, axis: TimeAxis) -> Markup:
    """Return the timeline; empty lanes are left out."""
    run = evidence.run
    hosts = host_states(run)
    troubled = _troubled(hosts)
    vms = vm_accounts(run)
    fault_periods = [(fault.began_s, _until(fault.ended_s, axis)) for fault in shown_faults(run)]
    ended_s = run.samples[-1].at_s if run.aborted and run.samples else None
    groups = [
        group(
            "Faults",
            rows_as_lanes(axis, [_fault(fault, axis) for fault in shown_faults(run)], "fault"),
            key=[key_entry("fault", "a fault; the background is shaded while any fault is active")],
        ),
        group("Operations", order_lanes(axis, run.orders)),
        group(
            "Services",
            rows_as_lanes(axis, service_rows(run.services), "service"),
            other_services(run.services),
            key_of_services(run.services),
        ),
        group("Hosts", rows_as_lanes(axis, troubled, "host"), _quiet(hosts), _key(hosts, troubled)),
        group(
            "Storage",
            rows_as_lanes(axis, storage_rows(run), "datastore"),
            key=key_of_causes(wait.cause for wait in run.waits if wait.cause in OF_STORAGE),
        ),
        group(
            "VMs that were down",
            rows_as_lanes(axis, [account_row(vm) for vm in vms], "VM"),
            key=key_of_causes(phase.cause for vm in vms for phase in vm.phases),
        ),
        group(
            "Fault tolerance",
            rows_as_lanes(axis, protection_rows(run.protection), "VM"),
            others(run.protection),
            key_of_protection(run.protection),
        ),
        group(
            "Migrations",
            migration_lanes(axis, run.migrations),
            key=key_of_migrations(run.migrations),
        ),
        group(
            "Power management",
            rows_as_lanes(axis, switch_rows(run.recommendations), "host"),
            key=key_of_switches(run.recommendations),
        ),
        *program_lanes(axis, run.programs),
        group(
            "Clients",
            _clients(axis, run.clients),
            key=[key_entry("gap", "no response")] if any(each.gaps for each in run.clients) else (),
        ),
        group(
            "Requests between VMs",
            _gaps(axis, run.traffic, "pair"),
            key=[key_entry("gap", "no response")] if any(each.gaps for each in run.traffic) else (),
        ),
        group("Measurements", gauge_lanes(axis, evidence), _key_of_curves()),
        group("Platform events", _events(axis, run)),
    ]
    return element(
        "div",
        background(axis, union_of(fault_periods), ended_s),
        lane("Time since the first sample", scale(axis), "scale"),
        groups,
        class_="timeline",
        data_end=f"{axis.end_s:g}",
    )


def axis_of(evidence: Evidence) -> TimeAxis:
    """Return an axis from the first measurement to the end of the experiment or of the run,
    whichever is later.
    """
    last_s = max((sample.at_s for sample in evidence.run.samples), default=0.0)
    return TimeAxis(max(evidence.experiment.duration_s, last_s, 1.0))


def _until(to_s: float, axis: TimeAxis) -> float:
    return min(to_s, axis.end_s)


def _fault(fault: ObservedFault, axis: TimeAxis) -> Row:
    kind = fault.kind.replace("_", " ")
    targets = ", ".join(fault.targets)
    lasted = format_seconds(_until(fault.ended_s, axis) - fault.began_s)
    title = f"{fault.name}: {kind} on {targets} at {format_seconds(fault.began_s)} for {lasted}"
    notes = [] if fault.observed else ["not observed"]
    notes += [f"not healed: {fault.unhealed}"] if fault.unhealed else []
    bar = Bar(fault.began_s, _until(fault.ended_s, axis), "fault", title, fault.name)
    return Row(f"{kind}: {format_names(fault.targets, _MOST_TARGETS)}", [bar], "; ".join(notes))


def _troubled(spans: Sequence[Span]) -> list[Row]:
    """Return rows of all entities that were ever in an unusual state."""
    names = dict.fromkeys(span.entity for span in spans if span.state not in _USUAL)
    of_name: dict[str, list[Bar]] = {name: [] for name in names}
    for span in spans:
        if span.entity in of_name:
            of_name[span.entity].append(_state(span))
    return [Row(name, bars) for name, bars in of_name.items()]


def _key(spans: Sequence[Span], rows: Sequence[Row]) -> list[Markup]:
    """Return the key to the colours that occur in ``rows``."""
    names = {row.name for row in rows}
    words: dict[str, list[str]] = {}
    for state in dict.fromkeys(span.state for span in spans if span.entity in names):
        words.setdefault(_style(state), []).append(_EXPLAINED.get(state, state))
    return [key_entry(style, " or ".join(states)) for style, states in words.items()]


def _quiet(spans: Sequence[Span]) -> str:
    """Return a sentence about the entities without a row."""
    quiet = len({span.entity for span in spans}) - len(_troubled(spans))
    has_gaps = any(span.state == UNMEASURED for span in spans)
    when = "whenever the VRM responded" if has_gaps else "throughout"
    return f"{format_count(quiet, 'other')} unaffected {when}" if quiet else ""


def _state(span: Span) -> Bar:
    title = f"{span.entity} {span.state} {format_period(span.from_s, span.to_s)}"
    return Bar(
        span.from_s,
        span.to_s,
        _style(span.state),
        title,
        "" if span.state in HEALTHY_STATES else span.state,
    )


def _style(state: str) -> str:
    return _STYLES.get(state, "broken")


def _clients(axis: TimeAxis, clients: Sequence[ClientResult]) -> list[Markup]:
    lanes = _gaps(axis, clients, "client")
    points = [point for client in clients for point in client.latencies]
    if any(value_s > 0 for _, value_s in points):
        label = f"Latency of {format_count(len(clients), 'client')}"
        note = element("small", "highest latency; logarithmic scale")
        lanes.append(lane([label, note], scatter(axis, label, points)))
    return lanes


def _gaps(
    axis: TimeAxis, results: Sequence[ClientResult | TrafficResult], noun: str
) -> list[Markup]:
    """Return a lane for each client or pair of VMs with gaps; the longest come first."""
    longest_s = {each.name: each.longest_gap_s or 0.0 for each in results}
    missed = sorted((c for c in results if c.gaps), key=lambda c: (-longest_s[c.name], c.name))
    rows = [
        Row(
            each.name,
            [
                Bar(from_s, _until(to_s, axis), "gap", _gap(each.name, from_s, to_s))
                for from_s, to_s in each.gaps
            ],
            format_seconds(longest_s[each.name]),
        )
        for each in missed
    ]
    return rows_as_lanes(axis, rows, noun, "with gaps")


def _gap(name: str, from_s: float, to_s: float) -> str:
    lasted, began = format_seconds(to_s - from_s), format_seconds(from_s)
    return f"{name} got no response for {lasted}, starting at {began}"


def _key_of_curves() -> Child:
    words = {"run": "this run", "control": "without faults", "bound": "limit"}
    return [
        element("span", element("i", class_=f"key {style}"), text, class_="keyed")
        for style, text in words.items()
    ]


def _events(axis: TimeAxis, run: Run) -> list[Markup]:
    lanes = []
    for severity in _SEVERITIES:
        found = [
            Bar(
                event.at_s,
                event.at_s,
                f"event {severity}",
                f"{format_seconds(event.at_s)} {event.message}",
            )
            for event in run.events
            if event.severity == severity
        ]
        if found:
            lanes.append(marks(axis, severity, found))
    return lanes
