"""Hand-over of a VM to another host: the state that goes with it, and the call that commits it.

A VM must never run on two hosts, even if they can't reach each other or the VRM. So storage decides
who owns it: its *home array*, the one with its first volume, keeps its *epoch*, a number that rises
with each change of owner. A hand-over asks that array to change the epoch, which it does only if
the old one is still current. Migration, hibernation and fault tolerance all use it.

After the memory pages, the source sends one last message, ``Final``. This module converts two of
its parts: the ``GuestState``, and the ``MemoryOrigin``. Only a guest that was started from a memory
snapshot has an origin. It names that snapshot and says how much the guest has written since: for
how long at its usual rates (``writing_s``), and how much more due to a fault (``hogged_bytes``).
"""

from __future__ import annotations

import struct
from dataclasses import astuple, dataclass

import grpc

from cluster.roles.agent.host.array_client import ArrayStubs
from cluster.rpc.v1 import migration_pb2, storage_pb2
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from fusion.errors import InvalidInput
from fusion.fleet.vm_counters import VmCounters
from fusion.hosts.memory.sharing import MemoryOrigin
from fusion.vms.states import vm_id

log = Logger(__name__)

#: The pause before the array is called again, as a share of the time limit of a call.
RETRY_GAP = 0.125

#: Packed counters. Snapshots and hibernated VMs are stored in this layout, so it can't grow. Its
#: last number therefore has two uses: the boot time left or, if negative, a guest fault's code.
_COUNTERS = struct.Struct("<5d")


@dataclass(frozen=True, slots=True)
class GuestState:
    """State that moves with a guest, besides its memory pages."""

    counters: VmCounters
    #: The guest's application, to which clients append entries; packed by ``LedgerTransfer``.
    ledger: bytes

    def packed(self) -> bytes:
        """Return the state as bytes, for ``unpacked``."""
        *others, booting_s, fault = astuple(self.counters)
        boot_or_fault = -fault if fault else booting_s
        return _COUNTERS.pack(*others, boot_or_fault) + self.ledger

    @staticmethod
    def unpacked(data: bytes) -> GuestState:
        """Return the state in ``data``. Raises ``InvalidInput`` if it is too short."""
        if len(data) < _COUNTERS.size:
            raise InvalidInput(f"invalid guest state ({len(data)} bytes)")
        used_mhz_s, ready_s, added_load, hog_bytes_s, boot_or_fault = _COUNTERS.unpack_from(data)
        counters = VmCounters(
            used_mhz_s,
            ready_s,
            added_load,
            hog_bytes_s,
            booting_s=max(boot_or_fault, 0.0),
            fault=int(max(-boot_or_fault, 0.0)),
        )
        return GuestState(counters, data[_COUNTERS.size :])


def origin_to_message(origin: MemoryOrigin | None) -> migration_pb2.MemoryOrigin | None:
    """Return the origin of a guest's memory as a message, if it has one."""
    if origin is None:
        return None
    return migration_pb2.MemoryOrigin(
        vm_number=origin.vm,
        snapshot=origin.snapshot,
        writing_s=origin.writing_s,
        hogged_bytes=origin.hogged_bytes,
    )


def origin_of(final: migration_pb2.Final) -> MemoryOrigin | None:
    """Return the origin of an arriving guest's memory, if the source's last message has one."""
    if not final.HasField("memory_origin"):
        return None
    sent = final.memory_origin
    return MemoryOrigin(sent.vm_number, sent.snapshot, sent.writing_s, sent.hogged_bytes)


async def request_hand_over(
    arrays: ArrayStubs,
    home: str,
    request: storage_pb2.HandOverRequest,
    *,
    time_limit_s: float,
    clock: Clock,
) -> tuple[storage_pb2.HandOverReply, float]:
    """Return the decision of the array ``home``, and the instant when the answered call was sent.

    A granted hand-over comes with a lease: a time for which the new owner may run the VM. Counted
    from that instant, the lease never ends later on the host than on the array.

    An unanswered call may have been granted, and is granted again when repeated. So this repeats
    the call until the array answers, and waits up to ``time_limit_s`` each time.
    """
    while True:
        sent_at_s = clock.now()
        try:
            reply = await arrays[home].HandOver(request, timeout=time_limit_s)
        except grpc.aio.AioRpcError as failure:
            log.warning(
                "hand-over unanswered",
                vm=vm_id(request.vm_number),
                host=request.host,
                array=home,
                code=failure.code().name,
            )
            await clock.sleep(RETRY_GAP * time_limit_s)
        else:
            return reply, sent_at_s
