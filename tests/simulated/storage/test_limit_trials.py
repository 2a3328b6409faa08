"""Limits, their audit and swap files under random faults and orders."""

from __future__ import annotations

import pytest

from tests.support.limited_volumes import limit_trial
from tests.support.trial import seeds_from


@pytest.mark.parametrize("seed", seeds_from(1, 2))
def test_limits_hold_and_no_swap_file_is_left(seed: int) -> None:
    trial = limit_trial(seed)
    assert not trial.found, "\n".join([trial.found, *trial.history])
