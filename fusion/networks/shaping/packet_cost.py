"""Processor time of Dom0 for switching packets (white paper 3.5.1, 3.5.2, 3.5.4 and 3.5.5).

Packets move in buffers. Where a card or a guest can cut a buffer into packets, it holds up to
64 KiB. Otherwise each packet is a buffer by itself. All work consists of two steps:

- a *hand-over* of a buffer to the next queue. It takes the same time whatever the length of the
  buffer, and a little more for each packet in it;
- a *copy* of the data, whose time is proportional to its length.

``Work`` counts these steps, ``CoreSpeed`` has their times on a machine. So the loss by a mirror
follows from the steps that it adds, and needs no parameter of its own.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.settings.vnics import VnicKind

#: Largest buffer, and the data in a packet of usual length.
BUFFER_BYTES, PACKET_BYTES = 65_536, 1_448


@dataclass(frozen=True, slots=True)
class CoreSpeed:
    """Times of one core, the same for all kinds of ports: one set of values per machine.

    The default is a server of about 2021.
    """

    hand_over_ns: float = 730.0
    packet_ns: float = 2.0  # of a hand-over, for each packet in the buffer
    copy_ns: float = 0.195  # per byte
    both_ways: float = 1.18  # factor where a core serves both directions of a queue equally


@dataclass(frozen=True, slots=True)
class Work:
    """Steps for traffic on one host. Values can be arrays, with one element per port or flow.

    ``buffers`` are hand-overs of buffers as large as the traffic allows, ``packets`` are those of
    single packets, and ``copies`` is the number of times that all data is copied.
    """

    buffers: float | Floats = 0.0
    packets: float | Floats = 0.0
    copies: float | Floats = 0.0

    def of(self, row: Ints) -> Work:
        """Return the work in ``row`` of arrays."""
        return Work(*(np.asarray(each)[row] for each in (self.buffers, self.packets, self.copies)))

    def __add__(self, other: Work) -> Work:
        return Work(
            self.buffers + other.buffers, self.packets + other.packets, self.copies + other.copies
        )


#: Between a port and the rest of the network, by the kind of the VM's network card. The switch
#: takes each buffer from one queue, and puts a copy into the other. VMDq sorts packets in the
#: physical card, which writes them to the guest's memory. With SR-IOV the guest has a function of
#: the card to itself. A card with several queues (VNI) needs the same work, on as many cores. An
#: emulated card passes on packets one by one: a split driver is up to three times as fast (Proxmox
#: VE, administration guide, 10.1).
SWITCHING: Mapping[VnicKind, Work] = {
    VnicKind.VIRTIO: Work(buffers=2, copies=1),
    VnicKind.VMDQ: Work(buffers=1),
    VnicKind.SR_IOV: Work(),
    VnicKind.EMULATED: Work(buffers=1, packets=1, copies=1),
}

#: Mirrored copy that leaves the host, or that nobody reads: the data is shared with the original.
MIRROR = Work(buffers=1)

#: Reader of a mirrored copy on the same host. It gets a copy of the data, and copies that to store
#: it.
READER = Work(copies=2)


def packets_per_s(
    work: Work,
    speed: CoreSpeed,
    *,
    packet_bytes: float | Floats = PACKET_BYTES,
    buffer_bytes: float | Floats = BUFFER_BYTES,
    against: float | Floats = 0.0,
) -> Floats:
    """Return the packets per second for which one core does ``work``; infinite if there is none.

    ``buffer_bytes`` is the size of the buffers that arrive: that of a packet for small messages.
    ``against`` is the traffic of the weaker direction relative to the stronger one, from 0 to 1,
    where the same core serves both directions of a queue.
    """
    fitting = np.divide(buffer_bytes, packet_bytes)
    together = np.maximum(fitting, 1.0)
    taken_ns: Floats = np.asarray(
        work.buffers * (speed.hand_over_ns / together + speed.packet_ns)
        + work.packets * (speed.hand_over_ns + speed.packet_ns)
        + work.copies * speed.copy_ns * packet_bytes
    ) * (1.0 + (speed.both_ways - 1.0) * np.asarray(against))
    packets = np.full(taken_ns.shape, math.inf)
    np.divide(1e9, taken_ns, out=packets, where=taken_ns > 0)
    return packets


def cores_per_bps(packets_per_core_s: Floats, packet_bytes: float | Floats) -> Floats:
    """Return the cores that traffic needs for each bit per second, given ``packets_per_s``."""
    return 1.0 / (8.0 * packets_per_core_s * packet_bytes)
