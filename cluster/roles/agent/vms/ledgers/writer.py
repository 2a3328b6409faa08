"""Writing the entries of ledgers to their volumes."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

import grpc

from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.roles.agent.host.background import Background
from cluster.roles.agent.vms.ledgers.entry_limits import EntryLimits
from cluster.roles.agent.vms.ledgers.memories import ANSWERING, LedgerMemories
from cluster.roles.agent.vms.ledgers.memory import LedgerMemory
from cluster.roles.agent.vms.ledgers.refusals import ArrayRefusals
from cluster.roles.agent.vms.storage_waits import LEAST_WAIT_S, StorageWaits
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.rpc.errors import TOO_LATE
from cluster.rpc.v1 import storage_pb2
from cluster.runtime.clock import Clock
from cluster.runtime.hooks import Event
from fusion.errors import Refused
from fusion.vms.guest.ledger import LedgerBlock
from fusion.vms.states import EXECUTING, VmState, vm_id

#: Longest time that an entry is only in memory.
FLUSH_S = 5.0
#: The golden ratio spreads the flushes of any number of guests evenly.
_PHASE_STEP_S = 0.618034 * FLUSH_S
#: Most entries in one write.
BATCH = 1024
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


def next_flush_s(vm: int, now_s: float) -> float:
    """Return when the guest of VM number ``vm`` next writes what it has only in memory.

    Each guest has a fixed phase, which skipped time therefore keeps.
    """
    return now_s + FLUSH_S - (now_s + vm * _PHASE_STEP_S) % FLUSH_S


def _hurries(memory: LedgerMemory, state: VmState | None) -> bool:
    """Return whether a guest is about to lose its memory or a volume, and so cannot wait."""
    return memory.closing or (state not in ANSWERING and not memory.full)


@dataclass(eq=False, kw_only=True)
class LedgerWriter:
    """Writes pending entries in their order, with one task for each ledger.

    The tasks belong to the agent, so that an entry is written also if its client has gone.
    """

    copies: VmCopies
    memories: LedgerMemories
    refusals: ArrayRefusals
    limits: EntryLimits
    arrays: ArrayStubs
    time_limit_s: float
    clock: Clock
    background: Background

    def __post_init__(self) -> None:
        #: Called after a write for which a guest waited, with the instant of the first attempt.
        self.waited = Event[[VmCopy, float]]()

    def start(self, memory: LedgerMemory) -> None:
        """Start the task that writes a new ledger."""
        keep_written = partial(self._keep_written, memory)
        self.background.keep_running("writing a ledger", keep_written, host=memory.copy.host)

    def resume(self, copy: VmCopy) -> None:
        """Have a guest that was frozen write at once what is overdue, since clients wait for it."""
        self.memories.wake_writers(self.memories.of_guest(copy.host, copy.vm))

    def write_by(self, memory: LedgerMemory, due_s: float) -> None:
        """Have the pending entries written at ``due_s`` at the latest."""
        if memory.ledger.pending and due_s < memory.write_by_s:
            memory.write_by_s = due_s
            memory.changed.set()

    def flush(self, host: str, vm: int) -> None:
        """Write the unwritten entries of a guest now, as a guest does that shuts down."""
        for memory in self.memories.of_guest(host, vm):
            if memory.ledger.pending:
                self.write_by(memory, self.clock.now())
                memory.changed.set()  # it may wait for its limits

    async def write_rest(self, host: str, vm: int) -> None:
        """Write what a paused guest has in memory only. Raises ``Refused`` if that is refused."""
        for memory in self.memories.of_guest(host, vm):
            while memory.ledger.pending:
                if not await self.write(memory):
                    raise Refused(f"an array didn't accept pending writes from VM {vm_id(vm)}")

    async def wait_for_writes(self, host: str, vm: int) -> None:
        """Return once no write of a paused guest is under way; its time limit may have ended."""
        while any(memory.writing for memory in self.memories.of_guest(host, vm)):
            await self.clock.sleep(WRITE_CHECK_S)

    async def close(self, host: str, vm: int, index: int, until_s: float) -> bool:
        """Have a guest write all entries for a volume, and then no more.

        Returns False if that takes longer than ``until_s``; then the guest goes on using it.
        """
        memory = self.memories.get(host, vm, index)
        if memory is None or self.memories.state_of(memory) is None:
            return True
        memory.closing = True
        memory.changed.set()  # it may wait for its limits
        while memory.ledger.pending or memory.writing:
            if self.clock.now() >= until_s:
                memory.closing = False
                return False
            self.write_by(memory, self.clock.now())
            await self.clock.sleep(WRITE_CHECK_S)
        memory.end()
        self.memories.wake_writers([memory])
        return True

    def retry_full_datastores(self, array: str, full: Sequence[str]) -> None:
        """Repeat writes that wait for room on ``array``, except on ``full`` datastores."""
        for memory in self.memories:
            if (
                FreezeCause.SPACE in memory.copy.causes
                and memory.volume.array == array
                and memory.volume.datastore not in full
            ):
                memory.changed.set()

    def retry_served(self, waits: StorageWaits) -> None:
        """Repeat the failed writes of guests that don't wait for their storage any more."""
        for memory in self.memories:
            if waits.wait_of(memory.copy) is None:
                memory.storage_back.set()

    async def _keep_written(self, memory: LedgerMemory) -> None:
        """Write pending entries, in their order, until the guest's memory is gone."""
        while True:
            if memory.writing or not memory.ledger.pending:
                await memory.changed.wait()
            state = self.memories.state_of(memory)
            if state is None:
                break
            now_s = self.clock.now()
            if memory.writing or not memory.ledger.pending:
                continue  # another task writes, or there is nothing to write
            if FreezeCause.HAND_OVER in memory.copy.causes:
                await self.copies.wait_until_decided(memory.copy)
            elif FreezeCause.SPACE in memory.copy.causes:
                woken = await memory.changed.wait_until(self.clock, now_s + self.time_limit_s)
                if woken and FreezeCause.HAND_OVER not in memory.copy.causes:  # its volume may move
                    await self.write(memory)
            elif state not in EXECUTING or not memory.copy.leased(now_s):
                await memory.changed.wait_until(self.clock, now_s + self.time_limit_s)
            elif now_s < memory.write_by_s:
                await memory.changed.wait_until(self.clock, memory.write_by_s)
            elif now_s < (free_s := self.limits.free_s(memory)) and not _hurries(memory, state):
                await memory.changed.wait_until(self.clock, free_s)
            else:
                await self._write_or_pause(memory)
        memory.end()

    async def _write_or_pause(self, memory: LedgerMemory) -> None:
        """Write one batch. After a failure, pause until the next attempt or the storage is back."""
        memory.storage_back.clear()  # before the write, since the news can overtake its refusal
        if not await self.write(memory):
            again_s = self.clock.now() + RETRY_GAP * self.time_limit_s
            await memory.storage_back.wait_until(self.clock, again_s)

    async def write(self, memory: LedgerMemory) -> bool:
        """Write one batch; return False if it is to be repeated after a pause.

        A standby has to know of the writes of a protected guest first.
        """
        copy, blocks = memory.copy, memory.ledger.next_blocks(BATCH)
        if self.limits.applies(memory):
            blocks = self.limits.admit(
                memory, blocks, all_=_hurries(memory, self.memories.state_of(memory))
            )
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
            order=order_at(self.clock.now()),
        )
        for offset, size_bytes, _, data in blocks:
            request.blocks.add(offset=offset, size_bytes=size_bytes, data=data)
        array = memory.volume.array
        memory.sent_s = min(memory.sent_s, self.clock.now())
        memory.writing = True
        try:
            time_limit_s = self.time_limit_s * (1 << memory.late)
            await self.arrays[array].Write(request, timeout=time_limit_s)
        except grpc.aio.AioRpcError as failure:
            if failure.code() in TOO_LATE:
                memory.late = min(memory.late + 1, DOUBLINGS)
            return self.refusals.handle(memory, "write", request.epoch, failure)
        finally:
            memory.writing = False
        self.note_written(memory, blocks)
        return True

    def note_written(self, memory: LedgerMemory, blocks: Sequence[LedgerBlock]) -> None:
        """Note that the oldest blocks are on the volume."""
        copy = memory.copy
        now_s = copy.written_s = self.clock.now()
        if now_s - memory.sent_s >= LEAST_WAIT_S:
            self.waited(copy, memory.sent_s)
        memory.sent_s = math.inf
        memory.late, memory.full, memory.logged = 0, False, None
        memory.ledger.written(blocks)
        if memory.waiters:
            for one in blocks:
                memory.settle_written(one.entry)
        memory.write_by_s = math.inf
        if memory.ledger.pending:
            more = memory.waiters or len(blocks) == BATCH or self.limits.applies(memory)
            memory.write_by_s = now_s if more else next_flush_s(copy.vm, now_s)
        self.refusals.unfreeze_unless_full(copy)
