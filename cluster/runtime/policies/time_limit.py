"""Time limit for policies that are called in the process of a study or a simulation."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

#: Processor time for one decision. It does not depend on what else runs on the machine, and is so
#: long that only policies that hang exceed it.
PATIENCE_S = 60.0

#: Time after which a policy that has caught the error is interrupted again.
_AGAIN_S = 0.1


class Patience:
    """Patience with one policy. After a decision without end, it is not asked again."""

    def __init__(self) -> None:
        self._is_over = False

    @contextmanager
    def limited(self) -> Iterator[None]:
        """Raise ``TimeoutError`` in the block once it has used up its time.

        Python can be interrupted in its main thread only, and not within a function in C.
        """
        if self._is_over:
            _interrupt()
        if threading.current_thread() is not threading.main_thread():
            yield
            return
        before = signal.signal(signal.SIGVTALRM, _interrupt)
        signal.setitimer(signal.ITIMER_VIRTUAL, PATIENCE_S, _AGAIN_S)
        try:
            yield
        except TimeoutError:
            self._is_over = True
            raise
        finally:
            signal.setitimer(signal.ITIMER_VIRTUAL, 0)
            signal.signal(signal.SIGVTALRM, before)


def _interrupt(number: int = 0, frame: FrameType | None = None) -> None:
    raise TimeoutError(f"no decision after {PATIENCE_S:g} s of processor time")
