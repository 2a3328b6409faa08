"""Revisions of the distributed switch on hosts, in every order in which messages can arrive."""

from __future__ import annotations

from types import SimpleNamespace

import numpy as np
import pytest

from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.rpc.v1 import network_pb2 as pb
from cluster.runtime.hooks import Event
from tests.support.networks.switched_datacenter import web_datacenter

WEB = pb.Port(name="web.0", vm_number=1, group="web", mac="28:6e:d4:00:00:10")
CLOSED = pb.Port(name="web.0", vm_number=1, group="web", mac="28:6e:d4:00:00:10", down=True)


class Hosts(HostSwitches):
    """Switches of ``cna-01``, which has the VMs in ``present``."""

    def __init__(self) -> None:
        facts = web_datacenter()
        self.present = [1]
        self.group = SimpleNamespace(specs=facts.hosts[:1], current_view=self._view, viewed=Event())
        super().__init__(facts.network, self.group)  # type: ignore[arg-type]

    def publish(self) -> None:
        """Let a new view follow."""
        self.group.viewed(self._view())

    def _view(self) -> SimpleNamespace:
        return SimpleNamespace(vms=SimpleNamespace(number=np.array(self.present, dtype=np.int64)))

    def receive(self, revision: int, *ports: pb.Port) -> None:
        self.attach("cna-01", 1, "web", pb.VmPorts(revision=revision, ports=ports))


@pytest.fixture
def hosts() -> Hosts:
    return Hosts()


def test_the_answer_brings_hosts_up_to_date(hosts: Hosts) -> None:
    hosts.receive(0, WEB)
    assert hosts.admits(1, 0)
    hosts.note_revision(2)
    request = hosts.begin_update()
    assert request == pb.ReadChangesRequest(revision=0, vm_number=[1], host=["cna-01"])
    hosts.apply(pb.NetworkChanges(revision=2, ports=[CLOSED]))
    assert (hosts.revision, hosts.admits(1, 0)) == (2, False)


def test_ports_that_arrive_during_a_request_are_requested_again(hosts: Hosts) -> None:
    hosts.note_revision(3)
    hosts.begin_update()
    hosts.receive(1, WEB)  # from a host that lacks the last changes, too
    hosts.apply(pb.NetworkChanges(revision=3))
    request = hosts.begin_update()
    assert request == pb.ReadChangesRequest(revision=1, vm_number=[1], host=["cna-01"])
    hosts.apply(pb.NetworkChanges(revision=3, ports=[CLOSED]))
    assert (hosts.revision, hosts.admits(1, 0)) == (3, False)


def test_a_host_that_is_up_to_date_requests_what_an_arrived_vm_lacks(hosts: Hosts) -> None:
    hosts.begin_update()
    hosts.apply(pb.NetworkChanges(revision=3))
    hosts.receive(2, WEB)
    assert hosts.begin_update().revision == 2


def test_a_port_waits_for_its_groups(hosts: Hosts) -> None:
    new = pb.Port(name="web.0", vm_number=1, group="new", mac=WEB.mac, security_groups=["rules"])
    hosts.receive(2, new)
    assert not hosts.admits(1, 0)
    group = pb.PortGroup(name="new", switch="production", vlans="7")
    rule = pb.SecurityRule(protocol="tcp", ports="443")
    rules = pb.SecurityGroup(name="rules", rules=[rule])
    changes = pb.NetworkChanges(revision=2, port_groups=[group], security_groups=[rules])
    hosts.begin_update()
    hosts.apply(changes)
    assert (hosts.admits(1, 443), hosts.admits(1, 0)) == (True, False)


def test_a_removed_group_does_not_disturb_former_ports(hosts: Hosts) -> None:
    hosts.receive(0, WEB)
    assert hosts.admits(1, 0)
    hosts.present = []
    hosts.apply(pb.NetworkChanges(revision=1, removed_port_groups=["web"]))
    assert not hosts.admits(1, 0)
    assert hosts.begin_update().vm_number == []


def test_ports_leave_with_their_vm(hosts: Hosts) -> None:
    hosts.receive(0, WEB)
    assert hosts.export(1) == pb.VmPorts(revision=0, ports=[WEB])
    hosts.present = []
    hosts.begin_update()
    assert hosts.export(1) is None


def test_vms_that_start_together_keep_their_ports(hosts: Hosts) -> None:
    """The last view lacks all that were attached since."""
    for number in range(2, 100):
        port = pb.Port(name=f"{number}.0", vm_number=number, group="web")
        hosts.attach("cna-01", number, str(number), pb.VmPorts(ports=[port]))
    assert all(hosts.ports(number) for number in range(2, 100))
    hosts.present = [2, 3]
    hosts.publish()
    assert [number for number in range(2, 100) if hosts.ports(number)] == [2, 3]
