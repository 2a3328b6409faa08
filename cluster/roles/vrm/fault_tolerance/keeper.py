"""Fault tolerance as the VRM, the management server, controls it: one pair after the other.

A *protected* VM runs on its *primary* host, which sends checkpoints to a *standby* host. If the
primary dies, the standby continues the VM with its memory. Both hosts form a *pair*, which ends
with a takeover, with the loss of the standby, or on request. One ``Pair`` record serves all pairs
of a VM.

**Ownership.** The hosts need no VRM for a takeover. The VM's *home array*, the storage array with
its first volume, stores an *epoch* for the VM, and changes it by compare-and-swap. The VRM reserves
four epochs before a pair begins, so the epoch at the array always identifies the owner::

    before --> paired --+--> alone        the primary continues without a standby
                        +--> taken        the standby has taken over
                        +--> epoch_lost   the VRM has taken the VM from both hosts

The VM has ``before`` during the first copy of its memory, and ``paired`` while it is protected. The
array grants only one of the three changes from there, so at most one host continues the VM.

**Procedure.** ``_keep`` runs these steps for each VM, for as long as protection is wanted:

1. ``_begin_pair`` chooses a standby, stores the epochs, and requests the primary to begin.
2. ``_follow_pair`` polls the primary, and records the phase of the pair. It requests the end of a
   pair that is no longer wanted, or whose standby is no longer suitable.
3. If the primary reports the end, does not answer, or may have lost the VM, ``_present_epoch``
   finds the epoch. It takes that of a primary that continues alone, or else asks the array. If the
   array is silent, it asks the standby whether that has taken over.
4. ``_apply_outcome`` records the owner and ends the pair, or leaves the outcome open, which leads
   back to step 2. High availability (HA) restarts the VM, which loses its memory, only if no host
   can continue it.
5. After a standby has failed, the next pair waits for a backoff.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.agents.array_client import HomeArrayClient
from cluster.roles.vrm.agents.client import AgentUnavailable
from cluster.roles.vrm.agents.owners import Owners
from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.availability.restart_room import RestartRoom
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.fault_tolerance.placing import StandbyPlacing
from cluster.roles.vrm.inventory.failover_log import Failover, FailoverCause, Loss
from cluster.roles.vrm.inventory.pair_log import Pair, PairHasBegun
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from cluster.roles.vrm.inventory.takeover_log import Takeover, TakeoverCause
from cluster.roles.vrm.migration.standby_destinations import reason_to_wait
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc import convert
from cluster.rpc.v1 import agent_pb2
from cluster.runtime.quiet import SkipConditions
from fusion.availability.fault_tolerance.outcome import PairOutcome, outcome_at
from fusion.errors import FusionError, NotFound, Refused
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.hosts.states import HostState
from fusion.settings.fault_tolerance import pair_violations
from fusion.vms.rules import check
from fusion.vms.states import VmState

# Phases of a pair.
WAITING = agent_pb2.PAIR_PHASE_UNSPECIFIED  # no pair is under way
COPYING = agent_pb2.PAIR_PHASE_COPYING  # the standby is not complete yet
PROTECTED = agent_pb2.PAIR_PHASE_PROTECTED  # the standby can take over
CHANGING = agent_pb2.PAIR_PHASE_CHANGING  # the home array decides which host has the VM
ALONE = agent_pb2.PAIR_PHASE_ALONE  # it has ended, and the host that reports this has the VM
LOST = agent_pb2.PAIR_PHASE_LOST  # it has ended, and the host that reports this has no copy
ENDED = (ALONE, LOST)


class _MemoryLoss(str):
    """Reason for which a VM has lost what it had acknowledged from its memory.

    The type marks such a reason in ``Pair.reason``, so that one loss is reported only once.
    """

    __slots__ = ()

    @staticmethod
    def after(why: str) -> _MemoryLoss:
        return _MemoryLoss(f"{why}, and its memory is lost")


# Reasons for which a VM has no standby, as operators read them.
_RESTARTED = _MemoryLoss.after("it is being restarted")
_STRANDED = "its standby couldn't take over without storage"
_AFTER_OTHERS = "VMs from a lost or evacuated host get capacity first"

#: Longest backoff before the next pair, in heartbeat intervals. The backoff doubles after each pair
#: that fails sooner than that, since first copies cost the hosts much.
MOST_BACKOFF_INTERVALS = 16


@dataclass(eq=False)
class PairKeeper:
    """Runs one coroutine for each protected VM; other VMs cost nothing."""

    #: Inventory, clock, store and hooks of the VRM. ``core.pairs`` has the records of pairs.
    core: Core
    #: Requests to the agents of hosts, and the stale copies of VMs that hosts have to discard.
    agents: Agents
    _: KW_ONLY
    #: Reads and changes the epoch of a VM at its home array.
    arrays: HomeArrayClient
    #: Chooses the hosts of standbys.
    placing: StandbyPlacing
    #: Restarts the VMs that no host of their pair can continue.
    availability: HighAvailability
    #: Room that a new standby has to leave to the VMs of lost or emptied hosts.
    room: RestartRoom
    #: Phase after a restart of the VRM, in which hosts register again. No pair begins during it.
    resync: HostResync
    #: Duration of a storage lease. Hosts of a pair get that much extra time to regain storage.
    lease_s: float
    #: Emulated seconds per real second, which limit the rate of checkpoints; 0 for no such limit.
    speed: float
    #: Hosts of the first standbys, by the names of the VMs. Other VMs leave the choice to the VRM.
    initial_standbys: Mapping[str, str]

    def __post_init__(self) -> None:
        #: Reads epochs from home arrays that may not answer.
        self._owners = Owners(self.core, self.arrays, self.agents.client)
        #: Ordered set of the VMs for which ``_keep`` is running.
        self._kept: dict[Vm, None] = {}
        #: Loss of the host of each VM, as HA has reported it. It gives a later failover its cause
        #: and its beginning. It is dropped if the primary goes on with its storage, or after a
        #: takeover.
        self._host_losses: dict[Pair, Loss] = {}
        #: Instant since which HA would restart each VM because its primary lacks storage. It is
        #: dropped when either host turns out to have the storage, and at the end of the pair.
        self._starved_since_s: dict[Pair, float] = {}
        self.core.hooks.add_skip_conditions.follow(self._add_skip_conditions)
        self.availability.on_start.follow(self._backdate_failover)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Keep a simulation from skipping time while a pair forms, or waits for its storage."""
        for pair in self.core.pairs.all():
            if (settings := pair.vm.spec.fault_tolerance) is not None:
                conditions.intervals_s |= {settings.interval_s, settings.timeout_s}
            is_settled = pair.phase == PROTECTED or pair.is_alone
            if not is_settled and (pair.under_way or pair.backs_off):
                conditions.busy_with(f"VM {pair.vm.name} is getting a standby")
            starved_for_s = self.core.clock.now() - self._starved_since_s.get(pair, -math.inf)
            if starved_for_s <= 2 * self.lease_s:
                conditions.busy_with(
                    f"VM {pair.vm.name} is waiting for its storage"
                )  # a polled wait

    # Interface for the other parts of the VRM

    def keep(self, vms: Sequence[Vm]) -> None:
        """Protect the ``vms`` that are to be protected, and end what is left of others."""
        for vm in vms:
            wanted = vm.spec.fault_tolerance is not None or self.core.pairs.of(vm) is not None
            if wanted and vm not in self._kept:
                self._kept[vm] = None
                self.core.spawn(self._keep(vm))

    def host_lost(self, vm: Vm, cause: FailoverCause, last_seen_s: float) -> None:
        """Leave a VM whose host was lost to its standby, and restart it only without one.

        HA calls this in place of a failover. For a host that only lacks storage, it repeats the
        call for as long as that lasts.
        """
        assert vm.pair is not None
        if cause is FailoverCause.STORAGE_LESS:
            self._starved_since_s.setdefault(vm.pair, self.core.clock.now())
            vm.pair.doubted = True
        self._host_losses[vm.pair] = Loss(cause, last_seen_s)
        vm.pair.changed.notify()

    def restarted(self, vm: Vm) -> None:
        """Report that ``vm``, which had no standby when it lost its host, loses its memory."""
        pair = self.core.pairs.of(vm)
        if pair is not None and not isinstance(pair.reason, _MemoryLoss):
            self._report_unprotected(pair, _RESTARTED)

    def _backdate_failover(self, failover: Failover) -> None:
        """Date a failover back if it takes the VM from a standby that has never resumed it."""
        pair = self.core.pairs.of(failover.vm)
        if pair is not None and _is_down(pair) and failover.from_host is not pair.primary:
            self.core.failovers.backdate(failover, pair.down_s)

    def release(self, vm: Vm) -> None:
        """End the pair of ``vm``, which then has no standby for a while."""
        if vm.pair is not None:
            self.core.spawn(self._request_end(vm.pair))

    async def switch(self, pair: Pair) -> None:
        """Have the standby of ``pair`` take over. Raises ``FusionError`` if it cannot."""
        assert pair.primary is not None, "the pair has begun"
        await self.agents.client.switch_pair(pair.primary, pair)

    async def _request_end(self, pair: Pair) -> None:
        """Request the primary to end the pair. ``_follow_pair`` records the outcome."""
        primary = pair.primary
        if pair.under_way and primary is not None and primary.reachable:
            with suppress(FusionError):  # it has ended, or its standby takes over
                await self.agents.client.end_pair(primary, pair)

    # The procedure

    async def _keep(self, vm: Vm) -> None:
        """Protect ``vm``, again after the end of each pair, for as long as that is wanted."""
        is_new = self.core.pairs.of(vm) is None
        pair = self.core.pairs.add(vm, self.core.clock.now())
        if is_new and vm.name in self.initial_standbys:
            pair.former = self.core.inventory.known_host(self.initial_standbys[vm.name])
        backoff_s = self.core.interval_s
        longest_backoff_s = MOST_BACKOFF_INTERVALS * self.core.interval_s
        while True:
            if pair.under_way:  # it has just begun, or a restarted VRM has read it from its store
                began_s = self.core.clock.now()
                await self._follow_pair(pair)
                self._note_if_resumed(pair)
                lasted_s = self.core.clock.now() - began_s
                if lasted_s > longest_backoff_s:
                    backoff_s = self.core.interval_s
                if pair.failed and vm.spec.fault_tolerance is not None:
                    await self._wait_to_retry(pair, backoff_s)
                    backoff_s = min(2 * backoff_s, longest_backoff_s)
            elif vm.spec.fault_tolerance is None or vm.deleted:
                break
            elif not await self._begin_pair(pair):
                await self._sleep_one_interval()
        self.core.pairs.remove(pair)
        del self._kept[vm]
        pair.changed.notify()

    async def _begin_pair(self, pair: Pair) -> bool:
        """Begin to protect a VM; return False, with the reason on record, if that has to wait."""
        await self.resync.wait()  # before, the hosts of VMs are not certain
        self._note_if_resumed(pair)
        vm = pair.vm
        if vm.failing_over:
            # A restart of the VRM forgets the reason, whose event was emitted before that.
            if not isinstance(pair.reason, _MemoryLoss):
                self.core.pairs.set_phase(pair, WAITING, self.core.clock.now(), _RESTARTED)
            return False
        reason = self._why_not_now(vm)
        if reason:
            self.core.pairs.set_phase(pair, WAITING, self.core.clock.now(), reason)
            return False
        assert vm.host is not None and vm.spec.fault_tolerance is not None
        try:
            check(vm.title, pair_violations(vm.spec.fault_tolerance, self.speed))
            standby = self._choose_standby(pair)
        except FusionError as refusal:
            self._report_unprotected(pair, str(refusal))
            return False
        if not self.room.is_left_beside(vm, standby):
            self.core.pairs.set_phase(pair, WAITING, self.core.clock.now(), _AFTER_OTHERS)
            return False
        self.core.pairs.begin(pair, standby)
        self.core.pairs.set_phase(pair, COPYING, self.core.clock.now())
        settings = convert.pair_to_message(vm.spec.fault_tolerance)
        assert settings is not None
        try:
            with pair.beginning:  # raises ``PairHasBegun`` once the standby reports the VM
                await self.agents.client.protect(vm.host, pair, settings)
        except AgentUnavailable, PairHasBegun:
            pass  # it may have begun: the primary or the array shows that
        except FusionError as refusal:
            named_standby = pair.named
            self._record_end(pair)
            pair.named = named_standby  # the operator's choice holds until a pair has begun
            self._report_unprotected(pair, str(refusal))
            return False
        return True

    def _choose_standby(self, pair: Pair) -> Host:
        """Return the host for the next standby.

        A host that the operator has named comes first, and then the standby from before a resume or
        a forecast. Standbys that have failed, and a primary that has lost the VM, come last.

        Raises ``Refused`` if there is none yet, or if it is better to wait for a host that is being
        switched on.
        """
        former_standby = pair.former
        pair.former = None
        if former_standby is not None and pair.named is None:
            with suppress(Refused):
                return self.placing.choose(pair.vm, former_standby)

        avoided = list(pair.failed)
        if pair.suspect is not None:
            avoided.append(pair.suspect)
        try:
            standby = self.placing.choose(pair.vm, pair.named, avoided)
        except Refused as refusal:
            raise Refused(self._request_host(pair, avoided) or str(refusal)) from None

        # There, the standby would keep another protected VM from getting one.
        crowds_out = self.placing.crowds_out(pair.vm, standby)
        is_poor_choice = crowds_out or standby in avoided
        why_wait = self._request_host(pair, avoided) if is_poor_choice else ""
        if crowds_out and why_wait:
            raise Refused(why_wait)
        may_be_dead = (
            standby is pair.suspect and self.core.inventory.last_report_s(standby) <= pair.left_s
        )
        if may_be_dead:
            silent = "the only candidate, hasn't responded since it lost the VM"
            raise Refused(why_wait or f"host {standby.name}, {silent}")
        return standby

    def _request_host(self, pair: Pair, avoided: Collection[Host]) -> str:
        """Have a host switched on for the standby; return the reason to wait, if one comes."""
        power_task = self.placing.request_host(pair.vm, pair.named, avoided)
        return "" if power_task is None else reason_to_wait(power_task)

    def _why_not_now(self, vm: Vm) -> str:
        """Return an ordinary reason, which needs no event, why ``vm`` cannot get a standby now."""
        if vm.spec.fault_tolerance is None or vm.deleted:
            return "it doesn't need one"
        if vm.state is not VmState.RUNNING or vm.host is None:
            return f"it is {vm.state}"
        if vm.operation is not None or not vm.holds.free:
            return "an operation on it is in progress"
        if self._is_to_migrate(vm):
            return "it is migrating"
        if vm.has_lost_volume:
            return str(vm.unserved)
        if vm.recovering:
            return "it has just been restarted"
        return "" if vm.host.reachable else f"host {vm.host.name} isn't responding"

    async def _follow_pair(self, pair: Pair) -> None:
        """Follow a pair until its hosts no longer decide on the owner of the VM."""
        while pair.under_way:
            primary, standby = _hosts_of(pair)
            why_unfit = self.placing.unfit(pair.vm, standby)
            if why_unfit or self._is_to_end(pair, primary, standby):
                with suppress(TimeoutError):  # a primary without storage cannot end it
                    async with self.core.clock.timeout(self.core.interval_s):
                        await self._request_end(pair)

            # The primary answers at the next change of the phase, or after a heartbeat interval.
            progress = await self._progress_at(pair, primary)
            end_report = None
            if progress is None:
                pair.figures.ClearField("heartbeat_age_s")  # the last value says nothing about now
            elif progress.phase in ENDED:
                end_report = progress
                if why_unfit:
                    end_report.reason = why_unfit
            else:
                is_still_changing = pair.phase == CHANGING and progress.phase == CHANGING
                self._record_progress(pair, progress)
                if not is_still_changing and not pair.doubted:
                    continue

            # The pair has ended, or the primary may have lost the VM, so the epoch has to decide.
            pair.doubted = False
            epoch = await self._present_epoch(pair, standby, end_report)
            is_decided = epoch is not None and await self._apply_outcome(pair, epoch, end_report)
            if not is_decided:
                self._note_if_down(pair, primary)
                if progress is None and primary.state is HostState.ISOLATED and not _is_down(pair):
                    await self._infer_protection(pair, epoch)
                await self._sleep_one_interval()

    async def _infer_protection(self, pair: Pair, epoch: int | None) -> None:
        """Keep the phase of a pair true while its primary can't report, by the array's epoch."""
        primary, standby = _hosts_of(pair)
        if epoch == pair.epochs.alone:
            why = f"host {primary.name} lost its standby on {standby.name} and is isolated"
            self._report_unprotected(pair, why)
        elif epoch == pair.epochs.paired and pair.phase in (WAITING, COPYING):
            progress = await self._progress_at(pair, standby)
            if progress is not None and progress.phase == PROTECTED:
                self._set_protected(pair)

    async def _present_epoch(
        self, pair: Pair, standby: Host, end_report: agent_pb2.PairProgress | None
    ) -> int | None:
        """Return the epoch of the VM at its home array; ``None`` if no party that has it answers.

        ``end_report`` is the primary's report that the pair has ended, if it sent one.
        """
        if end_report is not None:
            continues_alone = end_report.phase == ALONE and end_report.epoch >= pair.vm.epoch
            if continues_alone:
                return end_report.epoch
        epoch = await self._owners.try_epoch(pair.vm)
        if epoch is None and await self._has_taken_over(pair, standby):
            return pair.epochs.taken
        return epoch

    def _is_to_end(self, pair: Pair, primary: Host, standby: Host) -> bool:
        """Return whether ``pair`` is no longer wanted, or its standby has to leave its host."""
        vm = pair.vm
        arrays = vm.spec.arrays
        # A standby that misses an array could not take over. But a primary that misses one, too,
        # could not end the pair.
        is_useless = standby.misses(arrays) and not primary.misses(arrays)
        # A VM migrates without a standby.
        is_wanted = vm.spec.fault_tolerance is not None and not self._is_to_migrate(vm)
        return standby.withdrawn or is_useless or vm.has_lost_volume or not is_wanted

    def _is_to_migrate(self, vm: Vm) -> bool:
        return self.core.migrations.open_for(vm) is not None

    async def _progress_at(self, pair: Pair, host: Host) -> agent_pb2.PairProgress | None:
        """Return the state of ``pair`` at one of its hosts; ``None`` if that is lost, or silent."""
        at_primary = host is pair.primary
        incarnation = pair.primary_incarnation if at_primary else pair.standby_incarnation
        if host.has_lost(incarnation) or not host.reachable:
            return None
        return await self._request_progress(pair, host)

    async def _request_progress(self, pair: Pair, host: Host) -> agent_pb2.PairProgress | None:
        """Return the state of ``pair`` at ``host``, ``None`` if it does not answer."""
        try:
            return await self.agents.client.follow_pair(host, pair)
        except NotFound:  # it never began
            return agent_pb2.PairProgress(phase=LOST, reason="it didn't start")
        except FusionError:
            return None

    def _record_progress(self, pair: Pair, progress: agent_pb2.PairProgress) -> None:
        """Record the primary's report on a pair that goes on."""
        vm = pair.vm
        pair.figures = progress.figures
        if pair.primary is not None and not pair.primary.misses(vm.spec.arrays):
            self._starved_since_s.pop(pair, None)
            self._host_losses.pop(pair, None)
        if progress.phase != CHANGING:  # the primary has the VM; a report without it was stale
            pair.last_held_s = math.inf
            self.core.pairs.set_down(pair, math.inf)
        if progress.epoch == pair.epochs.paired and vm.epoch < progress.epoch:
            self._record_owner(vm, pair.primary, progress.epoch)
        if progress.phase == PROTECTED and pair.phase != PROTECTED:
            self._set_protected(pair)
        else:
            self.core.pairs.set_phase(pair, progress.phase, self.core.clock.now())

    def _set_protected(self, pair: Pair) -> None:
        _, standby = _hosts_of(pair)
        self.core.pairs.set_phase(pair, PROTECTED, self.core.clock.now())
        pair.failed.clear()
        pair.suspect = None
        message = f"VM {pair.vm.title} is protected by a standby on {standby.name}"
        self.core.events.emit_about(pair.vm, Severity.INFO, "vm.protected", message)

    # Outcomes

    async def _apply_outcome(
        self, pair: Pair, epoch: int, end_report: agent_pb2.PairProgress | None
    ) -> bool:
        """Act on the ``epoch`` of a VM at its home array; return False if that has to wait.

        ``end_report`` is the primary's report that the pair has ended, if it sent one.
        """
        primary, standby = _hosts_of(pair)
        match outcome_at(epoch, pair.epochs):
            case PairOutcome.STANDBY:  # at ``taken``
                if not await self._is_resuming(pair, standby):
                    self._end_taken_over(pair, standby)
                elif self._is_stranded(pair, standby):
                    self._take_from_standby(pair, primary, standby)
                else:
                    return False
            case PairOutcome.ANOTHER if epoch == pair.epoch_lost:
                # The array has granted an earlier ``_take_from_both``, and its answer was lost.
                await self._take_from_both(
                    pair, primary, "neither of its hosts could keep it running"
                )
            case PairOutcome.ANOTHER:  # a later order has given the VM to a host
                self._record_end(pair)
            case PairOutcome.PAIR:  # at ``paired``
                why = await self._why_neither_continues(pair, primary, standby)
                if not why:
                    return False
                await self._take_from_both(pair, primary, why)
            case PairOutcome.PRIMARY:  # at ``before`` or ``alone``
                if end_report is None and not primary.has_lost(pair.primary_incarnation):
                    return False
                self._end_at_primary(pair, epoch, end_report)
        return True

    def _end_at_primary(
        self, pair: Pair, epoch: int, end_report: agent_pb2.PairProgress | None
    ) -> None:
        """Leave the VM to its primary, or restart it if that was lost."""
        primary, standby = _hosts_of(pair)
        is_primary_lost = primary.has_lost(pair.primary_incarnation)
        with self.core.store.transaction():
            self._record_owner(pair.vm, primary, epoch)
            if end_report is None or end_report.standby_failed:
                pair.failed[standby] = None
                self.room.doubt(standby)
            self._record_end(pair)
            if end_report is None:
                why = f"host {primary.name} was lost"
            else:
                why = self._why_ended(pair.vm, standby, end_report)
            if is_primary_lost:
                self._report_unprotected(pair, _MemoryLoss.after(why))
                self._fail_over(pair, primary)
            else:
                self._report_unprotected(pair, why)

    def _why_ended(self, vm: Vm, standby: Host, end_report: agent_pb2.PairProgress) -> str:
        """Return why a primary has ended its pair. A request for that does not carry the reason."""
        if end_report.standby_failed:
            return end_report.reason
        if standby.withdrawn:
            return f"host {standby.name} is being taken out of service"
        if vm.has_lost_volume:
            return str(vm.unserved)
        if self._is_to_migrate(vm):
            return "it is migrating"
        return end_report.reason

    async def _has_taken_over(self, pair: Pair, standby: Host) -> bool:
        """Return whether the standby has resumed the VM; the home array agreed before that."""
        progress = await self._progress_at(pair, standby)
        return progress is not None and progress.phase == ALONE

    async def _is_resuming(self, pair: Pair, standby: Host) -> bool:
        """Return whether the standby has yet to resume the VM, for an interval or longer.

        The standby's report on its takeover is kept in ``pair.takeover``.
        """
        progress = await self._progress_at(pair, standby)
        if progress is None:
            # If the standby were recorded as the owner before it has resumed the VM, it would seem
            # to have halted the VM.
            may_wait = _is_down(pair) or not self.resync.over
            is_lost = standby.has_lost(pair.standby_incarnation)
            return may_wait and not is_lost and standby.state is not HostState.ISOLATED
        pair.takeover = progress.takeover if progress.HasField("takeover") else None
        return progress.phase == CHANGING

    async def _has_lost_copy(self, pair: Pair, standby: Host) -> bool:
        """Return whether the standby no longer has a copy of the VM."""
        if standby.has_lost(pair.standby_incarnation):
            return True
        progress = await self._request_progress(pair, standby)
        return progress is not None and progress.phase == LOST

    def _is_starved(self, pair: Pair, primary: Host, standby: Host) -> bool:
        """Return whether a VM is to be restarted, since neither of its hosts has its storage.

        That costs the guest its memory, so either host has another lease of time to get it back.
        """
        arrays = pair.vm.spec.arrays
        if not (primary.misses(arrays) and standby.misses(arrays)):
            self._starved_since_s.pop(pair, None)
        starved_for_s = self.core.clock.now() - self._starved_since_s.get(pair, math.inf)
        return starved_for_s > self.lease_s

    def _is_stranded(self, pair: Pair, standby: Host) -> bool:
        """Return whether the standby has missed an array for too long to wait for its takeover.

        As in ``_is_starved``, it has a lease more than the host of an unprotected VM.
        """
        waited_s = self.core.clock.now() - pair.stranded_s
        return standby.misses(pair.vm.spec.arrays) and waited_s > self.lease_s

    async def _why_neither_continues(self, pair: Pair, primary: Host, standby: Host) -> str:
        """Return why a VM that belongs to both hosts has to be restarted, if it has to."""
        is_primary_lost = primary.has_lost(pair.primary_incarnation)
        if is_primary_lost and await self._has_lost_copy(pair, standby):
            return "both of its hosts were lost"
        if self._is_starved(pair, primary, standby):
            return "neither host can reach its storage"
        loss = self._host_losses.get(pair)
        is_primary_given_up = loss is not None and loss.cause is not FailoverCause.STORAGE_LESS
        needs_takeover = is_primary_given_up or _is_down(pair)
        if needs_takeover and self._is_stranded(pair, standby):
            return _STRANDED
        return ""

    def _take_from_standby(self, pair: Pair, primary: Host, standby: Host) -> None:
        """Restart a VM that its standby has got from the home array, and cannot resume."""
        self._host_losses[pair] = Loss(FailoverCause.STORAGE_LESS, pair.stranded_s)
        with self.core.store.transaction():
            self.agents.copies.mark(primary, pair.vm)
            self._record_end(pair)
            self._record_owner(pair.vm, standby, pair.epochs.taken)
            self._report_unprotected(pair, _MemoryLoss.after(_STRANDED))
            self._fail_over(pair, standby)
        self.agents.copies.discard(primary)

    async def _take_from_both(self, pair: Pair, primary: Host, why: str) -> None:
        """Restart a VM that both hosts have lost, unless one of them has it after all.

        The array refuses if a host was faster. Then, or without an answer, the pair stays under
        way, and ``_follow_pair`` reads the epoch again.
        """
        try:
            reply = await self.arrays.hand_over(pair.vm, pair.epochs.paired, pair.epoch_lost)
        except FusionError:
            return
        if reply.granted:
            with self.core.store.transaction():
                self._record_end(pair)
                self._report_unprotected(pair, _MemoryLoss.after(why))
                self._fail_over(pair, primary)

    def _end_taken_over(self, pair: Pair, standby: Host) -> None:
        """Give the VM to its standby, with all consequences in one transaction."""
        vm = pair.vm
        primary = pair.primary
        assert primary is not None
        is_standby_lost = standby.has_lost(pair.standby_incarnation)
        with self.core.store.transaction():
            now_s = self.core.clock.now()
            takeover = self.core.takeovers.add(vm, primary, standby, pair.takeover, now_s)
            is_planned = takeover.cause is TakeoverCause.PLANNED
            pair.left, pair.left_s, pair.left_paused_s = primary, now_s, takeover.paused_s
            if takeover.paused_s is not None:  # the pause explains a part of the VM's outage
                from_s, to_s = takeover.at_s - takeover.paused_s, takeover.at_s
                self.core.waits.add(
                    Wait(vm.name, WaitCause.STANDBY_TAKEOVER, vm.name, from_s, to_s, to_s)
                )
            if is_planned:
                pair.suspect = None
            else:
                pair.suspect = primary
                self.room.doubt(primary)
            self.agents.copies.mark(primary, vm)
            self._record_end(pair, taken_over=True)
            self._record_owner(vm, standby, pair.epochs.taken)
            text = _describe_takeover(vm, takeover)
            severity = Severity.INFO if is_planned else Severity.WARNING
            self.core.events.emit_about(vm, severity, "vm.taken-over", text, host=standby)
            if is_planned and primary.withdrawn:  # the VM may be brought back after the maintenance
                self.core.evacuated.add(vm, primary)
            elif is_planned:  # as after a migration
                self.core.evacuated.drop(vm)
            self._host_losses.pop(pair, None)
            if is_standby_lost:
                why = f"host {standby.name} was also lost"
                self._report_unprotected(pair, _MemoryLoss.after(why))
                self._fail_over(pair, standby)
            else:
                state = VmState.RUNNING if standby.reachable else VmState.UNKNOWN
                self.core.operations.observe(vm, state)
        self.agents.copies.discard(primary)

    # Records

    def _record_owner(self, vm: Vm, host: Host | None, epoch: int) -> None:
        """Record that ``host`` has ``vm`` at ``epoch``; a VM that stopped since has no host."""
        if vm.deleted:
            return
        if host is not None and vm.host is not None:
            self.core.inventory.assignments.hand_over(vm, host, epoch)
        else:
            self.core.inventory.epochs.note_epoch(vm, epoch)

    def _note_if_down(self, pair: Pair, primary: Host) -> None:
        """Record it if the primary has lost the VM, while the outcome of the pair is open.

        That lasts while one of its arrays is silent, and reports do not change the VM's state.
        """
        now_s = self.core.clock.now()
        down_s = pair.last_held_s  # infinite unless a report of the primary has lacked the VM
        if primary.has_lost(pair.primary_incarnation):
            loss = self._host_losses.get(pair)
            last_seen_s = loss.last_seen_s if loss and loss.last_seen_s >= 0 else now_s
            down_s = min(down_s, last_seen_s)
        if down_s <= now_s:
            # A stored instant stays, since a restarted VRM has lost the last reports.
            if not _is_down(pair):
                self.core.pairs.set_down(pair, down_s)
            self.core.pairs.set_phase(pair, CHANGING, now_s)
            if pair.vm.host is primary and pair.vm.operation is None:
                self.core.operations.observe(pair.vm, VmState.UNKNOWN)

    def _note_if_resumed(self, pair: Pair) -> None:
        """End the outage of the last pair, unless an isolated standby still waits for an array."""
        vm = pair.vm
        lacks_storage = vm.host is not None and vm.host.misses(vm.spec.arrays)
        if vm.state is not VmState.UNKNOWN or not lacks_storage:
            self.core.pairs.set_down(pair, math.inf)

    def _record_end(self, pair: Pair, *, taken_over: bool = False) -> None:
        """Record that the pair is over, which frees the room of its standby."""
        pair.named = None  # the operator has chosen only the first standby
        self._starved_since_s.pop(pair, None)
        if pair.vm.awaits_resume:  # the whole datacenter was stopped, so no standby has failed
            pair.former = pair.standby
            pair.failed.clear()
        self.core.pairs.end(pair, taken_over=taken_over)
        self.core.pairs.set_phase(pair, WAITING, self.core.clock.now())
        self.core.hooks.pair_ended(pair.vm)

    def _fail_over(self, pair: Pair, host: Host) -> None:
        """Have a VM restarted that was lost with ``host``."""
        incarnation = pair.primary_incarnation if host is pair.primary else pair.standby_incarnation
        has_rebooted = host.incarnation != incarnation  # so its last report is not about the VM
        seen_s = -1.0 if has_rebooted else self.core.inventory.last_seen_s(host)
        loss = self._host_losses.pop(pair, None) or Loss(FailoverCause.HALTED, seen_s)
        if pair.vm.host is host:
            since_s = min(loss.last_seen_s, pair.down_s)
            self.availability.fail_over(host, loss.cause, since_s, [pair.vm])

    def _report_unprotected(self, pair: Pair, reason: str) -> None:
        """Record why the VM has no standby, with an event if the reason is new."""
        vm = pair.vm
        needs_standby = vm.spec.fault_tolerance is not None and vm.desired is Desired.RUNNING
        if needs_standby and reason != pair.reason and not vm.awaits_resume:
            message = f"VM {vm.title} has no standby: {reason}"
            self.core.events.emit_about(vm, Severity.WARNING, "vm.unprotected", message)
        self.core.pairs.set_phase(pair, WAITING, self.core.clock.now(), reason)

    async def _wait_to_retry(self, pair: Pair, backoff_s: float) -> None:
        """Wait until the next pair may begin, or an operator has changed what is wanted."""
        vm, settings = pair.vm, pair.vm.spec.fault_tolerance
        pair.backs_off = True
        until_s = self.core.clock.now() + backoff_s
        while (
            vm.spec.fault_tolerance is settings
            and not vm.deleted
            and self.core.clock.now() < until_s
        ):
            await self._sleep_one_interval()
        pair.backs_off = False

    async def _sleep_one_interval(self) -> None:
        await self.core.clock.sleep(self.core.interval_s)


def _describe_takeover(vm: Vm, takeover: Takeover) -> str:
    """Return the text of the event ``vm.taken-over``."""
    primary = takeover.from_host
    way = f"from {primary} to its standby on {takeover.to_host}"
    match takeover.cause:
        case TakeoverCause.PLANNED:
            return f"VM {vm.title} switched over {way}, as planned"
        case TakeoverCause.NO_HEARTBEAT:
            return f"VM {vm.title} failed over {way} because {primary} stopped responding"
        case TakeoverCause.STORAGE_LESS:
            return f"VM {vm.title} failed over {way} because {primary} lost its storage"
        case TakeoverCause.UNKNOWN:
            return f"VM {vm.title} failed over {way}"


def _hosts_of(pair: Pair) -> tuple[Host, Host]:
    """Return the primary and the standby of a pair that is under way."""
    assert pair.primary is not None and pair.standby is not None
    return pair.primary, pair.standby


def _is_down(pair: Pair) -> bool:
    """Return whether the VM is on record as running nowhere, since ``pair.down_s``."""
    return pair.down_s < math.inf
