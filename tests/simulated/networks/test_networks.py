"""The distributed switch in a simulated datacenter, as clients and operators see it."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any

import grpc
import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster import Datacenter
from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.parties import VRM
from tests.support.availability.ha_world import disk_vm
from tests.support.networks.switched_datacenter import switched_trial, web_datacenter
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.worlds.simulations import send, settle, simulate, world_of
from tests.support.worlds.trial import STORED_PLAN, run_trial

REFUSE, ALLOW = "refuse tcp 80 from any", "allow tcp 80 from any"


@pytest.fixture
def dc() -> Iterator[Datacenter]:
    with simulate(web_datacenter()) as dc:
        dc.run(3.0)
        yield dc


def reached(dc: Datacenter, vm: str) -> bool:
    """Return whether the client of ``vm`` gets answers in the next three seconds."""
    client = dc.clients[f"client-{vm}"]
    dc.run(1.0)  # answers under way
    before = client.answered
    dc.run(3.0)
    return client.answered > before


def test_each_network_card_has_a_port(dc: Datacenter) -> None:
    assert {port.name: port.port_group for port in dc.net.ports} == {
        "web-1.0": "web",
        "web-2.0": "web",
        "db.0": "db",
        "plain.0": "default",
    }
    assert [port.address for port in dc.net.ports] == ["10.0.10.2", "10.0.10.3", None, None]
    assert len({port.mac for port in dc.net.ports}) == 4
    assert all(reached(dc, vm) for vm in ("web-1", "web-2", "db", "plain"))


def test_a_closed_port_is_an_outage_of_one_vm(dc: Datacenter) -> None:
    dc.net.ports["web-1"].close()
    assert not reached(dc, "web-1")
    assert reached(dc, "web-2")
    dc.net.ports["web-1"].open()
    assert reached(dc, "web-1")


def test_a_wrong_rule_is_an_outage_of_all_members(dc: Datacenter) -> None:
    dc.net.security_groups["web"].set(REFUSE)
    assert not reached(dc, "web-1")
    assert not reached(dc, "web-2")
    assert reached(dc, "plain")
    dc.net.security_groups["web"].set(ALLOW)
    assert reached(dc, "web-1")


def test_a_port_keeps_its_settings_on_other_hosts(dc: Datacenter) -> None:
    port = dc.net.ports["web-1.0"]
    first, addresses = port.host, (port.mac, port.address)
    port.close()
    dc.vms["web-1"].migrate(next(host for host in dc.hosts if host.name != first))
    second = port.host
    assert second != first
    assert (port.mac, port.address) == addresses
    assert not reached(dc, "web-1")
    dc.hosts[second].crash()
    dc.run(5.0)
    settle(dc)
    assert port.host not in (None, second)
    assert not reached(dc, "web-1")
    dc.net.ports["web-1"].open()
    assert reached(dc, "web-1")


def test_hosts_forward_without_the_vrm(dc: Datacenter) -> None:
    dc.net.security_groups["web"].set(REFUSE)
    dc.run(2.0)
    with dc.fault("vrm_crash"):
        assert not reached(dc, "web-1")
        assert reached(dc, "db")
    settle(dc)
    dc.net.security_groups["web"].set(ALLOW)
    assert reached(dc, "web-1")


def test_a_disconnected_host_follows_when_it_returns(dc: Datacenter) -> None:
    with dc.fault("partition", dc.vms["web-1"].host, peers=VRM, planes="management"):
        dc.net.security_groups["web"].set(REFUSE)
        assert reached(dc, "web-1")
    dc.run(3.0)
    assert not reached(dc, "web-1")


def test_a_change_reaches_connected_hosts_within_two_heartbeats() -> None:
    with simulate(web_datacenter(hosts=12)) as dc:
        world = world_of(dc)
        hosts = [host.name for host in world.datacenter.hosts]
        late, two_s = hosts[-4:], 2 * world.datacenter.heartbeat_interval_s

        def outdated() -> list[str]:
            return [host for host in hosts if world.agent(host).switches.revision < 1]

        with dc.fault("partition", late, peers=VRM, planes="management"):
            dc.net.security_groups["web"].set(REFUSE)
            dc.run(two_s)
            assert outdated() == late
            dc.run(10.0)
            assert outdated() == late
        dc.run(two_s)
        assert outdated() == []


def test_a_stopped_vm_gets_another_network_card(dc: Datacenter) -> None:
    mac = dc.net.ports["web-1.0"].mac
    dc.vms["web-1"].stop()
    order = vrm_pb2.ReconfigureVmOrder(vm="web-1", mask=FieldMask(paths=["vnics"]))
    order.spec.vnics.add(port_group="web", address="10.0.10.77")
    dc.tasks[send(dc, VrmStub, "ReconfigureVm", order).id].wait()
    dc.net.security_groups["web"].set(REFUSE)
    dc.vms["web-1"].start()
    after = dc.net.ports["web-1.0"]
    assert (after.address, after.security_groups) == ("10.0.10.77", [])
    assert after.mac == mac
    assert reached(dc, "web-1")
    assert not reached(dc, "web-2")


@pytest.mark.parametrize(
    ("card", "sentence"),
    [
        (
            {"port_group": "wb"},
            "vm.nics[0].port_group: port group 'wb' not found; did you mean web?",
        ),
        ({"security_groups": ["db"]}, "vm.nics[0].security_groups: security group 'db' not found"),
        ({"port_group": "db", "address": "10.0.0.1"}, "vm.nics[0].address: port group db has no"),
        (
            {"port_group": "web", "address": "10.0.10.2"},
            "10.0.10.2 is already used by another port",
        ),
    ],
)
def test_a_vm_with_a_wrong_network_card_is_not_created(
    dc: Datacenter, card: dict[str, Any], sentence: str
) -> None:
    request = vrm_pb2.CreateVmRequest(spec=vm_to_message(disk_vm("new")))
    request.spec.vnics.add(**card)
    with pytest.raises(grpc.aio.AioRpcError, match=re.escape(sentence)):
        send(dc, VrmStub, "CreateVm", request)


@pytest.mark.seeds(1)
@pytest.mark.parametrize("aimed", rest_at_night([False, True]), ids=["random", "aimed"])
def test_hosts_and_vrm_agree_after_faults_and_changes(aimed: bool, seed: int) -> None:
    trial = run_trial(seed, switched_trial(), plan=STORED_PLAN, aimed=aimed)
    assert not trial.found
