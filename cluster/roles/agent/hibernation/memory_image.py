"""Memory image of a VM: the messages of a migration, stored in parts on its home array."""

from __future__ import annotations

from google.protobuf.message import DecodeError

from cluster.roles.agent.migration.handover import GuestState, origin_of
from cluster.roles.agent.migration.pages import PageReader, PageWriter
from cluster.rpc.v1 import images_pb2
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.rpc.v1.network_pb2 import PortCounters, VmPorts
from fusion.errors import InvalidInput, Refused
from fusion.hosts.memory.ram import PageBatch, ReceivedRam
from fusion.hosts.memory.sharing import MemoryOrigin
from fusion.migration.page_cost import cost_of
from fusion.migration.wire import DEVICE_STATE_BYTES
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.settings.migration import Compression
from fusion.spec import VmSpec
from fusion.vms.states import vm_id

#: Memory in the first part; the size of the next ones follows from the speed of the array.
FIRST_BYTES = 4 << 20
#: Time that an array should take for a part, and the most memory in one.
PART_S = 0.5
MOST_BYTES = 1 << 30


def image_name(vm: int, image_epoch: int) -> str:
    """Return the name of an image, for digests of its memory."""
    return f"{vm_id(vm)}@{image_epoch}"


def size_bytes(memory: PageBatch) -> int:
    """Return the size of the image of a guest with all pages in ``memory``."""
    return cost_of(memory, Compression.NONE).wire_bytes + DEVICE_STATE_BYTES


def next_bytes(part_bytes: int, took_s: float) -> int:
    """Return the memory for the next part, after one that took ``took_s``."""
    share = PART_S / max(took_s, PART_S / 8)
    return min(max(int(part_bytes * share), PAGE_BYTES), MOST_BYTES)


def page_part(number: int, pages: PageBatch) -> images_pb2.MemoryPart:
    """Return a part with ``pages``; their content is that of their versions."""
    message, _, cost = PageWriter(0, Compression.NONE, sample=0.0).write(number, pages)
    data = pb.Outgoing(pages=message).SerializeToString()
    return images_pb2.MemoryPart(number=number, stored_bytes=cost.wire_bytes, data=data)


def last_part(number: int, final: pb.Final) -> images_pb2.MemoryPart:
    """Return the part with the rest of the guest's state."""
    data = pb.Outgoing(final=final).SerializeToString()
    return images_pb2.MemoryPart(number=number, stored_bytes=DEVICE_STATE_BYTES, data=data)


class MemoryImageReader:
    """Builds the memory of a VM with ``spec`` from the parts of its image, in their order."""

    def __init__(self, vm: int, spec: VmSpec) -> None:
        self._vm = vm
        self._reader = PageReader(0, spec.memory, spec.memory_bytes)
        self._pages = spec.memory_bytes // PAGE_BYTES
        self._final: pb.Final | None = None

    @property
    def complete(self) -> bool:
        """True once the last part was read."""
        return self._final is not None

    @property
    def ram(self) -> ReceivedRam:
        return self._reader.ram

    @property
    def memory_origin(self) -> MemoryOrigin | None:
        """Memory snapshot from which the guest went on, or which this image is."""
        return origin_of(self._final) if self._final is not None else None

    @property
    def faulty_for_s(self) -> float:
        """Age of a fault of the guest when it hibernated."""
        return self._final.faulty_for_s if self._final is not None else 0.0

    def read(self, part: images_pb2.MemoryPart) -> None:
        """Read the next part. Raises ``FusionError`` if it cannot belong to this VM."""
        try:
            message = pb.Outgoing.FromString(part.data)
        except DecodeError as damage:
            raise InvalidInput(f"part {part.number} of a memory image is damaged") from damage
        if message.HasField("final"):
            self._final = message.final
        else:
            self._reader.read(message.pages)

    def ports(self, present: VmPorts) -> VmPorts:
        """Return the ``present`` ports of the VM with the state that those in the image had.

        Counters and connections of another VM, from whose image this one was made, stay with that.
        Counters never fall, also if the image is that of an old snapshot.
        """
        if self._final is None or not present.ports:
            return present
        saved, ports = self._final.ports, VmPorts()
        if saved.ports and saved.ports[0].vm_number != self._vm:
            return present
        ports.CopyFrom(present)
        if saved.states:
            last = {state.vnic: state.counters for state in present.states}
            del ports.states[:]
            ports.states.extend(saved.states)
            for state in ports.states:
                counters = last.get(state.vnic)
                if counters is not None and _total(counters) > _total(state.counters):
                    state.counters.CopyFrom(counters)
        ports.traffic = saved.traffic or present.traffic
        return ports

    def guest(self) -> GuestState:
        """Return the guest's state. Raises ``Refused`` if its memory is not that of the image."""
        ram = self._reader.ram
        whole = ram.complete and ram.pages == self._pages  # each page is stored once
        if self._final is None or not whole or ram.digest() != self._final.memory_digest:
            raise Refused(f"the memory image of VM {vm_id(self._vm)} is incomplete")
        return GuestState.unpacked(self._final.guest)


def _total(counters: PortCounters) -> float:
    """Return a number that rises with every packet of a port."""
    packets = counters.sent_packets + counters.received_packets + counters.dropped_packets
    return packets + counters.sent_bytes + counters.received_bytes
