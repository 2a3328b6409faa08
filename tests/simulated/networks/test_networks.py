"""The distributed switch in a simulated datacenter, as clients and operators see it."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

import grpc
import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.runtime.network import Plane
from cluster.runtime.parties import VRM
from tests.support.network_operator import Networks
from tests.support.site import site
from tests.support.switched_datacenter import switched_trial, web_datacenter
from tests.support.trial import STORED_PLAN, run_trial, trials

REFUSE = pb.SecurityRule(direction="in", protocol="tcp", ports="80", refuse=True)
ALLOW = pb.SecurityRule(direction="in", protocol="tcp", ports="80")


@pytest.fixture
def networks() -> Iterator[Networks]:
    with site(web_datacenter()) as place:
        place.wait(3.0)
        yield Networks(place)
        assert place.found == []


def test_each_network_card_has_a_port(networks: Networks) -> None:
    found = {name: status.port for name, status in networks.ports().items()}
    assert {name: port.group for name, port in found.items()} == {
        "web-1.0": "web",
        "web-2.0": "web",
        "db.0": "db",
        "plain.0": "default",
    }
    assert [[*port.addresses] for port in found.values()] == [["10.0.10.2"], ["10.0.10.3"], [], []]
    assert len({port.mac for port in found.values()}) == 4
    assert all(map(networks.reached, ("web-1", "web-2", "db", "plain")))


def test_a_closed_port_is_an_outage_of_one_vm(networks: Networks) -> None:
    networks.set_port("web-1", up=False)
    assert not networks.reached("web-1")
    assert networks.reached("web-2")
    networks.set_port("web-1", up=True)
    assert networks.reached("web-1")


def test_a_wrong_rule_is_an_outage_of_all_members(networks: Networks) -> None:
    networks.set_rules(REFUSE)
    assert not networks.reached("web-1")
    assert not networks.reached("web-2")
    assert networks.reached("plain")
    networks.set_rules(ALLOW)
    assert networks.reached("web-1")


def test_a_port_keeps_its_settings_on_other_hosts(networks: Networks) -> None:
    before = networks.ports()["web-1.0"]
    networks.set_port("web-1", up=False)
    networks.migrate("web-1", next(h for h in networks.place.host_states() if h != before.host))
    moved = networks.ports()["web-1.0"]
    assert moved.host != before.host
    assert (moved.port.mac, moved.port.addresses) == (before.port.mac, before.port.addresses)
    assert not networks.reached("web-1")
    networks.place.world.kill_host(moved.host)
    networks.place.wait(5.0)
    networks.place.settle()
    assert networks.ports()["web-1.0"].host not in ("", moved.host)
    assert not networks.reached("web-1")
    networks.set_port("web-1", up=True)
    assert networks.reached("web-1")


def test_hosts_forward_without_the_vrm(networks: Networks) -> None:
    networks.set_rules(REFUSE)
    networks.place.wait(2.0)
    networks.place.world.kill_vrm()
    assert not networks.reached("web-1")
    assert networks.reached("db")
    networks.place.world.run(networks.place.world.start_vrm())
    networks.place.settle()
    networks.set_rules(ALLOW)
    assert networks.reached("web-1")


def test_a_disconnected_host_follows_when_it_returns(networks: Networks) -> None:
    host, wires = networks.host_of("web-1"), networks.place.world.wires
    for ends in ((host, VRM), (VRM, host)):
        wires.cut(*ends, Plane.MANAGEMENT)
    networks.set_rules(REFUSE)
    assert networks.reached("web-1")
    for ends in ((host, VRM), (VRM, host)):
        wires.mend(*ends, Plane.MANAGEMENT)
    networks.place.wait(3.0)
    assert not networks.reached("web-1")


def test_a_change_reaches_connected_hosts_within_two_heartbeats() -> None:
    with site(web_datacenter(hosts=12)) as place:
        networks, world = Networks(place), place.world
        hosts = [host.name for host in world.datacenter.hosts]
        late, two_s = hosts[-4:], 2 * world.datacenter.heartbeat_interval_s

        def outdated() -> list[str]:
            return [host for host in hosts if world.agent(host).switches.revision < 1]

        for host in late:
            world.wires.cut(host, VRM, Plane.MANAGEMENT)
            world.wires.cut(VRM, host, Plane.MANAGEMENT)
        networks.set_rules(REFUSE)
        place.wait(two_s)
        assert outdated() == late
        place.wait(10.0)
        assert outdated() == late
        for host in late:
            world.wires.mend(host, VRM, Plane.MANAGEMENT)
            world.wires.mend(VRM, host, Plane.MANAGEMENT)
        place.wait(two_s)
        assert outdated() == []


def test_a_stopped_vm_gets_another_network_card(networks: Networks) -> None:
    place, before = networks.place, networks.ports()["web-1.0"].port
    place.order(lambda: place.vrm.StopVm(vrm_pb2.VmOrder(vm="web-1")))
    order = vrm_pb2.ReconfigureVmOrder(vm="web-1", mask=FieldMask(paths=["vnics"]))
    order.spec.vnics.add(port_group="web", address="10.0.10.77")
    place.order(lambda: place.vrm.ReconfigureVm(order))
    networks.set_rules(REFUSE)
    place.order(lambda: place.vrm.StartVm(vrm_pb2.VmOrder(vm="web-1")))
    after = networks.ports()["web-1.0"].port
    assert ([*after.addresses], [*after.security_groups]) == (["10.0.10.77"], [])
    assert after.mac == before.mac
    assert networks.reached("web-1")
    assert not networks.reached("web-2")


@pytest.mark.parametrize(
    ("card", "sentence"),
    [
        (
            {"port_group": "wb"},
            "vm.nics[0].port_group: 'wb' is not a port group; did you mean web?",
        ),
        ({"security_groups": ["db"]}, "vm.nics[0].security_groups: 'db' is not a security group"),
        ({"port_group": "db", "address": "10.0.0.1"}, "vm.nics[0].address: port group db has no"),
        ({"port_group": "web", "address": "10.0.10.2"}, "10.0.10.2 is the address of another port"),
    ],
)
def test_a_vm_with_a_wrong_network_card_is_not_created(
    networks: Networks, card: dict[str, Any], sentence: str
) -> None:
    request = vrm_pb2.CreateVmRequest(spec=networks.place.vms()["plain"].spec)
    request.spec.name = "new"
    request.spec.vnics.add(**card)
    with pytest.raises(grpc.aio.AioRpcError, match=re.escape(sentence)):
        networks.place.ask(lambda: networks.place.vrm.CreateVm(request))


@pytest.mark.parametrize("seed", range(1, 1 + trials(1)))
def test_hosts_and_vrm_agree_after_faults_and_changes(seed: int) -> None:
    trial = run_trial(seed, switched_trial(), plan=STORED_PLAN, aimed=seed % 2 == 0)
    assert not trial.found
