"""Departure of a VM from a host: from its first page until exactly one of two hosts has it."""

from __future__ import annotations

import math

from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.handover import GuestState, origin_to_message, request_hand_over
from cluster.roles.agent.migration.memory_digest import MemoryDigest
from cluster.roles.agent.migration.progress import UNKNOWN_S, Phase, ProgressFeed
from cluster.roles.agent.migration.request import MigrationRequest
from cluster.roles.agent.migration.rounds import PrecopyRounds
from cluster.roles.agent.migration.steady_part import MEASURED_S
from cluster.roles.agent.migration.stream import PageStream, StreamBroken
from cluster.roles.agent.migration.timeouts import PACKING_S, silence_limit_s
from cluster.roles.agent.vms.swapped_pages import read_swapped_pages
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.rpc.v1 import storage_pb2
from cluster.runtime.interruption import Interruption
from cluster.runtime.log import Logger
from cluster.runtime.quiet import Skip, SkipConditions
from fusion.base.periods import ROUNDING_S
from fusion.errors import FusionError, NotFound, Refused
from fusion.hosts.memory.ram import GuestRam
from fusion.migration.precopy import GiveUp, SendRound
from fusion.migration.wire import DEVICE_STATE_BYTES, Cost
from fusion.vms.states import VmState, vm_id

log = Logger(__name__)


class Abandoned(FusionError):
    """The migration ended before the hand-over; the guest stays."""


class OutgoingMigration:
    """One migration at its source: ``run`` carries it out, ``cancel`` ends it while possible.

    Before the hand-over any failure just ends the migration. From ``final`` on the destination may
    own the VM, and only its home array has the outcome: it is called until it answers.
    """

    def __init__(
        self, request: MigrationRequest, copy: VmCopy, ram: GuestRam, context: MigrationContext
    ) -> None:
        self.request = request
        self.progress = ProgressFeed(context.clock.now())
        self._copy = copy
        self._context = context
        self._copies = context.copies
        self._clock = context.clock
        self._rounds = PrecopyRounds(request, ram, context, self.progress, self._check_present)
        self._interruption = Interruption()
        self._paused_s: float | None = None
        self._stream: PageStream | None = None

    def cancel(self) -> None:
        """Cancel the migration. Raises ``Refused`` if it has reached the hand-over, or its end."""
        if self.progress.phase is not Phase.PRE_COPY:
            raise Refused(
                f"migration {self.request.migration} can no longer be cancelled: the handover of "
                f"{self._copy} to host {self.request.destination} has already started"
            )
        self._interruption.interrupt(Abandoned("it was cancelled"))

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Allow a skip of the steady part, if the guest writes its memory at a constant pace."""
        left_s = self._rounds.skippable_s()
        if not left_s or self._context.host_group.has_loads_that_vary(left_s, MEASURED_S):
            conditions.busy_with("a migration is in progress")
        elif self._stream is not None:
            self._stream.timeout.add_skip_conditions(conditions)
            conditions.expect("a migration is in progress", left_s)

    def skip(self, skip: Skip) -> None:
        self._rounds.skip(skip.lasting_s)
        if self._paused_s is not None:  # a container is off while its disks are copied
            self._paused_s -= skip.lasting_s

    async def run(self) -> None:
        """Migrate; the outcome is in ``progress``."""
        try:
            await self._migrate()
        except Exception as error:  # after any error, exactly one host must have the VM
            what = f"migration {self.request.migration}"
            why = self._context.background.report_failure(
                what, error, host=self.request.host, vm=self.request.vm
            )
            if self.progress.phase is Phase.PRE_COPY:
                self._stay(str(why))
            elif not self.progress.ended:
                await self._reclaim(str(why))
        finally:
            self._rounds.end()

    async def _migrate(self) -> None:
        context, request = self._context, self.request
        is_container = request.spec.container
        try:
            receive = context.hosts[request.destination]
        except NotFound as unknown:
            self._stay(str(unknown))
            return
        try:
            with self._interruption:
                if not is_container:
                    await self._prepare()
                    await read_swapped_pages(
                        context.host_group, self._clock, request.host, request.vm
                    )
        except FusionError as failure:
            self._stay(str(failure))
            return
        self._stream = PageStream(receive, request.destination, context.silence_s, self._clock)
        async with self._stream as stream:
            try:
                with self._interruption:
                    bytes_s = await stream.offer(self._begin())
                    self._rounds.limit(bytes_s)
                    stream.allow_silence(self._silence_limit_s(bytes_s))
                    if is_container:
                        await self._shut_down(stream)
                    await self._rounds.send_disks(stream)
                    if not is_container:
                        await self._pre_copy(stream)
                    self._check_ready()
                final = self._without_memory() if is_container else await self._pause(stream)
            except FusionError as failure:  # the destination cannot request the hand-over yet
                self._stay(str(failure))
                return
            final_s = self._clock.now()
            try:
                after_final_s = await stream.hand_over(final)
            except StreamBroken as failure:
                await self._reclaim(str(failure))
                return
            self._drop(final_s + after_final_s)

    async def _prepare(self) -> None:
        """Wait for the overhead, while the guest runs."""
        until_s = self._clock.now() + self.request.settings.overhead_s
        while (left_s := until_s - self._clock.now()) > ROUNDING_S:
            await self._clock.sleep(min(left_s, self._context.interval_s))
            self._rounds.count_writes()

    def _begin(self) -> pb.Begin:
        request = self.request
        return pb.Begin(
            migration=request.migration,
            source=request.host,
            destination=request.destination,
            destination_incarnation=request.destination_incarnation,
            vm=vm_id(request.vm),
            seed=request.seed,
            spec=vm_to_message(request.spec),
            epoch=request.epoch,
            epoch_there=request.destination_epoch,
            groups=self._rounds.ram.groups,
            patience_s=self._silence_limit_s(math.inf),
        )

    def _silence_limit_s(self, bytes_s: float) -> float:
        """Return the time for which either side may be silent at the destination's capacity."""
        own_bytes_s = self._context.links.bytes_s[self.request.host]
        settings, silence_s = self.request.settings, self._context.silence_s
        return silence_limit_s(silence_s, settings, min(own_bytes_s, bytes_s))

    async def _pre_copy(self, stream: PageStream) -> None:
        """Send rounds of pages until the rest is small enough for the last one."""
        rounds = self._rounds
        due, step = rounds.ram.take_all(), rounds.precopy.first_step()
        while isinstance(step, SendRound):
            self._throttle(step.throttle_share)
            step = rounds.precopy.next_step(await rounds.send(stream, due, step))
            if isinstance(step, GiveUp):
                raise Abandoned(step.reason)
            if isinstance(step, SendRound):
                due = rounds.ram.take()

    async def _shut_down(self, stream: PageStream) -> None:
        """Shut a container down, now that its destination has room for it."""
        host, vm, host_group = self.request.host, self.request.vm, self._context.host_group
        self._check_ready()
        with host_group.change() as fleet:
            fleet.migrations.shut_down(host, vm)
            left_s = fleet.migrations.shutdown_left_s(host, vm)
        self._paused_s = self._clock.now()
        while left_s > 0:
            await self._clock.sleep(min(max(left_s, ROUNDING_S), PACKING_S))
            await stream.keep_alive(0)
            self._check_ready()
            with host_group.change() as fleet:
                left_s = fleet.migrations.shutdown_left_s(host, vm)

    def _without_memory(self) -> pb.Final:
        """Freeze a container that is off, and return the little that goes with it."""
        request, context = self.request, self._context
        self._begin_hand_over()
        with context.host_group.change() as fleet:
            guest = GuestState(fleet.migrations.counters_of(request.host, request.vm), b"")
        return pb.Final(guest=guest.packed(), ports=context.switches.export(request.vm))

    def _begin_hand_over(self) -> None:
        self._copies.freeze(
            [self._copy], FreezeCause.HAND_OVER, lambda _: "it is being handed over"
        )
        self._check_present()
        self.progress.phase = Phase.HAND_OVER
        self.progress.changed()

    async def _pause(self, stream: PageStream) -> pb.Final:
        """Freeze the guest and send the rest of it."""
        request, context = self.request, self._context
        self._rounds.count_writes()
        self._begin_hand_over()
        self._paused_s = self._clock.now()
        paused = MemoryDigest(
            request.migration, request.vm, request.epoch, self._rounds.ram.digest()
        )
        context.memory_digests.left.append(paused)
        await self._rounds.send_last(stream)
        await self._rounds.carry(stream, DEVICE_STATE_BYTES)
        self._rounds.sent(Cost(wire_bytes=DEVICE_STATE_BYTES))
        self._check_ready()
        with context.host_group.change() as fleet:
            counters = fleet.migrations.counters_of(request.host, request.vm)
            origin = fleet.memories.origin(request.host, request.vm)
            faulty_for_s = fleet.guest_faults.faulty_for_s(request.host, request.vm, fleet.now_s)
        guest = GuestState(
            counters, context.ledgers.transfer.export_ledger(request.host, request.vm)
        )
        return pb.Final(
            memory_digest=self._rounds.ram.digest(),
            guest=guest.packed(),
            ports=context.switches.export(request.vm),
            memory_origin=origin_to_message(origin),
            faulty_for_s=faulty_for_s,
            disk_waited_s=self._copy.disk_waited_s,
        )

    def _throttle(self, share: float) -> None:
        if share != self.progress.throttle_share:
            with self._context.host_group.change() as fleet:
                fleet.migrations.throttle(self.request.host, self.request.vm, share)
            self.progress.throttle_share = share
            log.info("guest throttled", vm=vm_id(self.request.vm), share=share)

    # Outcomes

    def _drop(self, resumed_s: float | None) -> None:
        """Drop the copy: the destination has the VM.

        It ran there at ``resumed_s`` of this host's clock, if the destination reported that.
        """
        self._copies.drop_handed_over(self._copy)
        self._end(Phase.MOVED, self.request.destination_epoch, resumed_s, "")

    def _stay(self, why: str) -> None:
        """Resume the VM here, if it is still there, at the epoch of its copy."""
        request, now_s = self.request, self._clock.now()
        if self._is_present():
            self._context.renewals.freeze_expired(now_s)  # leases may have ended in the meantime
            self._copies.unfreeze([self._copy], FreezeCause.HAND_OVER, "it is staying on this host")
            with self._context.host_group.change() as fleet:
                fleet.migrations.end_migration(request.host, request.vm)
                rounds = self._rounds
                fleet.memories.keep(request.host, request.vm, rounds.ram, rounds.counted_until_s)
            self._context.renewals.recheck()
        self._end(Phase.STAYED, self._copy.epoch, now_s, why)

    async def _reclaim(self, why: str) -> None:
        """Reclaim the VM at its home array, unless the destination was faster.

        The array is called until it answers, even if the copy here is gone by then.
        """
        request, home = self.request, self._copy.volumes[0].array
        reclaim = storage_pb2.HandOverRequest(
            host=request.host,
            incarnation=request.incarnation,
            vm_number=request.vm,
            from_epoch=request.epoch,
            to_epoch=request.rollback_epoch,
        )
        reply, sent_s = await request_hand_over(
            self._context.arrays,
            home,
            reclaim,
            time_limit_s=self._context.surroundings.renewal_s,
            clock=self._clock,
        )
        if reply.granted:
            self._copies.reclaim(
                self._copy, request.rollback_epoch, home, sent_s + float(reply.lease_s)
            )
            self._stay(why)
        elif reply.epoch == request.destination_epoch:
            self._drop(None)
        else:
            later = f"storage {home} has it at epoch {reply.epoch}"
            self._copies.discard([self._copy], later)
            self._end(Phase.STAYED, request.epoch, None, f"{why}; {later}")

    def _end(self, phase: Phase, epoch: int, running_s: float | None, reason: str) -> None:
        request, progress = self.request, self.progress
        if self._paused_s is None:
            downtime_s = 0.0
        elif running_s is None:
            downtime_s = UNKNOWN_S
        else:
            downtime_s = max(0.0, running_s - self._paused_s)
            if request.spec.container:  # its boot, and perhaps its shutdown, outlast the migration
                downtime_s = max(downtime_s, request.spec.shutdown_s) + request.spec.limited_boot_s
        progress.end(phase, self._clock.now(), epoch=epoch, downtime_s=downtime_s, reason=reason)
        duration_s = self._clock.now() - progress.began_s
        self._context.counters.migrations.ended(
            phase.name.lower(),
            duration_s=duration_s,
            downtime_s=downtime_s,
            rounds=progress.round,
        )
        log.info(
            "VM migrated" if phase is Phase.MOVED else "VM stays",
            migration=request.migration,
            vm=vm_id(request.vm),
            destination=request.destination,
            duration_s=round(duration_s, 3),
            downtime_s=round(downtime_s, 3),
            rounds=progress.round,
            wire_bytes=progress.wire_bytes,
            reason=reason,
        )

    # Conditions

    def _is_present(self) -> bool:
        """Return whether this copy is still present and has not stopped."""
        copy = self._copy
        if not self._copies.has(copy):
            return False
        try:
            state, _ = self._context.host_group.guest(copy.host, copy.vm)
        except NotFound:
            return False
        return state is not VmState.STOPPED

    def _check_present(self) -> None:
        if not self._is_present():
            raise Abandoned(f"{self._copy} is no longer on host {self.request.host}")

    def _check_ready(self) -> None:
        """Raise ``Abandoned`` unless the VM may be handed over: not frozen, with valid leases."""
        self._check_present()
        copy, now_s = self._copy, self._clock.now()
        if not copy.leased(now_s):
            ended = " and ".join(copy.ended(now_s))
            raise Abandoned(
                f"its lease on {ended} has expired; try again once the storage responds"
            )
        if copy.causes & ~FreezeCause.HAND_OVER:
            raise Abandoned(f"host {self.request.host} froze it; try again once it is running")
