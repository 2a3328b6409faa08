"""Hosts on standby are chosen for VMs without room: as few as possible, the quickest first."""

from __future__ import annotations

import math
from collections.abc import Sequence

import numpy as np
import pytest

from fusion.hosts.states import HostState
from fusion.policy.placement import PlacementRequest
from fusion.policy.rules import NOWHERE
from fusion.policy.standby_hosts import hosts_for
from fusion.spec import GIB
from tests.fusion.policy.test_placement import snapshot

NEVER = math.inf


def request(gib: int) -> PlacementRequest:
    return PlacementRequest(f"vm-{gib}", "production", 1, gib * GIB, 1000.0, 0.0)


@pytest.mark.parametrize(
    ("sizes", "delay_s", "coming", "rows"),
    [
        ([4], [NEVER, NEVER, NEVER], [], [NOWHERE]),
        ([4], [NEVER, 300.0, 200.0], [], [2]),  # the host that boots sooner
        ([4, 4, 4, 4], [NEVER, 300.0, 200.0], [], [2, 2, 2, 2]),  # all fit on one
        ([4, 12, 4, 17], [NEVER, 300.0, 200.0], [], [2, 2, 1, NOWHERE]),
        ([4, 14], [NEVER, 300.0, 200.0], [1], [1, 2]),  # the one that boots already comes first
        ([4], [NEVER, 300.0, 0.0], [1, 2], [2]),
    ],
)
def test_vms_get_the_fewest_and_quickest_hosts(
    sizes: Sequence[int], delay_s: Sequence[float], coming: Sequence[int], rows: Sequence[int]
) -> None:
    hosts = snapshot(states=[HostState.NORMAL, HostState.POWERED_OFF, HostState.BOOTING])
    there = np.isin(np.arange(3), coming)
    found = hosts_for([request(gib) for gib in sizes], hosts, there, np.array(delay_s))
    assert found.tolist() == rows
    assert hosts.memory_committed_bytes.tolist() == [0, 0, 0]
