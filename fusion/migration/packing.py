"""Compression of pages: ratios and speeds by content and compressor, from measurements.

The ratios are those of generated pages (``fusion.hosts.memory.content``) with the compressors of
the live world, the same on any machine. The speeds are of one thread of the machine that is named
beside them. ``scripts/measure_packing.py`` measures and writes both.
"""

from __future__ import annotations

import math
from collections.abc import Mapping
from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.base.repeatable import dot
from fusion.migration.packing_figures import PACKED_SHARES, PACKING_BYTES_S
from fusion.settings.guest_memory import CONTENTS, PAGE_BYTES, Content
from fusion.settings.migration import Compression


class PackedFigures(NamedTuple):
    """Size of pages on the wire, without headers, and the time for one thread to compress them."""

    wire_payload_bytes: int
    cpu_s: float


def packed_share(content: Content, compression: Compression) -> float:
    """Return the compressed share of pages, from 0 to about 1; 0 for zero pages, which are not
    sent.
    """
    if content is Content.ZERO:
        return 0.0
    return 1.0 if compression is Compression.NONE else PACKED_SHARES[compression][content]


def packing_bytes_s(content: Content, compression: Compression) -> float:
    """Return the speed of one thread in uncompressed bytes per second.

    It is infinite for zero pages and without compression.
    """
    if content is Content.ZERO or compression is Compression.NONE:
        return math.inf
    return PACKING_BYTES_S[compression][content]


def packed(pages_by_content: Ints, compression: Compression) -> PackedFigures:
    """Return the figures for these numbers of pages per content ``[5]``, in the order of
    ``CONTENTS``.
    """
    sizes_bytes = pages_by_content * PAGE_BYTES
    return PackedFigures(
        wire_payload_bytes=round(float(dot(sizes_bytes, _SHARES[compression]))),
        cpu_s=float(dot(sizes_bytes, _S_PER_BYTE[compression])),
    )


_SHARES: Mapping[Compression, Floats] = {
    compression: np.array([packed_share(content, compression) for content in CONTENTS])
    for compression in Compression
}
_S_PER_BYTE: Mapping[Compression, Floats] = {
    compression: np.array([1.0 / packing_bytes_s(content, compression) for content in CONTENTS])
    for compression in Compression
}
