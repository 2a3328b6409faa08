"""Reading a ledger back from its volume."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

import grpc
import structlog

from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.roles.agent.host.background import Background
from cluster.roles.agent.vms.ledgers.memory import GuestSilent, LedgerMemory
from cluster.roles.agent.vms.ledgers.refusals import ArrayRefusals
from cluster.rpc.v1 import storage_pb2
from fusion.errors import FusionError
from fusion.vms.states import vm_id

log = structlog.get_logger()

#: Time limit for reading a whole ledger back.
READ_LIMIT_S = 30.0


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
            call = self.arrays[array].Read(request, timeout=READ_LIMIT_S)
            async for reply in call:
                own = [block for block in reply.blocks if block.offset < ledger.volume_bytes]
                for block in own:
                    ledger.restore(block.offset, block.size_bytes, block.data)
                if len(own) < len(reply.blocks):  # the partitions of other VMs follow
                    call.cancel()
                    break
        except grpc.aio.AioRpcError as failure:
            self.refusals.handle(memory, "read", request.epoch, failure)
            return False
        except FusionError as damage:
            log.error("ledger is damaged", vm=vm_id(copy.vm), array=array, reason=str(damage))
            return False
        memory.complete = True
        return True
