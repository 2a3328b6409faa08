"""Guests that hang or have crashed: detection by their hosts, and the configured response."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.errors import Refused
from fusion.fleet.fleet import Fleet
from fusion.settings.guest_faults import HANG_DETECTED_S, GuestFault, GuestFaultResponse
from fusion.spec import Constant
from fusion.vms.states import VmState
from tests.fusion.fleet.test_fleet import HOST, VM, vms

NAME, OTHER = HOST.name, "cna-02"
BOOT_S = 10.0
RESTART, STOP, LEAVE, _ = GuestFaultResponse


def booted(response: GuestFaultResponse) -> Fleet:
    """Return two hosts; the first has VM 1, which has just booted."""
    fleet = Fleet([HOST, replace(HOST, name=OTHER)])
    fleet.power_on(NAME)
    fleet.power_on(OTHER)
    spec = replace(VM, boot_s=BOOT_S, workload=Constant(50.0), on_guest_fault=response)
    fleet.start(NAME, 1, spec, seed=1)
    fleet.advance(BOOT_S)
    return fleet


def detected(fleet: Fleet) -> list[GuestFault]:
    return [detection.fault for detection in fleet.guest_faults.take_detections()]


def test_a_hung_guest_is_detected_and_boots_again() -> None:
    fleet = booted(RESTART)
    fleet.guest_faults.hang(NAME, 1)
    assert fleet.state(NAME, 1) is VmState.RUNNING  # its host does not know yet
    assert fleet.guest(NAME, 1)[0] is VmState.FAULT_RESUMING  # but it answers nobody
    assert vms(fleet).cpu_demand_mhz.tolist() == [2000]  # one vCPU is busy
    assert fleet.migrations.write_pace(NAME, 1) == 0.0
    fleet.advance(BOOT_S + HANG_DETECTED_S - 0.1)
    assert detected(fleet) == []
    fleet.advance(BOOT_S + HANG_DETECTED_S)
    assert detected(fleet) == [GuestFault.HANG]
    assert fleet.state(NAME, 1) is VmState.FAULT_RESUMING
    fleet.advance(2 * BOOT_S + HANG_DETECTED_S)
    assert fleet.guest(NAME, 1)[0] is VmState.RUNNING
    assert vms(fleet).cpu_demand_mhz.tolist() == [1000]


@pytest.mark.parametrize("response", [STOP, LEAVE])
def test_a_guest_that_is_not_booted_stays_faulty_until_its_vm_reboots(
    response: GuestFaultResponse,
) -> None:
    fleet = booted(response)
    fleet.guest_faults.crash(NAME, 1)
    assert detected(fleet) == [GuestFault.CRASH]
    fleet.advance(1000.0)
    assert fleet.guest_faults.remaining() == [(NAME, 1, GuestFault.CRASH)]
    assert fleet.state(NAME, 1) is VmState.RUNNING
    assert vms(fleet).cpu_demand_mhz.tolist() == [0]
    fleet.reboot(NAME, 1, force=False)  # it cannot shut down, and boots at once
    fleet.advance(1000.0 + BOOT_S)
    assert fleet.guest_faults.remaining() == []
    assert fleet.guest(NAME, 1)[0] is VmState.RUNNING


def test_a_faulty_guest_halts_without_a_shutdown() -> None:
    fleet = booted(LEAVE)
    fleet.guest_faults.hang(NAME, 1)
    assert fleet.stop(NAME, 1, force=False) is VmState.STOPPED
    fleet.advance(100.0)
    assert detected(fleet) == []


def test_a_pause_or_a_freeze_does_not_heal_a_guest_and_restarts_its_watch() -> None:
    fleet = booted(RESTART)
    fleet.guest_faults.hang(NAME, 1)
    fleet.advance(20.0)
    fleet.pause(NAME, 1)
    fleet.advance(100.0)
    fleet.resume(NAME, 1)
    fleet.suspend(NAME, 1, "its lease has expired")
    fleet.advance(200.0)
    fleet.restore(NAME, 1)
    assert detected(fleet) == []
    assert fleet.guest(NAME, 1)[0] is VmState.FAULT_RESUMING
    fleet.advance(200.0 + HANG_DETECTED_S)
    assert detected(fleet) == [GuestFault.HANG]


@pytest.mark.parametrize("fault", GuestFault)
def test_a_faulty_guest_takes_its_fault_to_another_host(fault: GuestFault) -> None:
    fleet = booted(LEAVE)
    if fault is GuestFault.CRASH:
        fleet.guest_faults.crash(NAME, 1)
    elif fault is GuestFault.DISK_TIMEOUT:
        fleet.guest_faults.time_out_disks(NAME, 1)
    else:
        fleet.guest_faults.hang(NAME, 1, fault)
    fleet.migrations.begin_migration(NAME, 1)
    assert fleet.guest(NAME, 1)[0] is VmState.FAULT_RESUMING
    fleet.migrations.suspend_for_hand_over(NAME, 1)
    counters = fleet.migrations.counters_of(NAME, 1)
    fleet.migrations.arrive(OTHER, 1, fleet.spec(NAME, 1), 1, counters)
    fleet.discard(NAME, 1)
    fleet.advance(BOOT_S + HANG_DETECTED_S)
    assert fleet.guest_faults.remaining() == [(OTHER, 1, fault.symptom)]
    assert fleet.guest_faults.fault_of(OTHER, 1) is fault
    assert fleet.guest(OTHER, 1)[0] is VmState.FAULT_RESUMING


def test_only_a_guest_that_works_hangs() -> None:
    fleet = booted(LEAVE)
    fleet.guest_faults.hang(NAME, 1)
    with pytest.raises(Refused, match="already has a fault: it is hung"):
        fleet.guest_faults.hang(NAME, 1)
    fleet.guest_faults.crash(NAME, 1)  # a hung guest may still crash
    with pytest.raises(Refused, match="already has a fault: it has crashed"):
        fleet.guest_faults.hang(NAME, 1)
    fleet.pause(NAME, 1)
    with pytest.raises(Refused, match="paused"):
        fleet.guest_faults.hang(NAME, 1)


@pytest.mark.parametrize("paused", [False, True])
def test_a_guest_that_was_left_boots_once_its_vm_has_that_response(paused: bool) -> None:
    fleet = booted(LEAVE)
    fleet.guest_faults.crash(NAME, 1)
    if paused:
        fleet.pause(NAME, 1)
    fleet.reconfigure(NAME, 1, replace(fleet.spec(NAME, 1), on_guest_fault=RESTART))
    if paused:
        fleet.resume(NAME, 1)
    fleet.advance(BOOT_S)
    assert fleet.state(NAME, 1) is VmState.FAULT_RESUMING
    fleet.advance(2 * BOOT_S)
    assert fleet.guest(NAME, 1)[0] is VmState.RUNNING
