"""Observations behind a figure that no account of an outage explains."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from fnmatch import fnmatchcase

from fusion.availability.alarms import is_alarm
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import HEALTHY_STATES, RUNNING, Finding, OrderOutcome, Run
from fusion.chaos.experiment.figures import FIGURES, Downtime
from fusion.chaos.experiment.formatting import FigureKey, format_count, format_seconds
from fusion.chaos.experiment.hypotheses import failing_period
from fusion.chaos.experiment.line_loads import explain_old_copy
from fusion.chaos.experiment.missing_requests import parties_of
from fusion.chaos.experiment.order_times import least_duration_s
from fusion.chaos.experiment.service_figures import matching
from fusion.chaos.experiment.shortage_causes import explain_shortages, poor_links_behind
from fusion.chaos.experiment.spec import Condition, Hypothesis
from fusion.health.accounts.words import MOST_NAMES, format_span
from fusion.hosts.states import HostState
from fusion.settings.services import format_group
from fusion.storage.data_copies import ANY_COPYING


def observed_behind(finding: Finding, run: Run) -> str:
    """Return clauses on where and when ``finding`` got its value; empty if nothing is known."""
    condition = finding.condition
    clauses = [explain_shortages(finding, run)]
    if describe := _BY_FIGURE.get(condition.figure):
        clauses.append(describe(condition, run))
    elif FIGURES[condition.figure].downtime in (Downtime.CLIENTS, Downtime.TRAFFIC):
        clauses.append(_failed_requests(condition, run))
    if isinstance(finding.of, Hypothesis):
        clauses.append(_beginning(finding.of, run))
    clauses.append(explain_old_copy(condition, run))
    if finding.control is not None and finding.control != finding.value:
        clauses.append(f"without faults: {FigureKey.of(condition).shown(finding.control)}")
    return "; ".join(filter(None, clauses))


def _beginning(hypothesis: Hypothesis, run: Run) -> str:
    """Return the last fault or order before a failure. It need not be the cause."""
    period = failing_period(hypothesis, run)
    changes = [(fault.began_s, f"the {fault.kind}") for fault in run.faults]
    changes += [(order.at_s, f"the operation '{order}'") for order in run.orders]
    before = [change for change in changes if period and change[0] <= period[0]]
    if not period or not before:
        return ""
    at_s, what = max(before)
    return f"the violation started {format_span(period[0] - at_s)} after {what}"


def _largest(title: str, parts: Iterable[tuple[float, str]]) -> str:
    """Return the texts of the largest ``parts`` after ``title``; empty if all are 0."""
    ordered = sorted(parts, key=lambda part: -part[0])
    texts = list(dict.fromkeys(text for size, text in ordered if size))
    return f"{title} {format_names(texts, MOST_NAMES)}" if texts else ""


def _failed_requests(condition: Condition, run: Run) -> str:
    failed = ((party.counts.failed, party.name) for party in parties_of(condition, run))
    return _largest("requests failed for", ((n, f"{name} ({n:,})") for n, name in failed))


def _slow_answers(condition: Condition, run: Run) -> str:
    ours = (client for client in run.clients if fnmatchcase(client.vm, condition.pattern or "*"))
    slow = [
        (seconds, client.vm)
        for client in ours
        for _, seconds in client.latencies
        if not condition.holds(seconds)
    ]
    if not condition.is_upper_limit:
        return ""
    answers = _largest("slow responses from", slow)
    faults = [
        f"the {fault.kind} on {format_names(fault.targets, MOST_NAMES)}"
        for fault in poor_links_behind(condition, run)
    ]
    return f"{answers} during {format_names(faults, MOST_NAMES)}" if faults else answers


def _lost_writes(condition: Condition, run: Run) -> str:
    only_durable = condition.figure == "lost_durable_entries"
    ours = [client for client in run.clients if fnmatchcase(client.vm, condition.pattern or "*")]
    lost = [((it.lost_durable if only_durable else it.lost) or 0, it.vm) for it in ours]
    were_on_disk = any(client.lost_durable != 0 for client in ours if client.lost)
    writes = "writes" if were_on_disk else "writes not yet on disk"
    return _largest(f"{writes} were lost on", lost)


def _first_alarm(condition: Condition, run: Run) -> str:
    for event in run.events:
        if is_alarm(event.severity, event.kind, condition.pattern):
            return f"the first alarm was raised at {format_span(event.at_s)}: {event.message}"
    return ""


def _troubled_hosts(_: Condition, run: Run) -> str:
    states = {state.value for state in HostState} - HEALTHY_STATES
    troubled = (span for span in run.states if span.state in states)
    longest = {it.entity: it for it in sorted(troubled, key=lambda it: it.to_s - it.from_s)}
    spans = ((it.to_s - it.from_s, f"{it.entity} ({it.state})") for it in longest.values())
    return _largest("out of service:", spans)


def _restarts(_: Condition, run: Run) -> str:
    return _largest("HA restarted", ((1, it.vm) for it in run.recoveries if it.outcome == RUNNING))


def _pauses(_: Condition, run: Run) -> str:
    pauses = ((migration.downtime_s or 0.0, migration.vm) for migration in run.migrations)
    return _largest("migrations paused", ((s, f"{vm} for {format_seconds(s)}") for s, vm in pauses))


def _migrations(_: Condition, run: Run) -> str:
    ends = ((it.ended_s - it.began_s, f"{it.vm} ({it.outcome})") for it in run.migrations)
    return _largest("migrations of", ends)


def _longest_order(_: Condition, run: Run) -> str:
    copies = [event.message for event in run.events if event.kind in ANY_COPYING]
    incomplete = [order for order in run.orders if order.problem]
    if len(incomplete) == len(copies) == 1 and incomplete[0].outcome is OrderOutcome.UNDER_WAY:
        return copies[0]
    if not run.orders or incomplete:
        return ""  # the finding has the reason
    order = max(run.orders, key=lambda order: least_duration_s(order, run.lasted_s))
    return "; ".join(filter(None, (f"the longest operation was '{order}'", order.summary)))


def _degraded(condition: Condition, run: Run) -> str:
    steps = [
        (step.to_s - step.from_s, f"{format_group(step.reason)} (for {service.name})")
        for service in matching(run.services, condition.pattern)
        for step in service.degraded
    ]
    return _largest("no response from", steps)


def _site_recovery(_: Condition, run: Run) -> str:
    if not run.site_recoveries:
        return ""
    slowest = max(run.site_recoveries, key=lambda each: each.lasted_s or run.lasted_s)
    served = format_span(slowest.served_s - slowest.began_s)
    then = slowest.problem or f"its VMs then started in {format_count(len(slowest.steps), 'step')}"
    return f"site {slowest.site} took over {slowest.group} after {served}; {then}"


_BY_FIGURE: dict[str, Callable[[Condition, Run], str]] = {
    "latency_p95_s": _slow_answers,
    **dict.fromkeys(("lost_entries", "lost_durable_entries", "rpo_s"), _lost_writes),
    **dict.fromkeys(("alarms", "alarm_s"), _first_alarm),
    **dict.fromkeys(("hosts_normal", "hosts_faulty", "hosts_on"), _troubled_hosts),
    "failovers": _restarts,
    **dict.fromkeys(("migration_downtime_s", "downtime_s"), _pauses),
    **dict.fromkeys(("migrations_moved", "migration_throttle_share", "moves"), _migrations),
    "orders_s": _longest_order,
    "service_degraded_s": _degraded,
    **dict.fromkeys(("site_rto_s", "site_overrun_s"), _site_recovery),
}
