"""The result of a migration credits the codec with its own work only."""

from __future__ import annotations

import pytest

from fusion.migration.result import MigrationResult, timing_phrase, transfer_phrases
from fusion.migration.wire import DEVICE_STATE_BYTES, PAGE_HEADER_BYTES, ZERO_PAGE_BYTES, Cost
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.settings.migration import Compression


def a_result(*, data_pages=1000, zero_pages=0, ratio=4, compression=Compression.ZSTD, **others):
    wire_bytes = data_pages * (PAGE_HEADER_BYTES + PAGE_BYTES // ratio)
    wire_bytes += zero_pages * ZERO_PAGE_BYTES + DEVICE_STATE_BYTES
    sent = Cost((data_pages + zero_pages) * PAGE_BYTES, wire_bytes, zero_pages=zero_pages)
    return MigrationResult(3.4, 0.5, rounds=2, sent=sent, compression=compression, **others)


@pytest.mark.parametrize("zero_pages", [0, 1, 1_000_000])
@pytest.mark.parametrize("data_pages", [1, 1000])
def test_the_ratio_does_not_depend_on_zero_pages(data_pages, zero_pages):
    assert a_result(data_pages=data_pages, zero_pages=zero_pages).compression_ratio == 4


@pytest.mark.parametrize(
    "result",
    [a_result(compression=Compression.NONE, ratio=1), a_result(data_pages=0, zero_pages=1000)],
    ids=["no codec", "only zero pages"],
)
def test_there_is_no_ratio_if_nothing_was_compressed(result):
    assert result.compression_ratio is None
    assert "no compression" in transfer_phrases(result)


def test_disks_and_throttling_are_named_only_if_there_were_any():
    plain = transfer_phrases(a_result())
    assert transfer_phrases(a_result(disk_bytes=1 << 30, throttle_share=0.2)) == [
        *plain,
        "1 GiB of local volumes copied first",
        "guest throttled by up to 20 %",
    ]


def test_an_unknown_downtime_is_not_zero():
    assert timing_phrase(3.4, None) == "in 3.4s, with unknown downtime"
