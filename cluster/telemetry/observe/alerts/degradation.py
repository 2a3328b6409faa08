"""Alerts about harm that is no lasting outage: many short outages, lost requests, slowness."""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import (
    SLOW_S,
    Alert,
    AlertSeverity,
    passed_s,
    slow_limit_s,
    with_vm_name,
)
from cluster.telemetry.observe.alerts.causes import outage_cause, possible_causes
from cluster.telemetry.observe.last_known import LastKnown
from cluster.telemetry.observe.request_shares import REQUESTS
from cluster.telemetry.observe.timing import PAST_EDGE, RuleTimes, over_window

#: Multiple of the allowed downtime that uses 2 % of a 30-day error budget in an hour.
_BURN_RATE = 14.4
#: Share of time or of requests whose loss fires an alert, unless an objective allows more.
_TOLERATED_LOSS = 0.05
#: Emulated time over which a long average is taken at least, also early in a run.
_LEAST_PERIOD_S = 300
#: Requests that must be slow or lost in the long window. One pause or takeover affects fewer.
_LEAST_REQUESTS = 3

#: Shares of its CPU demand that a starved VM lacks: right now, or on a long average.
_STARVED_NOW = 0.5
_STARVED_ON_AVERAGE = 0.2
#: Emulated seconds for which a load peak may starve a VM.
_PEAK_S = "20"


def degradation_alerts(matcher: str, times: RuleTimes, past: LastKnown) -> tuple[Alert, ...]:
    return (
        Alert(
            "FusionServiceBudgetBurn",
            AlertSeverity.WARNING,
            _burns_budget(matcher, times),
            "Service {{ $labels.service }} is using up its error budget",
            "Its recent downtime is more than its objective allows. 'fusion service show "
            "{{ $labels.service }}' lists its outages.",
            lasting=times.settled,
            gaps=(past.in_pause,),
            cause=outage_cause("service", "service", matcher),
        ),
        Alert(
            "FusionClientsFailing",
            AlertSeverity.WARNING,
            _loses_requests(matcher, times),
            "Requests to {{ $labels.vm_name }} have been failing",
            f"More than {_TOLERATED_LOSS:.0%} of its clients' requests have failed because of "
            "short outages or a poor link. See 'fusion client list'.",
            lasting=times.settled,
            gaps=(past.in_pause,),
            cause=outage_cause("vm", "vm_name", matcher),
        ),
        Alert(
            "FusionClientsSlow",
            AlertSeverity.WARNING,
            _responds_slowly(matcher, times),
            "{{ $labels.vm_name }} is responding slowly",
            "'fusion client list' shows the response times. Check its host's CPU and memory, its "
            "storage, and its network.",
            lasting=times.settled,
            gaps=(past.in_pause,),
            cause=possible_causes("vm_name", matcher),
        ),
        Alert(
            "FusionCpuContention",
            AlertSeverity.WARNING,
            _starves_vms(matcher, times),
            "VMs on {{ $labels.host }} are waiting for CPU time",
            "At least one VM is getting much less CPU time than it demands, and not because of "
            "its own limit. The host is overloaded or has lost capacity. Migrate VMs to other "
            "hosts.",
            lasting=_PEAK_S,
            gaps=(past.in_pause,),
        ),
    )


def _burns_budget(matcher: str, times: RuleTimes) -> str:
    """Return the services that lost too much time in the long window, and still lose some."""
    lost = f"service:fusion_lost:seconds{{{matcher}}}"
    lost_share = (
        f"({lost} - min_over_time({lost}[{times.long_window}]))"
        f" / scalar(clamp_min({_long_window_s(matcher, times)}, {_LEAST_PERIOD_S}))"
    )
    allowed = f"max by (datacenter, service) (1 - fusion_service_objective_ratio{{{matcher}}})"
    return (
        f"{lost_share} > clamp_max({_BURN_RATE} * {allowed}, {_TOLERATED_LOSS}) > {allowed}"
        f" and {lost} > min_over_time({lost}[{times.window}])"
    )


def _loses_requests(matcher: str, times: RuleTimes) -> str:
    answered_share = f"min by (datacenter, vm) (client:fusion_availability:ratio{{{matcher}}})"
    failed = _increase(f'{REQUESTS}{{{matcher},outcome!="answered"}}', times.long_window)
    # A lasting outage has its own alert, and stays in the window after its end.
    of_outages = 'alertname=~"FusionClientsUnanswered|FusionVmDown"'
    is_down = f'ALERTS{{{matcher},{of_outages},alertstate="firing"}}'
    was_down = f"max by (vm_name) (max_over_time({is_down}[{times.window}]))"
    outages_recur = f"changes(ALERTS_FOR_STATE{{{matcher},{of_outages}}}[{times.window}]) > 0"
    had_one_outage = f"{was_down} unless on (vm_name) {outages_recur}"
    has_had_answers = f"fusion_client_last_answer_seconds{{{matcher}}}"
    losing = (
        f"{answered_share} < {1 - _TOLERATED_LOSS} and {failed} >= {_LEAST_REQUESTS}"
        f" and on (vm) {has_had_answers}"
    )
    return f"{with_vm_name(losing)} unless on (vm_name) ({had_one_outage})"


def _responds_slowly(matcher: str, times: RuleTimes) -> str:
    def latency(part: str, window: str, more: str = "") -> str:
        return _increase(f"fusion_client_latency_seconds_{part}{{{matcher}{more}}}", window)

    mean_s = f"{latency('sum', times.window)} / ({latency('count', times.window)} > 0)"
    quick = latency("bucket", times.long_window, f',le="{SLOW_S}"')
    slow = f"{latency('count', times.long_window)} - {quick}"
    # A fault-tolerant VM holds each response back until its next checkpoint is stored.
    interval = f"fusion_vrm_pair_interval_seconds{{{matcher}}}"
    held_back_s = (
        f"max by (datacenter, vm_name) (max_over_time({interval}[{times.long_window}])"
        f" or last_over_time({interval}[1d{PAST_EDGE}])"
        f" unless on () fusion_vrm_clock_seconds{{{matcher}}})"
    )
    limit_s = slow_limit_s(matcher, times)
    is_slow = with_vm_name(f"{mean_s} > {limit_s} and {slow} >= {_LEAST_REQUESTS}")
    is_explained = f"{with_vm_name(mean_s)} <= on (vm_name) 2 * {held_back_s} + {limit_s}"
    return f"{is_slow} unless on (vm_name) ({is_explained})"


def _starves_vms(matcher: str, times: RuleTimes) -> str:
    """Return the hosts with severe contention, or with contention that has lasted and goes on."""
    lacking = f"host:fusion_cpu_contention:ratio{{{matcher}}}"
    covered = f"scalar(clamp_max(({_long_window_s(matcher, times)}) / {_LEAST_PERIOD_S}, 1))"
    has_lasted = (
        f"avg_over_time({lacking}[{times.long_window}]) * {covered} > {_STARVED_ON_AVERAGE}"
    )
    goes_on = f"{over_window('avg_over_time', lacking, times.window)} > {_STARVED_ON_AVERAGE}"
    return f"{lacking} > {_STARVED_NOW} or ({goes_on} and {has_lasted})"


def _long_window_s(matcher: str, times: RuleTimes) -> str:
    """Return an expression for the emulated seconds that have passed in the long window."""
    return passed_s(f"fusion_time_seconds{{{matcher}}}", times.long_window)


def _increase(counters: str, window: str) -> str:
    return f"sum by (datacenter, vm) {over_window('increase', counters, window)}"
