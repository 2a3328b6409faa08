"""Addresses of a subnet for ports."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.base.reasons import obstacle_of
from fusion.errors import InvalidInput, Refused
from fusion.networks.addresses import AddressPool
from fusion.networks.switching.addressing import parse_address, parse_network
from fusion.networks.switching.config import Subnet

SUBNET = Subnet("lab", 1, "10.0.0.0/28", "10.0.0.1", ("10.0.0.3-10.0.0.5", "10.0.0.9"))


def test_reserved_addresses_are_left_out() -> None:
    pool = AddressPool(SUBNET, ["10.0.0.6"])
    assert pool.free == 9
    assert [pool.take() for _ in range(8)] == [
        f"10.0.0.{last}" for last in (2, 7, 8, 10, 11, 12, 13, 14)
    ]
    with pytest.raises(Refused, match="subnet lab has no free addresses") as refusal:
        pool.take()
    assert obstacle_of(refusal.value) == "network"
    pool.take_named("10.0.0.6")
    assert pool.free == 0


@given(st.lists(st.one_of(st.none(), st.integers(0, 20)), max_size=40))
def test_no_two_ports_have_one_address(steps: list[int | None]) -> None:
    """Each step takes any address (``None``) or one by its number, or releases it."""
    pool, taken = AddressPool(SUBNET), set()
    for step in steps:
        address = f"10.0.0.{step}"
        if address in taken:
            pool.release(address)
            taken.remove(address)
            continue
        try:
            if step is None:
                address = pool.take()
            else:
                pool.take_named(address)
        except InvalidInput, Refused:
            continue
        assert address not in taken
        assert parse_address(address) in parse_network(SUBNET.network)
        taken.add(address)
    assert pool.free == 9 - len(taken)
