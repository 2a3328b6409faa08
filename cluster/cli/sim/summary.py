"""Summary of simulated runs in plain words; the research figures are in the JSON document."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.cli.terminal.text import paragraph
from cluster.simulated.runs.availability import Availability
from cluster.simulated.runs.meter import ClusterMeasures
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.service_measures import ServiceMeasures
from fusion.availability.services.error_budget import format_budget
from fusion.base.names import format_names
from fusion.base.request_counts import RequestCounts
from fusion.base.shared_reasons import sentences
from fusion.base.skipped_time import SkippedTime
from fusion.chaos.experiment.formatting import format_count
from fusion.units import format_duration, format_percent

#: The summary omits what took a smaller share of the time.
LEAST_SHARE = 0.0005
LABEL_WIDTH = 12
MOST_SERVICES = 5
MOST_FAILURES = 3


def outcome_lines(outcome: RunOutcome) -> Iterator[str]:
    """Yield the lines about one run, as wide as the terminal."""
    speed = outcome.simulated_s / outcome.wall_s if outcome.wall_s else 0.0
    ended = "interrupted after" if outcome.interrupted else "simulated"
    yield (
        f"seed {outcome.seed}: {ended} {format_duration(outcome.simulated_s)} in "
        f"{format_duration(outcome.wall_s)} ({speed:,.0f} × real time)"
    )
    for cluster in outcome.clusters:
        yield f"cluster {cluster.name}"
        for label, text in _facts(cluster):
            yield from _labelled(f"  {label}", text)
    for line in sentences(outcome.never_ran, "never ran"):
        yield from paragraph(line, indent=2)
    if outcome.availability is not None:
        yield from availability_lines(outcome.availability)
    if outcome.services:
        yield from _labelled("services", _services(outcome.services))
    if outcome.quiet is not None:
        yield from quiet_lines(outcome.quiet)
    for failure in outcome.policy_failures[:MOST_FAILURES]:
        yield from _labelled("policies", str(failure))
    if outcome.timers:
        yield from paragraph(outcome.timers, indent=2)
    yield f"digest {outcome.digest}"


def availability_lines(measures: Availability) -> Iterator[str]:
    """Yield lines on failovers, disks on hosts and clients, where there were any."""
    if measures.failover_s or measures.gave_up or measures.rto_s:
        yield from _labelled("failovers", _failovers(measures))
    if waited_s := measures.pools_waited_s:
        text = f"stalled or blocked for {_time(waited_s)}; waiting VMs are counted as running"
        yield from _labelled("pools", text)
    if measures.lost_volumes:
        yield from _labelled(
            "lost", f"{format_count(measures.lost_volumes, 'volume')}, permanently"
        )
    if measures.counts.at_worst.due:
        yield from _labelled("clients", _clients(measures))


def quiet_lines(skipped: SkippedTime) -> Iterator[str]:
    return _labelled("quiet time", str(skipped))


def _labelled(label: str, text: str) -> Iterator[str]:
    return paragraph(text, f"{label:<{LABEL_WIDTH}}  ")


def _time(duration_s: float) -> str:
    return format_duration(round(duration_s, 1))


def _facts(cluster: ClusterMeasures) -> Iterator[tuple[str, str]]:
    hosts = cluster.hosts
    with_vms = f"{cluster.hosts_with_vms:,.1f}".removesuffix(".0")
    at_end = f"{cluster.hosts_with_vms_at_end:,}"
    average = "" if with_vms == at_end else f" at the end, {with_vms} on average"
    yield "hosts", f"{at_end} of {cluster.host_count:,} in use{average}"
    saturated = f"; hosts in use were saturated for {format_percent(hosts.slatah, 1)} of the time"
    yield (
        "CPU",
        f"{format_percent(hosts.utilisation, 1)} utilisation"
        f"{saturated if hosts.slatah >= LEAST_SHARE else ''}",
    )
    if cluster.ready_share >= LEAST_SHARE:
        waited = format_percent(cluster.ready_share, 1)
        yield "CPU ready", f"{waited} of the VMs' CPU demand had to wait"
    if hosts.energy_kwh is not None:
        yield "energy", f"{hosts.energy_kwh:,.1f} kWh"
    yield "VMs", _states(cluster)
    if cluster.migrations.moves:
        moved = format_count(cluster.migrations.moves, "migration")
        back = (
            f", {cluster.migrations.returns:,} of them back to the previous host"
            if cluster.migrations.returns
            else ""
        )
        yield "DRS", f"{moved}{back}"


def _states(cluster: ClusterMeasures) -> str:
    """Return a phrase such as ``running 99 % of the time, starting 1 %``.

    VMs do not count while they are meant to be off.
    """
    off_s = cluster.vm_seconds_off
    seconds = {state: s - off_s.get(state, 0.0) for state, s in cluster.vm_seconds.items()}
    for state, waited_s in cluster.vm_seconds_waiting.items():
        seconds[state] -= waited_s
    seconds["waiting"] = sum(cluster.vm_seconds_waiting.values())
    total_s = sum(seconds.values())
    shares = {state: s / total_s for state, s in seconds.items() if s > 0}
    ordered = sorted(shares.items(), key=lambda each: -each[1])
    shown = [
        f"{state} {format_percent(share, 1)}" for state, share in ordered if share >= LEAST_SHARE
    ]
    if not shown:
        return "all are intentionally off" if off_s else "none"
    text = ", ".join([f"{shown[0]} of the time", *shown[1:]])
    has_left_out = sum(off_s.values()) >= LEAST_SHARE * total_s
    return f"{text}; excludes VMs that are intentionally off" if has_left_out else text


def _services(measures: Sequence[ServiceMeasures]) -> str:
    """Return the services with the most downtime, and the number of those without any."""
    worst_first = sorted(measures, key=lambda each: (-each.lost_s, -each.unmeasured_s))
    lost = [f"{each.name} was {words}" for each in worst_first if (words := _trouble(each))]
    if not lost:
        return "no downtime"
    well = len(measures) - len(lost)
    return format_names(lost, MOST_SERVICES) + (
        f"; no downtime for the other {well:,}" if well else ""
    )


def _trouble(service: ServiceMeasures) -> str:
    used, period_s = service.error_budget_used, service.error_budget_period_s
    share = format_budget(used, period_s, at_least=service.unmeasured_s > 0)
    parts = [f"down for {_time(service.lost_s)} ({share})"] if service.lost_s else []
    if service.unmeasured_s:
        parts.append(f"not measured for {_time(service.unmeasured_s)}")
    return " and ".join(parts) or ("not up yet" if service.state == "unknown" else "")


def _failovers(measures: Availability) -> str:
    ran, found = len(measures.failover_s), []
    if ran:
        half_s, longest_s = measures.percentile_s(50), measures.percentile_s(100)
        half = f"median {_time(half_s)}, " if ran > 1 else ""
        found.append(
            f"{format_count(ran, 'VM')} recovered after a failure, {half}longest downtime "
            f"{_time(longest_s)}"
        )
    if measures.rto_s and measures.rto_s > measures.percentile_s(100):
        found.append(f"an outage with no completed failover lasted {_time(measures.rto_s)}")
    if measures.gave_up:
        found.append(f"{format_count(measures.gave_up, 'VM')} did not recover")
    found.append(f"failover after a single host failure takes at most {_time(measures.bound_s)}")
    return "; ".join(found)


def _answers(counts: RequestCounts) -> str:
    text = f"{counts.answered:,} of {counts.due:,} requests got a response"
    if counts.unsent:
        text += (
            f" ({counts.failed:,} failed, {counts.unsent:,} not sent because clients were waiting)"
        )
    if counts.pending:
        text += f", and {counts.pending:,} more still pending"
    return text


def _clients(measures: Availability) -> str:
    lost, durable = measures.read_back.lost, measures.read_back.lost_durable
    parts = [
        _answers(measures.counts),
        f"longest gap between responses {_time(measures.longest_gap_s)}",
        f"{format_count(lost, 'acknowledged entry')} lost, {durable:,} of them from disk"
        if lost
        else "no acknowledged data lost",
    ]
    if measures.read_back.unread:
        unread = format_count(measures.read_back.unread, "VM")
        parts.append(f"data on {unread} could not be read at the end")
    return "; ".join(parts)
