"""The distributed switch from the command line, with the services of a real VRM."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from cluster.api.operations.security_rules import parse_rule, rule_text
from fusion.spec import Datacenter
from tests.support.commands.cli_output import Fusion
from tests.support.networks.served_networks import served_networks
from tests.support.networks.switched_datacenter import web_datacenter


@pytest.fixture
def facts() -> Datacenter:
    return web_datacenter()


@pytest.fixture(autouse=True)
def _served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, facts: Datacenter) -> Iterator[None]:
    with served_networks(tmp_path, monkeypatch, facts):
        yield


def test_lists_and_documents_have_the_same_content(fusion: Fusion) -> None:
    tables = fusion("net", "list").out.split("\n\n")
    assert [table.split()[0] for table in tables] == [
        "SWITCH",
        "PORT",
        "SUBNET",
        "SECURITY",
        "UPLINK",
    ]
    document = fusion("net", "list", "--json").document
    assert [
        (each["name"], each["ports"], each["ports_on"]) for each in document["port_groups"]
    ] == [
        ("default", 1, 1),
        ("web", 2, 2),
        ("db", 1, 0),
    ]
    assert document["security_groups"] == [{"name": "web", "rules": ["allow tcp 80 from any"]}]
    assert document["subnets"][0]["free_addresses"] == 251


def test_a_port_is_closed_and_opened(fusion: Fusion) -> None:
    assert fusion("net", "port", "down", "web-1").out.endswith("port web-1.0 is down\n")
    row = fusion("net", "port", "show", "web-1.0", "--json").document
    assert (row["up"], row["address"], row["vlans"]) == (False, "10.0.10.2", "10")
    traced = fusion("net", "trace", "client", "web-1", "--port", "80", "--json").document
    assert (traced["reached"], traced["reason"]) == (False, "port-down")
    assert fusion("net", "port", "up", "web-1").code == 0
    assert fusion("net", "trace", "client", "web-1", "--port", "80", "--json").document["reached"]


def test_ports_of_a_closed_group_are_not_listed_as_up(fusion: Fusion) -> None:
    assert fusion("net", "port-group", "set", "web", "--down").code == 0
    row = fusion("net", "port", "show", "web-1", "--json").document
    assert (row["up"], row["state"], row["out_of_sync"]) == (True, "group-down", False)
    assert fusion("net", "port", "list", "web-1").out.rstrip().endswith("down (port group)")
    assert "its port group is closed" in fusion("net", "port", "up", "web-1").out


def test_a_trace_shows_every_rule(fusion: Fusion) -> None:
    said = fusion("net", "trace", "web-2", "web-1", "--port", "22")
    assert "in: allow tcp 80 (web[0]): no match" in said.out
    assert "in: allow members of web" in said.out
    assert said.out.endswith("The packet reaches web-1\n")
    said = fusion("net", "trace", "client", "db", "--port", "22")
    assert said.out.endswith("does not reach db. Dropped at switch core, because db is off.\n")
    assert "sent by a client" in said.out


def test_port_groups_change_until_they_are_removed(fusion: Fusion) -> None:
    group = ("net", "port-group")
    row = fusion(*group, "add", "dmz", "--trunk", "1-5,9", "--native", "1", "--json").document
    assert (row["mode"], row["vlans"], row["native"]) == ("trunk", "1-5,9", 1)
    row = fusion(*group, "set", "dmz", "--vlan", "30", "--down", "--json").document
    assert (row["mode"], row["vlans"], row["native"], row["up"]) == ("access", "30", None, False)
    assert fusion(*group, "remove", "dmz").out == "port group dmz removed\n"
    assert fusion(*group, "remove", "dmz").code == 2


def test_a_command_that_changes_a_vlan_says_what_follows(fusion: Fusion) -> None:
    for part in ("port-group", "subnet"):
        said = " ".join(fusion("net", part, "set", "web", "--vlan", "200").err.split())
        assert "cut off until you set it back to VLAN 10" in said
        assert "move the ports" in said
        assert "wrong VLAN" in fusion("net", "list").out
        assert not fusion("net", part, "set", "web", "--vlan", "10").err


def test_security_groups_change_until_they_are_removed(fusion: Fusion) -> None:
    group = ("net", "security-group")
    rule = "refuse udp 53 to 10.0.0.0/8"
    row = fusion(*group, "add", "db", "--rule", rule, "--rule", "allow from web", "--json").document
    assert row["rules"] == [rule, "allow from web"]
    assert fusion(*group, "set", "db", "--json").document["rules"] == []
    assert fusion(*group, "remove", "db").out == "security group db removed\n"


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (("port-group", "add", "web", "--vlan", "1"), "port group 'web' already exists"),
        (("port-group", "add", "x", "--vlan", "4095"), "VLAN 4095 does not exist"),
        (("port-group", "add", "x", "--vlan", "10,11"), "'10,11' is more than one VLAN"),
        (
            ("port-group", "add", "x", "--vlan", "1", "--trunk", "2"),
            "can't be combined with --vlan",
        ),
        (("port-group", "add", "x/y", "--vlan", "1"), "'x/y' is not a valid name"),
        (("port-group", "remove", "web"), "port group web contains port web-1.0 and 1 more"),
        (("port-group", "remove", "default"), "VMs without 'nics' get their ports in 'default'"),
        (("port-group", "set", "gateway", "--down"), "port group 'gateway' not found"),
        (("security-group", "remove", "web"), "port web-1.0 of VM web-1 (i-00000001) is in web"),
        (("security-group", "set", "wb"), "security group 'wb' not found; did you mean web?"),
        (("security-group", "set", "web", "--rule", "tpc from any"), "did you mean tcp?"),
        (("security-group", "set", "web", "--rule", "allow 80 from any"), "only TCP and UDP have"),
        (
            ("security-group", "set", "web", "--rule", "tcp 0 from any"),
            "ports must be from 1 to 65535",
        ),
        (
            ("security-group", "set", "web", "--rule", "tcp from dbs"),
            "security group 'dbs' not found",
        ),
        (("port", "down", "wb-1"), "port or VM 'wb-1' not found; did you mean web-1?"),
        (("trace", "web-1", "db"), "specify the destination port"),
        (("trace", "web-1", "web-1.0", "--port", "1"), "is both source and destination"),
        (("trace", "web-1", "db", "--protocol", "tpc"), "did you mean tcp?"),
    ],
)
def test_wrong_input_changes_nothing(
    fusion: Fusion, arguments: tuple[str, ...], sentence: str
) -> None:
    before = fusion("net", "list", "--json").document
    said = fusion("net", *arguments)
    assert (said.code, sentence in said.err) == (2, True), said.err
    assert fusion("net", "list", "--json").document == before


@pytest.mark.parametrize("text", ["allow tcp 80 from any", "refuse to 10.0.0.0/8"])
def test_a_rule_is_read_as_it_is_written(text: str) -> None:
    assert rule_text(parse_rule(text)) == text


class TestWithoutNetworks:
    @pytest.fixture
    def facts(self) -> Datacenter:
        return replace(web_datacenter(), network=None)

    def test_commands_name_the_missing_key(self, fusion: Fusion) -> None:
        said = fusion("net", "list")
        assert said.code != 0
        assert (
            "this datacenter has no distributed switch; add 'networks: {}' to its file" in said.err
        )
