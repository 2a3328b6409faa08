"""Errors about a single process: it has either ended, or its state is unknown.

psutil raises more than its own errors, such as ``SystemError`` and ``RuntimeError`` on macOS. So
every call about one process goes through ``asking_about``.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager


class UnknownProcessError(OSError):
    """The system gave no answer about a process, which may still be running."""


@contextmanager
def asking_about(pid: int) -> Iterator[None]:
    """Turn any error of the block into one of two kinds of ``OSError``.

    It is ``ProcessLookupError`` only if the system says that the process has ended, and otherwise
    ``UnknownProcessError``.
    """
    import psutil

    try:
        yield
    except (psutil.NoSuchProcess, ProcessLookupError) as error:
        raise ProcessLookupError(f"process {pid} has exited") from error
    except Exception as error:
        raise UnknownProcessError(f"process {pid} cannot be inspected ({error!r})") from error
