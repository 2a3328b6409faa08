"""Interruptions of the main thread after some processor time, for limits of work that never waits.

Unix has a timer for that. On Windows, one thread watches the processor time, and raises a signal
that nothing else uses.
"""

from __future__ import annotations

import _thread
import math
import os
import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from cluster.system import clocks

#: Wall time between two checks of the processor time on Windows.
_POLL_S = 0.05


@contextmanager
def ticking(first_s: float, then_s: float, tick: Callable[[], None]) -> Iterator[None]:
    """Call ``tick`` once the block has computed for ``first_s``, and then after each ``then_s``.

    Only the main thread can use this. An exception of ``tick`` is raised in the block.
    """
    before = signal.signal(_SIGNAL, lambda *_: tick())
    _set_timer(first_s, then_s)
    try:
        yield
    finally:
        _set_timer(0.0, 0.0)
        signal.signal(_SIGNAL, before or signal.SIG_DFL)  # None stands for one of faulthandler


if sys.platform == "win32":
    _SIGNAL = signal.SIGFPE

    class _Timer:
        """Imitation of ``setitimer``. Its thread starts with the first use, and then stays."""

        def __init__(self) -> None:
            self._due_s = math.inf
            self._interval_s = 0.0
            self._has_thread = False

        def set(self, first_s: float, then_s: float) -> None:
            self._interval_s = then_s
            self._due_s = os.times().user + first_s if first_s else math.inf
            if not self._has_thread:
                self._has_thread = True
                # A simulated world refuses the threads of ``threading``.
                _thread.start_new_thread(self._watch, ())

        def _watch(self) -> None:
            while True:
                clocks.sleep(_POLL_S)
                used_s = os.times().user
                if used_s >= self._due_s:
                    self._due_s += self._interval_s
                    _thread.interrupt_main(_SIGNAL)  # without a handler, this does nothing

    _set_timer = _Timer().set

else:
    _SIGNAL = signal.SIGVTALRM

    def _set_timer(first_s: float, then_s: float) -> None:
        signal.setitimer(signal.ITIMER_VIRTUAL, first_s, then_s)
