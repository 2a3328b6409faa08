"""Transfers that a poor link would hold up, although the model lets them pass at full speed."""

from __future__ import annotations

import math
from collections.abc import Iterator
from itertools import permutations

from fusion.availability.sites import LineSpec
from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import ObservedFault, ObservedMigration
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.line_loads import load_behind
from fusion.chaos.faults.parameters import BandwidthLimit, LinkImpairment
from fusion.chaos.splits.lanes import STORAGE
from fusion.spec import VmSpec
from fusion.storage.data_copies import ANY_COPYING, move_bytes_s
from fusion.units import format_percent, format_rate

#: Payload of a TCP segment on Ethernet.
_SEGMENT_BITS = 8 * 1460

_OF_MIGRATIONS = ("migrations_moved", "migration_downtime_s", "migration_throttle_share")


def tcp_rate_bps(line: LineSpec) -> float:
    """Return the rate that loss leaves to one TCP connection, by the formula of Mathis."""
    if not (line.loss and line.delay_s):
        return math.inf
    round_trip_s = 2 * line.delay_s
    return _SEGMENT_BITS / round_trip_s * math.sqrt(1.5 / line.loss)


def copies_over_lossy_line(question: Question) -> Iterator[str]:
    """Yield a clause if the copies behind a condition need more than TCP gets from the line."""
    load, site = load_behind(question.condition, question.run), question.site
    if load is None or site.second_site is None:
        return
    line = site.second_site.line
    if load.change_bps > tcp_rate_bps(line):
        yield (
            f"with {format_percent(line.loss)} packet loss, real replication gets about "
            f"{format_rate(tcp_rate_bps(line))} of the site link, and the VMs write "
            f"{format_rate(load.change_bps)}; set bandwidth to the measured rate"
        )


def loads_over_narrow_links(question: Question) -> Iterator[str]:
    """Yield a clause if a fault leaves storage links less than the disk loads in question need."""
    if not (question.limits_downtime or question.limits_answers):
        return
    faults = question.faults
    limits = (it.parameters for it in faults if isinstance(it.parameters, BandwidthLimit))
    least_bps = min((it.bandwidth_bps for it in limits if STORAGE in it.planes), default=None)
    if least_bps is None:
        return
    rates_bps = {spec.name: _one_way_bps(spec) for spec in question.specs if spec.disk_loads()}
    total_bps = sum(rates_bps.values())
    if total_bps > least_bps:
        yield (
            f"disk loads use no link bandwidth here, and a fault leaves {format_rate(least_bps)}; "
            f"the loads on {some_of([*rates_bps])} need a bandwidth of {format_rate(total_bps)}"
        )


def migrations_over_poor_links(question: Question) -> Iterator[str]:
    """Yield a clause on each fault that would have slowed down a migration."""
    run, condition = question.run, question.condition
    if not (question.limits_orders or condition.figure in _OF_MIGRATIONS):
        return
    fastest_bps = max(host.migration_bps for host in question.site.hosts)
    for fault in _slowing_faults(question, "migration", fastest_bps):
        vms = {migration.vm for migration in run.migrations if _crosses(migration, fault)}
        if vms:
            yield (
                f"the {fault.kind} fault didn't slow down migrating {some_of(sorted(vms))}; lower "
                "migration_network in the datacenter file instead"
            )


def moves_over_poor_links(question: Question) -> Iterator[str]:
    """Yield a clause on each fault that would have slowed down the copy of a volume."""
    run = question.run
    began_s = [event.at_s for event in run.events if event.kind in ANY_COPYING]
    if not (began_s and question.limits_orders):
        return
    ended_s = max(order.ended_s or run.lasted_s for order in run.orders)
    for fault in _slowing_faults(question, STORAGE, 8 * move_bytes_s(question.site)):
        if fault.began_s < ended_s and fault.ended_s > min(began_s):
            yield (
                f"the {fault.kind} fault didn't slow down the copy; lower storage.move_rate instead"
            )


def _slowing_faults(question: Question, plane: str, rate_bps: float) -> list[ObservedFault]:
    """Return the faults on ``plane`` that slow a transfer at ``rate_bps`` down enough to matter."""
    slowing = {it.name for it in question.faults if _matters(it.parameters, rate_bps, question)}
    return [it for it in question.run.faults if it.name in slowing and plane in it.planes]


def _matters(parameters: object, rate_bps: float, question: Question) -> bool:
    if not isinstance(parameters, BandwidthLimit):
        return isinstance(parameters, LinkImpairment) and parameters.loss > 0
    factor = rate_bps / parameters.bandwidth_bps
    if question.limits_orders:
        return not question.condition.holds(factor * (question.finding.value or 0.0))
    return factor > 1.0


def _crosses(migration: ObservedMigration, fault: ObservedFault) -> bool:
    overlaps = migration.began_s < fault.ended_s and migration.ended_s > fault.began_s
    ends = permutations((migration.source, migration.destination))
    return overlaps and any(one in fault.targets and other in fault.peers for one, other in ends)


def _one_way_bps(spec: VmSpec) -> float:
    """Return the rate of the reads or of the writes of a VM, whichever is higher."""
    rates = [load.works for _, _, load in spec.disk_loads()]
    read_bytes_s = sum(rate.bytes_s * rate.read_share for rate in rates)
    written_bytes_s = sum(rate.bytes_s for rate in rates) - read_bytes_s
    return 8 * max(read_bytes_s, written_bytes_s)
