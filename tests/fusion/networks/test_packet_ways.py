"""Ways of packets that an operator describes."""

from __future__ import annotations

from typing import Any

import pytest

from fusion.errors import InvalidInput
from fusion.networks.gateway import GATEWAY, connect_gateway, gateway_group
from fusion.networks.packet_ways import connect_others, trace_packet
from fusion.networks.switching.config import Mirror, Protocol, ToPort
from fusion.networks.switching.trace import Trace
from tests.support.networks.switching_site import CONFIG, site

TCP, ARP = Protocol.TCP, Protocol.ARP


def legs(source: str, target: str, protocol: Protocol = TCP, **changes: Any) -> list[Trace]:
    network = site()
    to = network.ports[target] if target else None
    found = trace_packet(network, network.ports[source], to, protocol, 80, changes=changes)
    return [*found]


def test_a_packet_can_have_an_address_that_its_sender_lacks() -> None:
    assert [leg.reason for leg in legs("web-1", "web-2")] == [None]
    (changed,) = legs("web-1", "web-2", sender="10.0.10.9", sender_mac="02:00:00:00:00:99")
    assert changed.packet.sender == "10.0.10.9"
    assert changed.packet.sender_mac == "02:00:00:00:00:99"


def test_the_router_replaces_a_changed_mac_address() -> None:
    first, second = legs("web-2", "router"), legs("db", "web-1", sender_mac="02:00:00:00:00:99")
    assert [leg.reason for leg in first] == [None]
    assert [leg.source for leg in second] == ["db", "router"]
    assert second[0].packet.sender_mac == "02:00:00:00:00:99"
    assert second[1].packet.sender_mac != "02:00:00:00:00:99"


def test_a_broadcast_reaches_all_ports_of_its_vlan() -> None:
    (leg,) = legs("web-1", "", ARP)
    assert {"web-2", "probe"} <= {arrival.port for arrival in leg.arrivals}
    with pytest.raises(InvalidInput, match="ARP doesn't leave its VLAN"):
        legs("web-2", "db", ARP)


def test_without_a_route_there_is_a_sentence() -> None:
    network = site(router="")
    ends = network.ports["web-1"], network.ports["db"]
    (leg,) = trace_packet(network, *ends, TCP, 80, changes={})
    assert "no router connects them" in leg.sentence


@pytest.mark.parametrize(
    ("mirrors", "target", "sender", "added"),
    [
        ({}, "web-2", "", set()),
        ({}, "web-2", "10.0.20.3", {"db"}),
        ({}, None, "", {"web-2", "probe", "firewall", "router"}),
        ({"copy": Mirror("copy", ("web-2",), to=ToPort("probe"))}, "web-2", "", {"probe"}),
        ({"copy": Mirror("copy", ("db",), to=ToPort("probe"))}, "web-2", "", set()),
    ],
)
def test_only_ports_that_matter_are_connected(
    mirrors: dict[str, Mirror], target: str | None, sender: str, added: set[str]
) -> None:
    groups = CONFIG.port_groups | {GATEWAY: gateway_group("dvs")}
    ports, network = [*site().ports], site(mirrors=mirrors, port_groups=groups)
    source, to = network.ports["web-1"], network.ports[target] if target else None
    given = {port.name for port in (source, to) if port}
    for port in ports:
        if port.name not in given:
            network.remove(port.name)
    connect_gateway(network)
    connect_others(network, ports, source, to, sender)
    assert {*network.ports.names} == {GATEWAY} | given | added
