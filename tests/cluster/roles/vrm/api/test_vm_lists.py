"""Lists of VMs in revisions: a client that repeats a query has what a new client gets."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest
from google.protobuf.message import Message

from cluster.roles.vrm.api import vm_lists
from cluster.roles.vrm.api.vm_lists import VmLists
from cluster.roles.vrm.inventory.records import Desired
from cluster.rpc.v1 import annotations_pb2, common_pb2, network_pb2, registry_pb2, vrm_pb2
from fusion.chaos.faults.ports import PortMistake
from fusion.vms.states import VmState
from tests.support.availability.ha_world import disk_vm
from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.networks.vrm_networks import VrmNetworks
from tests.support.worlds.stopped_clock import StoppedClock

#: Fields of messages that lists leave out, or have in columns.
_APART = {"shared_memory", "definition", *vrm_pb2.VmUse.DESCRIPTOR.fields_by_name}


def _fields(message: type[Message], apart: set[str]) -> list[str]:
    return sorted({field.name for field in message.DESCRIPTOR.fields} - apart)


class Operator:
    """A VRM with VMs, and queries for them."""

    def __init__(self) -> None:
        self.vrm = VrmNetworks(web_datacenter())
        self.inventory = self.vrm.core.inventory
        for name in ("web-1", "db"):
            self.vrm.start(name)
        self.lists = self.new_lists()

    def new_lists(self, clock: Any = None) -> VmLists:
        """Return the lists of another run of the VRM, with the same generation."""
        core = replace(self.vrm.core, clock=clock or StoppedClock())
        nothing: Any = ()
        return VmLists(core, self.vrm.networks, nothing, nothing)

    def read(self, revision: str | None = "", **query: Any) -> vrm_pb2.ListVmsAnswer:
        wanted = vrm_pb2.ListVmsQuery(ports=True, revision=revision, **query)
        return asyncio.run(self.lists.read(wanted))


class Reader:
    """A client that repeats a query with the revision of its last answer."""

    def __init__(self, operator: Operator, **query: Any) -> None:
        self._operator, self._query = operator, query
        self.revision = ""
        self.vms: list[tuple[vrm_pb2.Vm, list[network_pb2.PortStatus]]] = []

    def read(self) -> list[str]:
        """Bring ``vms`` up to date. Returns the names of those in the answer."""
        answer = self._operator.read(self.revision, **self._query)
        if answer.revision != self.revision:
            new = {int(vm.id[2:]): (vm, _ports(answer, vm)) for vm in answer.vms}
            before = {int(vm.id[2:]): (vm, ports) for vm, ports in self.vms}
            self.vms = [(before | new)[number] for number in answer.vm_number or new]
            self.revision = answer.revision
        return [vm.spec.name for vm in answer.vms]

    def check(self) -> None:
        """Compare ``vms`` with what a client gets that never sends a revision."""
        answer = self._operator.read(None, **self._query | {"without_use": True})
        assert self.vms == [(vm, _ports(answer, vm)) for vm in answer.vms]


def _ports(answer: vrm_pb2.ListVmsAnswer, vm: vrm_pb2.Vm) -> list[network_pb2.PortStatus]:
    return [status for status in answer.ports if status.port.vm_number == int(vm.id[2:])]


def _created(operator: Operator) -> str:
    operator.inventory.catalog.now = lambda: 7.0
    (vm,) = operator.inventory.catalog.create([(disk_vm("new"), "group")])
    return vm.name


def _of_vm(change: Callable[[Operator, Any], object]) -> Callable[[Operator], str]:
    """Return a change of one VM that runs."""

    def act(operator: Operator) -> str:
        change(operator, operator.vrm.vm("web-1"))
        return "web-1"

    return act


def _set(**values: Any) -> Callable[[Operator], str]:
    def change(_: Operator, vm: Any) -> None:
        for name, value in values.items():
            setattr(vm, name, value)

    return _of_vm(change)


def _order(vcpus: int) -> vrm_pb2.ReconfigureVmOrder:
    return vrm_pb2.ReconfigureVmOrder(spec=common_pb2.VmSpec(vcpus=vcpus))


def _make_copy(operator, vm):
    vm.state, vm.host = VmState.CREATING, None
    vm.holds.bar("is served elsewhere")


def _await_host(operator, vm):
    vm.spec = replace(vm.spec, belongs_to_host=True, pinned_to=vm.host.name)
    vm.stops_with_host = True
    vm.state, vm.host, vm.desired = VmState.STOPPED, None, Desired.RUNNING


#: A change of each field of a VM. One that is missing here fails the test.
VM_CHANGES: dict[str, Callable[[Operator], str]] = {
    "id": _created,
    "group": _created,
    "created_s": _created,
    "spec": _of_vm(
        lambda operator, vm: operator.inventory.catalog.configure(
            vm, replace(vm.spec, vcpus=3), unsure=False
        )
    ),
    "state": _of_vm(
        lambda operator, vm: operator.inventory.vm_states.set_state(vm, VmState.REBOOTING)
    ),
    "host": _of_vm(
        lambda operator, vm: operator.inventory.assignments.adopt(vm, operator.inventory.hosts[2])
    ),
    "epoch": _of_vm(lambda operator, vm: operator.inventory.epochs.raise_epoch(vm)),
    "held": _set(state=VmState.PAUSED, held=registry_pb2.HOLD_CAUSE_LEASE),
    "guest_fault": _set(guest_fault=common_pb2.GUEST_FAULT_HANG),
    "at_restart": _set(at_restart=_order(4)),
    "failing_over": _set(failing_over=True),
    "health": _set(guest_fault=common_pb2.GUEST_FAULT_HANG),
    "given_up_for": _of_vm(
        lambda operator, vm: operator.inventory.vm_states.set_given_up(vm, "san-1")
    ),
    "awaits_host": _of_vm(_await_host),
    "copy": _of_vm(_make_copy),
    "last_host": _of_vm(
        lambda operator, vm: operator.inventory.vm_states.set_state(vm, VmState.STOPPED)
    ),
}


def _titled(operator: Operator) -> None:
    text = annotations_pb2.Annotation(object="portgroups:web")
    text.labels.add(name="name", value="Web servers")
    operator.vrm.annotations.save(text)


def _moved_subnet(operator: Operator) -> None:
    subnet = network_pb2.Subnet(name="web", vlan=77)
    operator.vrm.ask("PutSubnet", subnet=subnet, replace=True, mask={"paths": ["vlan"]})


#: A change of each field of a port in lists, by which all ports of its group change.
PORT_CHANGES: dict[str, Callable[[Operator], object]] = {
    "port": lambda operator: operator.vrm.ask("SetPort", name="web-1", down=True),
    "vlans": _moved_subnet,
    "group_title": _titled,
}
#: Fields of ports that only other lists have, and the switch, which port groups keep.
_PORTS_APART = {"vm", "host", "state", "out_of_sync", "switch"}


@pytest.mark.parametrize("field", _fields(vrm_pb2.Vm, _APART))
def test_each_field_of_a_vm_begins_a_revision(field: str) -> None:
    operator = Operator()
    readers = Reader(operator), Reader(operator, limit=10, without_use=True)
    for reader in readers:
        assert reader.read() == ["web-1", "web-2", "db", "plain"]
        assert reader.read() == []
    before = {vm.spec.name: getattr(vm, field) for vm, _ in readers[0].vms}
    name = VM_CHANGES[field](operator)
    for reader in readers:
        assert reader.read() == [name]
        reader.check()
        assert reader.read() == []
    assert before.get(name) != {vm.spec.name: getattr(vm, field) for vm, _ in reader.vms}[name]


@pytest.mark.parametrize("field", _fields(network_pb2.PortStatus, _PORTS_APART))
def test_each_field_of_a_port_begins_a_revision(field: str) -> None:
    operator = Operator()
    reader = Reader(operator)
    reader.read()
    before = {vm.spec.name: getattr(ports[0], field) for vm, ports in reader.vms}
    PORT_CHANGES[field](operator)
    assert "web-1" in reader.read()
    reader.check()
    assert reader.read() == []
    assert before["web-1"] != getattr(reader.vms[0][1][0], field)


def test_a_stop_of_a_vm_that_awaits_its_host_begins_a_revision():
    operator = Operator()
    reader = Reader(operator)
    VM_CHANGES["awaits_host"](operator)
    reader.read()
    operator.vrm.vm("web-1").desired = Desired.STOPPED
    assert reader.read() == ["web-1"]


def test_mistakes_at_ports_count() -> None:
    operator = Operator()
    reader = Reader(operator)
    reader.read()
    switch = operator.vrm.networks.switch
    assert switch is not None
    for mistakes in ({"web-1": PortMistake(closed=True)}, {}):
        switch.mistakes.replace(mistakes)
        assert reader.read() == ["web-1"]
        reader.check()
        assert reader.vms[0][1][0].port.down is bool(mistakes)


def test_pages_follow_vms_that_come_and_go() -> None:
    operator = Operator()
    first, second = Reader(operator, limit=2), Reader(operator, offset=2, limit=2)
    assert [*first.read(), *second.read()] == ["web-1", "web-2", "db", "plain"]
    operator.inventory.catalog.delete(operator.vrm.vm("web-2"))
    assert (first.read(), second.read()) == (["db"], [])
    operator.inventory.catalog.create([(disk_vm("new"), "")])
    assert (first.read(), second.read()) == ([], ["new"])
    for reader in (first, second):
        reader.check()


def test_revisions_of_others_mean_nothing() -> None:
    """Neither those of other queries and earlier runs, nor texts that are none."""
    operator = Operator()
    here, there = operator.read(limit=1), operator.read(offset=1)
    operator.lists = operator.new_lists(SimpleNamespace(now=lambda: 8.0))
    assert operator.read().revision not in (here.revision, there.revision)
    texts = here.revision, there.revision, operator.read(limit=1).revision + "x", "1", ".", "ä.٣"
    for revision in texts:
        answer = operator.read(revision)
        assert (len(answer.vms), len(answer.vm_number), answer.total) == (4, 0, 4)


def test_clients_without_revisions_get_all_of_it() -> None:
    operator = Operator()
    for _ in range(2):
        answer = operator.read(None)
        assert (len(answer.vms), answer.revision, answer.HasField("use")) == (4, "", False)


def test_use_is_always_the_present_one() -> None:
    operator = Operator()
    first = operator.read()
    operator.inventory.usage.vms.cpu_used_mhz[operator.vrm.vm("db").number] = 700.0
    again = operator.read(first.revision)
    assert (again.revision, len(again.vms)) == (first.revision, 0)
    assert [*again.use.cpu_used_mhz] == [0.0, 0.0, 700.0, 0.0]


def test_lists_that_are_no_longer_kept_are_sent_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(vm_lists, "MOST_VMS", 6)
    operator = Operator()
    readers = Reader(operator), Reader(operator, limit=4), Reader(operator, offset=3)
    for _ in range(3):
        for reader in readers:
            reader.read()
            reader.check()
