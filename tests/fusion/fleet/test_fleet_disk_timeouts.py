"""Guests that exceed their disk timeout, and guests that are stunned, in the model."""

import pytest

from fusion.availability.guest_record.entries import DownCause
from fusion.availability.guest_record.outages import GuestOutage, OutageStep
from fusion.errors import Refused
from fusion.settings.guest_faults import GuestFault
from fusion.vms.guest_faults.disk_wait import DiskWait
from fusion.vms.states import VmState
from tests.fusion.fleet.test_fleet import vms
from tests.fusion.fleet.test_fleet_faults import NAME, booted


@pytest.mark.parametrize(
    ("gap_s", "sends_io", "waited_s"), [(7.0, True, 7.0), (7.1, True, 0.0), (3.0, False, 0.0)]
)
def test_a_wait_counts_only_while_guest_and_host_execute(gap_s, sends_io, waited_s):
    wait = DiskWait(boot=1, checked_s=0.0)
    wait.count_until(gap_s, 7.0, sends_io=sends_io)
    assert wait.waited_s == waited_s
    wait.count_until(gap_s + 1.0, 7.0, sends_io=True)
    assert wait.waited_s == pytest.approx(waited_s + 1.0)


def test_a_frozen_guest_uses_its_disks_and_a_paused_one_does_not():
    fleet = booted()
    fleet.suspend(NAME, 1, "its lease has expired")
    assert fleet.guest_faults.uses_disks(NAME, 1)
    fleet.restore(NAME, 1)
    fleet.pause(NAME, 1)
    assert not fleet.guest_faults.uses_disks(NAME, 1)
    fleet.suspend(NAME, 1, "its lease has expired")
    assert not fleet.guest_faults.uses_disks(NAME, 1)


def test_a_guest_that_shuts_down_does_not_time_out():
    fleet = booted()
    fleet.stop(NAME, 1, force=False)
    assert not fleet.guest_faults.uses_disks(NAME, 1)


@pytest.mark.parametrize("moment", ["working", "frozen", "booting"])
def test_a_timed_out_guest_is_idle_and_undetected_until_its_reboot(moment):
    fleet = booted()
    if moment == "booting":
        fleet.reboot(NAME, 1, force=True)
    if moment == "frozen":
        fleet.suspend(NAME, 1, "its lease has expired")
    fleet.guest_faults.time_out_disks(NAME, 1)
    if moment == "frozen":
        fleet.restore(NAME, 1)
    fleet.advance(1000.0)
    assert fleet.state(NAME, 1) is VmState.RUNNING
    assert fleet.down_cause(NAME, 1) is DownCause.DISK_TIMEOUT
    assert vms(fleet).cpu_demand_mhz.tolist() == [0]
    assert fleet.guest_faults.take_detections() == []
    fleet.reboot(NAME, 1, force=False)
    fleet.advance(1010.0)
    assert fleet.down_cause(NAME, 1) is None


def test_a_timed_out_guest_can_crash_but_no_stun_heals_it():
    fleet = booted()
    fleet.guest_faults.time_out_disks(NAME, 1)
    with pytest.raises(Refused, match="already has a fault: it has exceeded its disk timeout"):
        fleet.guest_faults.hang(NAME, 1, GuestFault.STUN)
    assert fleet.guest_faults.crash(NAME, 1) is VmState.FAULT_RESUMING


@pytest.mark.parametrize("is_frozen", [False, True])
def test_a_stunned_guest_continues_with_its_memory(is_frozen):
    fleet = booted()
    before = fleet.guest(NAME, 1)
    fleet.guest_faults.hang(NAME, 1, GuestFault.STUN)
    fleet.advance(39.0)
    if is_frozen:
        fleet.suspend(NAME, 1, "its lease has expired")
    fleet.guest_faults.end_stun(NAME, 1)
    if is_frozen:
        assert fleet.state(NAME, 1) is VmState.PAUSED
        fleet.restore(NAME, 1)
    fleet.advance(1000.0)
    assert fleet.guest(NAME, 1) == before
    assert vms(fleet).cpu_demand_mhz.tolist() == [1000]


def test_a_hang_during_a_stun_outlasts_it_and_is_detected_from_its_beginning():
    fleet = booted()
    fleet.guest_faults.hang(NAME, 1, GuestFault.STUN)
    fleet.advance(20.0)
    fleet.guest_faults.hang(NAME, 1)
    fleet.guest_faults.end_stun(NAME, 1)
    assert fleet.down_cause(NAME, 1) is DownCause.GUEST_HANG
    assert fleet.next_change() == 40.0


@pytest.mark.parametrize(
    ("causes", "waits"),
    [
        (["storage-wait", "lease-ended"], [(0, 20)]),
        (["storage-wait", "host-hang", "storage-wait"], [(0, 10), (20, 30)]),
        (["paused", "lease-ended", "paused"], []),
        (["storage-wait", "halted", "booting"], []),
        (["host-dead", "booting", "volume-unserved", "booting"], [(20, 30)]),
        (["datastore-full"], []),
    ],
)
def test_waits_for_storage_count_unless_the_guest_boots_afterwards(causes, waits):
    steps = tuple(OutageStep(10 * at, DownCause(cause), "h1") for at, cause in enumerate(causes))
    assert GuestOutage("db", steps, to_s=10 * len(steps)).storage_waits_in_place() == waits
