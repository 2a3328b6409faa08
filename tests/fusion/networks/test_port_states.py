"""States of ports, and when a host that lags counts as out of sync."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from fusion.hosts.states import HostState
from fusion.networks.card_warnings import misses_port_group
from fusion.networks.port_states import PortStates
from fusion.networks.switching.config import Mirror, NetworkConfig, ToPort
from fusion.networks.switching.port_state import PortState
from fusion.networks.switching.ports import Port
from fusion.networks.sync import TOLERATED_LAG, is_out_of_sync
from fusion.spec import Vnic
from tests.support.networks.switched_datacenter import web_datacenter

DATACENTER = web_datacenter()
assert DATACENTER.network is not None
OPEN: NetworkConfig = DATACENTER.network
CLOSED = replace(
    OPEN, port_groups={**OPEN.port_groups, "web": replace(OPEN.port_groups["web"], up=False)}
)
MIRRORED = replace(OPEN, mirrors={"m": Mirror("m", ("db.0",), ToPort("web.0"))})
PORT = Port("web.0", "web", "web", "28:6e:d4:00:00:10", host=DATACENTER.hosts[0].name)


@pytest.mark.parametrize(
    ("config", "changes", "state"),
    [
        (OPEN, {}, PortState.UP),
        (CLOSED, {"host": ""}, PortState.VM_OFF),
        (CLOSED, {"up": False}, PortState.DOWN),
        (CLOSED, {}, PortState.GROUP_DOWN),
        (CLOSED, {"group": "db"}, PortState.UP),
        (MIRRORED, {}, PortState.MIRROR_ONLY),
        (OPEN, {"vlan": 20}, PortState.WRONG_VLAN),
        (OPEN, {"vlan": 10}, PortState.UP),
        (OPEN, {"host": "without-uplinks"}, PortState.NO_UPLINK),
        (OPEN, {"refuses_clients": True}, PortState.BLOCKS_CLIENTS),
    ],
)
def test_state(config: NetworkConfig, changes: dict[str, Any], state: PortState) -> None:
    assert PortStates(config).of(replace(PORT, **changes)) is state


@pytest.mark.parametrize("state", PortState)
def test_each_state_has_words(state: PortState) -> None:
    assert state.label
    assert state.clause


@pytest.mark.parametrize(
    ("state", "lag", "is_marked"),
    [
        (HostState.NORMAL, TOLERATED_LAG, False),
        (HostState.NORMAL, TOLERATED_LAG + 1, True),
        (HostState.DISCONNECTED, TOLERATED_LAG, False),
        (HostState.DISCONNECTED, TOLERATED_LAG + 1, True),
        (HostState.ISOLATED, 0, True),
        (HostState.POWERED_OFF, 100, False),
        (HostState.BOOTING, 100, False),
        (HostState.FAULTY, 100, False),
    ],
)
def test_out_of_sync(state: HostState, lag: int, is_marked: bool) -> None:
    assert is_out_of_sync(state, lag) == is_marked


@pytest.mark.parametrize(
    ("card", "misses"),
    [
        (Vnic("web"), True),
        (Vnic("web", port_group="web"), False),
        (Vnic("office"), False),
        (Vnic("default"), False),
        (Vnic(""), False),
    ],
)
def test_a_network_that_names_a_port_group(card: Vnic, misses: bool) -> None:
    assert misses_port_group(card, OPEN.port_groups) == misses
