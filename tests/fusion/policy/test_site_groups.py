"""Steps, schedule and addresses of groups that another site can start."""

from __future__ import annotations

import pytest

from fusion.policy.site_addresses import mapped_address
from fusion.policy.site_groups import next_copy_s, start_bound_s, start_steps


def test_vms_start_with_their_first_pattern_and_others_last() -> None:
    names = ["web-1", "mail", "db-1", "db-web"]
    assert start_steps(names, ["db-*", "none", "*web*"]) == [
        ["db-1", "db-web"],
        ["web-1"],
        ["mail"],
    ]
    assert start_steps(names, []) == [names]


@pytest.mark.parametrize(
    ("interval_s", "lasted_s", "after_s"),
    [(300.0, 10.0, 220.0), (10.0, 1.0, 6.0), (60.0, 40.0, 0.0)],
)
def test_a_copy_may_wait_and_take_twice_as_long(
    interval_s: float, lasted_s: float, after_s: float
) -> None:
    assert next_copy_s(100.0, interval_s, lasted_s, 1.0) == 100.0 + after_s


def test_each_step_adds_its_boot_and_four_heartbeats() -> None:
    assert start_bound_s([10.0, 5.0], 2.0) == 2.0 + 18.0 + 13.0


@pytest.mark.parametrize(
    ("address", "network", "mapped"),
    [
        ("10.0.1.7", "10.9.1.0/24", "10.9.1.7"),
        ("10.0.1.7", "10.0.0.0/16", "10.0.1.7"),
        ("10.0.1.200", "192.0.2.0/25", "192.0.2.72"),
    ],
)
def test_an_address_keeps_its_place_in_the_subnet(address: str, network: str, mapped: str) -> None:
    assert mapped_address(address, network) == mapped
