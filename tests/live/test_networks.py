"""Operators and faults change the network of a launched datacenter, and clients measure it."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.launches.live_launch import Launched, brought_up, eventually

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

FILE = """
datacenter: switched
heartbeat: {interval: 500ms, misses: 6}
hosts:
  - name: cna-01
    cores: 8
    mhz: 2600
    memory: 32GiB
    nics: [{name: eth0, link: 10Gbit/s, planes: management}, {name: eth1, link: 10Gbit/s}]
networks:
  port_groups: [{name: web, subnet: web}]
  subnets: [{name: web, vlan: 10, network: 10.0.10.0/24}]
security_groups:
  - {name: web, rules: [{protocol: tcp, ports: 80}]}
vms:
  - name: "web-{}"
    count: 2
    vcpus: 1
    mhz: 2000
    memory: 512MiB
    boot: 1s
    nics: [{port_group: web, security_groups: web}]
clients:
  - {name: hasty, vms: all, every: 100ms, time_limit: 500ms}
  - {name: patient, vms: web-1, every: 100ms, time_limit: 20s}
"""


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Launched]:
    folder: Path = tmp_path_factory.mktemp("switched")
    (folder / "switched.yaml").write_text(FILE, encoding="utf-8")
    with brought_up(folder, str(folder / "switched.yaml")) as up:
        eventually("clients are answered", lambda: all(answered(up).values()))
        yield up


def clients(up: Launched, name: str = "hasty") -> dict[str, dict[str, int]]:
    """Return the clients of a name by their VMs."""
    found = up.told("client", "list")["clients"]
    return {each["vm"]: each for each in found if each["name"] == f"{name}-{each['vm']}"}


def answered(up: Launched) -> dict[str, int]:
    """Return the number of answers that the hasty client of each VM has got."""
    return {vm: client["answered"] for vm, client in clients(up).items()}


def failed(up: Launched) -> dict[str, int]:
    return {vm: client["failed"] for vm, client in clients(up).items()}


def counts(up: Launched, name: str = "hasty") -> tuple[int, int]:
    """Return the numbers of requests to web-1 that were answered, and that failed.

    On a busy machine, those of the hasty client fail now and then.
    """
    client = clients(up, name)["web-1"]
    return client["answered"], client["failed"]


def patient_counts(up: Launched) -> tuple[int, int]:
    """Return the counts of the patient client once its requests of before have ended."""
    answered, _ = counts(up, "patient")
    eventually("requests pass", lambda: counts(up, "patient")[0] > answered + 6)
    return counts(up, "patient")


def state_of_host(up: Launched) -> str:
    (host,) = up.told("host", "list")["hosts"]
    return str(host["state"])


@pytest.mark.gate
def test_a_wrong_rule_is_an_outage_until_it_is_corrected(up: Launched) -> None:
    group = ("net", "security-group", "set", "web", "--rule")
    before = failed(up)
    up.told(*group, "refuse tcp 80 from any")
    eventually("both clients fail", lambda: all(failed(up)[vm] > before[vm] + 2 for vm in before))
    assert not up.told("net", "trace", "client", "web-1", "--port", "80")["reached"]
    up.told(*group, "allow tcp 80 from any")
    there = answered(up)
    eventually("both are answered", lambda: all(answered(up)[vm] > there[vm] for vm in there))


def test_a_host_uses_its_other_uplink_and_loses_the_planes_of_the_card(up: Launched) -> None:
    answered, failed = patient_counts(up)
    first = up.told("chaos", "inject", "uplink_down", "cna-01.eth0")
    eventually("requests pass", lambda: counts(up, "patient")[0] > answered + 5)
    assert counts(up, "patient")[1] == failed
    eventually("the VRM hears nothing", lambda: state_of_host(up) != "normal")
    _, failed = counts(up)
    up.told("chaos", "inject", "switch_down", "rack-1", "--for", "2s")
    eventually("requests are lost", lambda: counts(up)[1] > failed)
    assert [each["acting"] for each in up.told("chaos", "status")["faults"]] == [True]
    up.told("chaos", "heal", first["id"])
    eventually("the VRM hears the host", lambda: state_of_host(up) == "normal")
    answered, failed = patient_counts(up)
    eventually("all requests pass", lambda: counts(up, "patient")[0] > answered + 6)
    assert counts(up, "patient")[1] == failed


def test_a_wrong_firewall_rule_isolates_a_host_until_it_is_rebooted(up: Launched) -> None:
    up.told("net", "firewall", "add", "cna-01", "refuse management to vrm")
    eventually("the VRM hears nothing", lambda: state_of_host(up) != "normal")
    up.told("net", "firewall", "remove", "cna-01")
    up.told("host", "reboot", "cna-01", "--force")
    eventually("the VRM hears the host", lambda: state_of_host(up) == "normal")
    answered, _ = counts(up)
    eventually("its VM answers", lambda: counts(up)[0] > answered + 3)


@pytest.mark.gate
def test_a_mistake_at_a_port_begins_and_ends_with_its_fault(up: Launched) -> None:
    _, failed = counts(up)
    fault = up.told("chaos", "inject", "wrong_vlan", "web-1", "--vlan", "20")
    eventually("requests are lost", lambda: counts(up)[1] > failed + 2)
    assert up.told("net", "trace", "client", "web-1", "--port", "80")["reason"] == "other-vlan"
    up.told("chaos", "heal", fault["id"])
    answered, _ = counts(up)
    eventually("requests pass again", lambda: counts(up)[0] > answered + 3)


def test_a_mistake_that_ends_while_the_vrm_is_down_ends_once_it_is_up(up: Launched) -> None:
    _, failed = counts(up)
    fault = up.told("chaos", "inject", "closed_port", "web-1")
    eventually("requests are lost", lambda: counts(up)[1] > failed + 2)
    crash = up.told("chaos", "inject", "vrm_crash", "vrm")
    up.told("chaos", "heal", fault["id"])
    up.told("chaos", "heal", crash["id"])
    answered, _ = counts(up)
    eventually("requests pass again", lambda: counts(up)[0] > answered + 3)


@pytest.mark.gate
def test_a_closed_port_is_an_outage_of_one_vm(up: Launched) -> None:
    before = failed(up)
    up.told("net", "port", "down", "web-1")
    eventually("its client fails", lambda: failed(up)["web-1"] > before["web-1"] + 2)

    def only_the_other_is_answered() -> bool:
        there = answered(up)
        eventually("the other is answered", lambda: answered(up)["web-2"] > there["web-2"] + 4)
        return answered(up)["web-1"] == there["web-1"]

    eventually("it is answered no more", only_the_other_is_answered)
