"""Changes of the distributed switch while its VRM and hosts fail."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from cluster.rpc import networks as messages
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.runtime.network import Plane
from cluster.runtime.parties import VRM
from tests.support.network_operator import Networks
from tests.support.site import site
from tests.support.switched_datacenter import web_datacenter
from tests.support.vrm_networks import with_cards


@pytest.fixture
def networks() -> Iterator[Networks]:
    with site(with_cards(web_datacenter())) as place:
        yield Networks(place)
        assert place.found == []


def restart_vrm(networks: Networks) -> None:
    """Restart the VRM after a time in which all requests fail."""
    world = networks.place.world
    world.kill_vrm()
    networks.place.wait(3.0)
    world.run(world.start_vrm())


def test_a_port_and_its_vm_agree_if_the_vrm_dies_during_a_change(networks: Networks) -> None:
    place, groups = networks.place, set()
    for step in range(12):
        request = pb.SetPortRequest(name="web-1", port_group=("db", "web")[step % 2])
        request.mask.paths.append("port_group")
        sent = place.world.spawn(networks.attempt("SetPort", request))
        place.wait(0.0005 * step)
        restart_vrm(networks)
        place.settle()
        place.wait(3.0)
        assert sent.done()
        status, (card,) = networks.ports()["web-1.0"], place.vms()["web-1"].spec.vnics
        assert status.port.group == card.port_group
        assert bool(status.port.addresses) == (card.port_group == "web")
        found = place.world.agent(status.host).switches.ports(status.port.vm_number)
        assert [port.group for port in found] == [card.port_group]
        groups.add((step % 2, card.port_group))
    assert len(groups) > 2  # some changes were lost with the VRM, others were not


def test_every_kind_of_object_reaches_all_hosts(networks: Networks) -> None:
    world, host = networks.place.world, networks.host_of("web-1")
    for ends in ((host, VRM), (VRM, host)):
        world.wires.cut(*ends, Plane.MANAGEMENT)
    group = pb.PortGroup(name="night", vlans="7", switch="backup")
    for method, request in {
        "PutSwitch": pb.PutSwitchRequest(
            switch=pb.DistributedSwitch(name="production", uplinks=["eth0"]), replace=True
        ),
        "PutSubnet": pb.PutSubnetRequest(
            subnet=pb.Subnet(name="x", vlan=30, network="10.0.30.0/24")
        ),
        "AddMirror": pb.AddMirrorRequest(
            mirror=pb.Mirror(sources=["web-1"], to_vlan=999, directions=["in"])
        ),
        "AddFirewallRule": pb.AddFirewallRuleRequest(
            host="cna-*", rule=pb.Firewall.Rule(planes=["migration"], peers=["san-*"])
        ),
    }.items():
        networks.ask(method, request)
    networks.ask(
        "PutSwitch",
        pb.PutSwitchRequest(switch=pb.DistributedSwitch(name="backup", uplinks=["eth1"])),
    )
    networks.ask("PutPortGroup", pb.PutPortGroupRequest(port_group=group))
    restart_vrm(networks)
    for ends in ((host, VRM), (VRM, host)):
        world.wires.mend(*ends, Plane.MANAGEMENT)
    networks.place.settle()
    networks.place.wait(3.0)
    assert world.vrm.facts.network is not None
    wanted = world.vrm.facts.network.configuration.config
    assert wanted.firewalls.keys() == {"cna-01", "cna-02", "cna-03"}
    for name in networks.place.host_states():
        config = world.agent(name).switches.config
        for kind in messages.KINDS.values():
            assert dict(getattr(config, kind.field)) == dict(getattr(wanted, kind.field))
        assert config.wiring == wanted.wiring


def test_dynamic_ports_survive_failovers_and_not_stops(networks: Networks) -> None:
    place, before = networks.place, networks.ports()["web-1.0"]
    request = pb.PutPortGroupRequest(
        port_group=pb.PortGroup(name="web", dynamic=True), replace=True
    )
    request.mask.paths.append("dynamic")
    networks.ask("PutPortGroup", request)
    place.world.kill_host(before.host)
    place.wait(2.0)
    restart_vrm(networks)
    place.settle()
    after = networks.ports()["web-1.0"]
    assert after.host not in ("", before.host)
    assert after.port == before.port
    assert networks.reached("web-1")
    place.order(lambda: place.vrm.StopVm(vrm_pb2.VmOrder(vm="web-1")))
    assert "web-1.0" not in networks.ports()
    restart_vrm(networks)
    place.wait(5.0)
    assert "web-1.0" not in networks.ports()
    place.order(lambda: place.vrm.StartVm(vrm_pb2.VmOrder(vm="web-1")))
    assert networks.reached("web-1")
