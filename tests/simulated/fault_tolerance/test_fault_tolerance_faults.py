"""Fault-tolerant pairs under faults aimed at them: every invariant holds for every seed."""

from __future__ import annotations

import pytest

from cluster.simulated.operators.fault_tolerance_orders import PAIRS
from tests.support.fault_tolerance_trial import PLAN, pair_datacenter
from tests.support.trial import run_trial, trials


@pytest.mark.parametrize("seed", range(24, 24 + trials(1)))
def test_nothing_is_wrong_with_pairs(seed: int) -> None:
    trial = run_trial(seed, pair_datacenter(seed), plan=PLAN, gap_s=2.0, kinds=PAIRS, aimed=True)
    assert not trial.found, "\n".join([trial.found, *trial.history])
    assert trial.shots > 2, "hardly anything was aimed at"
    assert trial.attempts > 500, "clients had no chance"
