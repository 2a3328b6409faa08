"""Ways of packets through a small datacenter, as tables."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from fusion.networks.switching.addressing import BROADCAST
from fusion.networks.switching.config import (
    Protocol,
)
from fusion.networks.switching.connections import Connections
from fusion.networks.switching.forwarding import forward
from fusion.networks.switching.learning import Location
from fusion.networks.switching.network import Network
from fusion.networks.switching.packet import Packet
from fusion.networks.switching.routing import trace_route
from fusion.networks.switching.trace import Reason, Trace
from tests.support.networks.switching_site import CONFIG, site

TCP, UDP, ARP = Protocol.TCP, Protocol.UDP, Protocol.ARP


def steps(trace: Trace) -> list[str]:
    return [f"{step.stage} {step.name}" for step in trace.steps]


def broadcast(network: Network, source: str, **fields: object) -> Trace:
    port = network.ports[source]
    packet = Packet(port.mac, BROADCAST, ARP, port.addresses[0])
    return forward(network, source, replace(packet, **fields))


def receivers(trace: Trace) -> dict[str, int | None]:
    return {arrival.port: arrival.tag for arrival in trace.arrivals}


def test_a_trace_has_every_step_from_card_to_card() -> None:
    (leg,) = trace_route(site(), "web-1", "web-2", TCP, 80).legs
    assert steps(leg) == [
        "vnic web-1",
        "port web-1",
        "switch dvs on cna-1",
        "uplink cna-1 eth0",
        "physical-switch rack-1",
        "physical-switch core",
        "physical-switch rack-2",
        "uplink cna-2 eth0",
        "switch dvs on cna-2",
        "port web-2",
        "rule web-2",
        "vnic web-2",
    ]
    assert leg.way(leg.arrivals[0].step) == list(leg.steps)


def test_the_router_forwards_between_subnets() -> None:
    route = trace_route(site(), "web-2", "db", TCP, 5432)
    assert route.reason is None
    assert [(leg.source, leg.vlan) for leg in route.legs] == [("web-2", 10), ("router", 20)]


def changed(name: str, **fields: object) -> Callable[[Network], None]:
    return lambda network: network.put(replace(network.ports[name], **fields))


def configured(kind: str, name: str, **fields: object) -> Callable[[Network], None]:
    def apply(network: Network) -> None:
        items = getattr(network.config, kind)
        items = items | {name: replace(items[name], **fields)}
        network.configure(replace(network.config, **{kind: items}))

    return apply


def failed(*uplinks: str) -> Callable[[Network], None]:
    def apply(network: Network) -> None:
        for uplink in uplinks:
            network.set_uplink(*uplink.split(), up=False)

    return apply


def rewired(network: Network) -> None:
    cables = tuple(replace(cable, vlans="20") for cable in CONFIG.wiring.cables)
    network.configure(replace(CONFIG, wiring=replace(CONFIG.wiring, cables=cables)))


@pytest.mark.parametrize(
    ("change", "target", "port", "reason", "sentence"),
    [
        (None, "web-2", 80, None, ""),
        (None, "web-2", 22, Reason.RULE, "port web-2: in: refuse all others"),
        (None, "db", 5432, Reason.RULE, "port db: in: refuse all others"),
        (changed("web-1", host=""), "web-2", 80, Reason.OFF, "port web-1: web-1 is off"),
        (changed("web-2", host=""), "web-2", 80, Reason.OFF, "port web-2: web-2 is off"),
        (changed("web-2", up=False), "web-2", 80, Reason.PORT_DOWN, "port web-2: the port is down"),
        (configured("port_groups", "trunk", up=False), "db", 5432, Reason.PORT_DOWN, "trunk"),
        (configured("subnets", "office", gateway=""), "db", 5432, Reason.NO_ROUTE, "no subnet"),
        (failed("cna-1 eth0"), "web-2", 80, None, ""),
        (failed("cna-1 eth0", "cna-1 eth1"), "web-2", 80, Reason.NO_UPLINK, "host cna-1 has no"),
        (failed("cna-2 eth0", "cna-2 eth1"), "web-2", 80, Reason.NO_UPLINK, "host cna-2 has no"),
        (
            lambda network: network.set_physical_switch("rack-1", False),
            "web-2",
            80,
            Reason.NO_PATH,
            "switch rack-1 isn't forwarding",
        ),
        (
            lambda network: network.set_cable("core", "rack-1", False),
            "web-2",
            80,
            Reason.NO_PATH,
            "path between rack-1 and rack-2",
        ),
        (rewired, "web-2", 80, Reason.VLAN_NOT_CARRIED, "between rack-1 and core does not carry"),
        (
            lambda network: network.move("web-2", "gateway"),
            "web-2",
            80,
            Reason.OLD_LOCATION,
            "last",
        ),
    ],
)
def test_a_verdict_has_its_reason(change, target, port, reason, sentence) -> None:
    network = site()
    if change:
        change(network)
    route = trace_route(network, "web-1", target, TCP, port)
    assert route.reason is reason, route
    assert sentence in route.sentence


def test_a_rule_admits_the_members_of_a_group_wherever_they_are() -> None:
    network = site()
    network.move("web-2", "cna-1")
    network.announce("web-2")
    assert trace_route(network, "web-2", "db", TCP, 5432).reason is None
    assert trace_route(network, "web-2", "db", TCP, 5433).reason is Reason.RULE


def test_switches_forward_to_the_old_port_until_they_receive_an_announcement() -> None:
    network = site()
    network.move("probe", "cna-2")
    assert trace_route(network, "web-2", "probe", TCP).reason is Reason.OLD_LOCATION
    network.announce("probe", switches=["core", "rack-2", Location("dvs", "cna-2")])
    assert trace_route(network, "web-2", "probe", TCP).reason is None
    assert trace_route(network, "router", "probe", TCP).reason is None
    assert trace_route(network, "web-1", "probe", TCP).reason is Reason.OLD_LOCATION
    network.announce("probe")
    assert trace_route(network, "web-1", "probe", TCP).reason is None


def test_switches_learn_from_each_frame_that_passes_them() -> None:
    network = site()
    firewall = network.ports["firewall"]
    packet = Packet(network.ports["web-2"].mac, firewall.mac, UDP, "10.0.10.2")
    assert set(receivers(forward(network, "web-2", packet))) == {
        "web-1",
        "probe",
        "firewall",
        "router",
    }
    network.learn(
        forward(network, "firewall", Packet(firewall.mac, network.ports["web-1"].mac, tag=10))
    )
    assert set(receivers(forward(network, "web-1", packet))) == {"firewall"}
    # The physical switches flood it still, and the host of the firewall delivers it.
    assert set(receivers(forward(network, "web-2", packet))) == {"firewall", "router"}
    network.learn(broadcast(network, "firewall", tag=10))
    assert set(receivers(forward(network, "web-2", packet))) == {"firewall"}


def test_broadcasts_stay_in_their_domain() -> None:
    network = site()
    assert receivers(broadcast(network, "web-1")) == {
        "web-2": None,
        "probe": None,
        "firewall": 10,
        "router": 10,
    }
    assert receivers(broadcast(network, "firewall", tag=20)) == {"db": None, "router": 20}
    assert broadcast(network, "web-1", tag=20).reason is Reason.TAG
    assert broadcast(network, "firewall").reason is Reason.TAG


@pytest.mark.parametrize(
    ("settings", "fields", "reason"),
    [
        ({}, {"sender": "10.0.10.99"}, None),
        ({"ip_mac_binding": True}, {}, None),
        ({"ip_mac_binding": True}, {"sender": "0.0.0.0"}, None),
        ({"ip_mac_binding": True}, {"sender": "10.0.10.99"}, Reason.IP_MAC_BINDING),
        ({"ip_mac_binding": True}, {"sender_mac": "02:00:00:00:00:99"}, Reason.IP_MAC_BINDING),
        ({}, {"protocol": UDP, "sender_port": 67, "port": 68}, None),
        ({"dhcp_isolation": True}, {"protocol": UDP, "sender_port": 68, "port": 67}, None),
        (
            {"dhcp_isolation": True},
            {"protocol": UDP, "sender_port": 67, "port": 68},
            Reason.DHCP_ISOLATION,
        ),
    ],
)
def test_port_groups_protect_against_their_guests(settings, fields, reason) -> None:
    network = site()
    configured("port_groups", "office", **settings)(network)
    assert broadcast(network, "web-1", **fields).reason is reason


def test_the_binding_of_a_port_replaces_that_of_its_group() -> None:
    network = site()
    configured("port_groups", "office", ip_mac_binding=True)(network)
    changed("web-1", ip_mac_binding=False)(network)
    assert broadcast(network, "web-1", sender="10.0.10.99").reason is None


def test_replies_pass_as_long_as_the_connection_is_known() -> None:
    network, connections = site(), Connections()
    request = trace_route(network, "web-2", "probe", UDP, 53).legs[0].packet
    reply = request.reply()
    assert forward(network, "probe", reply, connections).reason is Reason.RULE
    connections.add(request, "web-2", "probe")
    assert forward(network, "probe", reply, connections).reason is None
    moved = connections.of_port("web-2")
    connections.restore("web-2", {})  # a restart elsewhere
    assert forward(network, "probe", reply, connections).reason is Reason.RULE
    connections.restore("web-2", moved)
    connections.now_s = 181.0
    assert forward(network, "probe", reply, connections).reason is Reason.RULE
    connections.forget_idle()
    assert not connections.of_port("web-2")


def test_the_router_has_no_address_in_a_wrong_vlan() -> None:
    """It is connected to all VLANs, so that frames of a port with a wrong one reach it."""
    network = site()
    assert trace_route(network, "probe", "db", Protocol.ICMP).reason is not Reason.OTHER_VLAN
    network.put(replace(network.ports["probe"], vlan=99))
    network.announce("probe")
    route = trace_route(network, "probe", "db", Protocol.ICMP)
    assert route.reason is Reason.OTHER_VLAN
    assert route.sentence == "probe sends on VLAN 99, where the router has no address"
