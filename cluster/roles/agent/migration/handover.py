"""Hand-over of a VM: the state of its guest beside memory, and the decision of its home array."""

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

#: Counters as stored images have them. In place of the time that a boot still takes, a guest that
#: hangs or has crashed has the negative number of its fault.
_COUNTERS = struct.Struct("<5d")


@dataclass(frozen=True, slots=True)
class GuestState:
    """Counters of a VM, and the ledger in its guest's memory as ``LedgerTransfer`` packs it."""

    counters: VmCounters
    ledger: bytes

    def packed(self) -> bytes:
        """Return the state as bytes, for ``unpacked``."""
        *numbers, booting_s, fault = astuple(self.counters)
        return _COUNTERS.pack(*numbers, -fault if fault else booting_s) + self.ledger

    @staticmethod
    def unpacked(data: bytes) -> GuestState:
        """Return the state in ``data``. Raises ``InvalidInput`` if it is too short."""
        if len(data) < _COUNTERS.size:
            raise InvalidInput(f"invalid guest state ({len(data)} bytes)")
        used_mhz_s, ready_s, added_load, hog_bytes_s, last = _COUNTERS.unpack_from(data)
        counters = VmCounters(
            used_mhz_s,
            ready_s,
            added_load,
            hog_bytes_s,
            booting_s=max(last, 0.0),
            fault=int(max(-last, 0.0)),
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
    """Return the origin of the memory of a guest that arrives, if it has one."""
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
    """Return the decision of array ``home`` on ``request``, and the time of the answered call.

    A call without an answer may have been granted, and is granted again when repeated. So the
    caller repeats it until there is an answer, each time for ``time_limit_s``.
    """
    while True:
        sent_s = clock.now()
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
            return reply, sent_s
