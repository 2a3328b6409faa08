"""Network cards that are attached to running VMs, and detached from them."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import replace

import grpc
import pytest

from cluster.rpc.convert import vm_from_message, vm_to_message
from cluster.rpc.v1 import common_pb2, network_pb2, vrm_pb2
from cluster.rpc.v1 import devices_pb2 as pb
from cluster.rpc.v1.devices_pb2_grpc import DevicesStub
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from fusion.spec import Datacenter
from fusion.vms.states import vm_number
from tests.support.ha_world import disk_vm, stored
from tests.support.site import Site, site
from tests.support.switched_datacenter import web_datacenter


def devices(there: Site) -> DevicesStub:
    return DevicesStub(there.channel)


def ports(there: Site, vm: str) -> dict[str, list[str]]:
    """Return the addresses of the ports of ``vm``, by their names."""

    async def asked() -> network_pb2.ListPortsResponse:
        stub = NetworksStub(there.channel)
        return await stub.ListPorts(network_pb2.ListPortsRequest(name=vm))

    found = there.world.run(asked()).ports
    return {each.port.name: list(each.port.addresses) for each in found}


def refused(there: Site, question: Callable[[], Awaitable[vrm_pb2.Task]]) -> str:
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        there.ask(question)
    return str(caught.value.details())


def test_a_card_gets_a_port_on_the_host_while_its_vm_runs() -> None:
    with site(web_datacenter()) as there:
        stub, before = devices(there), ports(there, "web-1")
        card = common_pb2.Vnic(port_group="web")
        there.order(lambda: stub.AttachNic(pb.AttachNicOrder(vm="web-1", nic=card)))
        after = ports(there, "web-1")
        assert after["web-1.0"] == before["web-1.0"]
        assert len(after["web-1.1"]) == 1
        vm = there.vms()["web-1"]
        agent, number = there.world.agent(vm.host), vm_number(vm.id)
        there.until(lambda: len(agent.switches.ports(number)) == 2, "the port on the host")
        spec = there.vms()["web-1"].spec
        there.order(lambda: stub.DetachNic(pb.DetachNicOrder(vm="web-1", nic="web-1.0")))
        assert vm_to_message(vm_from_message(spec)) == spec  # shared messages are as they were
        assert ports(there, "web-1") == {"web-1.1": after["web-1.1"]}
        there.until(lambda: [port.vnic for port in agent.switches.ports(number)] == [1], "its end")
        there.order(lambda: stub.AttachNic(pb.AttachNicOrder(vm="web-1", nic=card)))
        assert [*ports(there, "web-1")] == ["web-1.0", "web-1.1"]
        assert ports(there, "web-1")["web-1.1"] == after["web-1.1"]
        there.order(lambda: stub.DetachNic(pb.DetachNicOrder(vm="web-1", nic="web-1.1")))
        why = refused(there, lambda: stub.DetachNic(pb.DetachNicOrder(vm="web-1", nic="web")))
        assert "the only network card" in why
        unknown = common_pb2.Vnic(port_group="wbe")
        why = refused(there, lambda: stub.AttachNic(pb.AttachNicOrder(vm="web-1", nic=unknown)))
        assert "did you mean web?" in why
        assert there.finish() == []


def attached(*networks: str) -> Datacenter:
    """Return a datacenter with a distributed switch, whose hosts are attached to ``networks``."""
    plain = web_datacenter()
    return replace(plain, hosts=tuple(replace(each, networks=networks) for each in plain.hosts))


@pytest.mark.parametrize(
    ("name", "hint"),
    [
        ("web", "did you mean --port-group web?"),
        ("wbe", "did you mean --port-group web?"),
        ("storge", "did you mean storage?"),
        ("nonsense", "there is: storage, --port-group"),
    ],
)
def test_a_network_that_nobody_knows_is_refused(name: str, hint: str) -> None:
    with site(attached("storage")) as there:
        order = pb.AttachNicOrder(vm="web-1", nic=common_pb2.Vnic(network=name))
        why = refused(there, lambda: devices(there).AttachNic(order))
        assert f"no host has a network {name!r}; {hint}" in why
        order.nic.network = "storage"
        there.order(lambda: devices(there).AttachNic(order))


def test_hosts_without_configured_networks_have_all_if_there_is_no_switch() -> None:
    with site(stored([disk_vm("web")], hosts=1)) as there:
        order = pb.AttachNicOrder(vm="web", nic=common_pb2.Vnic(network="anything"))
        there.order(lambda: devices(there).AttachNic(order))
        assert [card.network for card in there.vms()["web"].spec.vnics] == ["anything"]
