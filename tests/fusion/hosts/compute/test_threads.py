"""Speed of vCPUs on cores with hyper-threads."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.hosts.compute.threads import core_paces
from fusion.settings.scheduler import BOTH_THREADS

CORES = 8.0


def pace(vms: list[tuple[int, float]], cores: float = CORES) -> float:
    """Return the speed of vCPUs; each VM has a number of them, and a load."""
    vcpus = np.array([count for count, _ in vms])
    wanted = vcpus * np.array([load for _, load in vms])
    host_row = np.zeros(len(vms), np.int64)
    return float(core_paces(np.array([cores]), np.array([True]), host_row, wanted, vcpus)[0])


@pytest.mark.parametrize(
    ("vms", "expected"),
    [
        ([(1, 1.0)] * 8, 1.0),
        ([(1, 1.0)] * 12, 9.2 / 12),  # four cores are shared
        ([(1, 1.0)] * 16, 0.65),
        ([(1, 1.0)] * 30, 0.65),
        ([(1, 0.5)] * 16, 1.0),
        ([(1, 0.5)] * 20, 10 / (8 + 2 / 0.3)),  # two cores' work on shared ones
        ([(1, 0.5)] * 21, 0.65),  # more than the host can do
        ([(4, 0.0)], 1.0),
    ],
)
def test_vcpus_share_cores_only_if_they_must(vms: list[tuple[int, float]], expected: float) -> None:
    assert pace(vms) == pytest.approx(expected)


@given(st.lists(st.tuples(st.integers(1, 8), st.floats(0, 1)), min_size=1, max_size=40))
def test_busy_vcpus_do_the_work_of_the_cores(vms: list[tuple[int, float]]) -> None:
    speed = pace(vms)
    busy = sum(count * min(load / speed, 1.0) for count, load in vms)
    shared = min(max(busy - CORES, 0.0), CORES)
    work = min(busy, CORES) + shared * (BOTH_THREADS - 1.0)
    running = min(busy, 2 * CORES)
    assert speed == pytest.approx(work / running if running else 1.0, abs=1e-6)
