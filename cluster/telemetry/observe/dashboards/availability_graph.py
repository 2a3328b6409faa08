"""Graphs of the availability of services, clients and VMs.

Their lines come from sums of downtime, so an outage between two steps is not lost. The launcher
serves those of the accounts, which go on during a power cut.
"""

from __future__ import annotations

from cluster.telemetry.observe.dashboards.outages import OF_SERVICES, OF_THIS_VM, OF_VMS
from cluster.telemetry.observe.dashboards.vm_counts import (
    BUT_AT_REST,
    IN_OUTAGE,
    SHOULD_RUN,
    UNPLANNED,
    by_name,
)
from cluster.telemetry.observe.panels import Shares, Unit
from cluster.telemetry.observe.queries import (
    HERE,
    IN_CLUSTERS,
    OF_VM,
    Query,
    last_known,
    relabelled,
)
from cluster.telemetry.observe.request_shares import answered_share

#: Sums of floats can differ by less than this without any new downtime.
_ROUNDING_S = 0.001


def _growth(metric: str, by: str = "") -> str:
    """Return the growth of ``metric`` since the last step, whichever node has served it."""
    series = f"{metric}{{{HERE}}}"
    return f"(max by ({by}) ({series}) - max by ({by}) ({series} offset $__interval))"


def _per_second(lost: str, clock: str) -> str:
    """Return ``lost`` seconds per emulated second of the last step; nothing in a pause."""
    return f"({lost} / on () group_left () ({_growth(clock)} > 0))"


def _accounted_loss(accounts: str, by: str = "", but: str = "") -> str:
    """Return the downtime per second that accounts have added in the last step, if they have any.

    Their sums are no counters: a series begins with its first outage, and seconds can move to
    another cause. ``but`` is a clause that leaves series out.
    """
    lost = f"fusion_outage_lost_seconds{{{accounts}}}"
    now, before = (f"sum by ({by}) ({lost}{at}{but})" for at in ("", " offset $__interval"))
    # After a power cut, each reading of all VMs' accounts takes long.
    at_first = f"0 * {now}" if by else "vector(0)"
    added = f"({now} - ({before} or {at_first}) > {_ROUNDING_S})"
    return _per_second(added, "fusion_time_seconds")


def _rest(lost_share: str) -> str:
    """Return the available share. An outage that is noticed late loses several steps at once."""
    return f"clamp(1 - {lost_share}, 0, 1)"


def _services() -> str:
    """Return the VRM's measurement, or else the accounts, which lag behind it by some seconds."""
    at_present = f"fusion_service_up{{{HERE}}}"
    lost = _growth("fusion_service_lost_seconds_total", "service")
    share = _rest(_per_second(lost, "fusion_vrm_clock_seconds"))
    measured = f"{share} and on (service) {at_present}"
    by_name = _rest(_accounted_loss(OF_SERVICES, "name"))
    accounted = relabelled(by_name, "service", "${1}", "name", "(.+)")
    return f"{measured} or on (service) {accounted} or on (service) {at_present}"


def _vms() -> str:
    """Return the share of the VMs that should run which neither the VRM nor an account has down."""
    should_run, down = f"sum({SHOULD_RUN})", f"count{IN_OUTAGE}"
    known = by_name(f'fusion_vrm_vm_down{{{IN_CLUSTERS}, reason!="silent"}}')
    accounted = f"fusion_outage_began_seconds{{{OF_VMS}}}"
    # Accounts have the seconds of an outage that has just ended, which the VRM may not know yet.
    just_ended = f"{accounted} offset $__interval"
    only_known = f"count({known} unless on (name) ({accounted} or {just_ended}))"
    without_power = f'count(fusion_outage_began_seconds{{{UNPLANNED}, cause="site-down"}})'
    # A power cut can outlast the VRM's last known count.
    total = f"({last_known(should_run)} or {without_power})"
    # In a pause, no downtime is added.
    lost = f"({_accounted_loss(UNPLANNED, but=BUT_AT_REST)} or {down} or 0 * {should_run})"
    share = _rest(f"({lost} + ({only_known} or vector(0))) / ({total} > 0)")
    return f"{share} or 1 + 0 * {should_run}"


def _this_vm() -> str:
    is_reported = f"1 + 0 * max(fusion_vm_state{{{OF_VM}}})"
    return f"{_rest(_accounted_loss(OF_THIS_VM))} or {is_reported}"


AVAILABILITY_GRAPH = Shares(
    "Availability",
    "Share of each service's users being served, of client requests that got a response, and of "
    "VMs running out of those that should be. Each point is the average since the previous one, "
    "so short outages are visible. Gaps were not measured. Services and clients cover all "
    "clusters.",
    (
        Query(_services(), "service {{service}}"),
        Query(answered_share("sum", HERE, "$__rate_interval"), "client requests"),
        Query(_vms(), "VMs"),
    ),
    Unit.RATIO,
    width=24,
    height=7,
    absent="Nothing was measured in this time range",
    lowest=True,
)

VM_AVAILABILITY_GRAPH = Shares(
    "Availability",
    "Share of time since the previous point that the VM was up. Being stopped by an operator "
    "doesn't count as an outage.",
    (Query(_this_vm(), "available"),),
    Unit.RATIO,
    height=5,
    absent="Nothing was measured in this time range",
)
