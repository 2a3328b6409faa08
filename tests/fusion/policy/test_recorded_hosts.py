"""Placement by a record: each VM gets its recorded host, if that fits and the time is right."""

from __future__ import annotations

import pytest

from fusion.policy.placement import POLICIES
from fusion.policy.recorded_hosts import NEAR_S, ChosenHost, RecordedHosts
from fusion.spec import Placement
from tests.fusion.policy.test_placement import request, snapshot

CHOSEN = (
    ChosenHost(100.0, "web", "cna-2"),
    ChosenHost(150.0, "web", "cna-3"),
    ChosenHost(100.0, "db", "cna-3"),
)


@pytest.mark.parametrize(
    ("now_s", "free_gib", "host"),
    [
        (99.0, [16, 16, 16], "cna-2"),
        (126.0, [16, 16, 16], "cna-3"),
        (151.0 + NEAR_S, [16, 16, 16], "cna-1"),
        (99.0, [16, 1, 16], "cna-1"),
    ],
)
def test_a_recorded_host_precedes_the_policy(now_s: float, free_gib: list[int], host: str) -> None:
    policy = RecordedHosts(CHOSEN, POLICIES[Placement.BALANCE], lambda: now_s)
    assert policy.place(request(), snapshot(free_gib=free_gib)).host == host
