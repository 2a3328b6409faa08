"""Configuration of the distributed switch at the VRM: durable, and followed by hosts."""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.rpc import figures, networks
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import registry_pb2
from fusion.chaos.faults.ports import PortMistake
from fusion.hosts.states import HostState
from fusion.networks.switching.config import NetworkConfig
from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.networks.vrm_networks import Refusal, VrmNetworks, with_cards

#: Values for the mask ``dynamic``.
DYNAMIC = {"name": "web", "dynamic": True}

Request = tuple[str, dict[str, Any]]


def requests(draw: random.Random) -> Request:
    """Return any request for a change, right or wrong."""
    name, new = draw.choice(("a", "b", "web", "db")), draw.random() < 0.5
    vlan = draw.choice((10, 20, 30, 999, 4095))
    nic = draw.choice(("eth0", "eth1", "eth2"))
    host = draw.choice(("cna-01", "cna-*", "cna-9"))
    peer = draw.choice(("a", "web", ""))
    choices: list[Callable[[], Request]] = [
        lambda: ("PutPortGroup", {"port_group": _group(draw, name, vlan), "replace": not new}),
        lambda: ("RemovePortGroup", {"name": name}),
        lambda: (
            "PutSecurityGroup",
            {
                "security_group": pb.SecurityGroup(
                    name=name, rules=[pb.SecurityRule(peer_group=peer)]
                ),
                "replace": not new,
            },
        ),
        lambda: ("RemoveSecurityGroup", {"name": name}),
        lambda: (
            "PutSubnet",
            {
                "subnet": pb.Subnet(name=name, vlan=vlan, network=f"10.0.{vlan % 256}.0/24"),
                "replace": not new,
            },
        ),
        lambda: ("RemoveSubnet", {"name": name}),
        lambda: (
            "PutSwitch",
            {
                "switch": pb.DistributedSwitch(
                    name=draw.choice(("production", "backup")), uplinks=[nic]
                ),
                "replace": not new,
            },
        ),
        lambda: ("RemoveSwitch", {"name": draw.choice(("production", "backup"))}),
        lambda: (
            "AddMirror",
            {"mirror": pb.Mirror(sources=["web-1"], to_vlan=vlan, directions=["in"])},
        ),
        lambda: ("RemoveMirror", {"name": draw.choice(("web-1.0", "web-1.0-2"))}),
        lambda: ("AddFirewallRule", {"host": host, "rule": pb.Firewall.Rule(peers=["vrm"])}),
        lambda: ("RemoveFirewallRule", {"host": host, "number": draw.choice((0, 1, 2))}),
        lambda: (
            "SetPort",
            {
                "name": draw.choice(("web-1", "db", "plain.0")),
                "port_group": name,
                "mask": {"paths": ["port_group"]},
            },
        ),
    ]
    return draw.choice(choices)()


def _group(draw: random.Random, name: str, vlan: int) -> pb.PortGroup:
    subnet = draw.choice(("", "", "web", "a"))
    return pb.PortGroup(
        name=name,
        subnet=subnet,
        vlans="" if subnet else str(vlan),
        dynamic=draw.random() < 0.5,
        switch=draw.choice(("", "production", "backup")),
    )


def content(config: NetworkConfig) -> NetworkConfig:
    """Return ``config`` with plain mappings, whose order does not matter."""
    plain = {kind.field: dict(getattr(config, kind.field)) for kind in networks.KINDS.values()}
    return replace(config, **plain)


@given(st.randoms(use_true_random=False))
def test_hosts_and_restarts_lead_to_the_same_configuration(draw: random.Random) -> None:
    vrm = VrmNetworks(with_cards(web_datacenter()))
    hosts = [vrm.config] * 3
    for _ in range(30):
        method, fields = requests(draw)
        before, ports = vrm.config, vrm.ports()
        try:
            vrm.ask(method, **fields)
        except Refusal as refusal:
            assert vrm.config is before, (method, fields, str(refusal))
            assert vrm.ports() == ports
        if draw.random() < 0.2:
            before, ports = vrm.config, vrm.ports()
            vrm.restart()
            assert content(vrm.config) == content(before)
            assert vrm.ports() == ports
        late = draw.randrange(len(hosts))
        hosts[late] = networks.changed(hosts[late], vrm.changes(hosts[late].revision))
        assert content(hosts[late]) == content(vrm.config)


def test_a_change_is_sent_once() -> None:
    vrm = VrmNetworks(web_datacenter())
    for name in ("a", "b", "a"):
        group = pb.PortGroup(name=name, vlans="30")
        known = name in vrm.config.port_groups
        vrm.ask("PutPortGroup", port_group=group, replace=known)
    vrm.ask("AddFirewallRule", host="cna-01", rule={"peers": ["vrm"]})
    assert vrm.config.revision == 3  # the third request changes nothing
    assert [group.name for group in vrm.changes(0).port_groups] == ["a", "b"]
    assert [group.name for group in vrm.changes(1).port_groups] == ["b"]
    assert [each.host for each in vrm.changes(2).firewalls] == ["cna-01"]
    assert not vrm.changes(3).firewalls


@pytest.mark.parametrize("restarts", [False, True])
def test_dynamic_ports_exist_while_their_vms_are_on(restarts: bool) -> None:
    vrm = VrmNetworks(web_datacenter())

    def ports() -> dict[str, str]:
        if restarts:
            vrm.restart()
        return {name: port.addresses[0] for name, port in vrm.ports().items() if port.addresses}

    assert ports() == {"web-1.0": "10.0.10.2", "web-2.0": "10.0.10.3"}
    vrm.ask(
        "PutPortGroup",
        port_group=DYNAMIC,
        replace=True,
        mask={"paths": ["dynamic"]},
    )
    assert ports() == {}
    with pytest.raises(Refusal, match="web-1 has no port while the VM is off"):
        vrm.ask("SetPort", name="web-1", down=True)
    with pytest.raises(Refusal, match="port group web contains port web-1\\.0 and 1 more"):
        vrm.ask("RemovePortGroup", name="web")
    assert len(vrm.start("web-2").ports) == 1
    (address,) = ports().values()
    vrm.stop("web-2")
    assert ports() == {}
    assert vrm.ask("GetNetwork", parts=["subnets"]).subnets[0].free_addresses == 253
    vrm.start("web-1")
    vrm.ask("PutPortGroup", port_group={"name": "web"}, replace=True, mask={"paths": ["dynamic"]})
    assert ports().keys() == {"web-1.0", "web-2.0"}
    assert address


def test_a_full_subnet_gives_dynamic_addresses_again() -> None:
    vrm = VrmNetworks(web_datacenter())
    vrm.ask("PutSubnet", subnet={"name": "tiny", "vlan": 30, "network": "10.9.0.0/30"})
    vrm.ask("PutPortGroup", port_group={"name": "tiny", "subnet": "tiny", "dynamic": True})
    for name in ("web-1", "web-2"):
        vrm.start(name)
        vrm.ask("SetPort", name=name, port_group="tiny", mask={"paths": ["port_group"]})
        vrm.stop(name)
    for name in ("web-1", "web-2", "web-1"):
        assert [*vrm.start(name).ports[0].addresses] == ["10.9.0.2"]
        vrm.stop(name)
    vrm.start("web-1")
    assert not vrm.start("web-2").ports[0].addresses


def test_a_port_and_the_specification_of_its_vm_change_together() -> None:
    vrm = VrmNetworks(web_datacenter())
    vrm.start("plain")
    fields: dict[str, Any] = {"port_group": "web", "address": "10.0.10.50"}
    fields |= {"security_groups": ["web"], "ip_mac_binding": True}
    vrm.ask("SetPort", name="plain", mask={"paths": [*fields]}, **fields)
    changed = vrm.ports()["plain.0"]
    assert changed.ip_mac_binding is True
    for _ in range(2):
        (card,) = vrm.vm("plain").spec.vnics
        assert (card.port_group, card.security_groups, card.address) == (
            "web",
            ("web",),
            "10.0.10.50",
        )
        assert vrm.ports()["plain.0"] == changed
        vrm.restart()
    vrm.stop("plain")
    assert [*vrm.start("plain").ports[0].addresses] == ["10.0.10.50"]


def test_a_vm_that_waits_for_its_restart_keeps_its_dynamic_port() -> None:
    vrm = VrmNetworks(web_datacenter())
    vrm.ask("PutPortGroup", port_group=DYNAMIC, replace=True, mask={"paths": ["dynamic"]})
    vrm.start("web-1")
    vrm.vm("web-1").failing_over = True
    vrm.stop("web-1")
    assert "web-1.0" in vrm.ports()
    vrm.vm("web-1").failing_over = False
    assert "web-1.0" not in vrm.ports()


@pytest.mark.parametrize(
    ("method", "fields"),
    [
        ("SetPort", {"name": "web-1", "port_group": "taps", "mask": {"paths": ["port_group"]}}),
        ("PutPortGroup", {"port_group": {"name": "db", "vlans": "999"}, "replace": True}),
        (
            "PutSubnet",
            {"subnet": {"name": "web", "vlan": 999}, "replace": True, "mask": {"paths": ["vlan"]}},
        ),
    ],
)
def test_a_vlan_of_copies_gets_no_sources(method: str, fields: dict[str, Any]) -> None:
    vrm = VrmNetworks(web_datacenter())
    vrm.ask("PutPortGroup", port_group={"name": "taps", "vlans": "999"})
    mirror = {"sources": ["web-1", "db"], "to_vlan": 999, "directions": ["in"]}
    vrm.ask("AddMirror", mirror=mirror)
    vrm.ask("SetPort", name="plain", port_group="taps", mask={"paths": ["port_group"]})
    with pytest.raises(Refusal, match=r"mirror web-1\.0 copies to VLAN 999"):
        vrm.ask(method, **fields)


def test_a_subnet_stays_within_the_vlans_of_its_switch() -> None:
    vrm = VrmNetworks(web_datacenter())
    vrm.ask("PutSwitch", switch={"name": "production", "vlans": "1-100"}, replace=True)
    with pytest.raises(Refusal, match="port group web: switch production carries VLANs 1-100"):
        vrm.ask(
            "PutSubnet", subnet={"name": "web", "vlan": 101}, replace=True, mask={"paths": ["vlan"]}
        )


def test_failed_uplinks_are_left_out() -> None:
    vrm = VrmNetworks(web_datacenter())
    vrm.start("web-1")
    host = vrm.core.inventory.hosts[0]
    host.session, host.state = 1, HostState.NORMAL

    def ports(capacity_bps: float) -> tuple[int, str]:
        loads = figures.to_message([1e6], [2e6], [capacity_bps])
        rows = registry_pb2.UplinkRows(host=[host.name], nic=["eth0"], loads=loads)
        vrm.networks.counters.uplinks.apply(rows)
        uplinks = vrm.ask("GetNetwork", parts=["uplinks"]).uplinks
        assert uplinks[0].load.sent_bps == 1e6
        return uplinks[0].ports, vrm.ask(
            "TracePacket", source="client", destination="web-1", port=80
        ).reason

    assert ports(1e9) == (1, "")
    assert ports(0.0) == (0, "no-uplink")


@pytest.mark.parametrize("changes", [{}, {"sender": "10.9.9.9"}])
def test_a_packet_does_not_pass_the_router_from_a_wrong_vlan(changes: dict[str, str]) -> None:
    vrm = VrmNetworks(web_datacenter())
    vrm.ask("PutSubnet", subnet={"name": "db", "vlan": 20, "network": "10.0.20.0/24"})
    packet = {"source": "web-1", "destination": "db", "port": 5432, **changes}
    for name in ("web-1", "db"):
        vrm.start(name)
    assert vrm.ask("TracePacket", **packet).reached
    assert vrm.networks.switch is not None
    vrm.networks.switch.mistakes.replace({"web-1": PortMistake(vlan=99)})
    found = vrm.ask("TracePacket", **packet)
    assert (found.reached, found.reason) == (False, "other-vlan")
    assert found.sentence == "web-1.0 sends on VLAN 99, where the router has no address"
