"""Hosts that come and go at random, amid other orders and faults."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.files.datacenter import load
from cluster.simulated.runs.run import RunRequest, opened
from fusion.hosts.changes import changes_of


@pytest.mark.parametrize("seed", [1, 2])
def test_invariants_hold(seed: int) -> None:
    datacenter = replace(load("seeds"), seed=seed)
    request = RunRequest(datacenter, 480.0, orders_every_s=1.0, orders_for="hosts")
    with opened(request) as running:
        outcome = running.finish()
    assert (outcome.failure, outcome.violations) == (None, ())
    assert {change.removed for change in changes_of(running.world.datacenter)} == {False, True}
