"""Limits of the network, and mistakes in mirrors."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.networks.checks import port_group_violations, subnet_violations
from fusion.networks.switching.config import Mirror, PortGroup, PortMode, Subnet, ToPort, ToTunnel
from fusion.networks.switching.config import ToVlan as Vlan
from fusion.networks.switching.limits import MOST_PORT_GROUPS, port_limits
from fusion.networks.switching.mirror_checks import mirror_violations
from tests.support.networks.switching_site import CONFIG, site

TRUNK = PortMode.TRUNK


@pytest.mark.parametrize(
    ("fields", "field", "sentence"),
    [
        ({"mode": TRUNK, "ip_mac_binding": True}, "ip_mac_binding", "can't be bound"),
        ({"arp_suppression_kbps": 1025}, "arp_suppression", "use 1 to 1024 kbit/s, or 0"),
        ({"ip_suppression_kbps": 4}, "ip_suppression", "use 5 to 1024 kbit/s, or 0"),
    ],
)
def test_port_groups_have_limits(fields, field, sentence) -> None:
    (fault,) = port_group_violations(PortGroup("new", "dvs", vlans="10", **fields), CONFIG)
    assert fault.field == field
    assert sentence in fault.sentence


def test_there_is_a_last_port_group() -> None:
    groups = dict.fromkeys(map(str, range(MOST_PORT_GROUPS)), CONFIG.port_groups["data"])
    full = replace(CONFIG, port_groups=groups)
    (fault,) = port_group_violations(PortGroup("new", "dvs", vlans="10"), full)
    assert "which is the maximum" in fault.sentence
    assert not list(port_group_violations(PortGroup("7", "dvs", vlans="10"), full))


@pytest.mark.parametrize(
    ("subnet", "field", "sentence"),
    [
        (Subnet("new", 30, "10.9.0.0/32"), "network", "use a prefix length from 1 to 31"),
        (Subnet("new", 30, "0.0.0.0/0"), "network", "use a prefix length from 1 to 31"),
        (
            Subnet("new", 30, "10.9.0.0/24", reserved=tuple(f"10.9.0.{n}" for n in range(4))),
            "reserved",
            "too many ranges (4); the maximum is 3",
        ),
    ],
)
def test_subnets_have_limits(subnet, field, sentence) -> None:
    (fault,) = subnet_violations(subnet, ())
    assert fault.field == field
    assert sentence in fault.sentence


@pytest.mark.parametrize(
    ("fields", "field", "sentence"),
    [
        ({}, "", ""),
        ({"vnic": 12}, "vnic", "a VM can have at most 12 NICs"),
        ({"group": "trunk", "ip_mac_binding": True}, "ip_mac_binding", "trunk ports"),
        (
            {"addresses": ("10.0.10.8", "10.0.10.9"), "ip_mac_binding": True},
            "ip_mac_binding",
            "with several addresses",
        ),
    ],
)
def test_ports_have_limits(fields, field, sentence) -> None:
    port = replace(site().ports["web-1"], **fields)
    found = dict(port_limits(port, CONFIG.port_groups[port.group]))
    assert list(found) == ([field] if field else [])
    assert sentence in found.get(field, "")


def mirror(to: ToPort | Vlan | ToTunnel, *sources: str) -> Mirror:
    return Mirror("new", sources or ("web-1",), to)


@pytest.mark.parametrize(
    ("item", "field", "sentence"),
    [
        (mirror(ToPort("web-1")), "to", "a mirror can't copy a port to itself"),
        (mirror(ToPort("db")), "to", "port db is on host cna-2, but web-1 is on cna-1"),
        (mirror(ToPort("prope")), "to", "did you mean probe?"),
        (mirror(ToPort("firewall")), "to", "firewall is a source of mirror copies"),
        (mirror(Vlan(4095)), "to.vlan", "VLAN 4095 does not exist"),
        (mirror(Vlan(999), "router"), "to.vlan", "port router is in VLAN 999"),
        (mirror(Vlan(20)), "to.vlan", "VLAN 20 has subnet data"),
        (mirror(ToTunnel("10.0.10.1")), "to", "a mirror can't copy a port to itself"),
        (mirror(ToTunnel("10.0.10")), "to.address", "is not an IPv4 address"),
        (mirror(ToTunnel("192.0.2.1", 1024)), "to.session", "must be from 0 to 1023"),
        (mirror(Vlan(999), "web-9"), "sources[0]", "port 'web-9' not found; did you mean web-"),
        (mirror(Vlan(999), "db", "probe"), "sources[1]", "is the destination of mirror copies"),
        (Mirror("new", (), Vlan(999)), "sources", "missing"),
        (Mirror("new", ("web-1",), Vlan(999), frozenset()), "directions", "missing"),
    ],
)
def test_a_mistake_in_a_mirror_has_its_place_and_a_remedy(item, field, sentence) -> None:
    network = site(mirrors={"copies": Mirror("copies", ("firewall",), ToPort("probe"))})
    (fault,) = mirror_violations(item, network.config, network.ports)
    assert fault.field == field
    assert sentence in fault.sentence
    assert "; " in fault.sentence


def test_a_mirror_can_replace_itself() -> None:
    copies = Mirror("copies", ("firewall",), ToPort("probe"))
    network = site(mirrors={"copies": copies})
    assert not list(mirror_violations(copies, network.config, network.ports))
