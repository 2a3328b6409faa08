"""Reads and appends of single clients."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.vms.ledgers.entry_limits import EntryLimits
from cluster.roles.agent.vms.ledgers.memories import ANSWERING, LedgerMemories
from cluster.roles.agent.vms.ledgers.memory import GuestSilent, LedgerMemory
from cluster.roles.agent.vms.ledgers.reader import LedgerReader
from cluster.roles.agent.vms.ledgers.writer import (
    FLUSH_S,
    WRITE_CHECK_S,
    LedgerWriter,
    next_flush_s,
)
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import NOT_FROZEN, VmCopy
from cluster.runtime.clock import Clock
from fusion.errors import NotFound
from fusion.vms.guest.ledger import LedgerEntry
from fusion.vms.states import VmState


@dataclass(eq=False, kw_only=True)
class LedgerRequests:
    """Serves one request of a client, and decides whether the guest may answer it."""

    host_group: HostGroup
    copies: VmCopies
    memories: LedgerMemories
    reader: LedgerReader
    writer: LedgerWriter
    limits: EntryLimits
    clock: Clock

    async def read(self, vm: int, volume: str = "") -> LedgerMemory:
        """Return the complete ledger of VM number ``vm``, whose guest may answer at this instant.

        ``volume`` is a name or an index; empty: the first one. Raises ``NotFound`` if no host here
        has the VM, ``GuestSilent`` if its guest must not answer, and ``Refused`` if it has no such
        volume.
        """
        memory, state = self.memories.current(vm, volume)
        if self.limits.applies(memory):
            await self._wait_for_backlog(memory)
        elif memory.complete and memory.copy.causes is NOT_FROZEN:  # the usual case
            self._check_state(memory.copy, state)
            return memory
        await self.check_may_answer(memory)
        if not memory.complete:
            await self.reader.complete(memory)
            await self.check_may_answer(memory)
        memory.check_attached()  # nothing may be written after the detachment
        return memory

    async def _wait_for_backlog(self, memory: LedgerMemory) -> None:
        """Hold a client back while the limits of a volume cannot take what is in memory."""
        while (behind_s := self.limits.backlog_s(memory) - FLUSH_S) > 0.0:
            await self.check_may_answer(memory)
            self.writer.write_by(memory, self.clock.now())
            await self.clock.sleep(min(max(behind_s, WRITE_CHECK_S), FLUSH_S))

    async def check_may_answer(self, memory: LedgerMemory) -> None:
        """Return if this guest may answer at this instant; otherwise raise ``GuestSilent``.

        Call it right before every answer, since the state may change at any await. It only waits
        during a hand-over, until it is decided which host has the VM.
        """
        copy = memory.copy
        if copy.causes is not NOT_FROZEN:
            await self.copies.wait_until_decided(copy)
        memory.check_no_error()
        try:
            state, boot = self.host_group.guest(copy.host, copy.vm)
        except NotFound:
            raise GuestSilent(f"{copy} is no longer on host {copy.host}") from None
        if not self.copies.has(copy) or boot != memory.boot:
            raise GuestSilent(f"{copy} has since been restarted")
        self._check_state(copy, state)

    def _check_state(self, copy: VmCopy, state: VmState) -> None:
        if state not in ANSWERING:
            raise GuestSilent(f"{copy} is {state}")
        if not copy.leased(self.clock.now()):
            raise GuestSilent(f"{copy} has no lease")

    def append(self, memory: LedgerMemory, entry: LedgerEntry) -> None:
        """Add an entry to the guest's memory; it is written within ``FLUSH_S``."""
        memory.ledger.append(entry)
        memory.used_s = self.clock.now()
        self.writer.write_by(memory, next_flush_s(memory.copy.vm, memory.used_s))

    async def append_durably(self, memory: LedgerMemory, entry: LedgerEntry) -> None:
        """Add an entry to the memory of a guest that may answer; return once it is on the volume.

        Raises ``GuestSilent``.
        """
        ledger, pending, awaited = memory.ledger, memory.ledger.pending, entry[:2]
        memory.used_s = self.clock.now()
        if (
            ledger.append(entry)
            and len(pending) == 1
            and self.limits.free_s(memory) <= memory.used_s
        ):  # the usual case, without waking the writer's task
            memory.write_by_s = memory.used_s
            try:
                await self.writer.write(memory)
            finally:
                if pending:
                    memory.changed.set()
        if awaited not in pending:
            return
        if not memory.ended:
            written: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
            memory.waiters.setdefault(awaited, []).append(written)
            self.writer.write_by(memory, self.clock.now())
            if await written:
                return
        memory.check_no_error()
        raise GuestSilent(
            f"{memory.copy} lost its memory before the entry was written to its volume"
        )
