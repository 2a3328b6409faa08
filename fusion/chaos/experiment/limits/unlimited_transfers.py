"""Transfers that a poor link would hold up, although the model lets them pass at full speed."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import permutations

from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import ObservedFault, ObservedMigration
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.faults.parameters import BandwidthLimit, LinkImpairment, MtuMismatch
from fusion.chaos.splits.lanes import STORAGE
from fusion.spec import VmSpec
from fusion.storage.data_copies import ANY_COPYING, move_bytes_s
from fusion.units import format_rate

_OF_MIGRATIONS = ("migrations_moved", "migration_downtime_s", "migration_throttle_share")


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
    slowing = {
        it.name for it in question.faults if _matters(it.parameters, plane, rate_bps, question)
    }
    return [it for it in question.run.faults if it.name in slowing and plane in it.planes]


def _matters(parameters: object, plane: str, rate_bps: float, question: Question) -> bool:
    if isinstance(parameters, MtuMismatch):
        return plane == STORAGE  # which copies between datastores don't notice
    if not isinstance(parameters, BandwidthLimit):
        return plane == STORAGE and isinstance(parameters, LinkImpairment) and parameters.loss > 0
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
