"""Ports and bulk flows as they are configured, and what processes and hosts tell each other."""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import NamedTuple

from fusion.arrays import Floats, Ints
from fusion.networks.shaping.packet_cost import BUFFER_BYTES, PACKET_BYTES, SWITCHING, Work
from fusion.networks.shaping.settings import UNSHAPED, PortShaping
from fusion.settings.vnics import VnicKind

#: Number of all ports of other processes.
ELSEWHERE = -1


class Copies(NamedTuple):
    """Copies of the traffic of a port in one direction: the work for them, and the number of those
    that leave the host over its uplink.
    """

    work: Work = Work()
    leaving: float = 0.0


NO_COPIES = Copies()


@dataclass(frozen=True, slots=True)
class Port:
    """Port on a host: of a VM, or of the host itself, such as that for migrations.

    ``uplink`` is the row of the uplink that it uses, 0 for none. ``work`` is what Dom0 does for its
    traffic, on at most as many cores as it has ``queues``. ``sent_copies`` and ``received_copies``
    are those of mirrors.
    """

    host_row: int
    shaping: PortShaping = UNSHAPED
    work: Work = SWITCHING[VnicKind.VIRTIO]
    queues: int = 1
    uplink: int = 0
    sent_copies: Copies = NO_COPIES
    received_copies: Copies = NO_COPIES


class PortState(NamedTuple):
    """State that a port takes to another host: tokens of its buckets, and bits so far."""

    sent_tokens: float = math.inf  # full buckets
    received_tokens: float = math.inf
    sent_bits: float = 0.0
    received_bits: float = 0.0


NEW = PortState()


@dataclass(frozen=True, slots=True)
class Flow:
    """Bulk flow between two ports, of which one can be ``ELSEWHERE``."""

    source: int
    destination: int
    most_bps: float = math.inf  # that the guests can handle
    size_bits: float = math.inf
    ends: bool = True  # after its size; otherwise it only counts no more
    packet_bytes: float = PACKET_BYTES
    buffer_bytes: float = BUFFER_BYTES


class Offers(NamedTuple):
    """Message of one end of flows to the other ``[N]``: numbers of the flows, the highest rates
    that it allows, and how they are served. The last two count if they come from the source.
    """

    number: Ints
    most_bps: Floats
    priority: Ints
    weight: Floats
