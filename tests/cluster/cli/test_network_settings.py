"""Every setting of the distributed switch from the command line."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.api.operations.firewall_rules import parse_rule, rule_text
from tests.support.commands.cli_output import Fusion
from tests.support.networks.served_networks import served_networks
from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.networks.vrm_networks import with_cards


@pytest.fixture(autouse=True)
def _served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    with served_networks(tmp_path, monkeypatch, with_cards(web_datacenter())):
        yield


def test_a_port_group_has_every_setting(fusion: Fusion) -> None:
    group, limits = ("net", "port-group"), ("--sent", "100 Mbit/s", "--sent-peak", "0.2Gbit/s")
    fusion(*group, "add", "x", "--vlan", "30", *limits, "--arp-suppression", "2")
    row = fusion(
        *group, "set", "x", "--received", "5Mbit/s", "--received-burst", "1Mbit", "--priority", "3",
        "--weight", "9", "--binding", "Dynamic", "--dhcp-isolation", "--ip-mac-binding",
        "--ip-suppression", "10kbit/s", "--json",
    ).document  # fmt: skip
    assert row == {
        "name": "x",
        "switch": "production",
        "mode": "access",
        "vlans": "30",
        "native": None,
        "subnet": None,
        "up": True,
        "binding": "dynamic",
        "sent": {"average_bps": 1e8, "peak_bps": 2e8, "burst_bits": 2e8},
        "received": {"average_bps": 5e6, "peak_bps": 5e6, "burst_bits": 1e6},
        "priority": 3,
        "weight": 9,
        "dhcp_isolation": True,
        "ip_mac_binding": True,
        "problem": None,
        "arp_suppression_kbps": 2,
        "ip_suppression_kbps": 10,
    }
    row = fusion(*group, "set", "x", "--received", "none", "--no-dhcp-isolation", "--json").document
    assert (row["received"], row["dhcp_isolation"], row["ip_mac_binding"]) == (None, False, True)
    assert "100 Mbit/s / -" in fusion("net", "list").out


def test_a_port_moves_and_keeps_its_address(fusion: Fusion) -> None:
    def changed(*options: str) -> dict[str, object]:
        assert fusion("net", "port", "set", "web-1", *options).out.endswith("web-1.0 changed\n")
        return fusion("net", "port", "show", "web-1", "--json").document

    row = changed("--security-group", "none", "--ip-mac-binding", "on")
    assert (row["address"], row["ip_mac_binding"]) == ("10.0.10.2", True)
    assert row["security_groups"] == []
    assert changed("--port-group", "db")["address"] is None
    row = changed("--port-group", "web", "--address", "10.0.10.77/24")
    assert (row["port_group"], row["address"]) == ("web", "10.0.10.77")
    assert changed("--address", "any")["address"] == "10.0.10.77"


def test_subnets_change_under_their_ports(fusion: Fusion) -> None:
    subnet = ("net", "subnet")
    row = fusion(*subnet, "add", "x", "--vlan", "30", "--network", "10.0.30.0/24", "--json")
    assert (row.document["gateway"], row.document["reserved"]) == ("10.0.30.1", [])
    row = fusion(
        *subnet,
        "set",
        "x",
        "--gateway",
        "none",
        "--reserved",
        "10.0.30.2-10.0.30.9,10.0.30.20",
        "--json",
    )
    assert (row.document["gateway"], len(row.document["reserved"])) == (None, 2)
    assert fusion(*subnet, "set", "web", "--network", "10.0.10.0/23").code == 0
    assert fusion("net", "list", "--json").document["subnets"][0]["free_addresses"] == 507
    assert fusion(*subnet, "remove", "x").out == "subnet x removed\n"


def test_switches_share_the_network_cards_of_hosts(fusion: Fusion) -> None:
    switch = ("net", "switch")
    assert "switch production uses all host NICs" in fusion(*switch, "add", "backup").err
    fusion(*switch, "set", "production", "--uplinks", "eth0")
    row = fusion(*switch, "add", "backup", "--uplinks", "eth1", "--bonding", "balanced", "--json")
    assert row.document["bonding"] == "balanced"
    uplinks = fusion("net", "list", "--json").document["uplinks"]
    assert {(each["switch"], each["nic"]) for each in uplinks} == {
        ("production", "eth0"),
        ("backup", "eth1"),
    }
    assert sum(each["ports"] for each in uplinks) == 3
    fusion("net", "port-group", "add", "night", "--vlan", "7", "--switch", "backup")
    assert "it still has port group night" in fusion(*switch, "remove", "backup").err
    fusion("net", "port-group", "remove", "night")
    assert fusion(*switch, "remove", "backup").out == "switch backup removed\n"


def test_mirrors_have_three_kinds_of_destinations(fusion: Fusion) -> None:
    mirror = ("net", "mirror")
    assert fusion(*mirror, "add", "web-1", "--to", "db").out == "mirror web-1.0 added\n"
    fusion(*mirror, "add", "web-1", "web-2", "--to", "999", "--direction", "In")
    fusion(*mirror, "add", "web-2", "--to", "192.0.2.9", "--session", "7", "--name", "far")
    rows = fusion(*mirror, "list", "--json").document["mirrors"]
    assert [(row["name"], row["to_port"], row["to_vlan"], row["session"]) for row in rows] == [
        ("web-1.0", "db.0", None, None),
        ("web-1.0-2", None, 999, None),
        ("far", None, None, 7),
    ]
    assert rows[1]["directions"] == ["in"]
    assert "tunnel to 192.0.2.9" in fusion(*mirror, "list").out
    assert fusion(*mirror, "remove", "far").out == "mirror far removed\n"


def test_firewalls_have_ordered_rules(fusion: Fusion) -> None:
    firewall = ("net", "firewall")
    fusion(*firewall, "add", "cna-*", "refuse migration from any")
    said = fusion(*firewall, "add", "cna-01", "allow migration from cna-02", "--number", "1")
    assert said.out == "cna-01: rule added\n"
    rows = fusion(*firewall, "list", "--json").document["firewalls"]
    assert [len(row["rules"]) for row in rows] == [2, 1, 1]
    assert rows[0]["rules"] == ["allow migration from cna-02", "refuse migration from any"]
    assert fusion(*firewall, "remove", "cna-01", "2").code == 0
    assert fusion(*firewall, "remove", "cna-*").out == "cna-01 and 2 more: all rules removed\n"
    assert "No hosts have firewall rules." in fusion(*firewall, "list").out


@pytest.mark.parametrize(
    "text", ["allow storage,migration from cna-*,vrm", "refuse to any", "refuse management to vrm"]
)
def test_a_firewall_rule_is_read_as_it_is_written(text: str) -> None:
    assert rule_text(parse_rule(text)) == text


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (("port-group", "set", "web", "--sent-burst", "5Mbit"), "a burst needs an average"),
        (("port-group", "set", "web", "--sent", "20Gbit/s"), "20000 Mbit/s is out of range"),
        (("port-group", "set", "web", "--sent", "much"), "--sent: 'much' is not a link rate"),
        (
            ("port-group", "set", "web", "--priority", "3"),
            "a port without a limit can't have priority",
        ),
        (("port-group", "set", "web", "--arp-suppression", "2000"), "use 1 to 1024 kbit/s"),
        (("port-group", "set", "web", "--binding", "loose"), "neither static nor dynamic"),
        (("port-group", "set", "db", "--trunk", "1-5, 3"), "1-5 and 3 overlap"),
        (("port-group", "remove", "db"), "port group db contains port db.0"),
        (("port", "set", "web-1"), "nothing to change"),
        (("port", "set", "web-1", "--port-group", "wb"), "port group 'wb' not found; did you mean"),
        (("port", "set", "web-1", "--security-group", "x"), "security group 'x' not found"),
        (("port", "set", "web-1", "--address", "10.0.10.3"), "is already used by another port"),
        (("port", "set", "web-1", "--address", "10.0.11.3"), "10.0.11.3 is not in subnet web"),
        (("port", "set", "db", "--address", "10.0.11.3"), "port group db has no subnet"),
        (("subnet", "add", "x", "--vlan", "3", "--network", "10.0.0.0/16"), "overlaps"),
        (("subnet", "set", "web", "--reserved", "10.0.10.2"), "a port is using 10.0.10.2"),
        (("subnet", "remove", "web"), "port group web uses web"),
        (
            ("switch", "set", "production", "--vlans", "1-10"),
            "port group db: switch production carries",
        ),
        (
            ("switch", "set", "production", "--uplinks", "eth7"),
            "NIC 'eth7' not found on any host",
        ),
        (("switch", "remove", "production"), "it still has port group default"),
        (("mirror", "add", "web-1", "--to", "web-1"), "a mirror can't copy a port to itself"),
        (("mirror", "add", "web-1", "--to", "10"), "VLAN 10 has subnet web"),
        (("mirror", "add", "wb-1", "--to", "99"), "port or VM 'wb-1' not found"),
        (("mirror", "remove", "x"), "mirror 'x' not found"),
        (("firewall", "add", "cna-1", "refuse from any"), "did you mean cna-01?"),
        (("firewall", "add", "cna-01", "refuse web from any"), "plane 'web' not found"),
        (("firewall", "add", "cna-01", "refuse any"), "has no peer after 'from' or 'to'"),
        (("firewall", "remove", "cna-01", "3"), "cna-01 has no firewall rule 3"),
    ],
)
def test_wrong_input_changes_nothing(
    fusion: Fusion, arguments: tuple[str, ...], sentence: str
) -> None:
    before = fusion("net", "list", "--json").document
    said = fusion("net", *arguments)
    assert (said.code, sentence in said.err) == (2, True), said.err
    assert fusion("net", "list", "--json").document == before


@pytest.mark.parametrize(
    ("settings", "question", "reason"),
    [
        ("--dhcp-isolation", ("web-2", "--protocol", "dhcp"), "dhcp-isolation"),
        ("--dhcp-isolation", ("broadcast", "--protocol", "DHCP"), "dhcp-isolation"),
        ("--ip-mac-binding", ("web-2", "--port", "80"), None),
        ("--ip-mac-binding", ("web-2", "--port", "80", "--sender", "10.0.10.9"), "ip-mac-binding"),
        (
            "--ip-mac-binding",
            ("web-2", "--port", "80", "--sender-mac", "02-00-00-00-00-AB"),
            "ip-mac-binding",
        ),
        ("--arp-suppression=2", ("broadcast", "--rate", "3kbit/s"), "broadcast-suppression"),
        ("--arp-suppression=2", ("broadcast",), None),
    ],
)
def test_a_trace_answers_questions_on_protection(
    fusion: Fusion, settings: str, question: tuple[str, ...], reason: str | None
) -> None:
    fusion("net", "port-group", "set", "web", settings)
    found = fusion("net", "trace", "web-1", *question, "--json").document
    assert (found["reason"], found["reached"]) == (reason, reason is None)


def test_a_broadcast_reaches_all_ports_of_its_vlan(fusion: Fusion) -> None:
    said = fusion("net", "trace", "web-1", "broadcast").out
    assert said.endswith("The packet reaches 2 ports: web-2.0, gateway\n")


def test_a_spoofed_address_passes_rules_for_its_owner(fusion: Fusion) -> None:
    fusion("net", "security-group", "set", "web", "--rule", "allow tcp 80 from 10.0.10.9")
    question = ("net", "trace", "client", "web-1", "--port", "80")
    assert not fusion(*question, "--json").document["reached"]
    assert fusion(*question, "--sender", "10.0.10.9", "--json").document["reached"]
    assert not fusion(*question, "--sender", "10.0.10.8", "--json").document["reached"]


def test_a_trace_shows_copies(fusion: Fusion) -> None:
    fusion("net", "port-group", "add", "tap", "--vlan", "999")
    fusion("net", "port", "set", "plain", "--port-group", "tap")
    fusion("net", "mirror", "add", "web-1", "--to", "999")
    fusion("net", "mirror", "add", "web-2", "--to", "192.0.2.9", "--direction", "in")
    question = ("net", "trace", "web-1", "web-2", "--port", "80")
    copies = fusion(*question, "--json").document["copies"]
    assert {(copy["mirror"], copy["port"], copy["address"]) for copy in copies} == {
        ("web-1.0", "plain.0", None),
        ("web-1.0", "gateway", None),
        ("web-2.0", None, "192.0.2.9"),
    }
    assert "Mirror web-1.0 copies it to plain.0\n" in fusion(*question).out


MANUAL = Path(__file__).parents[3] / "docs" / "features/network.md"
EXAMPLES = [
    line.strip()
    for line in MANUAL.read_text(encoding="utf-8").splitlines()
    if line.startswith("    fusion net ") and not re.match(r" *fusion net (top|capture)", line)
]


@pytest.mark.parametrize("example", EXAMPLES)
def test_an_example_of_the_manual_is_understood(fusion: Fusion, example: str) -> None:
    said = fusion(*shlex.split(example, comments=True)[1:])
    # Most of its VMs and groups do not exist here, which the VRM finds after the command line.
    unread = "No such|Missing|Got unexpected|--|RULE"
    assert not re.search(unread, said.err.replace("--uplinks eth0", "")), said.err


def test_an_empty_port_group_changes_its_subnet(fusion: Fusion) -> None:
    group = ("net", "port-group")
    fusion(*group, "add", "x", "--trunk", "30-40", "--native", "30")
    row = fusion(*group, "set", "x", "--subnet", "web", "--json").document
    assert [row[key] for key in ("subnet", "mode", "vlans", "native")] == [
        "web",
        "access",
        None,
        None,
    ]
    row = fusion(*group, "set", "x", "--subnet", "none", "--vlan", "30", "--json").document
    assert (row["subnet"], row["vlans"]) == (None, "30")
    assert "keep its subnet" in fusion(*group, "set", "web", "--subnet", "none", "--vlan", "9").err


def test_a_dynamic_port_cannot_be_shown_while_its_vm_is_off(fusion: Fusion) -> None:
    fusion("net", "port-group", "set", "db", "--binding", "dynamic")
    assert fusion("net", "port", "show", "db").err == (
        "error: db has no port while the VM is off; start it first\n"
    )
    assert fusion("net", "port", "list", "db", "--json").document == {"ports": []}
