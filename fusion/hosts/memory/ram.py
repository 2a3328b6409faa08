"""Memory of a guest whose pages are transferred: those written since the last time, at both ends.

No page is stored. A group of pages has a version, which rises by one at the first write after a
transfer. The bytes of its pages follow from group and version (``fusion.hosts.memory.content``).
"""

from __future__ import annotations

import copy
import hashlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from fusion.arrays import Codes, Floats, Ints
from fusion.base.repeatable import expm1
from fusion.errors import Refused
from fusion.hosts.memory.layout import layout
from fusion.settings.guest_memory import CONTENTS, PAGE_BYTES, Content, GuestMemory


@dataclass(frozen=True, slots=True)
class PageBatch:
    """Pages to be sent: columns of groups, with a number of ``pages`` of each at its
    ``version``.
    """

    group: Ints
    version: Ints
    pages: Ints
    content: Codes  # codes of ``fusion.settings.guest_memory.CONTENTS``

    @property
    def total_pages(self) -> int:
        return int(self.pages.sum())

    def split(self, pages_at_most: int) -> Iterator[PageBatch]:
        """Yield the batch in order in pieces of ``pages_at_most``, the last one smaller. Groups may
        be split.
        """
        end = np.cumsum(self.pages)
        start = end - self.pages
        for low in range(0, self.total_pages, pages_at_most):
            high = low + pages_at_most
            first = int(np.searchsorted(end, low, side="right"))
            last = int(np.searchsorted(start, high, side="left"))
            piece = slice(first, last)
            piece_start = np.maximum(start[piece], low)
            piece_end = np.minimum(end[piece], high)
            pages = piece_end - piece_start
            yield PageBatch(self.group[piece], self.version[piece], pages, self.content[piece])

    def after(self, pages: int) -> PageBatch:
        """Return the rest of the batch after its first ``pages``."""
        end = np.cumsum(self.pages)
        rows = slice(int(np.searchsorted(end, pages, side="right")), None)
        whole, beyond = self.pages[rows], end[rows] - pages
        left = np.minimum(whole, beyond)
        return PageBatch(self.group[rows], self.version[rows], left, self.content[rows])


class GuestRam:
    """Memory that a guest writes, from the first transfer of its pages on.

    The distinct pages written since they were taken follow ``WriteSet``. They are counted to the
    page, evenly over the groups of the set, and their number never falls. A fault that hogs memory
    writes all pages that are not zero, at random.
    """

    def __init__(self, memory: GuestMemory, memory_bytes: int) -> None:
        self._layout = layout(memory, memory_bytes)
        rates = [one.rate_bytes_s / PAGE_BYTES for one in memory.write_sets]
        self._full_pages_s: Floats = np.array(rates, dtype=np.float64)
        self._writes: Floats = np.zeros(len(rates))  # pages written since they were last taken
        self._hogged = 0.0  # the same for a fault, over all used pages
        self._version: Ints = np.ones(self.groups, dtype=np.int64)

    @property
    def groups(self) -> int:
        return len(self._layout.pages)

    @property
    def pages(self) -> Ints:
        """Number of pages of each group."""
        return self._layout.pages

    @property
    def content(self) -> Codes:
        """Content of each group: codes of ``fusion.settings.guest_memory.CONTENTS``."""
        return self._layout.content

    @property
    def dirty_pages(self) -> int:
        """Number of distinct pages written since they were last taken."""
        return int(self._dirty().sum() if self._hogged else self._distinct().sum())

    def write(self, seconds: float, pace: float, hog_bytes_s: float = 0.0) -> None:
        """Let the guest write for ``seconds``, at ``pace`` (0 to 1) times its full rates, and
        ``hog_bytes_s`` over all used pages.
        """
        self._writes += self._full_pages_s * (pace * seconds)
        self._hogged += hog_bytes_s / PAGE_BYTES * seconds

    def resized(self, memory: GuestMemory, memory_bytes: int) -> GuestRam:
        """Return memory of another size, all of whose pages are newer than those of this one."""
        ram = GuestRam(memory, memory_bytes)
        ram._version[:] = int(self._version.max()) + 2  # those that were written count as newer
        return ram

    def renew(self) -> None:
        """Replace the content of all pages, as a boot does."""
        self._version += 1
        self._writes[:] = self._hogged = 0.0

    def left(self) -> PageBatch:
        """Return the pages written since they were last taken, without taking them."""
        dirty = self._dirty()
        group = np.flatnonzero(dirty)
        return PageBatch(group, self._version[group] + 1, dirty[group], self.content[group])

    def take(self) -> PageBatch:
        """Return the pages written since they were last taken, and start counting again."""
        taken = self.left()
        self._version[taken.group] = taken.version
        self._writes[:] = self._hogged = 0.0
        return taken

    def take_all(self) -> PageBatch:
        """Return all pages, written or not, and start counting again."""
        self.take()
        group = np.arange(self.groups)
        return PageBatch(group, self._version.copy(), self.pages, self.content)

    def written_again(self, part: PageBatch) -> Ints:
        """Return the number of pages of each row of ``part``, taken last, that were written again.

        It is the expected number for random writes: the share of the group that was written, and
        all pages of a group that was written completely.
        """
        group = part.group
        pages = self.pages[group]
        again: Ints = (part.pages * self._dirty()[group] + pages // 2) // pages
        return again

    def without_hot(self, part: PageBatch) -> PageBatch:
        """Return ``part``, taken last, without pages that were written again: they are taken the
        next time anyway.
        """
        pages = part.pages - self.written_again(part)
        kept = np.flatnonzero(pages)
        return PageBatch(part.group[kept], part.version[kept], pages[kept], part.content[kept])

    def digest(self) -> bytes:
        """Return a hash of 32 bytes of the present versions of all groups."""
        return _digest(self._version + (self._dirty() > 0))

    def copy(self) -> GuestRam:
        """Return an independent copy."""
        other = copy.copy(self)
        other._writes = self._writes.copy()
        other._version = self._version.copy()
        return other

    def _distinct(self) -> Ints:
        """Return the number of distinct pages of each write set written since they were taken."""
        shares = self._layout.written_shares(self._writes)
        return np.rint(self._layout.set_pages * shares).astype(np.int64)

    def _dirty(self) -> Ints:
        """Return the number of pages of each group written since they were taken."""
        dirty = np.zeros(self.groups, dtype=np.int64)
        for groups, distinct in zip(self._layout.sets, self._distinct().tolist(), strict=True):
            if distinct:
                dirty[groups] = distinct // len(groups)
                dirty[groups[: distinct % len(groups)]] += 1
        if self._hogged:
            self._hog(dirty)
        return dirty

    def _hog(self, dirty: Ints) -> None:
        """Add to ``dirty`` the other pages that a fault has written.

        Each group is rounded at its own threshold, so that its number never falls.
        """
        used = np.flatnonzero(self.content != CONTENTS.index(Content.ZERO))
        pages = self.pages[used]
        share = -expm1(-self._hogged / max(float(pages.sum()), 1.0))
        place = (np.arange(len(used)) + 0.5) / max(len(used), 1)
        dirty[used] += np.floor((pages - dirty[used]) * share + place).astype(np.int64)


#: Integers, as a message has them or as an array.
type Column = Sequence[int] | Ints


class ReceivedRam:
    """Copy of a guest's memory that a destination builds, with this number of ``groups``."""

    def __init__(self, groups: int) -> None:
        self._version: Ints = np.zeros(groups, dtype=np.int64)  # 0: not received yet
        self._missing = groups
        self.pages = 0  # number of received pages, with repetitions

    @property
    def complete(self) -> bool:
        """True if pages of every group were received."""
        return self._missing == 0

    def take_in(self, group: Column, version: Column, pages: Column) -> None:
        """Record received pages. Raises ``Refused`` if they cannot belong to this memory, or are
        older than those already received.
        """
        group, version, pages = (
            np.asarray(column, dtype=np.int64) for column in (group, version, pages)
        )
        if not len(group) == len(version) == len(pages):
            raise Refused("received pages have columns of different lengths")
        if not len(group):
            return
        unknown = group[(group < 0) | (group >= len(self._version))]
        if len(unknown):
            raise Refused(
                f"received pages for group {unknown[0]}, but there are only {len(self._version)} "
                "groups"
            )
        if version.min() < 1 or pages.min() < 1:
            raise Refused("received pages without a version, or a group without pages")
        known = self._version[group]
        older = np.flatnonzero(version < known)
        if len(older):
            row = older[0]
            raise Refused(
                f"received version {version[row]} of page group {group[row]} after version "
                f"{known[row]}"
            )
        np.maximum.at(self._version, group, version)
        self._missing = int(np.count_nonzero(self._version == 0))
        self.pages += int(pages.sum())

    def copy(self) -> ReceivedRam:
        """Return an independent copy."""
        other = copy.copy(self)
        other._version = self._version.copy()
        return other

    def resumed(self, memory: GuestMemory, memory_bytes: int) -> GuestRam:
        """Return the complete memory for the guest that continues with it."""
        ram = GuestRam(memory, memory_bytes)
        ram._version = self._version.copy()
        return ram

    def digest(self) -> bytes:
        """Return a hash of 32 bytes of the versions of all groups, comparable to
        ``GuestRam.digest``.
        """
        return _digest(self._version)


def _digest(version: Ints) -> bytes:
    return hashlib.blake2b(version.astype("<u4").tobytes(), digest_size=32).digest()
