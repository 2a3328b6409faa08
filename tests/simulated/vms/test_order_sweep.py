"""Orders about the states of VMs, with failures at their messages."""

from __future__ import annotations

import os

import pytest

from tests.support.order_sweep import sweep

#: A message and a failure for each order; with FUSION_TRIALS set, all later messages too.
CASES = [
    ("hibernate", "host and VRM", 13),
    ("wake", "VRM and array", 9),
    ("take", "VRM", 9),
    ("take_at_rest", "other array", 5),
    ("restore", "VRM and array", 9),
    ("resume", "host and VRM", 21),
    ("merge", "other array", 3),
    ("clone", "host of a clone", 27),
    ("link", "VRM", 9),
    ("multiply", "VRM and array", 27),
    ("export", "home array", 21),
    ("take_in", "VRM", 21),
]


@pytest.mark.parametrize(("scenario", "failure", "at"), CASES)
def test_nothing_is_lost_or_left_behind(scenario: str, failure: str, at: int) -> None:
    swept = sweep(scenario, failure, at)
    assert (swept.messages, swept.problem) == (at, "")
    while "FUSION_TRIALS" in os.environ and swept.messages == at:
        at += 1
        swept = sweep(scenario, failure, at)
        assert not swept.problem, f"message {at}: {swept.problem}"
