"""Calls whose messages stand for bulk data, and so stall on a link with an MTU mismatch.

Their real sizes say nothing, because most data is only accounted for.
"""

from __future__ import annotations

import math

import grpc


def _methods(*names: str) -> frozenset[str]:
    return frozenset(f"/fusion.v1.{name}" for name in names)


LARGE_REQUESTS = _methods(
    *("Migration/Receive", "Standby/Follow", "StorageArray/Write", "StorageArray/WriteTogether"),
    *("Images/WriteMemory", "ArrayMoves/WriteMoved", "Replica/AddPart"),
)
LARGE_RESPONSES = _methods(
    "StorageArray/Read", "Images/ReadMemory", "ArrayMoves/ReadTracked", "Flows/WatchOffers"
)


def drops_large(channel: grpc.aio.Channel) -> bool:
    """Return whether a link of ``channel`` drops large packets, for I/O that is only modelled."""
    return getattr(channel, "drops_large", False)


def lossy_bps(channel: grpc.aio.Channel) -> float:
    """Return the rate that packet loss leaves to bulk data sent over ``channel``, or infinity."""
    return getattr(channel, "lossy_bps", math.inf)
