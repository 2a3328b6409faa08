"""Consequences for a guest when a storage array refuses to read or write its ledger.

The *ledger* is the small application in each guest that stores the entries of clients on a volume;
a ``LedgerMemory`` is its state in the guest's memory. A *copy* is the instance of a VM on one host.
Each read and write carries the copy's *epoch*, a number that rises whenever the VM is given to a
host. The array refuses older epochs, so that only one copy can change the volume.

The gRPC status of the failed call decides what happens:

    status                meaning                           consequence
    FAILED_PRECONDITION   the copy has lost its volume      the copy is discarded as stale
    PERMISSION_DENIED     another VM has reserved the       an I/O error: the guest runs on, and
                          shared volume                     loses its unwritten entries
    RESOURCE_EXHAUSTED    the datastore is full             the VM is frozen until there is room
    any other             an outage, for example            none; the caller tries again
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

import grpc

from cluster.roles.agent.vms.ledgers.memories import LedgerMemories
from cluster.roles.agent.vms.ledgers.memory import LedgerMemory
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import NOT_FROZEN, FreezeCause, VmCopy
from cluster.rpc.errors import reason_of
from cluster.runtime.log import Logger
from fusion.vms.guest.ledger import Ledger
from fusion.vms.states import vm_id

log = Logger(__name__)


@dataclass(eq=False, kw_only=True)
class ArrayRefusals:
    """Turns a failed read or write into a discarded copy, an I/O error or a frozen VM."""

    copies: VmCopies
    memories: LedgerMemories

    def handle(
        self,
        memory: LedgerMemory,
        operation: Literal["read", "write"],
        sent_epoch: int,
        failure: grpc.aio.AioRpcError,
    ) -> bool:
        """Apply the consequence of ``failure``.

        Return True if a write needs no retry after a pause: it was dropped, or waits for room.
        """
        copy, volume = memory.copy, memory.volume
        match failure.code():
            case grpc.StatusCode.FAILED_PRECONDITION:
                if _shows_stale_copy(memory, sent_epoch):
                    reason = reason_of(failure)
                    why = f"storage {volume.array} refused its {operation} request: {reason}"
                    self.copies.discard([copy], why)
                return False
            case grpc.StatusCode.PERMISSION_DENIED:
                self._drop_unwritten(memory, f"reservation conflict: {reason_of(failure)}")
                return True
            case grpc.StatusCode.RESOURCE_EXHAUSTED:
                memory.full = True
                why = f"datastore {volume.datastore} on storage {volume.array} is full"
                self.copies.freeze([copy], FreezeCause.SPACE, lambda _: why)
                return True
            case code:
                if code is not memory.logged:  # once for each outage
                    log.warning(
                        f"{operation} failed", vm=vm_id(copy.vm), array=volume.array, code=code.name
                    )
                memory.logged = code
                return False

    def _drop_unwritten(self, memory: LedgerMemory, error: str) -> None:
        """Give a guest an I/O error. It runs on, and reads the volume again for its next client."""
        copy = memory.copy
        log.warning("I/O error", vm=vm_id(copy.vm), volume=memory.index, reason=error)
        memory.io_error = error
        memory.full = False
        # The empty ledger keeps the offset, so that it stays above writes that are still under way.
        memory.ledger = Ledger(memory.ledger.volume_bytes, memory.ledger.next_offset)
        memory.end()
        self.memories.wake_writers([memory])  # its writer then ends
        self.unfreeze_unless_full(copy)

    def unfreeze_unless_full(self, copy: VmCopy) -> None:
        """End a freeze for lack of room, unless a volume or a write still waits for room."""
        if copy.full_arrays or copy.causes is NOT_FROZEN:
            return
        ledgers = self.memories.of_guest(copy.host, copy.vm)
        if not any(ledger.full for ledger in ledgers):
            why = "its datastore has free space"
            self.copies.unfreeze([copy], FreezeCause.SPACE, why)


def _shows_stale_copy(memory: LedgerMemory, sent_epoch: int) -> bool:
    """Return whether a call that the array has barred shows that the copy has lost its VM.

    It does not while a hand-over to another host is undecided, or if the copy has got a new epoch
    since the call. Nor does it if the detachment of the volume has overtaken the call.
    """
    copy = memory.copy
    has_new_epoch = copy.epoch != sent_epoch
    is_detached = memory.closing and memory.ended
    return not (copy.changes_owner or has_new_epoch or is_detached)
