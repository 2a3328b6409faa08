"""Effect of failures on services, as the trials of a survey measure it.

A ``Case`` is one failure or two. A *trial* simulates the case, repairs its failures, and watches
the recovery. Its ``TrialResult`` has a ``Harm`` for each service. Instants count from the start of
the trial:

    FIRST_S         last_s                  stuck_s   repair_s         end_s          operator_s
    ---|---------------|-----------------------|---------|---------------|--- ... ------|---
    first failure   last failure            who waits?  repair        who stays down?  operator
       |<---------------- Harm.lost_s ------------------>|<-------- Harm.after_s ------>|

Lost time is weighted by users: if half of them get no answer for 10 s, the service loses 5 s.

A trial repairs after minutes, and a real repair may take days. So a harm separates the time that is
lost in any case from the share of users that are *stuck* until the repair. ``Harm.until_repair``
gives the loss for any time of repair from these two.
"""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import IntEnum

from cluster.tools.survey.analysis.failures import Failure
from fusion.availability.guest_record.entries import DownCause
from fusion.availability.services.outages import Outage, OutagePeriod
from fusion.chaos.experiment.evidence import (
    PROTECTED,
    UNDER_WAY,
    ObservedFailover,
    ObservedFault,
    Run,
)
from fusion.chaos.experiment.quorum_losses import QuorumLosses
from fusion.chaos.experiment.spec import PlannedFault
from fusion.chaos.experiment.verdict import explain_unapplied
from fusion.chaos.faults.kinds import FaultKind
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.health.accounts.waits import Wait
from fusion.health.vm_fates.fates import VmFate

#: Beginning of the first failure.
FIRST_S = 2.0

#: Assumed time after a repair until an operator starts the VMs that nothing else starts.
OPERATOR_S = 1_800.0

#: Time before the repair at which a trial reads who is waiting for it.
STUCK_LEAD_S = 1.5

#: Time after the end of a trial in which its last state is read.
_BEYOND_RUN_S = 3.0


class TrialMethod(IntEnum):
    """Way in which a case is tried; each takes the shortcuts of the one before it, too."""

    EXACT = 0
    ELIDED = 1  # no requests whose outcome is sure
    PACKED = 2  # all hosts in one process, so that heartbeats have other phases


@dataclass(frozen=True, slots=True)
class Case:
    """Failures that a trial tries together. Cases with the same failures are equal."""

    #: Pairs of an instant and the failure that begins then, in the order of time.
    failures: tuple[tuple[float, Failure], ...]
    #: Usual time of all restarts. Harms are converted to failures that last so long, so that they
    #: can be compared.
    restart_s: float = field(compare=False)
    #: Time from the last failure to the repair, which a trial makes once the world is stable.
    #: Before the trial it is 0, and ``restart_s`` counts instead.
    lasted_s: float = field(default=0.0, compare=False)
    #: Time for which a trial went on after the repair. It counts if it exceeds ``restart_s``.
    watched_s: float = field(default=0.0, compare=False)

    @staticmethod
    def of(failure: Failure, restart_s: float) -> Case:
        return Case(((FIRST_S, failure),), restart_s)

    def __str__(self) -> str:
        first_s = self.failures[0][0]
        return ", and ".join(
            f"{failure} {at_s - first_s:.3g} s later" if at_s > first_s else str(failure)
            for at_s, failure in self.failures
        )

    @property
    def last_s(self) -> float:
        """Beginning of the last failure."""
        return self.failures[-1][0]

    @property
    def is_power_cut(self) -> bool:
        return any(failure.is_power_cut for _, failure in self.failures)

    @property
    def lasts_s(self) -> float:
        """Time from the last failure to the repair."""
        return self.lasted_s or self.restart_s

    @property
    def repair_s(self) -> float:
        return self.last_s + self.lasts_s

    @property
    def stuck_s(self) -> float:
        """Instant that shows who waits for the repair."""
        return self.repair_s - STUCK_LEAD_S

    @property
    def end_s(self) -> float:
        """End of the run: all that waited for the repair has restarted."""
        return self.repair_s + max(self.restart_s, self.watched_s)

    @property
    def operator_s(self) -> float:
        """Instant at which an operator starts the VMs that nothing else has started."""
        return self.repair_s + self.restart_s + OPERATOR_S

    def as_tried(self, run: Run) -> Case:
        """Return this case with the times of its trial ``run``."""
        repaired_s = max((fault.ended_s for fault in _repairable_faults(run)), default=0.0)
        end_s = math.ceil(run.lasted_s + _BEYOND_RUN_S)
        was_repaired = self.last_s < repaired_s < run.lasted_s
        if was_repaired:
            return replace(self, lasted_s=repaired_s - self.last_s, watched_s=end_s - repaired_s)
        # Without a repair, the failures count as lasting for the whole run at least.
        return replace(self, lasted_s=end_s - self.last_s) if end_s > self.repair_s else self

    def faults(self) -> tuple[PlannedFault, ...]:
        return tuple(each.planned(at_s, self.repair_s - at_s) for at_s, each in self.failures)


@dataclass(frozen=True, slots=True)
class Harm:
    """Effect of a case on one service.

    ``of`` measures it in the run of a trial. The fields from ``rebuilt_s`` on are added afterwards,
    from longer runs and from the analysis of the datacenter.
    """

    #: Time that is lost until the repair, if that comes ``lasted_s`` after the last failure.
    lost_s: float
    #: Share of the users, from 0 to 1, that have no answer just before the repair. They wait for
    #: the repair, however long it takes.
    stuck: float = 0.0
    #: Time that is lost after the repair, with the wait for an operator if users ``stay_down``. It
    #: is 0 unless users are ``stuck``.
    after_s: float = 0.0
    #: Group of the service's VMs to which most of the lost time is due; empty without an outage.
    reason: str = ""
    #: Periods of the outage at the instants of the trial, and not converted to ``lasted_s``.
    steps: tuple[OutagePeriod, ...] = ()
    #: Time from the last failure to the repair for which ``lost_s`` holds.
    lasted_s: float = 0.0
    #: Whether users still have no answer after the repair and all restarts, until an operator acts.
    stay_down: bool = False
    #: Whether a watchdog has reset any host before the repair, after the loss of a quorum.
    resets: bool = False
    #: Time after the last failure at which the service answers again without a repair, as after the
    #: rebuild of a pool. It is infinite if only the repair helps.
    rebuilt_s: float = math.inf
    #: Whether volumes of the service's VMs are lost for good.
    loses_data: bool = False
    #: Time for which each part of a pair is still missing after its repair, as while a host boots.
    #: It is set only in the harm that a pair adds to the harms of its two failures.
    absent_s: tuple[float, float] = (0.0, 0.0)
    #: Longest repair that the service survives. After it, guests have exceeded their disk timeouts,
    #: and an operator has to reboot them. It is infinite if no repair is that slow.
    times_out_s: float = math.inf
    #: Whether the service lacks only guests that have timed out, or have given up waiting for other
    #: VMs. A reboot helps them at once, without the repair.
    needs_only_reboot: bool = False
    #: Longest period whose writes are lost if VMs of the service restart from copies of volumes.
    lost_writes_s: float = 0.0

    @property
    def can_time_out(self) -> bool:
        """Whether a slow repair lets guests time out before a rebuild ends their wait."""
        return self.times_out_s < self.rebuilt_s

    @property
    def needs_operator(self) -> bool:
        """Whether the service stays down after a repair, unless that is a quick one."""
        return self.stay_down or self.can_time_out

    @property
    def reboot_s(self) -> float:
        """Time that is lost after the repair if guests have timed out: as for VMs that stay off."""
        return self.stuck * (self.lasted_s + OPERATOR_S)

    @staticmethod
    def of(outage: Outage, case: Case, *, resets: bool = False) -> Harm:
        """Return the harm of a service's ``outage`` in a trial; ``case`` has the trial's times."""
        repair_s, end_s = case.repair_s, case.end_s
        stuck = _share_without_answer(outage, before_s=repair_s)
        still_down = 0.0
        after_s = 0.0
        if stuck:
            still_down = _share_without_answer(outage, before_s=end_s)
            awaits_operator_s = still_down * max(case.operator_s - end_s, 0.0)
            after_s = outage.within(repair_s, end_s) + awaits_operator_s

        # The loss is converted to a repair after ``restart_s``, by a longer or shorter wait of the
        # stuck users. That is impossible if they got stuck so late that less than nothing is left.
        before_repair_s = outage.within(0.0, repair_s)
        can_be_converted = before_repair_s >= stuck * (case.lasts_s - case.restart_s)
        lasted_s = case.restart_s if can_be_converted else case.lasts_s
        lost_s = before_repair_s + stuck * (lasted_s - case.lasts_s)

        # A repeated run ends at ``end_s``, even if some VMs never return by themselves.
        steps = tuple(
            replace(step, to_s=min(step.to_s, end_s))
            for step in outage.steps
            if step.from_s < end_s
        )
        return Harm(
            lost_s=lost_s,
            stuck=stuck,
            after_s=after_s,
            reason=outage.reason,
            steps=steps,
            lasted_s=lasted_s,
            stay_down=bool(still_down),
            resets=resets,
        )

    def until_repair(self, lasts_s: float) -> float:
        """Return the time that is lost before the repair if the failure lasts ``lasts_s``."""
        return max(self.lost_s + self.stuck * (lasts_s - self.lasted_s), 0.0)


@dataclass(frozen=True, slots=True)
class TrialResult:
    """All that the trial of a case has shown."""

    #: The case, with the times of its repair and of its end in the trial.
    case: Case
    #: Harm to each service, by its name; empty if nothing was measured.
    harms: Mapping[str, Harm] = field(default_factory=dict)
    #: Failovers that began during the run, as they were at its end.
    recoveries: tuple[ObservedFailover, ...] = ()
    #: VMs that left requests without an answer just before the repair.
    silent: frozenset[str] = frozenset()
    #: Waits that began before the repair, by VM.
    waits: Mapping[str, Sequence[Wait]] = field(default_factory=dict)
    #: Number of entries of clients that were acknowledged as durable, and are missing at the end.
    lost_entries: float = 0.0
    #: A violated invariant, or the reason why the trial is no evidence; empty if there is neither.
    problem: str = ""
    #: Whether a VM has migrated, or has lost or got a standby.
    rearranged: bool = False
    #: Shortcuts that the trial has taken, which may be fewer than were asked for.
    method: TrialMethod = TrialMethod.EXACT
    #: Losses of quorums before the repair, and the resets that followed.
    quorum: QuorumLosses = field(default_factory=QuorumLosses)
    #: VMs with lost volumes, each with the datastore.
    lost: Mapping[str, str] = field(default_factory=dict)
    #: Causes of the lost time of each service, by its name.
    accounts: Mapping[str, OutageAccount] = field(default_factory=dict)
    #: Hosts whose memory restarts have overfilled.
    overfilled: tuple[str, ...] = ()
    #: VMs that wait for their storage until the repair, and are not restarted afterwards. Each has
    #: the time for which it still waits after the repair, as while the hosts of a pool boot.
    awaiting_storage: Mapping[str, float] = field(default_factory=dict)
    #: VMs that have exceeded their disk timeouts by the end.
    timed_out: frozenset[str] = frozenset()
    #: Instants of those timeouts, and of the ones that would come without a repair.
    timed_out_s: Mapping[str, float] = field(default_factory=dict)
    #: Instants from which VMs that wait for the repair would not need it any more.
    helped_s: Mapping[str, float] = field(default_factory=dict)
    #: Of all VMs with downtime, also outside services, just before the repair.
    fates: tuple[VmFate, ...] = ()
    #: The trial did not end, so ``problem`` says nothing about the case.
    is_missing: bool = False
    #: Clause on a guard that ended a wait of the trial, so that its harms may be wrong.
    unfinished: str = ""
    #: VMs that have restarted from a copy of their local volumes.
    from_copies: frozenset[str] = frozenset()
    #: Whether VMs have lost acknowledged entries although they have not restarted from a copy.
    has_other_losses: bool = False
    #: Clause on why a long run of the case has extrapolated time; empty if none has.
    why_extrapolated: str = ""
    #: Instant of the ``fates``: just before the repair, or the end of a run without one.
    observed_s: float = 0.0
    #: Most operations per second that guests have wanted of each array, for disks and swap files.
    array_loads: Mapping[str, float] = field(default_factory=dict)
    #: Whether a VM of the VRM has failed, on which all cells depend.
    hits_manager: bool = False
    #: Whether its effects have crossed cells, so that it had to be tried in the whole datacenter.
    has_spread: bool = False
    #: Longest period whose writes the VMs ``from_copies`` can lose, also outside services.
    lost_writes_s: float = 0.0
    #: Time after the last failure until all VMs with fault tolerance have a standby again. It is 0
    #: if none has lost its standby, and infinite if one needs the repair.
    unprotected_s: float = 0.0

    @property
    def no_harm(self) -> Harm:
        """Entry of ``harms`` for a service that has answered all the time."""
        return Harm(0.0, lasted_s=self.case.restart_s, resets=bool(self.quorum.reset))

    @property
    def lacks_room(self) -> bool:
        """Whether a VM found no host with room, or overfilled one."""
        return bool(self.overfilled or self.vms_waiting_for(WaitCause.NO_ROOM))

    def open_waits(self, vm: str) -> list[Wait]:
        """Return what ``vm`` waits for just before the repair."""
        return [it for it in self.waits.get(vm, ()) if it.from_s <= self.case.stuck_s < it.to_s]

    def vms_waiting_for(self, *causes: WaitCause) -> set[str]:
        return {vm for vm, waits in self.waits.items() if any(it.cause in causes for it in waits)}

    def loses_data(self, service: str) -> bool:
        """Return whether data is lost that may be that of ``service``."""
        harm = self.harms[service]
        return bool(harm.lost_writes_s) or (
            harm.loses_data if self.lost else self.has_unexplained_loss
        )

    @property
    def has_unexplained_loss(self) -> bool:
        """Whether acknowledged entries are missing that no restart from a copy accounts for."""
        return self.has_other_losses if self.from_copies else bool(self.lost_entries)

    @staticmethod
    def of(case: Case, run: Run, *, outages_last: bool = False) -> TrialResult:
        """Return what ``run`` shows. If ``outages_last``, those at its end go on."""
        case = case.as_tried(run)
        # A part that is off or down already is harmless, but a refused fault is no evidence.
        first_faults = _repairable_faults(run)[:1]
        refused = [it for it in first_faults if not it.observed and it.ended_s == it.began_s]
        problem = run.aborted or "; ".join(run.violations[:1]) or explain_unapplied(refused)
        outages = {service.name: service.at_worst for service in run.services}
        if outages_last and run.samples:
            outages = {
                name: _continued(outage, run.lasted_s, case.end_s)
                for name, outage in outages.items()
            }
        quorum = QuorumLosses.of(run.events, case.repair_s)
        # Whether a failover after the end is read depends on a race with the repair.
        failovers = (each for each in run.recoveries if each.began_s <= run.lasted_s)
        timed_out_s = _timeouts(run)
        from_copies = frozenset(each.vm for each in run.from_local_copies)
        return TrialResult(
            case=case,
            harms={
                name: Harm.of(outage, case, resets=bool(quorum.reset))
                for name, outage in outages.items()
            },
            recoveries=tuple(_as_at_end(each, run.lasted_s) for each in failovers),
            silent=_silent(run, case.stuck_s),
            waits=_waits(run, case.repair_s),
            lost_entries=run.outcomes.get("lost_durable_entries", 0.0),
            problem=problem or run.unrecorded,
            rearranged=bool(run.migrations) or any(each.from_s for each in run.protection),
            quorum=quorum,
            accounts={it.name: it for it in run.accounts if it.kind is AccountKind.SERVICE},
            overfilled=run.overfilled,
            awaiting_storage=_awaiting_storage(run, case),
            timed_out=frozenset(timed_out_s),
            timed_out_s=timed_out_s,
            from_copies=from_copies,
            observed_s=min(case.stuck_s, run.lasted_s),
            has_other_losses=any(it.lost_durable for it in run.clients if it.vm not in from_copies),
            unprotected_s=_unprotected_s(run, case),
        )


def _unprotected_s(run: Run, case: Case) -> float:
    observed_s = min(case.stuck_s, run.lasted_s)
    gaps = (it for it in run.protection if it.state != PROTECTED and 0.0 < it.from_s < observed_s)
    protected_s = max((gap.to_s for gap in gaps), default=0.0)
    return max(protected_s - case.last_s, 0.0) if protected_s < observed_s else math.inf


def _repairable_faults(run: Run) -> list[ObservedFault]:
    """Return the faults of ``run`` that last until they are repaired."""
    return [fault for fault in run.faults if FaultKind(fault.kind).spec.has_duration]


def _share_without_answer(outage: Outage, before_s: float) -> float:
    """Return the share of users without an answer shortly before the instant ``before_s``."""
    return outage.within(before_s - 2.0, before_s - 1.0)  # the time lost in one second


def _as_at_end(failover: ObservedFailover, end_s: float) -> ObservedFailover:
    """Return ``failover`` without a host that had not taken its VM by ``end_s``.

    A trial that ends early is repaired before it is read, and the VMs that wait may find room then.
    """
    is_placed = "place" in dict(failover.phases)
    is_later = started_s(failover) > end_s if is_placed else failover.outcome == UNDER_WAY
    if not is_later:
        return failover
    waited = tuple(each for each in failover.phases if each[0] not in ("place", "boot"))
    return replace(failover, to_host="", phases=waited, outcome=UNDER_WAY)


def _continued(outage: Outage, from_s: float, to_s: float) -> Outage:
    """Return ``outage`` as if the step that lasts until ``from_s`` had lasted until ``to_s``."""
    steps = (replace(it, to_s=to_s) if math.isclose(it.to_s, from_s) else it for it in outage.steps)
    return replace(outage, steps=tuple(steps))


def _silent(run: Run, at_s: float) -> frozenset[str]:
    """Return the VMs for which any client or other VM has a gap in the answers at ``at_s``.

    The gap of a sender that is down itself says nothing about its receiver.
    """
    down = {outage.vm for outage in run.guest_outages if outage.from_s <= at_s <= outage.to_s}
    asked = [(client.vm, client.gaps) for client in run.clients]
    asked += [(pair.receiver, pair.gaps) for pair in run.traffic if pair.sender not in down]
    return frozenset(
        vm for vm, gaps in asked if any(from_s <= at_s <= to_s for from_s, to_s in gaps)
    )


def _awaiting_storage(run: Run, case: Case) -> dict[str, float]:
    return {
        outage.vm: max(min(to_s, case.end_s) - case.repair_s, 0.0)
        for outage in run.guest_outages
        for from_s, to_s in outage.storage_waits_in_place()
        if from_s <= case.stuck_s < to_s
    }


def _timeouts(run: Run) -> dict[str, float]:
    """Return when each guest exceeded its disk timeout that has not been started anew since."""
    last_steps = ((outage.vm, outage.steps[-1]) for outage in run.guest_outages)
    return {vm: step.from_s for vm, step in last_steps if step.cause is DownCause.DISK_TIMEOUT}


def _waits(run: Run, before_s: float) -> dict[str, list[Wait]]:
    by_vm: dict[str, list[Wait]] = {}
    for wait in run.waits:
        if wait.vm and wait.from_s < before_s:
            by_vm.setdefault(wait.vm, []).append(wait)
    return by_vm


def started_s(recovery: ObservedFailover) -> float:
    """Return when the VM began to boot, if ``recovery`` has the phase ``place``."""
    phases = dict(recovery.phases)
    return recovery.began_s + sum(phases.values()) - phases.get("boot", 0.0)


def ended_s(recovery: ObservedFailover) -> float:
    """Return when the VM ran again; infinite if it did not."""
    if recovery.outcome != "running":
        return float("inf")
    return recovery.began_s + sum(lasted_s for _, lasted_s in recovery.phases)
