"""The cost of sending a batch of pages, from their contents."""

from __future__ import annotations

import numpy as np

from fusion.hosts.memory.ram import PageBatch
from fusion.migration.packing import packed
from fusion.migration.wire import PAGE_HEADER_BYTES, ZERO_PAGE_BYTES, Cost
from fusion.settings.guest_memory import CONTENTS, PAGE_BYTES, Content
from fusion.settings.migration import Compression

_ZERO = CONTENTS.index(Content.ZERO)


def cost_of(taken: PageBatch, compression: Compression) -> Cost:
    """Return the cost of sending these pages with this codec."""
    counts = np.zeros(len(CONTENTS), dtype=np.int64)
    np.add.at(counts, taken.content, taken.pages)
    zero_pages = int(counts[_ZERO])
    counts[_ZERO] = 0
    pages = int(counts.sum())
    payload = packed(counts, compression)
    return Cost(
        raw_bytes=(pages + zero_pages) * PAGE_BYTES,
        wire_bytes=pages * PAGE_HEADER_BYTES
        + round(payload.wire_payload_bytes)
        + zero_pages * ZERO_PAGE_BYTES,
        packing_s=payload.cpu_s,
        zero_pages=zero_pages,
    )
