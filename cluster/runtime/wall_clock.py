"""The wall clock, for the edges that run within a user's program.

Tests replace the usual functions of ``time`` with mocks or freezegun. These are not affected.
"""

from __future__ import annotations

import time
from time import clock_gettime, sleep  # noqa: TID251

__all__ = ["monotonic", "sleep", "unix"]

#: The clock of ``time.monotonic``, on macOS and on Linux. Processes compare its instants.
_MONOTONIC = getattr(time, "CLOCK_UPTIME_RAW", time.CLOCK_MONOTONIC)


def monotonic() -> float:
    return clock_gettime(_MONOTONIC)


def unix() -> float:
    """Return the seconds since 1970."""
    return clock_gettime(time.CLOCK_REALTIME)
