"""``rto_s`` against the truth: from both sides, and from the first failure of each outage."""

from __future__ import annotations

import math
from collections.abc import Iterator

from fusion.chaos.experiment.evidence import ObservedFailover, Run
from fusion.chaos.faults.kinds import FaultKind
from fusion.spec import Datacenter, StorageFault
from tests.support.generated.bounds import DELAYING, disturbed
from tests.support.generated.findings import Findings
from tests.support.generated.periods import Period, longest_s, widened, within
from tests.support.generated.truth import ALWAYS, Truth

#: The truth is read after each step of the world, and the end of a boot can be a moment late.
_ERROR_S = 0.5


def check_recovery_time(findings: Findings, truth: Truth, run: Run) -> None:
    findings.expect("report.rto", not run.unrecorded, run.unrecorded)
    stops = [(it, stop) for it in run.recoveries for stop in _stops_of(truth, run, it)]
    rto_s = run.outcomes.get("rto_s")
    end_s = run.began_s + run.lasted_s
    possible = [_possible_outage(truth, it.vm, stop) for it, stop in stops]
    certain = [
        _certain_outage(truth, it, stop)
        for (it, stop), (_, to_s) in zip(stops, possible, strict=True)
        if it.outcome == "running" and (it.has_recovered or to_s < end_s)
    ]
    if _restarts_without_storage(truth.world.datacenter):
        waits = _storage_doubts(truth)  # these also count if they end before a failover
        possible += [_possible_outage(truth, vm, wait) for vm in truth.vms for wait in waits]
    # Long outages of VMs with HA also count if they end without a failover.
    possible += [
        _possible_outage(truth, vm, stop)
        for vm in truth.vms
        for stop in truth.stops(vm)
        if stop[1] <= end_s and truth.failures_in(vm, stop)
    ]
    if certain:
        holds = rto_s is not None and rto_s >= longest_s(certain) - _ERROR_S
        findings.expect("report.rto.least", holds, f"rto_s is {rto_s}; down in {certain}")
    if rto_s is not None:
        holds = rto_s <= longest_s(possible) + _ERROR_S
        findings.expect("report.rto.most", holds, f"rto_s is {rto_s}; at most down in {possible}")


def _restarts_without_storage(datacenter: Datacenter) -> bool:
    """Return whether HA may restart VMs that have lost their storage. A vSAN always ends them."""
    by_setting = any(it.storage_fault is StorageFault.RESTART for it in datacenter.clusters)
    return by_setting or bool(datacenter.pools_with_witness)


def _stops_of(truth: Truth, run: Run, failover: ObservedFailover) -> list[Period]:
    """Return the stops of its guest from the detection to the start, which the VRM has dated."""
    phases = dict(failover.phases)
    if "place" not in phases:
        return []
    began_s = run.began_s + failover.began_s
    started_s = began_s + sum(phases.values()) - phases.get("boot", 0.0)
    detected_s = began_s + phases["detect"]
    return [it for it in truth.stops(failover.vm) if it[0] <= started_s and it[1] >= detected_s]


def _certain_outage(truth: Truth, failover: ObservedFailover, stop: Period) -> Period:
    from_s, to_s = stop
    failed_s = min([*truth.failures_in(failover.vm, stop), to_s])
    if failed_s <= from_s + _ERROR_S:
        failed_s = min([failed_s, *_cuts_from_storage_s(truth, failover, from_s)])
    # A fault of a guest waits until that has booted, and the truth may miss the moment between.
    of_guests = truth.faults({FaultKind.GUEST_CRASH, FaultKind.GUEST_HANG})
    again_s = [struck_s for _, struck_s in of_guests if struck_s > failed_s + _ERROR_S]
    return failed_s, min([to_s, *again_s])


def _cuts_from_storage_s(
    truth: Truth, failover: ObservedFailover, stop_s: float
) -> Iterator[float]:
    """Yield the beginnings of the partitions that had kept its guest from all arrays."""
    datacenter = truth.world.datacenter
    arrays = {array.name for array in datacenter.arrays}
    vm = next((it.spec for it in datacenter.vms if it.spec.name == failover.vm), None)
    if vm is not None and not datacenter.pools_with_witness.keys().isdisjoint(vm.arrays):
        return  # such a pool serves a host that is cut off until it has counted its votes
    noticed_s = 2 * datacenter.renewal_s + 1.0
    for span in (it for it in truth.world.faults if it.fault.kind is FaultKind.PARTITION):
        links = span.fault.parameters
        cuts_all = "storage" in links.planes and arrays <= set(links.peers)
        lasts = span.began_s + noticed_s < stop_s <= (span.ended_s or math.inf)
        if cuts_all and lasts and failover.from_host in span.fault.targets:
            yield span.began_s


def _possible_outage(truth: Truth, vm: str, stop: Period) -> Period:
    """Return ``stop`` with the adjoining time in which the guest may have waited for storage."""
    doubts = _storage_doubts(truth)
    if not within(doubts, stop):
        return min(truth.failures_in(vm, stop), default=stop[0]), stop[1]
    joined = within([*truth.stops(vm), *doubts], ALWAYS)
    return next(it for it in joined if it[0] <= stop[0] <= it[1])


def _storage_doubts(truth: Truth) -> list[Period]:
    renewal_s = truth.world.datacenter.renewal_s
    return widened(disturbed(truth, DELAYING), renewal_s, renewal_s)
