"""Numbers of vCPUs that follow loads, as a table and within bounds."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.errors import InvalidInput
from fusion.settings.hot_plug import GuestSystem, ScaleBounds, parse_bounds
from fusion.spec import GIB, Constant, CpuQos, VmSpec
from fusion.vms.hot_plug.automatic import LoadTimers, busy_vcpus, decide, vcpus_of

STEP_S = 10.0


def scaled(work: list[float], vcpus: int = 2, bounds: tuple[int, int] = (2, 8)) -> list[int]:
    """Return the vCPUs of a VM after each step, with ``work`` for that many vCPUs."""
    least, most = (np.array([bound]) for bound in bounds)
    loads, seen = LoadTimers.started(1, 0.0), []
    for step, wanted in enumerate(work, start=1):
        used = np.array([min(wanted, vcpus)], dtype=np.float64)
        loads, now = decide(
            loads, used, np.array([vcpus]), least=least, most=most, now_s=step * STEP_S
        )
        vcpus = int(now[0])
        seen.append(vcpus)
    return seen


def test_a_busy_vm_gains_vcpus_until_they_are_enough() -> None:
    seen = scaled([4.0] * 30)
    assert seen[:6] == [2, 2, 3, 3, 3, 4]
    assert seen[-1] == 6  # 4 of 5 are still busy
    assert scaled([8.0] * 60)[-1] == 8


def test_a_vm_at_rest_gives_back_all_that_it_spares() -> None:
    seen = scaled([0.1] * 40, vcpus=7)
    assert seen.index(2) <= 31
    assert scaled([2.0] * 40, vcpus=7)[-1] == 4


def test_short_peaks_and_pauses_change_nothing() -> None:
    assert set(scaled([2.0, 2.0, 0.5] * 20)) == {2}
    assert set(scaled([*[0.1] * 25, 3.0] * 4, vcpus=4)) == {4}


@given(
    st.lists(st.floats(0, 20), min_size=1, max_size=80),
    st.integers(1, 9),
    st.integers(0, 9),
    st.integers(0, 9),
)
def test_vcpus_stay_within_their_bounds(work: list[float], least: int, more: int, at: int) -> None:
    first = least + min(at, more)
    assert all(
        least <= vcpus <= least + more for vcpus in scaled(work, first, (least, least + more))
    )


def test_bounds_are_those_of_the_guest() -> None:
    spec = VmSpec("web", "prod", 4, 2000.0, 4 * GIB, CpuQos(1, 6000.0), Constant(10))
    spec = replace(spec, auto_scale=ScaleBounds(2, 8))
    windows = replace(spec, guest_system=GuestSystem.WINDOWS)  # gives no vCPU back
    assert vcpus_of([spec, windows]).tolist() == [[4, 4], [2, 4], [8, 8]]
    assert busy_vcpus([spec, spec], np.array([1000.0, 8000.0])).tolist() == [0.5, 3.0]


@pytest.mark.parametrize("text", ["2..8", " 2 - 8", "2–8", "2 to 8"])
def test_bounds_are_read(text: str) -> None:
    assert parse_bounds(text) == ScaleBounds(2, 8)


@pytest.mark.parametrize("text", ["8..2", "0..2", "2", "", "2..", "a..b", "2..8..9", "٢..٨"])
def test_other_bounds_are_refused(text: str) -> None:
    with pytest.raises(InvalidInput, match=r"2\.\.8"):
        parse_bounds(text)
