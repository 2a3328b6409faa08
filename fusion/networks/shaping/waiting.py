"""Waiting times of single packets behind bulk traffic.

Uplinks and the processors of Dom0 serve packets in the order of their priorities. For such a queue
the mean waiting time follows from the load (Cobham, "Priority assignment in waiting line problems",
1954)::

    load · service / ((1 - load before) · (1 - load through))

*before* are all priorities that are served first, and *through* includes the packet's own. Where
bulk traffic takes all that is left, it fills the buffer, and a packet waits for all of that.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.networks.shaping.division import Division, Ports
from fusion.networks.shaping.packet_cost import BUFFER_BYTES, SWITCHING, CoreSpeed, packets_per_s
from fusion.networks.shaping.settings import FIRST_PRIORITY
from fusion.settings.vnics import VnicKind

#: Packets that wait for an uplink at most: the usual length of the queue of a card in Linux.
UPLINK_BUFFER = 1_000

#: Bits of a packet of full size on the wire.
PACKET_BITS = 12_000.0

#: Buffers that wait for Dom0 at most: the usual length of a virtio queue.
DOM0_BUFFER = 256

#: Capacity that is free only because of rounding.
_ROUNDING = 1e-9


class Waits(NamedTuple):
    """Times that a packet waits at each port ``[P]``: for its uplink in each direction, and for
    Dom0.
    """

    sent_s: Floats
    received_s: Floats
    dom0_s: Floats


def port_waits(division: Division, uplink_bps: Floats, ports: Ports, speed: CoreSpeed) -> Waits:
    """Return the waiting times at all ports. Without an uplink, there is no wait for it."""
    rank = ports.priority - FIRST_PRIORITY
    with np.errstate(divide="ignore"):
        service_s = PACKET_BITS / uplink_bps
    capacity_bps = np.maximum(uplink_bps, 1.0)[:, None]

    def at_uplink(sent_bps: Floats) -> Floats:
        waits = waits_s(sent_bps / capacity_bps, service_s, UPLINK_BUFFER)
        waits[uplink_bps == 0] = 0.0
        return _of(waits, ports.uplink, rank)

    switched = float(packets_per_s(SWITCHING[VnicKind.VIRTIO], speed, packet_bytes=BUFFER_BYTES))
    with np.errstate(divide="ignore"):
        dom0 = waits_s(division.dom0_load, 1.0 / (switched * division.dom0_pace), DOM0_BUFFER)
    work = ports.sent_work.buffers + ports.sent_work.packets + ports.sent_work.copies
    return Waits(
        at_uplink(division.uplink_sent_bps),
        at_uplink(division.uplink_received_bps),
        np.where(work > 0, _of(dom0, ports.host, rank), 0.0),
    )


def _of(waits: Floats, server: Ints, rank: Ints) -> Floats:
    found: Floats = waits[server, rank]
    return found


def waits_s(load: Floats, service_s: Floats, buffer: int) -> Floats:
    """Return the waiting times at N servers, by priority ``[N, P]``; infinite if none is served.

    ``load`` ``[N, P]`` is the part of each server that each priority uses, ``service_s`` ``[N]``
    the time for one packet, and ``buffer`` the number of packets that can wait.
    """
    through = np.minimum(np.cumsum(load, axis=1), 1.0)
    left = 1.0 - through
    left[left < _ROUNDING] = 0.0
    left_before = np.column_stack((np.ones(len(load)), left[:, :-1]))
    service = service_s[:, None]
    with np.errstate(divide="ignore", invalid="ignore"):
        mean_s = through[:, -1:] * service / (left_before * left)
        longest_s = buffer * service / left_before
    wait_s: Floats = np.fmin(mean_s, longest_s)
    return wait_s
