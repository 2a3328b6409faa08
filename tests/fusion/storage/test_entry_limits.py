"""Entries keep the limits of a volume, and loads get the rest."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.settings.disk_loads import DiskRate, VolumeQos, most_operations_s
from fusion.storage.entry_limits import BURST_S, EntryPace, cost_s


@pytest.mark.parametrize(
    ("qos", "left"),
    [
        (VolumeQos(), 1000.0),
        (VolumeQos(read_iops=100.0), 200.0),
        (VolumeQos(write_iops=100.0), 160.0),
        (VolumeQos(total_iops=100.0), 80.0),
        (VolumeQos(total_bytes_s=100.0 * 4096), 80.0),
        (VolumeQos(write_iops=10.0), 0.0),
    ],
)
def test_a_load_gets_what_twenty_entries_a_second_leave(qos: VolumeQos, left: float) -> None:
    rest = qos.less(20.0, 20.0 * 4096)
    assert most_operations_s(DiskRate.of(1000.0, 0.5), rest) == pytest.approx(left)


@given(st.lists(st.tuples(st.floats(0.0, 1.0), st.lists(st.integers(1, 1 << 16), min_size=1))))
def test_entries_never_get_ahead_of_the_limits(batches: list[tuple[float, list[int]]]) -> None:
    qos, pace = VolumeQos(write_iops=50.0, total_bytes_s=1e6), EntryPace(0.0)
    now_s = used_s = 0.0
    for pause_s, sizes in batches:
        now_s = max(now_s + pause_s, pace.free_s(qos))
        count = pace.admit(qos, sizes, now_s, all_=False)
        used_s += sum(cost_s(qos, size) for size in sizes[:count])
        assert count >= 1 and used_s - cost_s(qos, sizes[count - 1]) <= now_s + BURST_S + 1e-9
