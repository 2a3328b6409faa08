"""Threads that work within a user's program, as those of the library do.

A command owns its process: it may replace clocks, stop the garbage collector, and take signals or
standard output. All threads share these, so embedded code leaves them alone.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager


class _Thread(threading.local):
    is_embedded = False


_THREAD = _Thread()


def is_embedded() -> bool:
    """Return whether this thread must change nothing that belongs to the whole process."""
    return _THREAD.is_embedded


@contextmanager
def embedded(wanted: bool = True) -> Iterator[None]:
    """Mark this thread as embedded within the block."""
    before, _THREAD.is_embedded = _THREAD.is_embedded, wanted
    try:
        yield
    finally:
        _THREAD.is_embedded = before
