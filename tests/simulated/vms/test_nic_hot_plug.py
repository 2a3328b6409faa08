"""Network cards that are attached to running VMs, and detached from them."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster import Datacenter, FusionError
from cluster.rpc.convert import vm_from_message, vm_to_message
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from fusion import spec
from fusion.vms.states import vm_number
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.worlds.simulations import send, simulate, violations, world_of


def ports(dc: Datacenter, vm: str) -> dict[str, str | None]:
    """Return the addresses of the ports of ``vm``, by their names."""
    return {port.name: port.address for port in dc.net.ports.of(vm)}


def test_a_card_gets_a_port_on_the_host_while_its_vm_runs() -> None:
    with simulate(web_datacenter()) as dc:
        vm, before = dc.vms["web-1"], ports(dc, "web-1")
        vm.attach(port_group="web")
        after = ports(dc, "web-1")
        assert after["web-1.0"] == before["web-1.0"]
        assert after["web-1.1"] is not None
        agent, number = world_of(dc).agent(vm.host), vm_number(vm.id)
        dc.wait_until(lambda: len(agent.switches.ports(number)) == 2)
        (sent,) = send(dc, VrmStub, "ListVms", vrm_pb2.ListVmsQuery(vms=["web-1"])).vms
        vm.detach(nic="web-1.0")
        assert vm_to_message(vm_from_message(sent.spec)) == sent.spec  # shared messages are intact
        assert ports(dc, "web-1") == {"web-1.1": after["web-1.1"]}
        dc.wait_until(lambda: [port.vnic for port in agent.switches.ports(number)] == [1])
        vm.attach(port_group="web")
        assert [*ports(dc, "web-1")] == ["web-1.0", "web-1.1"]
        assert ports(dc, "web-1")["web-1.1"] == after["web-1.1"]
        vm.detach(nic="web-1.1")
        with pytest.raises(FusionError, match="the only NIC"):
            vm.detach(nic="web")
        with pytest.raises(FusionError, match=r"did you mean web\?"):
            vm.attach(port_group="wbe")
        assert violations(dc) == []


def attached(*networks: str) -> spec.Datacenter:
    """Return a datacenter with a distributed switch, whose hosts are attached to ``networks``."""
    plain = web_datacenter()
    return replace(plain, hosts=tuple(replace(each, networks=networks) for each in plain.hosts))


@pytest.mark.parametrize(
    ("name", "hint"),
    [
        ("web", "did you mean --port-group web?"),
        ("wbe", "did you mean --port-group web?"),
        ("storge", "did you mean storage?"),
        ("nonsense", "available: storage, --port-group"),
    ],
)
def test_a_network_that_nobody_knows_is_refused(name: str, hint: str) -> None:
    with simulate(attached("storage")) as dc:
        with pytest.raises(FusionError) as refused:
            dc.vms["web-1"].attach(nic=name)
        assert f"network {name!r} not found on any host; {hint}" in str(refused.value)
        dc.vms["web-1"].attach(nic="storage")


def test_hosts_without_configured_networks_have_all_if_there_is_no_switch() -> None:
    with simulate(stored([disk_vm("web")], hosts=1)) as dc:
        dc.vms["web"].attach(nic="anything")
        assert [card.network for card in dc.vms["web"].nics] == ["anything"]
