"""The shortages behind a condition on CPU load or latency, and the words for them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from fnmatch import fnmatchcase
from itertools import pairwise

from fusion.base.names import some_of
from fusion.base.periods import Period, without
from fusion.chaos.experiment.evidence import (
    ClientResult,
    Finding,
    Judgement,
    ObservedFault,
    Run,
    TrafficResult,
)
from fusion.chaos.experiment.figures import LATENCY, LONGEST_OVERLOAD, READY_SHARE
from fusion.chaos.experiment.formatting import format_period, format_seconds
from fusion.chaos.experiment.hypotheses import failing_period
from fusion.chaos.experiment.missing_requests import parties_of
from fusion.chaos.experiment.shortages import Pressure, Resource, Shortage
from fusion.chaos.experiment.spec import Condition, Hypothesis
from fusion.chaos.faults.kinds import FailureMode, FaultKind, spec_of
from fusion.hosts.states import HostState
from fusion.units import format_mhz, format_percent

#: Gauges of the CPU load of hosts.
OF_HOST_LOADS = frozenset({"cpu_used_share", "cpu_deviation", "cpu_distance"})

#: Figures that a shortage can explain.
OF_SHORTAGES = OF_HOST_LOADS | {LATENCY, LONGEST_OVERLOAD, READY_SHARE}

#: Number of shortages that an answer describes. It only names the others.
_MOST_DESCRIBED = 2

#: The longest of many random waits takes about so many times their mean.
_LONGEST_TO_MEAN_WAIT = 10.0

#: A resource that serves this share of its capacity is full.
_FULL_SHARE = 0.95

#: Time for which loads are reported later than the answers that they delay.
_REPORT_DELAY_S = 5.0

#: States of hosts whose VMs may be running without reports, and of all hosts that can have VMs.
_CUT_OFF = (HostState.DISCONNECTED, HostState.ISOLATED)
_OF_HOSTS = (HostState.NORMAL, *_CUT_OFF)

_SUBJECTS = {
    Resource.HOST_CPU: "host {} was",
    Resource.ARRAY: "array {} was",
    Resource.POOL: "pool {} was",
    Resource.HOST_DISKS: "local storage on host {} was",
}


def shortages_behind(finding: Finding, run: Run) -> list[Shortage]:
    """Return the worst shortage of each resource that broke ``finding``, the main cause first."""
    condition = finding.condition
    value = finding.value
    if condition.figure not in OF_SHORTAGES or finding.judgement is Judgement.PASS:
        return []
    if value is None or condition.holds(value) or value < condition.bound:
        return []
    period = failing_period(finding.of, run) if isinstance(finding.of, Hypothesis) else None
    from_s, to_s = period or (0.0, run.lasted_s)
    late_s = _REPORT_DELAY_S if condition.figure == LATENCY else 0.0
    by_resource: dict[tuple[Resource, str], list[tuple[float, Shortage]]] = defaultdict(list)
    for shortage in run.shortages:
        overlaps = shortage.from_s <= to_s + late_s and shortage.to_s >= from_s
        if overlaps and (weight := _weight(shortage, condition, run)):
            by_resource[shortage.worst.resource, shortage.worst.name].append((weight, shortage))
    total = sum if condition.figure == READY_SHARE else max
    ranked = sorted(by_resource.values(), key=lambda own: -total(weight for weight, _ in own))
    found = [max(own, key=lambda each: each[0])[1] for own in ranked]
    overloads = [shortage for shortage in found if shortage.worst.is_overload]
    # A busy resource delays few answers, so it is the cause only if nothing stronger is.
    if condition.figure == LATENCY and (overloads or poor_links_behind(condition, run)):
        return overloads
    return found


def poor_links_behind(condition: Condition, run: Run) -> list[ObservedFault]:
    """Return the faults that delayed messages while answers broke a limit on the latency."""
    poor = (it for it in run.faults if spec_of(it.kind).mode is FailureMode.DEGRADED_NETWORK)
    return [it for it in poor if any(_slow_vms(condition, (it.began_s, it.ended_s), run))]


def _weight(shortage: Shortage, condition: Condition, run: Run) -> float:
    """Return how much ``shortage`` adds to the figure of ``condition``; 0 if it is no cause."""
    worst = shortage.worst
    if condition.figure in OF_HOST_LOADS:
        return worst.demand / worst.capacity if worst.resource is Resource.HOST_CPU else 0.0
    if condition.figure == LONGEST_OVERLOAD:
        return 0.0 if condition.holds(shortage.host_overload_s) else shortage.host_overload_s
    if condition.figure == READY_SHARE:
        totals = shortage.unmet_total.items() if worst.resource.is_cpu else ()
        return sum(unmet for vm, unmet in totals if fnmatchcase(vm, condition.pattern or "*"))
    if _LONGEST_TO_MEAN_WAIT * worst.delay_s < condition.bound:
        return 0.0
    period = shortage.from_s - _REPORT_DELAY_S, shortage.to_s
    slow_vms = _slow_vms(condition, period, run)
    return worst.delay_s if any(vm in shortage.unmet_total for vm in slow_vms) else 0.0


def _slow_vms(condition: Condition, period: Period, run: Run) -> Iterator[str]:
    """Yield the VMs whose answers in ``period`` can have broken ``condition``."""
    from_s, to_s = period
    for client in _clients_of(condition, run):
        during = (seconds for at_s, seconds in client.latencies if from_s <= at_s <= to_s)
        if not all(map(condition.holds, during)):
            yield from client.members or (client.vm,)


def _clients_of(condition: Condition, run: Run) -> list[ClientResult]:
    return [party for party in parties_of(condition, run) if isinstance(party, ClientResult)]


def explain_shortages(finding: Finding, run: Run) -> str:
    """Return clauses on the shortages that broke ``finding``; empty if none did."""
    shortages = shortages_behind(finding, run)
    clauses = [_describe(each, run) for each in shortages[:_MOST_DESCRIBED]]
    if others := [each.worst.name for each in shortages[_MOST_DESCRIBED:]]:
        clauses.append(f"also under load: {some_of(others)}")
    return "; ".join(clauses)


def _describe(shortage: Shortage, run: Run) -> str:
    worst = shortage.worst
    when = format_period(round(shortage.from_s, 1), round(shortage.to_s, 1))
    demand = _amount(worst, worst.demand)
    capacity = _amount(worst, worst.capacity)
    if worst.resource is Resource.CPU_LIMIT:
        return f"{when}, {worst.name} demanded {demand}, but its CPU limit is {capacity}"
    if worst.resource is Resource.DISK_LIMIT:
        limit = f"its volume is limited to {capacity}"
        return f"{when}, {worst.name}'s clients demanded {demand}, but {limit}"
    subject = _SUBJECTS[worst.resource].format(worst.name)
    if worst.served < min(worst.demand, _FULL_SHARE * worst.capacity):
        served = _amount(worst, worst.served)
        fault = f" during the {FaultKind.SLOW_HOST}" if is_slowed(shortage, run) else ""
        supply = f" and got {served} of its {capacity}{fault}"
    else:
        supply = f" of its {capacity} ({format_percent(worst.demand / worst.capacity)})"
    largest = ", ".join(f"{vm} {_amount(worst, each)}" for vm, each in worst.largest.items())
    state = "overloaded" if worst.is_overload else "busy"
    return (
        f"{subject} {state} {when}: at {format_seconds(round(shortage.worst_s, 1))}, VMs demanded "
        f"{demand}{supply}; busiest: {largest}{_failed_relief(shortage, run)}"
    )


def _failed_relief(shortage: Shortage, run: Run) -> str:
    """Return a clause on the last migration that failed to take a VM off a host that lacked CPU."""
    for migration in reversed(run.migrations if shortage.worst.resource.is_cpu else ()):
        outcome, _, why = migration.outcome.partition(": ")
        is_during = shortage.from_s <= migration.ended_s and migration.began_s <= shortage.to_s
        if outcome == "stayed" and is_during and migration.source == shortage.worst.name:
            return f"; migrating {migration.vm} failed: {why}"
    return ""


def _amount(pressure: Pressure, amount: float) -> str:
    return format_mhz(amount) if pressure.resource.is_cpu else f"{amount:,.0f} IOPS"


def is_slowed(shortage: Shortage, run: Run) -> bool:
    """Return whether a fault had taken capacity from the host of ``shortage`` at its worst."""
    return shortage.worst.resource.is_cpu and any(
        fault.kind == FaultKind.SLOW_HOST and fault.began_s <= shortage.worst_s <= fault.ended_s
        for fault in run.faults
        if shortage.worst.name in fault.targets
    )


def starved_without_delay(condition: Condition, run: Run) -> list[str]:
    """Return the VMs behind a latency that lacked CPU, although that delayed nothing."""
    without_delay = [shortage for shortage in run.shortages if shortage.worst.resource.is_cpu]
    if condition.figure == LATENCY:
        asked = {vm for it in _clients_of(condition, run) for vm in it.members or (it.vm,)}
        without_delay = [shortage for shortage in without_delay if not shortage.worst.delay_s]
    else:  # not even a scheduler delays the traffic between VMs
        asked = {it.receiver for it in parties_of(condition, run) if isinstance(it, TrafficResult)}
    starved = {vm for it in without_delay for vm, unmet in it.unmet_total.items() if unmet}
    return sorted(asked & starved)


def why_load_is_unproved(condition: Condition, run: Run, value: float) -> str:
    """Return a clause if loads could have broken ``condition`` while they were not reported."""
    # After a failover, the VRM of the other site reports the loads.
    is_of_loads = condition.figure in (READY_SHARE, LONGEST_OVERLOAD)
    if not is_of_loads or run.site_takeovers or not run.lasted_s:
        return ""
    unmeasured = (pair for pair in pairwise(run.samples) if "hosts_on" not in pair[0].values)
    without_vrm_s = sum(after.at_s - sample.at_s for sample, after in unmeasured)
    cut_off_s = _cut_off_s(run)
    for host in sorted(cut_off_s, key=lambda name: -cut_off_s[name]):
        gap_s = without_vrm_s + cut_off_s[host]
        if condition.figure == LONGEST_OVERLOAD:
            worst = gap_s + sum(it.host_overload_s for it in run.shortages if it.worst.name == host)
        else:  # nearly all demand may have been on this host
            worst = value + (1.0 - value) * gap_s / run.lasted_s
        if gap_s and not condition.holds(worst):
            if not cut_off_s[host]:
                return f"the VRM reported no loads for {format_seconds(gap_s)}"
            return f"host {host}'s load wasn't reported for {format_seconds(gap_s)}"
    return ""


def _cut_off_s(run: Run) -> dict[str, float]:
    """Return, for each host, the time in which its VMs may have run without reports."""
    stopping = [fault for fault in run.faults if spec_of(fault.kind).stops_target]
    seconds = {span.entity: 0.0 for span in run.states if span.state in _OF_HOSTS}
    for span in run.states:
        if span.state in _CUT_OFF:
            stopped = [  # only after a hang do its VMs go on
                (it.began_s, it.ended_s if spec_of(it.kind).mode is FailureMode.HANG else span.to_s)
                for it in stopping
                if span.entity in it.targets and it.ended_s >= span.from_s
            ]
            running = without([(span.from_s, span.to_s)], stopped)
            seconds[span.entity] += sum(to_s - from_s for from_s, to_s in running)
    return seconds
