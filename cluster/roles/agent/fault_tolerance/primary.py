"""Pair at its primary: from the first page to the standby until exactly one host has the VM."""

from __future__ import annotations

import asyncio
import math
from contextlib import suppress

from cluster.roles.agent.fault_tolerance.context import PairEnded, PairState, reaches_arrays
from cluster.roles.agent.fault_tolerance.figures import Figures
from cluster.roles.agent.fault_tolerance.pauses import UPDATE_S, GuestPauses
from cluster.roles.agent.fault_tolerance.request import ProtectionRequest
from cluster.roles.agent.fault_tolerance.stream import CheckpointStream
from cluster.roles.agent.fault_tolerance.volumes import open_volumes
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.framing import Receive
from cluster.roles.agent.migration.handover import (
    RETRY_GAP,
    GuestState,
    origin_to_message,
    request_hand_over,
)
from cluster.roles.agent.migration.memory_digest import MemoryDigest
from cluster.roles.agent.migration.progress import ProgressFeed
from cluster.roles.agent.migration.rounds import PrecopyRounds
from cluster.roles.agent.migration.timeouts import silence_limit_s
from cluster.roles.agent.vms.output_gate import OutputGate
from cluster.roles.agent.vms.swapped_pages import read_swapped_pages
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.roles.agent.vms.volume_opening import WantedVm
from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import agent_pb2, storage_pb2
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.runtime.clock import calendar_s, rest_of_interval_s
from cluster.runtime.interruption import Interruption
from cluster.runtime.log import Logger
from fusion.availability.fault_tolerance.overhead import PRESENT
from fusion.availability.fault_tolerance.primary import EpochChange, Phase, PrimaryStateMachine
from fusion.availability.fault_tolerance.silence import CHECKS_PER_TIMEOUT, Silence
from fusion.base.cycles import rest_of_cycle_s
from fusion.errors import FusionError, NotFound, Refused
from fusion.hosts.memory.ram import GuestRam
from fusion.migration.precopy import SendRound
from fusion.migration.wire import DEVICE_STATE_BYTES
from fusion.settings.guest_faults import GuestFault
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.vms.states import VmState, vm_id

log = Logger(__name__)

#: Rounds of the first copy. The next one follows only if a round left less than this share of what
#: it sent; the first checkpoint has the rest.
ROUNDS, SHRINKS = 8, 0.5

#: States of a protected VM: a frozen one keeps its standby.
_STATES = (VmState.RUNNING, VmState.PAUSED)


class StandbySilent(FusionError):
    """The standby does not answer."""


class Primary:
    """One pair at its primary.

    Until the home array has granted the epoch of the pair, any failure just ends the copy. From
    then on only the array can make the VM this host's alone again, and it is asked until it
    answers.
    """

    def __init__(
        self,
        request: ProtectionRequest,
        copy: VmCopy,
        ram: GuestRam,
        context: MigrationContext,
        follow: Receive,
    ) -> None:
        now_s = context.clock.now()
        self.request = request
        self.copy = copy
        self.state = PairState(epoch=copy.epoch)
        self.figures = Figures()
        self.silence = Silence(
            request.settings.timeout_s, request.settings.timeout_s / CHECKS_PER_TIMEOUT, now_s
        )
        self.beat_s = now_s  # of the last heartbeat
        #: Last instant at which the migration network was known to carry checkpoints.
        self.carried_s = now_s
        self._course = PrimaryStateMachine(request.epochs)
        self._gate = OutputGate(self._course, context.clock)
        self._context = context
        self._clock = context.clock
        self._follow = follow
        self._rounds = PrecopyRounds(
            request.copying, ram, context, ProgressFeed(now_s), self.check_present
        )
        self._pauses = GuestPauses(
            request.copying,
            request.settings.interval_s,
            context.links.bytes_s[copy.host],
            context.host_group,
        )
        self._boot = context.host_group.guest(copy.host, copy.vm)[1]
        self._copying, self._keeping = Interruption(), Interruption()
        self._switches: pb.TakeOver | None = None  # request that the standby is to get
        self._sent_fault: GuestFault | None = None  # in the last checkpoint
        self._sent_disk_wait_s = 0.0  # the same
        self.standby_failed = False  # that ended the pair
        self._task: asyncio.Task[None | None] | None = None

    def begin(self) -> None:
        """Protect the VM in a task of the agent; the outcome is in ``state``."""
        self._task = self._context.background.start(
            f"pair {self.request.pair}", self._run(), host=self.copy.host
        )

    def cancel(self) -> None:
        """End everything at once, since the host has lost its power."""
        if self._task is not None:
            self._task.cancel()
        self._gate.close()
        self.state.change(Phase.LOST, 0, f"host {self.copy.host} lost power")

    def end(self, reason: PairEnded | StandbySilent) -> None:
        """End the pair from outside; ``state`` has the outcome."""
        self._copying.interrupt(reason)
        self._keeping.interrupt(reason)

    def figures_message(self) -> agent_pb2.PairFigures:
        """Return the present figures for the VRM."""
        figures = self.figures.message(self._pauses.expected, self._pauses.slowdown)
        if self.state.phase is Phase.PROTECTED:
            figures.heartbeat_age_s = self.silence.lasts_s(self._clock.now())
        return figures

    def note_reached(self, sent_s: float) -> None:
        """Note that a message of ``sent_s`` reached the standby, which waits for others until its
        timeout.
        """
        if not self._switches:
            self._gate.alone_until_s = sent_s + self.request.settings.timeout_s

    def switch(self, reason: str, *, lacks_storage: bool = False) -> None:
        """Have the standby take over after a last checkpoint."""
        self._switches = pb.TakeOver(reason=reason, lacks_storage=lacks_storage)
        self._gate.wanted.set()

    def check(self) -> None:
        """End the pair if the guest is gone, or the standby silent; called regularly.

        If this host has lost an array, the standby may still reach it.
        """
        now_s = self._clock.now()
        try:
            self.check_present()
            if self.state.phase is not Phase.PROTECTED:
                return
            self._pauses.update(now_s, self._rounds.lossy_bytes_s)
            self._rounds.update_load()
            if self.silence.check(now_s):
                raise StandbySilent(f"host {self.request.copying.destination} isn't responding")
        except (PairEnded, StandbySilent) as end:
            self.end(end)
            return
        if self._needs_checkpoint() or self.copy.disk_waited_s != self._sent_disk_wait_s:
            self._gate.wanted.set()
        if not self._switches and not self.copy.leased(now_s):
            arrays = " and ".join(self.copy.ended(now_s))
            self.switch(f"host {self.copy.host} has no lease on {arrays}", lacks_storage=True)

    def _needs_checkpoint(self) -> bool:
        """Return whether a checkpoint matters although no output waits for it.

        The standby may lack a fault of the guest, or respond only on the management network.
        """
        fault = self._context.host_group.guest_faults.fault_of(self.copy.host, self.copy.vm)
        now_s = self._clock.now()
        untried_s = now_s - self.silence.lasts_s(now_s) - self.carried_s
        return fault not in (None, self._sent_fault) or untried_s > self.request.settings.timeout_s

    def check_present(self) -> None:
        """Raise ``PairEnded`` unless the guest is still here, and has not booted again.

        One that hangs or has crashed is copied like any other.
        """
        copy, group = self.copy, self._context.host_group
        try:
            state, (_, boot) = group.state(copy.host, copy.vm), group.guest(copy.host, copy.vm)
        except NotFound:
            raise PairEnded(f"{copy} is no longer on host {copy.host}") from None
        if not self._context.copies.has(copy):
            raise PairEnded(f"{copy} is no longer on host {copy.host}")
        if state not in _STATES or boot != self._boot:
            raise PairEnded(f"{copy} is {state}" if state not in _STATES else f"{copy} rebooted")

    async def _run(self) -> None:
        context, copying = self._context, self.request.copying
        reason = ""
        try:
            await read_swapped_pages(context.host_group, self._clock, copying.host, copying.vm)
            async with CheckpointStream(
                self._follow, copying.destination, context.silence_s, self._clock
            ) as stream:
                try:
                    await self._protect(stream)
                    reason = f"host {copying.destination} did not take it over"
                except FusionError as end:
                    reason = str(end)
                    self.standby_failed = not isinstance(end, PairEnded)
                await self._go_on_alone(reason)
                await stream.release()
        except Exception as error:  # after any error, exactly one host must have the VM
            what = f"pair {self.request.pair}"
            why = context.background.report_failure(what, error, host=copying.host, vm=copying.vm)
            if not self.state.phase.ended:
                await self._go_on_alone(str(why))
        finally:
            self._rounds.end()

    # While the VM has a standby

    async def _protect(self, stream: CheckpointStream) -> None:
        """Copy the guest, and send checkpoints until the standby has taken over.

        Raises ``FusionError`` if it ends otherwise.
        """
        timeout_s = self.request.settings.timeout_s
        with self._copying:
            bytes_s = await stream.offer(self._begin())
            self._rounds.limit(bytes_s)
            self._pauses.limit(bytes_s)
            stream.allow_silence(self._silence_limit_s(bytes_s))
            await self._copy(stream)
            await self._checkpoint(stream)
        change = self._course.change_to_pair()
        assert change is not None, "the standby has the only checkpoint"
        await self._request(change)
        self.carried_s = self._clock.now()
        self.silence.hear(self.carried_s)
        stream.allow_silence(timeout_s)
        with self._keeping:
            await self._keep(stream)

    def _begin(self) -> pb.Begin:
        copying = self.request.copying
        return pb.Begin(
            migration=self.request.pair,
            source=copying.host,
            destination=copying.destination,
            destination_incarnation=copying.destination_incarnation,
            vm=vm_id(copying.vm),
            seed=copying.seed,
            spec=vm_to_message(copying.spec),
            epoch=self.request.epochs.paired,
            epoch_there=self.request.epochs.taken,
            groups=self._rounds.ram.groups,
            patience_s=self._silence_limit_s(self._context.links.bytes_s[copying.host]),
            timeout_s=self.request.settings.timeout_s,
        )

    def _silence_limit_s(self, bytes_s: float) -> float:
        """Return the time for which the standby may be silent during the first copy."""
        own_bytes_s = self._context.links.bytes_s[self.request.copying.host]
        settings, silence_s = self.request.copying.settings, self._context.silence_s
        return silence_limit_s(silence_s, settings, min(own_bytes_s, bytes_s))

    async def _copy(self, stream: CheckpointStream) -> None:
        """Send rounds of pages while each leaves much less than it sent."""
        rounds = self._rounds
        due = rounds.ram.take_all()
        for _ in range(ROUNDS):
            facts = await rounds.send(stream, due, SendRound())
            if not facts.left_bytes or facts.left_bytes > SHRINKS * facts.raw_bytes:
                return
            due = rounds.ram.take()
        await rounds.send(stream, due, SendRound())

    async def _keep(self, stream: CheckpointStream) -> None:
        """Take a checkpoint at the end of each interval in which output waits for one."""
        interval_s, seed = self.request.settings.interval_s, self.request.copying.seed
        while True:
            idle_s = self._clock.now()
            while not (self._gate.awaited or self._switches or self._needs_checkpoint()):
                await self._gate.wanted.wait()
            idle_s = self._clock.now() - idle_s
            # After idle time, the last checkpoint of a real primary may still be under way.
            cycle_s = self._pauses.expected.interval_s if idle_s else interval_s
            left_s = rest_of_cycle_s(calendar_s(self._clock), cycle_s, seed)
            while left_s > UPDATE_S:  # a cycle gets shorter when packet loss ends
                await self._clock.sleep(UPDATE_S)
                left_s = min(left_s - UPDATE_S, self._pauses.expected.interval_s)
            expected_s = self._pauses.expected.interval_s
            extended = expected_s > interval_s
            await self._clock.sleep(left_s)
            repeats = idle_s > (0.0 if extended else expected_s)
            await self._checkpoint(stream, expected_s if repeats else math.inf)
            if self._switches:
                stream.allow_silence(self._context.silence_s)
                self._gate.alone_until_s = 0.0
                await stream.request_take_over(self._switches)
                return

    async def _checkpoint(self, stream: CheckpointStream, newest_s: float = math.inf) -> None:
        """Have the standby acknowledge the guest as it is now; from the first one on, output waits
        for that.

        Only pages that were written in the ``newest_s`` cost time. While no output waited, a real
        primary would have sent earlier ones at the ends of their intervals.
        """
        copy, rounds, context = self.copy, self._rounds, self._context
        spec = self.request.copying.spec
        began_s = self._clock.now()
        pace = rounds.count_writes()
        context.copies.set_gate(copy, self._gate)
        number = self._course.take()
        state = self._guest_state()
        self._sent_fault = context.host_group.guest_faults.fault_of(copy.host, copy.vm)
        self._sent_disk_wait_s = copy.disk_waited_s
        digest = MemoryDigest(
            f"{self.request.pair}/{number}", copy.vm, copy.epoch, state.memory_digest
        )
        context.memory_digests.left.append(digest)
        due = rounds.ram.take()
        if newest_s < math.inf:
            newest = GuestRam(spec.memory, spec.memory_bytes)
            newest.write(newest_s, pace, context.host_group.hogged_bytes_s(copy.host, copy.vm))
            due = await rounds.send_paid(stream, due, due.total_pages - newest.dirty_pages)
        pause_s = PRESENT.pause_of(due.total_pages * PAGE_BYTES)
        await self._clock.sleep(pause_s)
        await rounds.send_at_once(stream, due)
        await rounds.carry(stream, DEVICE_STATE_BYTES)
        sent_s = self._clock.now()
        await stream.send_checkpoint(number, state)
        self.note_reached(sent_s)
        now_s = self.carried_s = self._clock.now()
        self.silence.hear(now_s)
        self._course.acknowledge(number)
        self._gate.release()
        self.figures.add(began_s, now_s, pause_s)

    def _guest_state(self) -> pb.Final:
        context, host, vm = self._context, self.copy.host, self.copy.vm
        guest = GuestState(
            context.host_group.counters_of(host, vm),
            context.ledgers.transfer.pack_ledgers(host, vm),
        )
        return pb.Final(
            memory_digest=self._rounds.ram.digest(),
            guest=guest.packed(),
            ports=context.switches.export(vm),
            memory_origin=origin_to_message(context.host_group.memory_origin(host, vm)),
            faulty_for_s=context.host_group.guest_faults.faulty_for_s(
                host, vm, calendar_s(self._clock)
            ),
            disk_waited_s=self.copy.disk_waited_s,
        )

    # Changes of the owner

    async def _go_on_alone(self, reason: str) -> None:
        """End the pair: make the VM this host's alone, unless its standby was faster."""
        change = self._course.change_to_alone()
        if change is not None:
            await self._wait_for_arrays()
            await self._request(change)
        elif not self._course.phase.ended:
            self._course.end_copying()
        if self._course.phase is Phase.LOST:
            self._context.copies.drop_handed_over(self.copy)
            reason = f"{reason}; its home array has given the VM to another host"
        self._end(reason)

    async def _request(self, change: EpochChange) -> None:
        """Have the home array decide on ``change``; return once its answer is applied."""
        context, copying, home = self._context, self.request.copying, self.copy.volumes[0].array
        self._gate.changing = True
        self.state.change(self._course.phase, self.copy.epoch)
        request = storage_pb2.HandOverRequest(
            host=copying.host,
            incarnation=copying.incarnation,
            vm_number=copying.vm,
            from_epoch=change.from_epoch,
            to_epoch=change.to_epoch,
        )
        reply, sent_s = await request_hand_over(
            context.arrays,
            home,
            request,
            time_limit_s=context.surroundings.renewal_s,
            clock=self._clock,
        )
        if reply.granted:
            until_s = sent_s + float(reply.lease_s)
            context.copies.reclaim(self.copy, change.to_epoch, home, until_s)
            context.renewals.recheck()  # it may run again, and another array may be silent for long
            await self._open_volumes(WantedVm(copying.vm, change.to_epoch, copying.spec))
        self._course.decide(change, granted=reply.granted)
        self._gate.changing = False
        self._gate.release()
        context.renewals.recheck()
        self.state.change(self._course.phase, self.copy.epoch)

    async def _open_volumes(self, wanted: WantedVm) -> None:
        """Open the volumes on the other arrays at a new epoch, before anything is written there."""
        copying = self.request.copying
        with suppress(Refused):  # another host has it by now, as the next renewal shows
            leases = await open_volumes(self._context, copying.host, copying.incarnation, wanted)
            for array, until_s in leases.items():
                self.copy.extend_lease(array, until_s)

    async def _wait_for_arrays(self) -> None:
        """Return when all arrays of the VM answer, or the VM is gone from here."""
        context, gap_s = self._context, RETRY_GAP * self._context.surroundings.renewal_s
        while context.copies.has(self.copy):
            asked_s = self._clock.now()
            if await reaches_arrays(context, self.copy.vm, self.request.copying.spec):
                return
            await self._clock.sleep(rest_of_interval_s(self._clock, asked_s, gap_s))

    def _end(self, reason: str) -> None:
        copy, phase = self.copy, self._course.phase
        if copy.gate is self._gate:
            self._context.copies.set_gate(copy, None)
        self._gate.close()
        self._pauses.end()
        if phase is Phase.ALONE and self._context.copies.has(copy):
            with self._context.host_group.change() as fleet:
                fleet.memories.keep(
                    copy.host, copy.vm, self._rounds.ram, self._rounds.counted_until_s
                )
        self.state.change(phase, copy.epoch, reason)
        log.info("pair ended", pair=self.request.pair, vm=str(copy), phase=phase, reason=reason)
