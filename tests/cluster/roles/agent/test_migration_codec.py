"""Compression of pages: lossless, with detection of damage, and with the modelled ratios."""

from __future__ import annotations

import math

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.roles.agent.migration.codec import pack, unpack
from cluster.roles.agent.migration.framing import Data
from fusion.errors import FusionError
from fusion.hosts.memory.content import pages
from fusion.migration.packing import packed, packed_share, packing_bytes_s
from fusion.settings.guest_memory import CONTENTS, PAGE_BYTES, Content
from fusion.settings.migration import Compression

COMPRESSORS = [Compression.LZ4, Compression.ZSTD]
NOT_ZERO = [content for content in CONTENTS if content is not Content.ZERO]

#: Text, twice, so that a change anywhere in a frame changes its content.
DATA = pages(1, 1, 1, Content.TEXT, 2)


def unpacked(packed: bytes, compression: Compression, size_bytes: int) -> bytes:
    """Unpack data that lies behind other bytes, as in a message."""
    return bytes(unpack(Data(b"before" + packed, 6), compression, size_bytes).view)


@pytest.mark.parametrize("compression", Compression)
@pytest.mark.parametrize("content", CONTENTS)
@pytest.mark.parametrize("count", [0, 1, 64])
def test_packed_data_is_restored(compression: Compression, content: Content, count: int) -> None:
    data = pages(3, 2, 1, content, count)
    assert unpacked(pack(data, compression), compression, len(data)) == data


@given(st.sampled_from(COMPRESSORS), st.data())
def test_damage_is_detected(compression: Compression, data: st.DataObject) -> None:
    frame = bytearray(pack(DATA, compression))
    at = data.draw(st.integers(0, len(frame) - 1))
    frame[at] ^= data.draw(st.integers(1, 255))
    try:
        whole = unpacked(bytes(frame), compression, len(DATA))
    except FusionError as error:
        assert f"compressed with {compression} arrived damaged" in str(error)
    else:
        assert whole == DATA  # an unused bit of the header


@given(st.sampled_from(COMPRESSORS), st.integers(0, 10_000))
def test_truncation_is_detected(compression: Compression, kept: int) -> None:
    frame = pack(DATA, compression)
    with pytest.raises(FusionError, match="arrived damaged"):
        unpacked(frame[: min(kept, len(frame) - 1)], compression, len(DATA))


@given(st.sampled_from(COMPRESSORS), st.binary(max_size=200))
def test_random_bytes_are_refused(compression: Compression, rubbish: bytes) -> None:
    with pytest.raises(FusionError, match="arrived damaged"):
        unpacked(rubbish, compression, PAGE_BYTES)


@pytest.mark.parametrize("compression", Compression)
@pytest.mark.parametrize("off_bytes", [-PAGE_BYTES, PAGE_BYTES])
def test_another_size_than_expected_is_refused(compression: Compression, off_bytes: int) -> None:
    with pytest.raises(FusionError, match="arrived damaged"):
        unpacked(pack(DATA, compression), compression, len(DATA) + off_bytes)


# --- the ratios that stand for compression in the simulated world


def measured_share(content: Content, compression: Compression, count: int) -> float:
    messages = [pages(77, group, 3, content, count) for group in range(1024 // count)]
    return sum(len(pack(each, compression)) for each in messages) / sum(map(len, messages))


@pytest.mark.parametrize("compression", COMPRESSORS)
@pytest.mark.parametrize("content", NOT_ZERO)
def test_the_ratios_are_those_of_the_real_compressors(
    content: Content, compression: Compression
) -> None:
    """If this fails after an upgrade, measure again (scripts/measure_packing.py)."""
    share = measured_share(content, compression, count=256)
    assert share == pytest.approx(packed_share(content, compression), rel=0.05, abs=0.001)


@pytest.mark.parametrize("compression", COMPRESSORS)
@pytest.mark.parametrize("content", [Content.TEXT, Content.CODE, Content.RANDOM])
def test_few_pages_compress_about_as_well_as_many(
    content: Content, compression: Compression
) -> None:
    """Therefore a sample shows the compression of all pages."""
    share = measured_share(content, compression, count=2)
    assert share == pytest.approx(packed_share(content, compression), rel=0.12)


@pytest.mark.parametrize(
    ("content", "least", "most"),
    [
        (Content.REPETITIVE, 10.0, math.inf),
        (Content.TEXT, 2.2, 4.5),
        (Content.CODE, 1.7, 2.4),
        (Content.RANDOM, 0.99, 1.01),
    ],
)
@pytest.mark.parametrize("compression", COMPRESSORS)
def test_ratios_of_contents_match_published_ones(
    compression: Compression, content: Content, least: float, most: float
) -> None:
    assert least <= 1.0 / packed_share(content, compression) <= most


def test_ratios_of_whole_memories_match_real_systems() -> None:
    """zram reports 2.6 for lz4 and 3.4 to 4 for zstd, including pages of zeros."""
    mix = np.array([100, 60, 90, 90, 60])  # a quarter zero, then the default mix
    ratios = {
        compression: 400 * PAGE_BYTES / packed(mix, compression).wire_payload_bytes
        for compression in COMPRESSORS
    }
    assert ratios[Compression.LZ4] == pytest.approx(2.6, abs=0.5)
    assert ratios[Compression.ZSTD] == pytest.approx(3.4, abs=0.5)


def test_pages_are_added_up_by_their_contents() -> None:
    counts = np.array([1000, 10, 20, 30, 40])
    figures = packed(counts, Compression.ZSTD)
    sizes = dict(zip(CONTENTS, counts * PAGE_BYTES, strict=True))
    assert figures.wire_payload_bytes == round(
        sum(size * packed_share(each, Compression.ZSTD) for each, size in sizes.items())
    )
    assert figures.cpu_s == pytest.approx(
        sum(size / packing_bytes_s(each, Compression.ZSTD) for each, size in sizes.items())
    )


def test_without_a_compressor_pages_cost_their_size_and_no_time() -> None:
    figures = packed(np.array([1000, 1, 1, 1, 1]), Compression.NONE)
    assert figures == (4 * PAGE_BYTES, 0.0)
