"""Guests that hang or crash, and the responses of hosts and VRM."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from cluster.files.datacenter import load
from cluster.roles.vrm.vms.faulty_guests import FaultyGuests
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.rpc.v1.volumes_pb2 import AttachVolumeOrder, CreateVolumeOrder
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion.fleet.guest_faults import FleetGuestFaults
from fusion.settings.guest_faults import HANG_DETECTED_S, GuestFault, GuestFaultResponse
from fusion.spec import GIB, Datacenter
from fusion.vms.states import VmState, vm_id, vm_number
from tests.simulated.bugs.replacing import replaced
from tests.support.worlds.site import RUNNING, Site, site

LEAVE = GuestFaultResponse.LEAVE
STOPPED = common_pb2.VM_STATE_STOPPED


@pytest.fixture
def described(tmp_path: Path) -> Datacenter:
    """Return two hosts with a VM for each response."""
    file = tmp_path / "guests.yaml"
    file.write_text("""
datacenter: guests
hosts: [{name: "cna-{}", count: 2, cores: 8, mhz: 2000, memory: 16GiB}]
flavours: {small: {vcpus: 2, mhz: 2000, memory: 1GiB}}
vms:
  - {name: restarted, flavour: small, on_guest_fault: restart}
  - {name: stopped, flavour: small, on_guest_fault: stop}
  - {name: left, flavour: small, on_guest_fault: leave}
  - {name: moved, flavour: small, on_guest_fault: failover}
""")
    return load(file)


def break_guest(there: Site, name: str) -> None:
    vm = there.vms()[name]
    agent = there.world.agent(vm.host)
    assert agent is not None
    agent.hang_guest(vm.host, vm_number(vm.id))


def keeps_hung_vms() -> AbstractContextManager[None]:
    return replaced(FaultyGuests, "respond", lambda _: lambda guests, vm, age_s: None)


def boots_no_guest() -> AbstractContextManager[None]:
    def make(true: Any) -> Any:
        def respond(faults: Any, row: int, host_row: int, fault: GuestFault) -> VmState:
            domains, number = faults._domains, int(faults._domains.vms.number[row])
            spec = domains.specs[host_row, number]
            domains.specs[host_row, number] = replace(spec, on_guest_fault=LEAVE)
            return true(faults, row, host_row, fault)

        return respond

    return replaced(FleetGuestFaults, "_respond", make)


@pytest.mark.planted
@pytest.mark.parametrize(("bug", "vms"), [(keeps_hung_vms, [2, 4]), (boots_no_guest, [1])])
def test_a_planted_bug_is_found(
    bug: Callable[[], AbstractContextManager[None]], vms: list[int], described: Datacenter
) -> None:
    with bug(), site(described) as there:
        for name in there.vms():
            break_guest(there, name)
        there.wait(HANG_DETECTED_S + 1.0)
        there.finish(settled=True)
        name = "on_guest_fault is carried out"
        found = [violation for violation in there.found if violation.invariant == name]
        assert [violation.entities[0] for violation in found] == [*map(vm_id, vms)]


def test_each_response_to_a_hang_while_the_vrm_is_away(described: Datacenter) -> None:
    with site(described) as there:
        for name in there.vms():
            break_guest(there, name)
        hosts = {name: vm.host for name, vm in there.vms().items()}
        there.world.kill_vrm()
        there.wait(HANG_DETECTED_S + 5.0)
        there.world.run(there.world.start_vrm())
        there.until(lambda: there.vms().get("stopped", vrm_pb2.Vm()).state == STOPPED, "the stop")
        there.wait(60.0)
        vms = there.vms()
        assert vms["stopped"].state == STOPPED  # high availability does not restart it
        assert vms["restarted"].state == RUNNING
        assert not vms["restarted"].guest_fault
        assert vms["restarted"].host == hosts["restarted"]
        assert vms["moved"].state == RUNNING
        assert not vms["moved"].guest_fault
        assert vms["moved"].host != hosts["moved"]
        assert vms["left"].state == RUNNING
        assert vms["left"].guest_fault == common_pb2.GUEST_FAULT_HANG
        events = [event for event in there.events() if event.kind == "vm.guest-fault"]
        assert [event.severity for event in events].count(vrm_pb2.SEVERITY_ERROR) == 2
        there.order(lambda: there.vrm.RebootVm(vrm_pb2.VmOrder(request_id="r", vm="left")))
        assert not there.vms()["left"].guest_fault
        assert there.finish(settled=True) == []


def test_a_vm_whose_guest_is_left_as_it_is_can_get_a_volume(described: Datacenter) -> None:
    with site(described) as there:
        break_guest(there, "left")
        there.wait(HANG_DETECTED_S + 5.0)
        volumes = VolumesStub(there.channel)
        data = CreateVolumeOrder(request_id="c", name="data", size_bytes=GIB)
        there.order(lambda: volumes.CreateVolume(data))
        attach = AttachVolumeOrder(request_id="a", volume="data", vm="left")
        there.order(lambda: volumes.AttachVolume(attach))
        assert there.finish(settled=True) == []
