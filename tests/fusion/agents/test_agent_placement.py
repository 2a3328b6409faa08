"""Placement by agents: what they see, and the hosts to choose from."""

from __future__ import annotations

from fusion.agents.placement import observed, placement_mask
from fusion.hosts.states import HostState
from tests.fusion.policy.test_placement import request, snapshot


def test_rows_are_shares_of_hosts_and_of_the_largest_one() -> None:
    hosts = snapshot(2, free_gib=[12, 4], demand_mhz=[5000.0, 0.0], cores=4)
    seen = observed(request(gib=4, cpu_mhz=2500.0), hosts)

    assert seen["hosts"].tolist() == [[1, 0, 0.5, 0.5, 0.25, 1], [1, 0, 0, 0, 0.75, 1]]
    assert seen["vm"].tolist() == [0, 0, 0.25, 0.25, 0, 0.25]


def test_an_agent_chooses_among_the_hosts_of_the_packaged_policies() -> None:
    states = [HostState.NORMAL, HostState.BOOTING, HostState.NORMAL, HostState.NORMAL]
    clusters = ["production", "production", "test", "production"]
    hosts = snapshot(4, free_gib=[16, 16, 16, 1], states=states, clusters=clusters)

    assert placement_mask(request(gib=4), hosts).tolist() == [True, False, False, False, False]
    assert placement_mask(request(gib=17), hosts).tolist() == [False] * 4 + [True]
