"""Configurations that share unchanged objects, and connect hosts by their network cards."""

from __future__ import annotations

from collections.abc import Mapping

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.networks.switching import layers
from fusion.networks.switching.config import DistributedSwitch, HostSwitch, Uplink, Wiring
from fusion.networks.switching.layers import Layers
from fusion.networks.switching.vlans import parse_vlans, tidy
from fusion.networks.switching.wiring import connected

NAMES = st.integers(0, 60).map(str)
CHANGES = st.dictionaries(NAMES, st.none() | st.integers(1, 9), max_size=4)


@given(st.lists(CHANGES, max_size=12))
def test_layers_are_equal_to_copies(steps: list[dict[str, int | None]]) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(layers, "_FEW", 0)
        items: Mapping[str, int] = {str(k): k for k in range(40)}
        copy = dict(items)
        for step in steps:
            items = layers.changed(items, step)
            copy |= {name: item for name, item in step.items() if item is not None}
            for name in [name for name, item in step.items() if item is None]:
                copy.pop(name, None)
            assert (len(items), dict(items)) == (len(copy), copy)
            assert all((str(k) in items) == (str(k) in copy) for k in range(61))


def test_a_small_change_copies_nothing() -> None:
    items = {str(k): k for k in range(80_000)}
    changed = layers.changed(layers.changed(items, {"7": None}), {"new": 1})
    assert isinstance(changed, Layers)
    assert changed.base is items
    assert len(changed.changes) == 2


def test_hosts_are_connected_by_the_uplinks_of_each_switch() -> None:
    cards = tuple(Uplink(f"eth{k}", f"rack-{k % 2}") for k in range(3))
    gateway = HostSwitch("gateway", "one", (Uplink("eth0", "core"),))
    wiring = Wiring(hosts=(gateway,), cards=(HostSwitch("cna-1", "", cards),))
    whole = connected(wiring, [DistributedSwitch("one")])
    assert [(host.host, host.uplinks) for host in whole.hosts] == [
        ("cna-1", cards),
        ("gateway", gateway.uplinks),
    ]
    two = [
        DistributedSwitch("one", uplinks=("eth2", "eth0")),
        DistributedSwitch("two", uplinks=("eth1",)),
    ]
    parted = connected(whole, two)
    assert [[card.nic for card in host.uplinks] for host in parted.hosts] == [
        ["eth0", "eth2"],
        ["eth1"],
        ["eth0"],
    ]
    assert connected(parted, [DistributedSwitch("one")]) == whole


@pytest.mark.parametrize(
    "text",
    ["1-5,9,20-30", " 1 - 5, 9 ,20-30 ", "1-5 9 20 - 30", "1\u20135; 9; 20\u201330", "9,20-30,1-5"],
)
def test_vlans_can_be_written_in_many_ways(text: str) -> None:
    assert str(parse_vlans(tidy(text))) == "1-5,9,20-30"
