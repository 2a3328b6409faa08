"""Hosts find the VMs that their VMs exchange traffic with, and keep open connections."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import pytest

from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from fusion.settings.traffic import RequestSpec, Traffic
from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.worlds.site import Site, site


class Peers:
    """Two web servers, of which the first one sends to the second."""

    def __init__(self, place: Site) -> None:
        self.place = place

    def switches(self, vm: str) -> HostSwitches:
        """Return the switches of the host that has ``vm``."""
        agent = self.place.world.agent(self.place.vms()[vm].host)
        assert agent is not None
        return agent.switches

    def connected(self) -> tuple[bool, bool]:
        """Return whether packets pass, as each end decides."""
        self.place.wait(1.0)
        return self.carries(self.switches("web-1")), self.carries(self.switches("web-2"))

    def carries(self, host: HostSwitches) -> bool:
        async def asked() -> bool:
            return host.carries("web-1", "web-2", 5432)

        return self.place.world.run(asked())

    def set_rules(self, group: pb.SecurityGroup) -> None:
        async def asked() -> None:
            stub = NetworksStub(self.place.channel)
            await stub.PutSecurityGroup(
                pb.PutSecurityGroupRequest(security_group=group, replace=True)
            )

        self.place.world.run(asked())
        self.place.wait(2.0)

    def migrate(self, vm: str, host: str) -> None:
        order = vrm_pb2.MigrateVmOrder(vm=vm, host=host)
        self.place.order(lambda: self.place.vrm.MigrateVm(order))

    def hibernate_and_wake(self, vm: str) -> None:
        self.place.order(lambda: self.place.vrm.HibernateVm(vrm_pb2.VmOrder(vm=vm)))
        assert not self.place.vms()[vm].host
        self.place.order(lambda: self.place.vrm.WakeVm(vrm_pb2.VmOrder(vm=vm)))


@pytest.fixture
def peers() -> Iterator[Peers]:
    traffic = Traffic(requests=(RequestSpec("sql", "web-1", "web-2", 5432),))
    with site(replace(web_datacenter(), traffic=traffic)) as place:
        found = Peers(place)
        found.connected()  # asks the VRM
        yield found
        assert place.found == []


def test_a_host_finds_peers_through_the_vrm(peers: Peers) -> None:
    other = peers.place.vms()["web-2"]
    found = peers.switches("web-1").peers.find("web-2")
    assert found is not None
    assert (found.host, found.epoch) == (other.host, other.epoch)
    assert [(port.name, port.host) for port in found.ports] == [("web-2.0", other.host)]
    assert peers.connected() == (True, True)


def test_the_last_locations_stay_valid_without_the_vrm(peers: Peers) -> None:
    host = peers.switches("web-1")
    peers.place.world.kill_vrm()
    peers.place.wait(3.0)
    assert peers.carries(host)


def test_an_open_connection_survives_a_wrong_rule_moves_and_hibernation(peers: Peers) -> None:
    """Only its end at the VM that moved could forget it."""
    assert peers.connected() == (True, True)
    refuse = pb.SecurityGroup(
        name="web", rules=[pb.SecurityRule(direction="in", protocol="tcp", refuse=True)]
    )
    peers.set_rules(refuse)
    assert peers.connected() == (True, True)
    before = peers.place.vms()["web-2"].host
    hosts = [host for host in peers.place.host_states() if host != before]
    peers.migrate("web-2", hosts[0])
    assert peers.connected() == (True, True)
    peers.hibernate_and_wake("web-2")
    hosts = [host for host in peers.place.host_states() if host == peers.place.vms()["web-2"].host]
    assert peers.connected() == (True, True)
    peers.place.world.kill_host(hosts[0])
    peers.place.wait(5.0)
    peers.place.settle()
    assert peers.connected()[1] is False
