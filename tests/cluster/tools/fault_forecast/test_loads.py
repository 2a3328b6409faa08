"""Loads go on from the present instant as they would have."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.tools.fault_forecast.loads import later
from fusion.spec import Constant, Sine, Step, Trace, Workload
from fusion.vms.guest.workload import WorkloadBank

LOADS = (
    Constant(30.0),
    Sine(50.0, 40.0, period_s=120.0, phase_s=30.0),
    Step(((5.0, 10.0), (30.0, 100.0), (90.0, 50.0))),
    Trace(bytes(range(0, 100, 7)), interval_s=3.0),
    Trace.of([0.5, 12.25, 99.5], interval_s=2.0),
)


def fraction(workload: Workload, at_s: float) -> float:
    bank = WorkloadBank()
    return float(bank.fractions(at_s, np.array([bank.add(workload, 1)]))[0])


@given(st.sampled_from(LOADS), st.integers(0, 200), st.integers(0, 200))
def test_a_load_goes_on(workload: Workload, by: int, after: int) -> None:
    by_s, after_s = 6.0 * by, after + 0.5  # a multiple of the intervals of traces
    moved = later(workload, by_s)
    assert fraction(moved, after_s) == pytest.approx(fraction(workload, by_s + after_s), abs=1e-6)
