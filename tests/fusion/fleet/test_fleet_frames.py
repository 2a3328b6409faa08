"""Frames of overcommitted hosts in a fleet, as VMs come, migrate and share pages."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.fleet.fleet import Fleet
from fusion.fleet.frames import MemoryUse
from fusion.fleet.vm_counters import VmCounters
from fusion.hosts.memory.places import Mechanism
from fusion.hosts.memory.profiles import PROFILES
from fusion.hosts.memory.sharing import MemoryOrigin
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.spec import GIB, NO_DOM0, Constant, CpuQos, HostSpec, VmSpec

HOST = HostSpec("cna-01", "c", "r", 1, 8, 2600.0, 8 * GIB, NO_DOM0, memory_ratio=2.0)
DESKTOP = VmSpec(
    *("desk", "c", 1, 2000.0, 2 * GIB, CpuQos(1000), Constant(0.0)),
    memory=PROFILES["windows-desktop"].of(2 * GIB),
    boot_s=0.0,
)


def fleet(*, ratio: float = 2.0) -> Fleet:
    made = Fleet([replace(HOST, memory_ratio=ratio)])
    made.power_on("cna-01")
    return made


def use(made: Fleet) -> MemoryUse:
    made.advance(made.now_s)
    found = made.frames.use()
    assert found is not None
    assert found.used() <= found.frames
    return found


def arrive(made: Fleet, number: int, spec: VmSpec = DESKTOP) -> None:
    made.migrations.arrive("cna-01", number, spec, 1, VmCounters(0.0, 0.0, 0.0))


def test_a_host_without_overcommitment_decides_nothing() -> None:
    made = fleet(ratio=1.0)
    made.start("cna-01", 1, DESKTOP, seed=1)
    made.advance(60.0)
    assert made.frames.use() is None
    assert made.next_change() == float("inf")


def test_guests_that_arrive_get_frames_at_once_and_others_wait() -> None:
    made = fleet()
    for number in range(1, 9):
        arrive(made, number)
        assert (use(made).places.written == round(0.7 * 2 * GIB / PAGE_BYTES)).all()
    assert use(made).reclaim.active[Mechanism.SWAPPING, 0]


def test_a_vm_with_a_gpu_has_all_of_its_frames() -> None:
    made = fleet()
    for number in range(1, 6):
        made.start("cna-01", number, DESKTOP, seed=number)
    made.advance(100.0)
    made.start("cna-01", 6, replace(DESKTOP, gpu="a40", memory_bytes=4 * GIB), seed=6)
    found = use(made)
    assert found.places.frames(found.guests.size)[5] * PAGE_BYTES == 4 * GIB
    assert found.places.shared[:5].min() > 0


def test_frames_are_kept_for_vms_on_their_way() -> None:
    made = fleet()
    made.migrations.expect("cna-01", 1, DESKTOP)
    arrive(made, 2)
    assert use(made).expected * PAGE_BYTES == pytest.approx(0.7 * 2 * GIB, abs=PAGE_BYTES)
    made.migrations.drop_expected("cna-01", 1)
    assert use(made).expected == 0


def test_linked_clones_use_the_frames_of_their_image_together() -> None:
    made = fleet()
    for number in range(1, 9):
        arrive(made, number)
        made.memories.link("cna-01", number, MemoryOrigin(vm=99, snapshot=1))
    found = use(made)
    assert not found.reclaim.active[Mechanism.SWAPPING, 0]
    assert found.cloned * PAGE_BYTES == pytest.approx(7 * 0.7 * 2 * GIB, rel=0.01)


def test_a_guest_that_boots_again_has_no_page_out() -> None:
    made = fleet()
    for number in range(1, 9):
        arrive(made, number)
    assert use(made).places.swapped[0] > 0
    made.reboot("cna-01", 1, force=True)
    assert use(made).places.swapped[0] == 0


def test_pages_of_a_balloon_count_as_written() -> None:
    made = fleet()
    for number in range(1, 9):
        arrive(made, number, replace(DESKTOP, memory=replace(DESKTOP.memory, write_sets=())))
    assert use(made).places.ballooned[0] == 0
    spec = made.spec("cna-01", 1)
    ram = made.memories.take("cna-01", 1, spec)
    ram.take_all()
    made.memories.keep("cna-01", 1, ram, made.now_s)
    assert made.memories.written("cna-01", 1, spec).total_pages == 0
    made.advance(made.now_s + 20.0)
    assert use(made).places.ballooned[0] > 0
    assert made.memories.written("cna-01", 1, spec).total_pages > 0


def test_a_fault_that_writes_memory_makes_its_guest_need_more() -> None:
    made = fleet()
    arrive(made, 1)
    idle = int(use(made).guests.needed[0])
    made.hog_memory("cna-01", 1, 10e6)
    made.advance(10.0)
    assert use(made).guests.needed[0] == round(600e6 / PAGE_BYTES) > idle


def test_time_in_which_guests_wait_for_pages_is_not_ready_time() -> None:
    made = fleet()
    for number in range(1, 9):
        arrive(made, number, replace(DESKTOP, workload=Constant(100.0)))
    use(made)
    made.advance(10.0)
    made.advance(60.0)
    vms = made.view().vms
    assert (use(made).slowdown.stalled > 0.1).all()
    assert (vms.cpu_used_mhz < 0.9 * vms.cpu_demand_mhz).all()
    assert vms.cpu_ready_s == pytest.approx(0.0)
