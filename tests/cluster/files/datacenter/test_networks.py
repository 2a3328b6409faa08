"""Networks, security groups and network cards in a datacenter file."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import DatacenterFileError, load
from cluster.files.datacenter_json import from_json, to_json
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import Cable, Protocol, SecurityRule
from fusion.spec import Datacenter, Vnic

HOSTS = """
hosts:
  - {name: "a-{}", count: 2, rack: a, cores: 8, mhz: 2600, memory: 64GiB}
  - {name: "b-{}", count: 2, rack: b, cores: 8, mhz: 2600, memory: 64GiB}
"""
SUBNETS = "subnets: [{name: office, vlan: 10, network: 10.0.10.0/24}]"


def written(folder: Path, networks: str = "", nic: str = "", more: str = "") -> Datacenter:
    """Return a datacenter with ``networks`` and two VMs that have one network card."""
    path = folder / "dc.yaml"
    lines = [HOSTS, f"networks: {{{networks}}}" if networks else "", more]
    card = f", nics: [{{{nic}}}]" if nic else ""
    lines += [f'vms: [{{name: "v-{{}}", count: 2, vcpus: 1, mhz: 1000, memory: 1GiB{card}}}]']
    path.write_text("\n".join(lines), encoding="utf-8")
    return load(str(path))


def test_without_networks_there_is_no_switch(tmp_path: Path) -> None:
    assert written(tmp_path, nic="network: office").network is None


def test_a_few_lines_are_enough(tmp_path: Path) -> None:
    datacenter = written(tmp_path, "port_groups: [{name: web, vlan: 10}]", "port_group: web")
    config = datacenter.network
    assert config is not None
    assert {name: group.vlans for name, group in config.port_groups.items()} == {
        "web": "10",
        "default": "0",
        GATEWAY: "0-4094",
    }
    assert config.wiring.physical == ("core", "a", "b")
    assert config.wiring.cables == (Cable(("core", "a")), Cable(("core", "b")))
    uplinks = {host.host: host.uplinks[0].to for host in config.wiring.hosts}
    assert uplinks == {"a-1": "a", "a-2": "a", "b-1": "b", "b-2": "b", GATEWAY: "core"}
    assert datacenter.vms[0].spec.vnics == (Vnic("", port_group="web"),)
    assert from_json(to_json(datacenter)) == datacenter


def test_the_gateway_of_a_subnet_has_the_first_address(tmp_path: Path) -> None:
    subnets = (
        "subnets: [{name: a, vlan: 1, network: 10.0.1.0/24}, "
        "{name: b, vlan: 2, network: 10.0.2.0/24, gateway: none}]"
    )
    config = written(tmp_path, subnets).network
    assert config is not None
    assert [subnet.gateway for subnet in config.subnets.values()] == ["10.0.1.1", ""]


def test_a_peer_is_a_group_or_a_network(tmp_path: Path) -> None:
    rules = "[{protocol: tcp, ports: 80, peer: web}, {peer: 10.0.0.0/8, action: refuse}]"
    config = written(tmp_path, more=f"security_groups: [{{name: web, rules: {rules}}}]").network
    assert config is not None
    assert config.security_groups["web"].rules == (
        SecurityRule(protocol=Protocol.TCP, ports="80", peer_group="web"),
        SecurityRule(peer_network="10.0.0.0/8", allow=False),
    )


@pytest.mark.parametrize(
    ("networks", "nic", "sentence"),
    [
        (
            "port_groups: [{name: web, vlan: 4095}]",
            "",
            "networks.port_groups[0].vlan: VLAN 4095 does not exist; use 1 to 4094",
        ),
        (
            "port_groups: [{name: web, vlan: '1,2'}]",
            "",
            "networks.port_groups[0].vlan: '1,2' is more than one VLAN; specify just one, or use a "
            "trunk",
        ),
        (
            "port_groups: [{name: web, trunk: '1-5,3'}]",
            "",
            "networks.port_groups[0].trunk: 1-5 and 3 overlap; use 1-5 instead",
        ),
        (
            "port_groups: [{name: web}]",
            "",
            "networks.port_groups[0].vlan: missing; specify a VLAN, such as vlan: 10, or a subnet",
        ),
        (
            "port_groups: [{name: web, subnet: ofice}], " + SUBNETS,
            "",
            "networks.port_groups[0].subnet: subnet 'ofice' not found; did you mean office?",
        ),
        (
            "subnets: [{name: a, vlan: 1, network: 10.0.0.0/8}, "
            "{name: b, vlan: 2, network: 10.0.2.0/24}]",
            "",
            "networks.subnets[1].network: 10.0.2.0/24 overlaps 10.0.0.0/8 of subnet a; choose "
            "another network",
        ),
        (
            "subnets: [{name: a, vlan: 1, network: 10.0.2.1/24}]",
            "",
            "networks.subnets[0].network: 10.0.2.1/24 is an address within 10.0.2.0/24; use "
            "10.0.2.0/24",
        ),
        (
            "port_groups: [{name: tiny, subnet: tiny}], "
            "subnets: [{name: tiny, vlan: 1, network: 10.0.0.0/30}]",
            "port_group: tiny",
            "networks.subnets[0].network: 10.0.0.0/30 has addresses for only 1 of 2 NICs; use a "
            "larger network",
        ),
        (
            "port_groups: [{name: web, vlan: 1}]",
            "port_group: wb",
            "vms[0].nics[0].port_group: port group 'wb' not found; did you mean web?",
        ),
        (
            "port_groups: [{name: web, subnet: office}], " + SUBNETS,
            "port_group: web, address: 10.0.10.20",
            "vms[0].nics[0].address: 2 VMs can't share 10.0.10.20; remove the address, or list "
            "the VMs individually",
        ),
        (
            "port_groups: [{name: web, vlan: 1}]",
            "port_group: web, security_groups: db",
            "vms[0].nics[0].security_groups: security group 'db' not found; none are defined",
        ),
        (
            "physical_switches: [{name: a, racks: a}, {name: b}]",
            "",
            "networks.physical_switches: rack 'b' isn't connected to any switch; add racks: [b] "
            "to a switch",
        ),
        (
            "switches: [{name: one, uplinks: [eth1]}]",
            "",
            "networks.switches[0].uplinks: NIC 'eth1' not found on any host; did you mean eth0?",
        ),
        (
            "",
            "port_group: web",
            "vms[0].nics[0].port_group: this file doesn't have any port groups; define them in "
            "networks.port_groups",
        ),
        (
            "port_groups: [{name: web, vlan: 1, bandwidth: {sent: {burst: 5Mbit}}}]",
            "",
            "networks.port_groups[0].bandwidth.sent.burst: a burst needs an average; set "
            "sent.average as well, or remove the burst",
        ),
        (
            "port_groups: [{name: web, vlan: 1, bandwidth: 20 Gbit/s}]",
            "",
            "networks.port_groups[0].bandwidth.sent.average: 20000 Mbit/s is out of range; must be "
            "from 1 to 10000 Mbit/s\nnetworks.port_groups[0].bandwidth.received.average: 20000 "
            "Mbit/s "
            "is out of range; must be from 1 to 10000 Mbit/s",
        ),
        (
            "port_groups: [{name: web, vlan: 1, bandwidth: {priority: 3}}]",
            "",
            "networks.port_groups[0].bandwidth.priority: a port without a limit can't have "
            "priority over others; set sent.average as well, or remove the priority",
        ),
        (
            "port_groups: [{name: web, vlan: 1, arp_suppression: 1025}]",
            "",
            "networks.port_groups[0].arp_suppression: 1025 kbit/s is out of range; use 1 to "
            "1024 kbit/s, or 0 for no limit",
        ),
        (
            "port_groups: [{name: web, vlan: 1, ip_suppression: 1500 bit/s}]",
            "",
            "networks.port_groups[0].ip_suppression: '1500 bit/s' is not a whole number of "
            "kbit/s; for example, 10",
        ),
        (
            "port_groups: [{name: web, trunk: 1-5, ip_mac_binding: true}]",
            "",
            "networks.port_groups[0].ip_mac_binding: trunk ports can't be bound to addresses; "
            "remove it",
        ),
        (
            "port_groups: [{name: web, trunk: 1-5}]",
            "port_group: web, ip_mac_binding: true",
            "vms[0].nics[0].ip_mac_binding: trunk ports can't be bound to addresses; remove it",
        ),
        (
            "mirrors: [{name: m, sources: v-1, to: v-1}]",
            "network: x",
            "networks.mirrors[0].to: a mirror can't copy a port to itself; choose another "
            "destination",
        ),
        (
            "mirrors: [{name: m, sources: v-9, to: 99}]",
            "network: x",
            "networks.mirrors[0].sources[0]: port 'v-9.0' not found; did you mean v-2.0?",
        ),
        (
            "mirrors: [{name: m, sources: v-1, to: {vlan: 99, port: v-2}}]",
            "network: x",
            "networks.mirrors[0].to: specify exactly one destination: port, vlan or address",
        ),
        (
            "firewalls: [{hosts: a-9, rules: [{planes: storage}]}]",
            "",
            "networks.firewalls[0].hosts[0]: host 'a-9' not found; did you mean a-2?",
        ),
        (
            "firewalls: [{hosts: a-*, rules: [{peers: disks}]}]",
            "",
            "networks.firewalls[0].rules[0].peers: component 'disks' not found; available: vrm, "
            "arbiter, san-1, a-1, a-2, b-1, b-2",
        ),
    ],
)
def test_a_mistake_is_named_with_its_place(
    tmp_path: Path, networks: str, nic: str, sentence: str
) -> None:
    with pytest.raises(DatacenterFileError) as error:
        written(tmp_path, networks, nic)
    assert "\n".join(error.value.mistakes) == sentence


@pytest.mark.parametrize(
    ("address", "sentence"),
    [
        ("10.0.11.1", "10.0.11.1 is not in subnet office (10.0.10.0/24)"),
        ("10.0.10.1", "10.0.10.1 is reserved in subnet office; choose another one"),
        ("10.0.10.9", "10.0.10.9 is already used by another port; choose another one"),
        ("10.0.10", "'10.0.10' is not an IPv4 address; use the form 10.0.0.1"),
    ],
)
def test_an_address_is_free_and_in_the_subnet(tmp_path: Path, address: str, sentence: str) -> None:
    vm = (
        "{{name: v-{0}, vcpus: 1, mhz: 1000, memory: 1GiB, "
        "nics: [{{port_group: a, address: {1}}}]}}"
    )
    path = tmp_path / "dc.yaml"
    lines = [HOSTS, f"networks: {{port_groups: [{{name: a, subnet: office}}], {SUBNETS}}}"]
    lines += [f"vms: [{vm.format(1, '10.0.10.9')}, {vm.format(2, address)}]"]
    path.write_text("\n".join(lines), encoding="utf-8")
    with pytest.raises(DatacenterFileError) as error:
        load(str(path))
    assert "\n".join(error.value.mistakes) == f"vms[1].nics[0].address: {sentence}"
