"""The effect of lost packets on a connection, in both worlds.

TCP retransmits a lost packet, and waits twice as long after each attempt. So any loss delays
messages, and a call fails only if that exceeds its time limit, or its connection is closed.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from itertools import accumulate, repeat
from operator import mul

#: Time until TCP first repeats a packet, which is the least retransmission timeout of Linux.
FIRST_TIMEOUT_S = 0.2

#: A connection whose peer is silent for this long is closed.
KEEPALIVE_S = 15.0

#: The delay of a message that never arrives.
NEVER_S = math.inf

#: Round trip within a datacenter, without a fault.
ROUND_TRIP_S = 0.0005

#: Payload of a TCP segment on Ethernet.
_SEGMENT_BITS = 8 * 1460


def draw_loss_delay_s(loss: float, happens: Callable[[float], bool]) -> float:
    """Return by how much the combined ``loss`` of a link delays one message, or ``NEVER_S``.

    ``happens`` draws whether an event of a given probability takes place.
    """
    delay_s = 0.0
    while happens(loss):
        delay_s = 2 * delay_s + FIRST_TIMEOUT_S
        if delay_s > KEEPALIVE_S:
            return NEVER_S
    return delay_s


def worst_loss_delay_s(loss: float, share: float) -> float:
    """Return the delay that ``share`` of all messages reach or exceed."""
    chances = accumulate(repeat(loss), mul)  # of one loss, of two in a row, and so on
    return draw_loss_delay_s(loss, lambda _: next(chances) >= share)


def tcp_rate_bps(loss: float, round_trip_s: float) -> float:
    """Return the rate that ``loss`` leaves to one connection, by the formula of Mathis."""
    if not (loss and round_trip_s):
        return math.inf
    return _SEGMENT_BITS / round_trip_s * math.sqrt(1.5 / loss)
