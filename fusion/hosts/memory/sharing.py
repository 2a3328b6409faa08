"""Pages that linked clones on one host share, since none of them has written these yet.

Clones that went on from one memory snapshot begin with the same pages. A host keeps such a page
once, for all that have not written it, and another one for each clone that has. A page counts as
written once its guest has written to it, whatever its content is then.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from fusion.arrays import Ints
from fusion.base.repeatable import exp
from fusion.hosts.memory.layout import layout
from fusion.settings.guest_memory import CONTENTS, PAGE_BYTES, Content, GuestMemory


@dataclass(frozen=True, slots=True)
class MemoryOrigin:
    """Memory snapshot from which a guest went on, and what the guest has written since.

    A guest writes to all of its write sets at one pace, so their writes follow from one time.
    """

    vm: int  # number of the VM with the snapshot
    snapshot: int
    writing_s: float = 0.0  # time for which it has written, converted to its full rates
    hogged_bytes: float = 0.0  # written by a fault, over all used pages


@dataclass(frozen=True, slots=True)
class LinkedMemory:
    """Memory of a linked clone as of ``at_s``, with how its guest writes from then on."""

    origin: MemoryOrigin
    memory: GuestMemory
    memory_bytes: int
    cpu_mhz: float
    at_s: float
    used_mhz_s: float  # processor time of the guest at ``at_s``
    hog_bytes_s: float
    writes: bool  # False while it is paused

    def origin_at(self, now_s: float, used_mhz_s: float) -> MemoryOrigin:
        """Return the origin at ``now_s``, when the guest has used ``used_mhz_s``."""
        origin, lasting_s = self.origin, now_s - self.at_s
        if lasting_s <= 0 or not self.writes:
            return origin
        busy = (used_mhz_s - self.used_mhz_s) / lasting_s / self.cpu_mhz
        pace = self.memory.pace(min(max(busy, 0.0), 1.0))
        return MemoryOrigin(
            origin.vm,
            origin.snapshot,
            origin.writing_s + pace * lasting_s,
            origin.hogged_bytes + self.hog_bytes_s * lasting_s,
        )


class Shared(NamedTuple):
    """Frames that clones use together, and the pages that each of them shares with others."""

    frames: int
    pages: Ints


def written_pages(
    memory: GuestMemory, memory_bytes: int, origins: Sequence[MemoryOrigin]
) -> tuple[Ints, Ints]:
    """Return the sizes of the parts of a memory ``[P]``, and what each clone has written of them
    ``[N, P]``, in pages.

    The parts are the write sets, the other used pages, and the zero pages. For the writes within
    a part, see ``fusion.hosts.memory.ram.GuestRam``.
    """
    there = layout(memory, memory_bytes)
    used = int(there.pages[there.content != CONTENTS.index(Content.ZERO)].sum())
    sets = there.set_pages.astype(np.int64)
    parts = np.array([*sets, used - sets.sum(), there.pages.sum() - used], dtype=np.int64)
    rates = np.array([one.rate_bytes_s / PAGE_BYTES for one in memory.write_sets])
    writing_s = np.array([one.writing_s for one in origins])[:, np.newaxis]
    hogged = np.array([one.hogged_bytes / PAGE_BYTES for one in origins])[:, np.newaxis]
    intact = exp(-hogged / max(used, 1)).repeat(len(parts), axis=1)
    intact[:, : len(sets)] *= 1.0 - there.written_shares(writing_s * rates)
    intact[:, -1] = 1.0  # nobody writes to zero pages
    return parts, np.rint(parts * (1.0 - intact)).astype(np.int64)


def frames_saved(
    clones: Iterable[tuple[int, LinkedMemory, MemoryOrigin]],
) -> Iterator[tuple[int, int]]:
    """Yield the frames that clones of one snapshot save on a host, apart from those of zero pages.

    ``clones`` have the row of their host, and their origin at this instant.
    """
    groups: dict[tuple[int, int, int, GuestMemory, int], list[MemoryOrigin]] = {}
    for host_row, linked, origin in clones:
        image = host_row, origin.vm, origin.snapshot, linked.memory, linked.memory_bytes
        groups.setdefault(image, []).append(origin)
    for (host_row, _, _, memory, memory_bytes), origins in groups.items():
        parts, written = written_pages(memory, memory_bytes, origins)
        parts, written = parts[:-1], written[:, :-1]  # the last part has the zero pages
        yield host_row, int(parts.sum()) * len(origins) - share(parts, written).frames


def share(parts: Ints, written: Ints) -> Shared:
    """Return what clones share that have written these pages; see ``written_pages``.

    They write independently, so a page that all have written is as probable as the product of their
    shares. The image needs no frame for it.
    """
    gone = written / np.maximum(parts, 1)
    none = np.ones((1, len(parts)))
    before = np.cumprod(np.concatenate((none, gone[:-1])), axis=0)
    after = np.cumprod(np.concatenate((none, gone[:0:-1])), axis=0)[::-1]
    pages = np.rint((parts - written) * (1.0 - before * after)).astype(np.int64).sum(axis=1)
    unused = np.rint(parts * gone.prod(axis=0)).astype(np.int64)
    return Shared(int((parts - unused).sum() + written.sum()), pages)
