"""Ledgers of guests, one on each volume: read back at a boot, kept in memory, written."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterable, Mapping, Sequence
from functools import partial

import grpc
import structlog

from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.roles.agent.host.background import Background
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.schedule import Signal
from cluster.roles.agent.vms.entry_limits import EntryLimits
from cluster.roles.agent.vms.ledger_memory import GuestSilent, LedgerMemory, volume_named
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import NOT_FROZEN, FreezeCause, VmCopy
from cluster.rpc.errors import TOO_LATE
from cluster.rpc.v1 import storage_pb2
from cluster.runtime.clock import Clock
from cluster.runtime.hooks import Event, Question
from fusion.errors import FusionError, NotFound, Refused
from fusion.spec import VolumeSpec, indexed
from fusion.vms.guest.ledger import MEMBER_MARK, Ledger, LedgerBlock, LedgerEntry, pack, unpack
from fusion.vms.states import EXECUTING, VmState, vm_id

log = structlog.get_logger()

#: States in which a guest answers clients, except during a hand-over.
ANSWERING = frozenset({VmState.RUNNING, VmState.MIGRATING})

#: Longest time that an entry is only in memory.
FLUSH_S = 5.0
#: Most entries in one write.
BATCH = 1024
#: Longest time for which entries that arrived together wait for each other's writes: single arrays
#: may hang.
JOINT_WRITE_S = 0.25
#: Time limit for reading a whole ledger back.
READ_LIMIT_S = 30.0
#: Time between two checks for the end of the last write of a guest.
WRITE_CHECK_S = 0.01
#: Pause after a failed write, as a share of its time limit; and the number of times that limit
#: doubles while answers are late.
RETRY_GAP = 0.125
DOUBLINGS = 3


def order_at(now_s: float) -> int:
    """Return the order of a write that leaves a host at ``now_s`` of its clock.

    It rises over boots of the guest, and from a takeover to the guest's own writes.
    """
    return 1 + round(1e6 * now_s)


def _hurries(memory: LedgerMemory, state: VmState | None) -> bool:
    """Return whether a guest is about to lose its memory or a volume, and so cannot wait."""
    return memory.closing or (state not in ANSWERING and not memory.full)


def ledger_end(volume: VolumeSpec) -> int:
    """Return the end of the part of a volume that has the ledger of one guest."""
    return volume.partition_offset + volume.partition_bytes if volume.shared else volume.size_bytes


def _check_no_error(memory: LedgerMemory) -> None:
    if memory.io_error:
        what = f"an I/O error on its volume {memory.index}"
        raise GuestSilent(f"{memory.copy} had {what}: {memory.io_error}")


#: Host, number of the VM, and index of the volume.
_Key = tuple[str, int, int]


class Ledgers:
    """Ledgers of guests with clients; the agent's tasks write and read them.

    Nearly all clients use the first volume of their VM. Joint requests are for these only.
    """

    def __init__(
        self,
        *,
        host_group: HostGroup,
        copies: VmCopies,
        arrays: ArrayStubs,
        time_limit_s: float,
        clock: Clock,
        background: Background,
    ) -> None:
        self._host_group = host_group
        self._copies = copies
        self._arrays = arrays
        self._time_limit_s = time_limit_s
        self._clock = clock
        self._background = background
        self.limits = EntryLimits(clock)
        self._memories: dict[_Key, LedgerMemory] = {}
        # memories of answering guests by VM number, valid for one version of the copies
        self._answering: dict[int, LedgerMemory] = {}
        self._copies_version: object = None
        self._refreshed_s = -math.inf
        #: Memory of a member of a guest cluster, which goes with the ledgers; empty for others.
        self.pack_member = Question[[VmCopy], bytes](lambda copy: b"")
        self.member_arrived = Event[[VmCopy, bytes]]()

    async def read(self, vm: int, volume: str = "") -> LedgerMemory:
        """Return the complete ledger of VM number ``vm``, whose guest may answer at this instant.

        ``volume`` is a name or an index; empty: the first one. Raises ``NotFound`` if no host here
        has the VM, ``GuestSilent`` if its guest must not answer, and ``Refused`` if it has no such
        volume.
        """
        memory, state = self._memory(vm, volume)
        if self.limits.applies(memory):
            await self._wait_for_backlog(memory)
        elif memory.complete and memory.copy.causes is NOT_FROZEN:  # the usual case
            self._check_state(memory.copy, state)
            return memory
        await self.check_may_answer(memory)
        if not memory.complete:
            await self._complete(memory)
            await self.check_may_answer(memory)
        return memory

    async def _wait_for_backlog(self, memory: LedgerMemory) -> None:
        """Hold a client back while the limits of a volume cannot take what is in memory."""
        while (behind_s := self.limits.backlog_s(memory) - FLUSH_S) > 0.0:
            await self.check_may_answer(memory)
            self._write_by(memory, self._clock.now())
            await self._clock.sleep(min(max(behind_s, WRITE_CHECK_S), FLUSH_S))

    async def check_may_answer(self, memory: LedgerMemory) -> None:
        """Return if this guest may answer at this instant; otherwise raise ``GuestSilent``.

        Call it right before every answer, since the state may change at any await. It only waits
        during a hand-over, until it is decided which host has the VM.
        """
        copy = memory.copy
        if copy.causes is not NOT_FROZEN:
            await self._copies.wait_until_decided(copy)
        _check_no_error(memory)
        try:
            state, boot = self._host_group.guest(copy.host, copy.vm)
        except NotFound:
            raise GuestSilent(f"{copy} is no longer on host {copy.host}") from None
        if not self._copies.has(copy) or boot != memory.boot:
            raise GuestSilent(f"{copy} has been started again since")
        self._check_state(copy, state)

    def _check_state(self, copy: VmCopy, state: VmState) -> None:
        if state not in ANSWERING:
            raise GuestSilent(f"{copy} is {state}")
        if not copy.leased(self._clock.now()):
            raise GuestSilent(f"{copy} has no lease")

    def append(self, memory: LedgerMemory, entry: LedgerEntry) -> None:
        """Add an entry to the guest's memory; it is written within ``FLUSH_S``."""
        memory.ledger.append(entry)
        memory.used_s = self._clock.now()
        self._write_by(memory, memory.used_s + FLUSH_S)

    async def append_durably(self, memory: LedgerMemory, entry: LedgerEntry) -> None:
        """Add an entry to the memory of a guest that may answer; return once it is on the volume.

        Raises ``GuestSilent``.
        """
        ledger, pending, awaited = memory.ledger, memory.ledger.pending, entry[:2]
        memory.used_s = self._clock.now()
        if (
            ledger.append(entry)
            and len(pending) == 1
            and self.limits.free_s(memory) <= memory.used_s
        ):  # the usual case, without waking the writer's task
            memory.write_by_s = memory.used_s
            try:
                await self._write(memory)
            finally:
                if pending:
                    memory.changed.set()
        if awaited not in pending:
            return
        if not memory.ended:
            written: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
            memory.waiters.setdefault(awaited, []).append(written)
            self._write_by(memory, self._clock.now())
            if await written:
                return
        _check_no_error(memory)
        raise GuestSilent(f"{memory.copy} lost its memory before the entry was on its volume")

    async def append_together(
        self, vms: Sequence[int], entries: Sequence[LedgerEntry], durable: Sequence[bool]
    ) -> list[int]:
        """Add one entry for each VM; return once the durable ones are on their volumes. Shapes [N].

        Returns the epoch at which each entry may be acknowledged. It is 0 if a guest does not
        answer, or not at once: the caller then uses ``read`` and the single appends.
        """
        self._refresh()
        taken = list(map(self._append_at_once, vms, entries, durable))
        by_array: dict[str, list[LedgerMemory]] = {}
        for memory, lasts in zip(taken, durable, strict=True):
            if memory and lasts and memory.ledger.pending and not memory.writing:
                memory.writing = True
                by_array.setdefault(memory.volume.array, []).append(memory)
        if by_array:
            await self._write_for_a_while(by_array)
            self._refresh()
        return list(map(self._epoch_of_answer, vms, entries, durable, taken))

    async def _write_for_a_while(self, by_array: Mapping[str, Sequence[LedgerMemory]]) -> None:
        """Start writing ledgers; return when all are written, or after a short time limit."""
        until_s = self._refreshed_s + JOINT_WRITE_S
        ended = Signal()
        writes = [
            self._background.start("writing ledgers", self._write_together(array, memories, ended))
            for array, memories in by_array.items()
        ]
        while await ended.wait_until(self._clock, until_s):
            if all(write.done() for write in writes):
                return

    def _append_at_once(self, vm: int, entry: LedgerEntry, durable: bool) -> LedgerMemory | None:
        """Add an entry to the memory of a guest, if that can answer at once."""
        memory = self._ready_memory(vm)
        if memory is None or (durable and memory.writing):
            return None
        try:
            memory.ledger.append(entry)
        except Refused:
            return None
        memory.used_s = self._refreshed_s
        if durable:  # written by the caller, without waking the writer's task
            memory.write_by_s = self._refreshed_s
        else:
            self._write_by(memory, self._refreshed_s + FLUSH_S)
        return memory

    def _epoch_of_answer(
        self, vm: int, entry: LedgerEntry, durable: bool, memory: LedgerMemory | None
    ) -> int:
        """Return the epoch at which a guest may acknowledge an entry at this instant, or 0."""
        if memory is None or self._ready_memory(vm) is not memory:
            return 0
        return 0 if durable and entry[:2] in memory.ledger.pending else memory.copy.epoch

    def _refresh(self) -> None:
        """Update the instant and the copies that ``_ready_memory`` uses."""
        self._refreshed_s = self._clock.now()
        version = self._copies.version()
        if version is not self._copies_version:
            self._copies_version, self._answering = version, {}

    def _ready_memory(self, vm: int) -> LedgerMemory | None:
        """Return the memory of a guest that may answer, if its ledger is complete."""
        memory = self._answering.get(vm)
        if memory is None:
            try:
                memory, state = self._memory(vm)
            except FusionError:
                return None
            if state not in ANSWERING:
                return None
            self._answering[vm] = memory
        copy = memory.copy
        ready = memory.complete and not memory.ended and copy.causes is NOT_FROZEN
        # Each answer of a protected guest waits by itself. Joint writes have no order, and go to
        # volumes that their VM was created with.
        ready = ready and copy.gate is None and not memory.ledger.overwrites
        ready = ready and not memory.volume.attachment and not memory.index
        ready = ready and not self.limits.applies(memory)
        return memory if ready and self._refreshed_s < copy.lease_until_s else None

    def flush(self, host: str, vm: int) -> None:
        """Write the unwritten entries of a guest now, as a guest does that shuts down."""
        for memory in self._of(host, vm):
            if memory.ledger.pending:
                self._write_by(memory, self._clock.now())
                memory.changed.set()  # it may wait for its limits

    def unwritten(self, host: str, vm: int) -> int:
        """Return the number of entries that a guest has in memory only."""
        return sum(len(memory.ledger.pending) for memory in self._of(host, vm))

    def unused_for_s(self, vm: int) -> float:
        """Return the time since a client gave the guest of a VM an entry; -1 if none has here."""
        copy = self._copies.newest(vm)
        used_s = [memory.used_s for memory in self._of(copy.host, vm)] if copy is not None else []
        last_s = max(used_s, default=-math.inf)
        return -1.0 if last_s == -math.inf else self._clock.now() - last_s

    def retry_full_datastores(self, array: str, full: Sequence[str]) -> None:
        """Repeat writes that wait for room on ``array``, except on ``full`` datastores."""
        for memory in self._memories.values():
            if (
                FreezeCause.SPACE in memory.copy.causes
                and memory.volume.array == array
                and memory.volume.datastore not in full
            ):
                memory.changed.set()

    async def close(self, host: str, vm: int, index: int, until_s: float) -> bool:
        """Have a guest write all entries for a volume, and then no more.

        Returns False if that takes longer than ``until_s``; then the guest goes on using it.
        """
        memory = self._memories.get((host, vm, index))
        if memory is None or self._state(memory) is None:
            return True
        memory.closing = True
        memory.changed.set()  # it may wait for its limits
        while memory.ledger.pending or memory.writing:
            if self._clock.now() >= until_s:
                memory.closing = False
                return False
            self._write_by(memory, self._clock.now())
            await self._clock.sleep(WRITE_CHECK_S)
        memory.end()
        self._wake_writers([memory])
        return True

    def resize(self, host: str, vm: int, index: int, volume: VolumeSpec) -> None:
        """Let a guest see the new size, limits and datastore of a volume."""
        memory = self._memories.get((host, vm, index))
        if memory is not None:
            if memory.volume.qos != volume.qos:
                memory.changed.set()  # it may wait for its former limits
            memory.volume, memory.ledger.volume_bytes = volume, ledger_end(volume)

    # Migration and hibernation

    async def wait_for_writes(self, host: str, vm: int) -> None:
        """Return once no write of a paused guest is under way; its time limit may have ended."""
        while any(memory.writing for memory in self._of(host, vm)):
            await self._clock.sleep(WRITE_CHECK_S)

    async def write_rest(self, host: str, vm: int) -> None:
        """Write what a paused guest has in memory only. Raises ``Refused`` if that is refused."""
        for memory in self._of(host, vm):
            while memory.ledger.pending:
                if not await self._write(memory):
                    raise Refused(f"an array did not take unwritten data of VM {vm_id(vm)}")

    def export_ledger(self, host: str, vm: int) -> bytes:
        """Return the ledgers of a guest during its hand-over, for ``import_ledger``.

        It is empty if none was read back yet. A write under way may still take effect or
        not; the destination repeats it. Raises ``Refused`` if there is no hand-over.
        """
        copy = self._copies.get(host, vm)
        if copy is None or FreezeCause.HAND_OVER not in copy.causes:
            raise Refused(f"VM {vm_id(vm)} is not handed over; its guest may still write")
        ledgers, member = self.pack_ledgers(host, vm), self.pack_member(copy)
        return ledgers + MEMBER_MARK + member if member else ledgers

    def pack_ledgers(self, host: str, vm: int) -> bytes:
        """Return the ledgers of a guest as they are at this instant, for ``import_ledger``."""
        return pack(
            {
                memory.index: memory.ledger
                for memory in self._of(host, vm)
                if memory.complete and self._state(memory) is not None
            }
        )

    def import_ledger(self, host: str, vm: int, data: bytes) -> None:
        """Continue the ledgers of a guest that arrived; pending entries are written at once.

        Raises ``InvalidInput`` if ``data`` did not come from ``export_ledger``, and ``NotFound`` if
        the VM is not on ``host``.
        """
        copy = self._copies.get(host, vm)
        if copy is None:
            raise NotFound(f"host {host} has no VM {vm_id(vm)}, whose ledger arrived")
        _, _, member = data.partition(MEMBER_MARK)
        if member:
            self.member_arrived(copy, member)
        volumes = dict(indexed(copy.volumes))
        sizes = {index: ledger_end(volume) for index, volume in volumes.items()}
        for index, ledger in unpack(data, sizes).items():
            _, boot = self._host_group.guest(host, vm)
            self._wake_writers([self._memories.get((host, vm, index))])
            memory = self._add_memory(
                LedgerMemory(copy, boot, ledger, volumes[index], index, complete=True)
            )
            self._write_by(memory, self._clock.now())

    # Memories

    def _of(self, host: str, vm: int) -> list[LedgerMemory]:
        """Return the ledgers in the memory of a guest."""
        copy = self._copies.get(host, vm)
        if copy is None or len(copy.volumes) == 1:  # the usual case
            keys = [(host, vm, copy.volumes[0].index if copy is not None else 0)]
        else:
            keys = [(host, vm, index) for index, _ in indexed(copy.volumes)]
        return [self._memories[key] for key in keys if key in self._memories]

    def _memory(self, vm: int, name: str = "") -> tuple[LedgerMemory, VmState]:
        """Return the memory of the guest of a VM for a volume, and the VM's present state."""
        copy = self._copies.newest(vm)
        if copy is None:
            raise NotFound(f"no host here has VM {vm_id(vm)}")
        state, boot = self._host_group.guest(copy.host, vm)
        index, volume = copy.volumes[0].index if copy.volumes else 0, None
        if name not in ("", str(index)):
            index, volume = volume_named(copy, name)
        memory = self._memories.get((copy.host, vm, index))
        if memory is None or memory.copy is not copy or memory.boot != boot or memory.ended:
            if not copy.volumes:
                raise Refused(f"{copy} has no volume, so its guest keeps no ledger; give it one")
            memory = self._renew_memory(copy, boot, memory, volume or copy.volumes[0], index)
        if memory.closing:
            raise GuestSilent(f"volume {index} of {copy} is being detached")
        return memory, state

    def _renew_memory(
        self,
        copy: VmCopy,
        boot: int,
        before: LedgerMemory | None,
        volume: VolumeSpec,
        index: int,
    ) -> LedgerMemory:
        # Writes of the same epoch may still be under way, so new ones go behind them.
        same = (
            before is not None
            and before.copy.epoch == copy.epoch
            and before.volume.attachment == volume.attachment
        )
        floor = before.ledger.next_offset if before is not None and same else 0
        kept = {key: one for key, one in self._memories.items() if self._copies.has(one.copy)}
        self._wake_writers(
            [before, *(one for key, one in self._memories.items() if key not in kept)]
        )
        self._memories = kept
        ledger = Ledger(ledger_end(volume), max(floor, volume.partition_offset))
        ledger.read_to = volume.partition_offset
        return self._add_memory(LedgerMemory(copy, boot, ledger, volume, index))

    def _add_memory(self, memory: LedgerMemory) -> LedgerMemory:
        copy = memory.copy
        self._memories[copy.host, copy.vm, memory.index] = memory
        keep_written = partial(self._keep_written, memory)
        self._background.keep_running("writing a ledger", keep_written, host=copy.host)
        return memory

    def _state(self, memory: LedgerMemory) -> VmState | None:
        """Return the state of the VM, while its guest still uses this memory."""
        copy = memory.copy
        if memory.ended or not self._copies.has(copy):
            return None
        try:
            state, boot = self._host_group.guest(copy.host, copy.vm)
        except NotFound:
            return None
        return state if boot == memory.boot and state is not VmState.STOPPED else None

    def _wake_writers(self, memories: Iterable[LedgerMemory | None]) -> None:
        """Wake the writers of memories that are no longer used, so that they end."""
        for memory in memories:
            if memory is not None:
                memory.changed.set()

    # The volume

    async def _complete(self, memory: LedgerMemory) -> None:
        """Return once the volume has been read back; all callers share one task for that."""
        if memory.reading is None:
            memory.reading = self._background.start(
                "reading a ledger back", self._read_back(memory), host=memory.copy.host
            )
        reading = memory.reading
        if not await asyncio.shield(reading):
            if memory.reading is reading:
                memory.reading = None
            _check_no_error(memory)
            raise GuestSilent(f"{memory.copy} cannot read its ledger back")

    async def _read_back(self, memory: LedgerMemory) -> bool:
        """Read the ledger from the volume; after a failure the next call continues there."""
        copy, ledger = memory.copy, memory.ledger
        request = storage_pb2.ReadRequest(
            vm_number=copy.vm,
            index=memory.index,
            epoch=copy.epoch,
            from_offset=ledger.read_to,
            attachment=memory.volume.attachment,
        )
        array = memory.volume.array
        try:
            call = self._arrays[array].Read(request, timeout=READ_LIMIT_S)
            async for reply in call:
                own = [block for block in reply.blocks if block.offset < ledger.volume_bytes]
                for block in own:
                    ledger.restore(block.offset, block.size_bytes, block.data)
                if len(own) < len(reply.blocks):  # the partitions of other VMs follow
                    call.cancel()
                    break
        except grpc.aio.AioRpcError as failure:
            self._handle_refusal(memory, "read", request.epoch, failure)
            return False
        except FusionError as damage:
            log.error("ledger is damaged", vm=vm_id(copy.vm), array=array, reason=str(damage))
            return False
        memory.complete = True
        return True

    def _write_by(self, memory: LedgerMemory, due_s: float) -> None:
        if memory.ledger.pending and due_s < memory.write_by_s:
            memory.write_by_s = due_s
            memory.changed.set()

    async def _keep_written(self, memory: LedgerMemory) -> None:
        """Write pending entries, in their order, until the guest's memory is gone."""
        while True:
            if memory.writing or not memory.ledger.pending:
                await memory.changed.wait()
            state = self._state(memory)
            if state is None:
                break
            now_s = self._clock.now()
            if memory.writing or not memory.ledger.pending:
                continue  # another task writes, or there is nothing to write
            if FreezeCause.HAND_OVER in memory.copy.causes:
                await self._copies.wait_until_decided(memory.copy)
            elif FreezeCause.SPACE in memory.copy.causes:
                woken = await memory.changed.wait_until(self._clock, now_s + self._time_limit_s)
                if woken and FreezeCause.HAND_OVER not in memory.copy.causes:  # its volume may move
                    await self._write(memory)
            elif state not in EXECUTING or not memory.copy.leased(now_s):
                await memory.changed.wait_until(self._clock, now_s + self._time_limit_s)
            elif now_s < memory.write_by_s:
                await memory.changed.wait_until(self._clock, memory.write_by_s)
            elif now_s < (free_s := self.limits.free_s(memory)) and not _hurries(memory, state):
                await memory.changed.wait_until(self._clock, free_s)
            elif not await self._write(memory):
                await self._clock.sleep(RETRY_GAP * self._time_limit_s)
        memory.end()

    async def _write(self, memory: LedgerMemory) -> bool:
        """Write one batch; return False if it is to be repeated after a pause.

        A standby has to know of the writes of a protected guest first.
        """
        copy, blocks = memory.copy, memory.ledger.next_blocks(BATCH)
        if self.limits.applies(memory):
            blocks = self.limits.admit(memory, blocks, all_=_hurries(memory, self._state(memory)))
        if copy.gate is not None:
            memory.writing = True
            try:
                await copy.gate.pass_output(copy.gate.next_checkpoint)
            finally:
                memory.writing = False
        request = storage_pb2.WriteRequest(
            vm_number=copy.vm,
            index=memory.index,
            epoch=copy.epoch,
            attachment=memory.volume.attachment,
            order=order_at(self._clock.now()),
        )
        for offset, size_bytes, _, data in blocks:
            request.blocks.add(offset=offset, size_bytes=size_bytes, data=data)
        array = memory.volume.array
        memory.writing = True
        try:
            time_limit_s = self._time_limit_s * (1 << memory.late)
            await self._arrays[array].Write(request, timeout=time_limit_s)
        except grpc.aio.AioRpcError as failure:
            if failure.code() in TOO_LATE:
                memory.late = min(memory.late + 1, DOUBLINGS)
            return self._handle_refusal(memory, "write", request.epoch, failure)
        finally:
            memory.writing = False
        self._note_written(memory, blocks)
        return True

    async def _write_together(
        self, array: str, memories: Sequence[LedgerMemory], ended: Signal
    ) -> None:
        """Write a batch of each ledger; after a failure their own writers continue."""
        batches = [(memory, memory.ledger.next_blocks(BATCH)) for memory in memories]
        rows = [
            (memory.copy.vm, memory.copy.epoch, offset, size_bytes, data)
            for memory, blocks in batches
            for offset, size_bytes, _, data in blocks
        ]
        vm_number, epoch, offset, size_bytes, data = zip(*rows, strict=True)
        request = storage_pb2.WriteTogetherRequest(
            vm_number=vm_number, epoch=epoch, offset=offset, size_bytes=size_bytes, data=data
        )
        try:
            reply = await self._arrays[array].WriteTogether(request, timeout=self._time_limit_s)
            refused = reply.refused[:]
            for memory, blocks in batches:
                if memory.copy.vm not in refused:
                    self._note_written(memory, blocks)
        except grpc.aio.AioRpcError as failure:
            log.warning("write failed", array=array, vms=len(memories), code=failure.code().name)
        finally:
            for memory in memories:
                memory.writing = False
                if memory.ledger.pending:
                    memory.changed.set()
            ended.set()

    def _note_written(self, memory: LedgerMemory, blocks: Sequence[LedgerBlock]) -> None:
        """Note that the oldest blocks are on the volume."""
        copy = memory.copy
        memory.late, memory.full = 0, False
        memory.ledger.written(blocks)
        if memory.waiters:
            for one in blocks:
                memory.settle_written(one.entry)
        memory.write_by_s = math.inf
        if memory.ledger.pending:
            more = memory.waiters or len(blocks) == BATCH or self.limits.applies(memory)
            memory.write_by_s = self._clock.now() + (0.0 if more else FLUSH_S)
        self._unfreeze_unless_full(copy)

    def _drop_unwritten(self, memory: LedgerMemory, error: str) -> None:
        """Give a guest an I/O error. It runs on, and reads the volume again for its next client."""
        copy = memory.copy
        log.warning("I/O error", vm=vm_id(copy.vm), volume=memory.index, reason=error)
        memory.io_error, memory.full = error, False
        memory.ledger = Ledger(memory.ledger.volume_bytes, memory.ledger.next_offset)
        memory.end()
        self._wake_writers([memory])
        self._unfreeze_unless_full(copy)

    def _unfreeze_unless_full(self, copy: VmCopy) -> None:
        if copy.causes is not NOT_FROZEN and not any(
            each.full for each in self._of(copy.host, copy.vm)
        ):
            why = "there is room on its datastore again"
            self._copies.unfreeze([copy], FreezeCause.SPACE, why)

    def _handle_refusal(
        self, memory: LedgerMemory, what: str, epoch: int, failure: grpc.aio.AioRpcError
    ) -> bool:
        """Handle the refusal of an array; return whether the write waits for room, or is dropped.

        The array may refuse ``epoch`` because of a hand-over, or because the VM got another one on
        this host: that voids no copy.
        """
        copy, volume = memory.copy, memory.volume
        match failure.code():
            case grpc.StatusCode.FAILED_PRECONDITION if copy.changes_owner or copy.epoch != epoch:
                return False
            case grpc.StatusCode.FAILED_PRECONDITION:
                why = f"array {volume.array} refused to {what} for it: {failure.details()}"
                self._copies.discard([copy], why)
                return False
            case grpc.StatusCode.PERMISSION_DENIED:
                self._drop_unwritten(memory, f"reservation conflict: {failure.details()}")
                return True
            case grpc.StatusCode.RESOURCE_EXHAUSTED:
                memory.full = True
                why = f"datastore {volume.datastore} on array {volume.array} is full"
                self._copies.freeze([copy], FreezeCause.SPACE, lambda _: why)
                return True
            case code:
                log.warning(f"{what} failed", vm=vm_id(copy.vm), array=volume.array, code=code.name)
                return False
