"""Memory that a process shares with its children. It has no file that could be left behind."""

from __future__ import annotations

import mmap
import os
import sys
import tempfile
import weakref


class SharedMemory:
    """``size_bytes`` of zeros.

    A copy of this process shares them by itself. A new process shares them if it inherits the
    ``descriptors``, and then unpickles this object.
    """

    def __init__(self, size_bytes: int, key: int | None = None) -> None:
        """Only unpickling gives a ``key``: the descriptor, or on Windows a part of the name."""
        if sys.platform == "win32":
            self._key = int.from_bytes(os.urandom(8)) if key is None else key
            self.descriptors: tuple[int, ...] = ()
            self.bytes = mmap.mmap(-1, size_bytes, f"fusion-memory-{self._key}")
        else:
            self._key = _nameless_file(size_bytes) if key is None else key
            self.descriptors: tuple[int, ...] = (self._key,)
            self.bytes = mmap.mmap(self._key, size_bytes)
            weakref.finalize(self, os.close, self._key)

    def __reduce__(self) -> tuple[type[SharedMemory], tuple[int, int]]:
        return SharedMemory, (len(self.bytes), self._key)


def _nameless_file(size_bytes: int) -> int:
    """Return the descriptor of a new file, which on Linux needs no room on any disk."""
    if sys.platform == "linux" and hasattr(os, "memfd_create"):  # some builds of Python lack it
        descriptor = os.memfd_create("fusion")
    else:
        descriptor, name = tempfile.mkstemp(prefix="fusion-")
        os.unlink(name)  # noqa: PTH108 - it is no path
    os.write(descriptor, bytes(size_bytes))
    return descriptor
