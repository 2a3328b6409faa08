"""Reading a ledger back from its volume."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from dataclasses import dataclass

import grpc

from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.roles.agent.host.background import Background
from cluster.roles.agent.vms.ledgers.memory import GuestSilent, LedgerMemory
from cluster.roles.agent.vms.ledgers.refusals import ArrayRefusals
from cluster.rpc.v1 import storage_pb2
from cluster.runtime.log import Logger
from fusion.errors import FusionError
from fusion.vms.guest.block_ranges import BlockRange
from fusion.vms.guest.ledger import Ledger, Runs
from fusion.vms.states import vm_id

log = Logger(__name__)

#: Time limit for reading a whole ledger back.
READ_LIMIT_S = 30.0
#: Time limit for comparing a ledger with its volume.
COMPARE_LIMIT_S = 4.0


@dataclass(eq=False, kw_only=True)
class LedgerReader:
    """Reads ledgers back, since a guest that has booted has none of its entries in memory."""

    refusals: ArrayRefusals
    arrays: ArrayStubs
    background: Background

    async def complete(self, memory: LedgerMemory) -> None:
        """Return once the volume has been read back; all callers share one task for that."""
        if memory.reading is None:
            memory.reading = self.background.start(
                "reading a ledger back", self._read_back(memory), host=memory.copy.host
            )
        reading = memory.reading
        if not await asyncio.shield(reading):
            if memory.reading is reading:
                memory.reading = None
            memory.check_no_error()
            raise GuestSilent(f"{memory.copy} cannot read its ledger back")

    async def stored_runs(self, memory: LedgerMemory, client: str) -> Runs | None:
        """Return the entries of ``client`` in memory that are on the volume, or not written yet.

        Returns None where the array does not answer in time.
        """
        ledger = memory.ledger
        known = Runs.of(*ledger.runs(client))
        pending = [block.entry for block in ledger.pending.values() if block.entry.client == client]
        stored = Ledger(ledger.volume_bytes)
        stored.read_to = memory.volume.partition_offset
        try:
            await self._read_into(stored, memory, COMPARE_LIMIT_S)
        except grpc.aio.AioRpcError:
            return None
        there = Runs.of(*stored.runs(client))
        for entry in pending:
            there.add_run(1 if entry.overwrites else entry.number, entry.number)
        return known & there

    async def _read_back(self, memory: LedgerMemory) -> bool:
        """Read the ledger from the volume; after a failure the next call continues there."""
        copy, epoch = memory.copy, memory.copy.epoch
        try:
            await self._read_into(memory.ledger, memory, READ_LIMIT_S)
        except grpc.aio.AioRpcError as failure:
            self.refusals.handle(memory, "read", epoch, failure)
            return False
        except FusionError as damage:
            array = memory.volume.array
            log.error("ledger is damaged", vm=vm_id(copy.vm), array=array, reason=str(damage))
            return False
        memory.complete = True
        return True

    async def _read_into(self, ledger: Ledger, memory: LedgerMemory, limit_s: float) -> None:
        """Add the rest of the volume of ``memory`` to ``ledger``."""
        request = storage_pb2.ReadRequest(
            vm_number=memory.copy.vm,
            index=memory.index,
            epoch=memory.copy.epoch,
            from_offset=ledger.read_to,
            attachment=memory.volume.attachment,
        )
        call = self.arrays[memory.volume.array].Read(request, timeout=limit_s)
        async for reply in call:
            if not restore_blocks(ledger, reply.blocks):
                call.cancel()
                break


def restore_blocks(ledger: Ledger, blocks: Iterable[storage_pb2.Block]) -> bool:
    """Add blocks that were read to ``ledger``; return False where another VM's partition begins.

    Raises ``FusionError`` if one is damaged.
    """
    for block in blocks:
        if block.offset >= ledger.volume_bytes:
            return False
        if not block.folded:
            ledger.restore(block.offset, block.size_bytes, block.data)
        elif own := BlockRange.unpacked(block.offset, block.data).part(0, ledger.volume_bytes):
            ledger.restore_range(own)
    return True
