"""Graphs of the availability of services, clients and VMs.

Their lines come from sums of downtime, so an outage between two steps is not lost. The launcher
serves those of the accounts, which go on during a power cut.
"""

from __future__ import annotations

from cluster.telemetry.observe.dashboards.outages import OF_SERVICES, OF_THIS_VM, OF_VMS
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


def _share_of_step(lost: str, clock: str) -> str:
    """Return ``lost`` seconds as a share of the last step; nothing while time is paused.

    An outage that is noticed late adds more than one step at once.
    """
    return f"clamp({lost} / on () group_left () ({_growth(clock)} > 0), 0, 1)"


def _lost_share(accounts: str) -> str:
    """Return the share of the last step that each account has lost, if it has lost any.

    These sums are no counters: a series begins with its first outage, and seconds can move to
    another cause.
    """
    lost = f"fusion_outage_lost_seconds{{{accounts}}}"
    now, before = f"sum by (name) ({lost})", f"sum by (name) ({lost} offset $__interval)"
    added = f"(({now} - {before} or {now}) > {_ROUNDING_S})"
    return _share_of_step(added, "fusion_time_seconds")


def _services() -> str:
    """Return the VRM's measurement, or else the accounts, which lag behind it by some seconds."""
    at_present = f"fusion_service_up{{{HERE}}}"
    lost = _growth("fusion_service_lost_seconds_total", "service")
    share = _share_of_step(lost, "fusion_vrm_clock_seconds")
    measured = f"1 - {share} and on (service) {at_present}"
    accounted = relabelled(f"1 - {_lost_share(OF_SERVICES)}", "service", "${1}", "name", "(.+)")
    return f"{measured} or on (service) {accounted} or on (service) {at_present}"


def _vms() -> str:
    switched_on = f'sum(fusion_vrm_vms{{{IN_CLUSTERS}, state!~"stopped|hibernated"}})'
    left_off = f'count(fusion_vrm_vm_down{{{IN_CLUSTERS}, reason="off"}})'
    should_run = f"({switched_on} + {left_off} or {switched_on})"
    down = f"count(fusion_outage_began_seconds{{{OF_VMS}}})"
    without_power = f'count(fusion_outage_began_seconds{{{OF_VMS}, cause="site-down"}})'
    # A power cut can outlast the VRM's last known count.
    total = f"({last_known(should_run)} or {without_power})"
    with_outage = f"clamp_min(1 - sum({_lost_share(OF_VMS)}) / {total}, 0)"
    in_a_pause = f"clamp_min(1 - {down} / {total}, 0)"
    all_work = f"1 + 0 * {switched_on}"
    return f"{with_outage} or {in_a_pause} or {all_work}"


def _this_vm() -> str:
    is_reported = f"1 + 0 * max(fusion_vm_state{{{OF_VM}}})"
    return f"1 - {_lost_share(OF_THIS_VM)} or on () {is_reported}"


AVAILABILITY_GRAPH = Shares(
    "Availability",
    "Share of each service's users who get answers, of client requests that are answered, and of "
    "the VMs that should run and do. Each point is an average since the one before, so short "
    "outages show too. Gaps were not measured. Services and clients cover all clusters.",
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
    "Share of the time since the point before in which the VM had no outage. A stop by an "
    "operator is no outage.",
    (Query(_this_vm(), "without an outage"),),
    Unit.RATIO,
    height=5,
    absent="Nothing was measured in this time range",
)
