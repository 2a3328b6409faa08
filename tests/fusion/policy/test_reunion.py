"""Hosts that can take all VMs of a group that has to share one."""

from __future__ import annotations

import itertools
from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.policy.placement import PlacementRequest
from fusion.policy.reunion import hosts_for_all
from fusion.policy.rules import NOWHERE
from fusion.spec import GIB
from tests.fusion.policy.test_placement import snapshot


def request(name: str, gib: int) -> PlacementRequest:
    return PlacementRequest(name, "production", 1, gib * GIB, 1000.0, 0.0)


@pytest.mark.parametrize(
    ("sizes_gib", "rows", "free_gib", "expected"),
    [
        ([4, 4, 4], [NOWHERE] * 3, [11, 12, 16], [False, True, True]),
        ([4, 4, 4], [0, 0, NOWHERE], [4, 8, 3], [True, False, False]),  # two are there
        ([4, 4, 4], [0, 0, NOWHERE], [3, 8, 12], [False, False, True]),
        ([4, 4], [0, 1], [3, 4, 7], [False, True, False]),
        ([4], [0], [0, 3, 3], [True, False, False]),
    ],
)
def test_all_of_them_need_room_at_once(
    sizes_gib: list[int], rows: list[int], free_gib: list[int], expected: list[bool]
) -> None:
    vms = [request(f"vm-{k}", gib) for k, gib in enumerate(sizes_gib)]
    assert hosts_for_all(vms, rows, snapshot(free_gib=free_gib)).tolist() == expected


def test_a_host_that_takes_no_vms_is_none_even_if_it_has_them() -> None:
    hosts = snapshot(free_gib=[8, 8, 8])
    closed = replace(hosts, kept_back=np.array([True, False, False]))
    assert hosts_for_all([request("vm", 4)], [0], closed).tolist() == [False, True, True]


@given(
    st.lists(st.tuples(st.integers(1, 9), st.integers(-1, 2)), min_size=1, max_size=5),
    st.lists(st.integers(0, 16), min_size=3, max_size=3),
)
def test_hosts_with_enough_memory_for_those_that_are_elsewhere(
    vms: list[tuple[int, int]], free_gib: list[int]
) -> None:
    requests = [request(f"vm-{k}", gib) for k, (gib, _) in enumerate(vms)]
    found = hosts_for_all(requests, [row for _, row in vms], snapshot(free_gib=free_gib))
    for row, free in enumerate(free_gib):
        coming = itertools.compress((gib for gib, _ in vms), (at != row for _, at in vms))
        assert found[row] == (sum(coming) <= free)
