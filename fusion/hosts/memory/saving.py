"""Memory of one instant, which is stored while its guest goes on (white paper 3.6.4).

There are two flows. One stores the memory in sequence. The other copies each page that the guest is
about to overwrite, unless it is stored already. Every page is stored once.
"""

from __future__ import annotations

import numpy as np

from fusion.arrays import Ints
from fusion.hosts.memory.ram import PageBatch

#: Time for which a virtual processor waits when it writes to a page that has to be saved first: an
#: exit to the hypervisor, the copy of 4 KiB, and the return. Nominal.
FAULT_S = 10e-6
#: Time of a processor of Dom0 for the same page. Nominal.
COPY_S = 5e-6


class SavedMemory:
    """Pages of one instant that are yet to be stored, in numbers for each group.

    Guests write at random places of a group. So of the pages that they write for the first time,
    the share that is not stored yet has to be saved first.
    """

    def __init__(self, memory: PageBatch) -> None:
        """``memory`` has all pages of the guest, with one row for each group."""
        self._memory = memory
        self._left = memory.pages.copy()  # neither stored nor saved
        self._saved = np.zeros_like(memory.pages)  # saved first, and not stored yet
        self._written = np.zeros_like(memory.pages)  # by the guest, since the instant
        self.saved_first = 0  # number of pages so far

    @property
    def left(self) -> int:
        """Number of pages that are not stored yet."""
        return int(self._left.sum() + self._saved.sum())

    def save(self, written: PageBatch) -> int:
        """Save pages that the guest overwrites; return how many.

        ``written`` has the distinct pages that it has written since the instant.
        """
        now = self._written.copy()
        now[written.group] = np.maximum(now[written.group], written.pages)
        intact = np.maximum(self._memory.pages - self._written, 1)
        saved = np.rint((now - self._written) * (self._left / intact)).astype(np.int64)
        self._written = now
        self._left -= saved
        self._saved += saved
        pages = int(saved.sum())
        self.saved_first += pages
        return pages

    def take(self, pages_at_most: int) -> PageBatch:
        """Return the next pages to store: those that were saved first, then others in sequence."""
        saved = _first(self._saved, pages_at_most)
        others = _first(self._left, pages_at_most - int(saved.sum()))
        self._saved -= saved
        self._left -= others
        pages = saved + others
        group = np.flatnonzero(pages)
        memory = self._memory
        return PageBatch(group, memory.version[group], pages[group], memory.content[group])


def _first(pages: Ints, at_most: int) -> Ints:
    """Return the first ``at_most`` of ``pages``, as numbers for each group."""
    return np.diff(np.minimum(np.cumsum(pages), at_most), prepend=0)
