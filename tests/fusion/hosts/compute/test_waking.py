"""Time for which vCPUs wait for a processor when they wake."""

from __future__ import annotations

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from fusion.hosts.compute.waking import wakes_s
from fusion.settings.scheduler import LEAST_RUN_S

SLICE_S = 0.03


def waits(cpus: int, busy: list[float], realtime: list[bool], served: bool = True) -> list[float]:
    """Return the waiting times of VMs with one vCPU each on one host."""
    count = len(busy)
    return wakes_s(
        np.zeros(count, np.int64),
        np.array([float(cpus)]),
        np.array([SLICE_S]),
        busy=np.array(busy),
        vcpus=np.ones(count, np.int64),
        realtime=np.array(realtime),
        served=np.full(count, served),
    ).tolist()


@given(
    st.integers(1, 64),
    st.lists(st.tuples(st.floats(0, 1), st.booleans()), min_size=1, max_size=200),
)
def test_realtime_vcpus_run_within_a_millisecond(cpus: int, vms: list[tuple[float, bool]]) -> None:
    busy, realtime = [load for load, _ in vms], [each for _, each in vms]
    found = waits(cpus, busy, realtime)
    fits = sum(realtime) <= cpus
    assert all(0 <= wait_s < np.inf for wait_s in found)
    assert all(
        wait_s <= LEAST_RUN_S for wait_s, now in zip(found, realtime, strict=True) if now
    ) or (not fits)


def test_others_wait_for_turns() -> None:
    idle, half, full, double = (waits(4, [load] * 8, [False] * 8)[0] for load in (0, 0.25, 0.5, 1))
    assert idle == 0
    assert 0 < half < full == SLICE_S
    assert double == 2 * SLICE_S


def test_the_class_is_worth_nothing_to_a_vm_that_wants_more_than_its_share() -> None:
    assert waits(1, [1.0, 1.0], [True, False], served=False) == [2 * SLICE_S] * 2


def test_realtime_vcpus_wait_for_each_other() -> None:
    assert waits(2, [1.0] * 3, [True] * 3) == [1.5 * SLICE_S] * 3
