"""All actions of operators work in datacenters without the optional parties."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from cluster.roles.agent.migration.announcements import Announcements
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.runtime.network import Plane
from cluster.runtime.parties import ARBITER, GATEWAY
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.time.loop import RunFailed
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.errors import NotFound
from fusion.spec import ClientSpec, Datacenter
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.ha_world import SAN_1, SAN_2, disk_vm, stored
from tests.support.worlds.site import NORMAL, Site, site

MIGRATE, SHUT_DOWN = vrm_pb2.VMS_OF_HOST_MIGRATE, vrm_pb2.VMS_OF_HOST_SHUT_DOWN

NAMES = [f"vm-{k}" for k in range(1, 7)]


def datacenter(*, clients: bool, arrays: int, diskless: bool) -> Datacenter:
    """Return four hosts with six VMs, and room for those of two hosts.

    With ``diskless``, the last VM has no volume.
    """
    there = (SAN_1, SAN_2)[:arrays]
    vms = [disk_vm(name, *there[k % arrays :], gib=1) for k, name in enumerate(NAMES)]
    if diskless:
        vms[-1] = replace(vms[-1], volumes=())
    facts = stored(vms, hosts=4, arrays=there)
    asked = tuple(ClientSpec(f"client-{vm.name}", vm.name) for vm in vms if vm.volumes)
    return replace(facts, clients=asked if clients else ())


def no_lasting_harm(place: Site) -> None:
    """Check that every VM runs, and that no host has failed."""
    place.settle()
    assert not [event for event in place.events() if event.kind == "host.error"]


SUBSETS = [
    pytest.param(clients, arrays, diskless, gateway, id=name)
    for name, clients, arrays, diskless, gateway in (
        ("all", True, 2, False, "alive"),
        ("no clients, two arrays", False, 2, False, ""),
        ("no clients, a VM without volumes", False, 1, True, ""),
        ("clients, a VM without volumes", True, 2, True, "alive"),
        ("dead gateway", True, 1, False, "dead"),
        ("hung gateway", True, 2, True, "hung"),
    )
]


@pytest.mark.parametrize(("clients", "arrays", "diskless", "gateway"), SUBSETS)
def test_every_operation(*, clients: bool, arrays: int, diskless: bool, gateway: str) -> None:
    with site(datacenter(clients=clients, arrays=arrays, diskless=diskless)) as place:
        if gateway == "dead":
            place.world.kill_gateway()
        elif gateway == "hung":
            assert place.world.gateway_process is not None
            place.world.gateway_process.hang()
        _vms_of_operators(place)
        _migrations(place)
        _maintenance(place, diskless=diskless)
        _losses(place)
        _power(place)
        no_lasting_harm(place)


def _vms_of_operators(place: Site) -> None:
    vrm, spec = place.vrm, vm_to_message(disk_vm("made", gib=1))
    place.order(lambda: vrm.CreateVm(vrm_pb2.CreateVmRequest(spec=spec)))
    about = vrm_pb2.VmOrder(vm="made", mode=common_pb2.STOP_MODE_SAFE)
    place.order(lambda: vrm.StartVm(about))
    for order in (vrm.RebootVm, vrm.PauseVm, vrm.ResumeVm, vrm.StopVm, vrm.DeleteVm):
        place.order(lambda order=order: order(about))  # type: ignore[misc]


def _migrations(place: Site) -> None:
    for name in NAMES[:3]:
        place.order(lambda name=name: place.vrm.MigrateVm(vrm_pb2.MigrateVmOrder(vm=name)))  # type: ignore[misc]
    place.wait(30.0)
    no_lasting_harm(place)
    assert set(place.host_states().values()) == {NORMAL}


def _maintenance(place: Site, *, diskless: bool) -> None:
    kept = place.vms()[NAMES[-1]].host if diskless else ""
    for host in [host for host in place.host_states() if host != kept][:3]:
        order = vrm_pb2.MaintenanceOrder(host=host, vms=MIGRATE, bring_back=True)
        place.order(lambda order=order: place.vrm.EnterMaintenance(order))  # type: ignore[misc]
        no_lasting_harm(place)
        place.order(lambda order=order: place.vrm.LeaveMaintenance(order))  # type: ignore[misc]


def _losses(place: Site) -> None:
    place.world.kill_vrm()
    place.wait(5.0)
    place.world.run(place.world.start_vrm())
    no_lasting_harm(place)
    lost = place.vms()[NAMES[0]].host
    chaos = FaultRunner(place.world, ())
    of_gateway = ((FaultKind.GATEWAY_CRASH, GATEWAY), (FaultKind.GATEWAY_HANG, GATEWAY))
    for kind, target in (
        (FaultKind.HOST_CRASH, lost),
        *(of_gateway if place.world.datacenter.clients else ()),
        (FaultKind.ARRAY_CRASH, "san-1"),
        (FaultKind.VRM_HANG, "vrm"),
    ):
        fault = Fault(kind, place.world.loop.now_s, 20.0, (target,))
        place.world.run(chaos.carry_out(fault))
        place.settle()


def _power(place: Site) -> None:
    host = place.vms()[NAMES[1]].host
    order = vrm_pb2.PowerHostOrder(host=host, action=vrm_pb2.POWER_ACTION_REBOOT, vms=SHUT_DOWN)
    place.order(lambda: place.vrm.PowerHost(order))
    for name, vm in place.vms().items():
        if vm.state == common_pb2.VM_STATE_STOPPED:
            place.order(lambda name=name: place.vrm.StartVm(vrm_pb2.VmOrder(vm=name)))  # type: ignore[misc]


def test_without_arbiter_and_vrm_all_vms_run_on() -> None:
    with site(datacenter(clients=False, arrays=1, diskless=True)) as place:
        before = {name: vm.host for name, vm in place.vms().items()}
        for host in place.host_states():
            place.world.wires.cut(host, ARBITER, Plane.MANAGEMENT)
        place.world.kill_vrm()
        place.wait(60.0)
        place.world.run(place.world.start_vrm())
        place.settle()
        assert {name: vm.host for name, vm in place.vms().items()} == before
        kinds = {event.kind for event in place.events()}
        assert not kinds & {"host.isolated", "host.dead", "vm.held", "vm.halted"}


def test_a_fault_of_a_gateway_that_is_not_there_is_refused() -> None:
    with site(datacenter(clients=False, arrays=1, diskless=False)) as place:
        for kind in (FaultKind.GATEWAY_CRASH, FaultKind.GATEWAY_HANG):
            with pytest.raises(NotFound, match="there is no gateway without clients"):
                FaultRunner(place.world, (Fault(kind, 0.0, 1.0, (GATEWAY,)),))


def test_a_call_to_a_party_that_is_not_there_fails_the_run() -> None:
    """Such a call ends as event ``host.error`` in the live world; a simulated run must find it."""

    def announced_regardless(true: Any) -> Any:
        async def announce(announcements: Announcements, copy: VmCopy) -> None:
            announcements._gateway = True
            await true(announcements, copy)

        return announce

    facts = datacenter(clients=False, arrays=1, diskless=False)
    with replaced(Announcements, "announce", announced_regardless), site(facts) as place:
        place.ask(lambda: place.vrm.MigrateVm(vrm_pb2.MigrateVmOrder(vm=NAMES[0])))
        with pytest.raises(RunFailed, match="component 'gateway' not found"):
            place.wait(30.0)
