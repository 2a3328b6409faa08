"""Figures of failovers. Their times come from the guest record, and their steps from the VRM."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass, replace

from cluster.rpc.v1 import vrm_pb2
from cluster.telemetry.failovers.ha_cover import OF_ARRAYS, HaCover
from fusion.availability.guest_record.entries import OFF_HOST, DownCause
from fusion.availability.guest_record.failovers import (
    has_recovered,
    has_restarted,
    outages_of,
    phase_lengths,
)
from fusion.availability.guest_record.outages import GuestOutage
from fusion.availability.guest_record.record import GuestRecord
from fusion.chaos.experiment.evidence import RUNNING, UNDER_WAY, LostVm, ObservedFailover
from fusion.policy.availability.failover_times import storage_limit_s
from fusion.spec import Datacenter

#: Time by which an outage has to exceed a limit. Faults and limits both have round lengths, so the
#: random delays of messages would decide otherwise.
_BEYOND_LIMIT_S = 0.025


def failovers_until(failovers: Sequence[vrm_pb2.Failover], end_s: float) -> list[vrm_pb2.Failover]:
    """Return the failovers as they were at ``end_s``. They can be read much later."""
    begun = [deepcopy(each) for each in failovers if each.detected_s <= end_s]
    for failover in begun:
        if failover.running_s > end_s:
            failover.outcome = UNDER_WAY
        for instant in ("fenced_s", "queued_s", "started_s", "running_s", "ended_s"):
            if getattr(failover, instant) > end_s:
                setattr(failover, instant, -1.0)
    return begun


def failures_in(record: GuestRecord, zero_s: float, lasts_s: float) -> list[GuestOutage]:
    """Return the outages with a failure in a run that began at ``zero_s``, by its own clock."""
    outages = (outage for own in record.outages.values() for outage in own)
    parts = (each.within(zero_s, lasts_s) for each in outages if not _was_off(each, zero_s))
    return [part for part in parts if part is not None and part.failures]


def _was_off(outage: GuestOutage, since_s: float) -> bool:
    """Return whether its VM was on no host at ``since_s``, and has had no failure after that."""
    before = [step for step in outage.steps if step.from_s < since_s]
    has_failed_since = any(step.from_s >= since_s for step in outage.failures)
    return bool(before) and before[-1].cause in OFF_HOST and not has_failed_since


def ended_by_other_site(
    outage: GuestOutage, other: GuestRecord, zero_s: float, lasts_s: float
) -> GuestOutage:
    """Return an outage of ``failures_in``, ended when its VM had booted at the ``other`` site."""
    ends_s = (each.to_s - zero_s for each in other.outages.get(outage.vm, ()))
    worked_s = (at_s for at_s in ends_s if outage.down_since_s <= at_s <= lasts_s)
    return outage.ended(min([outage.to_s, *worked_s]))


@dataclass(frozen=True, kw_only=True)
class Recoveries:
    """The failovers of a run of ``lasts_s``, which began at ``zero_s`` by the clock of the VRM."""

    datacenter: Datacenter
    record: GuestRecord
    failovers: Sequence[vrm_pb2.Failover]
    cover: HaCover
    #: VMs that the second site serves, and that HA therefore leaves alone.
    elsewhere: frozenset[str]
    zero_s: float
    lasts_s: float
    #: VMs whose starts were given up during the run, even if an order has followed.
    given_up: frozenset[str] = frozenset()

    def observed(self) -> tuple[ObservedFailover, ...]:
        return tuple(map(self._observed, self.failovers))

    def why_unrecorded(self) -> str:
        """Return a clause on what the record lacks of the run; empty if it is complete."""
        if why := self.record.why_incomplete(self.zero_s, self.zero_s + self.lasts_s):
            return why
        restarted = (each for each in self.failovers if each.outcome == RUNNING)
        missing = (each.vm_name for each in restarted if not self._outages(each))
        return next((f"the outage of {vm} is missing" for vm in missing), "")

    def lost_vms(self) -> list[LostVm]:
        """Return the VMs that are down at the end, and wait for a failover that has not begun."""
        handled = {each.vm_name for each in self.failovers if each.ended_s < 0} | self.elsewhere
        handled |= self.cover.given_up
        return [
            LostVm(outage.vm, outage.down_since_s)
            for outage in failures_in(self.record, self.zero_s, self.lasts_s)
            if outage.is_open and outage.vm not in handled and self._awaits_ha(outage)
        ]

    def counts(self, lost: Sequence[LostVm]) -> Iterator[tuple[str, float]]:
        yield "failovers", float(sum(each.outcome == RUNNING for each in self.failovers))
        # Other failovers end without a restart only if none was wanted: HA is off, or it stopped.
        under_way = (each for each in self.failovers if each.outcome == UNDER_WAY)
        waiting = [each for each in under_way if not has_recovered(each, self._outages(each))]
        counted = {*(each.vm_name for each in waiting), *(each.vm for each in lost)}
        given_up = self.cover.given_up | self.given_up
        yield "given_up", float(len(waiting) + len(lost) + len(given_up - counted))

    def times(self) -> Iterator[tuple[str, float]]:
        """Yield the recovery and the detection time, if there are any."""
        started = filter(has_restarted, self.failovers)
        outages = [outage for each in started for outage in self._outages(each)]
        outages += self._without_failover()
        if recoveries_s := [outage.recovery_s for outage in outages if not outage.is_open]:
            yield "rto_s", max(recoveries_s)
        if detections_s := [each.detected_s - self._began_s(each) for each in self.failovers]:
            # The VRM detects an isolated host while its guests still work.
            yield "detection_s", max(0.0, *detections_s)

    def durations_s(self) -> Iterator[float]:
        """Yield the length of the outage behind each failover that ended with a running VM."""
        end_s = self.zero_s + self.lasts_s
        for failover in (each for each in self.failovers if each.outcome == RUNNING):
            lengths_s = (min(it.to_s, end_s) - it.down_since_s for it in self._outages(failover))
            # A saved state can have failovers from before its guest record began.
            seen_s = failover.last_seen_s if failover.last_seen_s >= 0 else failover.detected_s
            yield max(lengths_s, default=failover.running_s - seen_s)

    def covered_vms(self, lost: Sequence[LostVm]) -> set[str]:
        """Return the VMs whose outages ``rto_s`` counts, or would count once they have ended."""
        failovers = (each for each in self.failovers if self._is_owed_restart(each))
        ended_alone = (outage for outage in self._without_failover() if not outage.is_open)
        return {
            *(each.vm_name for each in failovers),
            *(outage.vm for outage in ended_alone),
            *(each.vm for each in lost),
        }

    def _is_owed_restart(self, failover: vrm_pb2.Failover) -> bool:
        return failover.outcome in (UNDER_WAY, RUNNING) or self._given_up_s(failover) is not None

    def _without_failover(self) -> Iterator[GuestOutage]:
        """Yield the outages that were long enough for HA to act, and got no failover.

        For example, a hung host wakes while the VRM is away, or storage returns during the delay.
        """
        lease_s = self.datacenter.lease_s
        limit_s = storage_limit_s(lease_s=lease_s, renewal_s=self.datacenter.renewal_s)
        with_failover = {
            outage.within(self.zero_s, self.lasts_s)
            for each in self.failovers
            for outage in self._outages(each)
        }
        for outage in failures_in(self.record, self.zero_s, self.lasts_s):
            covered_s = outage.time_in_s(self.cover.causes_of(outage.vm))
            is_long = covered_s > limit_s + _BEYOND_LIMIT_S
            if is_long and outage not in with_failover:
                yield outage

    def _awaits_ha(self, outage: GuestOutage) -> bool:
        """Return whether HA is to end an open outage of ``failures_in``."""
        if outage.steps[-1].cause is DownCause.BOOTING or outage.vm not in self.cover.wanted:
            return False
        if outage.vm in self.cover.endangered:
            return True
        cause = outage.failures[-1].cause
        # An array that is only slow also leaves short waits, each from its last answer on.
        is_short = self.lasts_s - outage.down_since_s <= 2 * self.datacenter.renewal_s
        return cause in self.cover.causes_of(outage.vm) and not (cause in OF_ARRAYS and is_short)

    def _given_up_s(self, failover: vrm_pb2.Failover) -> float | None:
        """Return when the failover of a VM with HA ended without a restart, if it did."""
        has_ha = self.cover.causes_of(failover.vm_name) and failover.vm_name not in self.elsewhere
        if not has_ha or failover.outcome in (UNDER_WAY, RUNNING):
            return None
        return failover.ended_s - self.zero_s if failover.ended_s >= 0 else self.lasts_s

    def _outages(self, failover: vrm_pb2.Failover) -> list[GuestOutage]:
        """Return its outages as they were at the end of the run."""
        end_s = self.zero_s + self.lasts_s
        return [
            outage if outage.to_s <= end_s else replace(outage, to_s=math.inf)
            for outage in outages_of(self.record, failover.vm_name, failover)
            if outage.down_since_s <= end_s
        ]

    def _began_s(self, failover: vrm_pb2.Failover) -> float:
        outages = self._outages(failover)
        return outages[0].down_since_s if outages else failover.detected_s

    def _observed(self, failover: vrm_pb2.Failover) -> ObservedFailover:
        outages = self._outages(failover)
        is_over = has_recovered(failover, outages)
        ends_s = {
            "detect": failover.detected_s,
            "fence": failover.fenced_s,
            "queue": failover.queued_s,
            "place": failover.started_s,
            "boot": outages[-1].to_s if is_over else failover.running_s,
        }
        began_s = self._began_s(failover)
        return ObservedFailover(
            vm=failover.vm_name,
            from_host=failover.from_host,
            to_host=failover.to_host,
            cause=failover.cause,
            began_s=began_s - self.zero_s,
            phases=tuple(phase_lengths(began_s, ends_s).items()),
            outcome=failover.outcome,
            has_recovered=is_over,
            given_up_s=self._given_up_s(failover),
        )
