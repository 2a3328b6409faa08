"""Clocks of this machine, in a form that mocks and freezegun do not replace.

These tools replace the functions of ``time`` in all modules, but not within a ``partial``.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from functools import partial

#: Seconds on a clock that never goes back, and that all processes of this machine share.
monotonic: Callable[[], float]

#: Seconds since 1970.
unix: Callable[[], float]

if sys.platform == "win32":
    monotonic = partial(time.monotonic)
    unix = partial(time.time)
else:
    # This is the clock of ``time.monotonic``, on macOS and on Linux.
    _MONOTONIC = getattr(time, "CLOCK_UPTIME_RAW", time.CLOCK_MONOTONIC)
    monotonic = partial(time.clock_gettime, _MONOTONIC)
    unix = partial(time.clock_gettime, time.CLOCK_REALTIME)

sleep: Callable[[float], None] = partial(time.sleep)
