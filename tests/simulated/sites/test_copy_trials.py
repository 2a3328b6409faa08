"""Copies of groups while both datacenters have faults."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager

import pytest

from tests.support.copy_bugs import BUGS
from tests.support.copy_trial import run_copy_trial
from tests.support.trial import seeds_from


@pytest.mark.parametrize("seed", seeds_from(1, 3))
def test_each_complete_copy_is_of_one_instant(seed: int) -> None:
    trial = run_copy_trial(seed)
    assert trial.found == ""
    assert trial.copies > 5


@pytest.mark.planted
@pytest.mark.parametrize("bug", BUGS)
def test_planted_bugs_are_found(bug: Callable[[], AbstractContextManager[None]]) -> None:
    assert any(run_copy_trial(seed, bug).found for seed in (2, 1, 3))
