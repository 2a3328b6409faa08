"""Memory of guests between operations that transfer it."""

from dataclasses import replace

import pytest

from fusion.errors import NotFound
from fusion.fleet.fleet import Fleet
from fusion.hosts.memory.ram import GuestRam, ReceivedRam
from fusion.settings.guest_memory import GuestMemory, WriteSet
from fusion.spec import GIB, Constant, CpuQos, VmSpec
from tests.fusion.fleet.test_fleet import HOST, fleet_of

MEMORY = GuestMemory(write_sets=(WriteSet(64 << 20, 8 << 20),), idle_share=0.0)
BUSY = VmSpec(
    name="web",
    cluster="main",
    vcpus=1,
    vcpu_mhz=2000.0,
    memory_bytes=GIB,
    cpu=CpuQos(shares=1000),
    workload=Constant(100.0),
    boot_s=0.0,
    memory=MEMORY,
)


def running(spec: VmSpec = BUSY) -> Fleet:
    fleet = fleet_of(HOST)
    fleet.start("cna-01", 1, spec, seed=1)
    fleet.advance(1.0)
    return fleet


def transferred(fleet: Fleet) -> GuestRam:
    ram = fleet.memories.take("cna-01", 1, BUSY)
    ram.take_all()
    fleet.memories.keep("cna-01", 1, ram, fleet.now_s)
    return ram


def test_versions_continue_with_the_next_operation():
    fleet = running()
    before = transferred(fleet).take_all()
    fleet.advance(11.0)
    after = fleet.memories.take("cna-01", 1, BUSY).take_all()
    risen = after.version - before.version
    written = risen > 0
    assert set(risen.tolist()) == {0, 1}
    assert after.pages[written].sum() * 4096 == 64 << 20  # the write set, and nothing else


def test_an_idle_guest_writes_nothing_between_two_operations():
    fleet = running(replace(BUSY, workload=Constant(0.0)))
    digest = transferred(fleet).digest()
    fleet.advance(100.0)
    assert fleet.memories.take("cna-01", 1, BUSY).digest() == digest


def test_a_boot_changes_every_page():
    fleet = running()
    before = transferred(fleet).take_all()
    fleet.reboot("cna-01", 1, force=True)
    fleet.advance(2.0)
    assert (fleet.memories.take("cna-01", 1, BUSY).take_all().version > before.version).all()


def test_a_stopped_vm_starts_with_new_memory():
    fleet = running()
    transferred(fleet)
    fleet.stop("cna-01", 1, force=True)
    larger = replace(BUSY, memory_bytes=2 * GIB)
    fleet.start("cna-01", 1, larger, seed=1)
    assert fleet.memories.take("cna-01", 1, larger).pages.sum() * 4096 == 2 * GIB


def test_a_discarded_vm_leaves_nothing():
    fleet = running()
    transferred(fleet)
    fleet.discard("cna-01", 1)
    with pytest.raises(NotFound):
        fleet.memories.take("cna-01", 1, BUSY)
    fleet.migrations.expect("cna-01", 1, BUSY)


def test_received_memory_continues_at_its_versions():
    ram = GuestRam(MEMORY, GIB)
    ram.write(3.0, 1.0)
    ram.take()
    everything = ram.take_all()
    received = ReceivedRam(ram.groups)
    received.take_in(everything.group, everything.version, everything.pages)
    resumed = received.resumed(MEMORY, GIB)
    assert resumed.digest() == ram.digest()
    resumed.write(1.0, 1.0)
    assert resumed.digest() != ram.digest() == received.digest()


def test_a_guest_that_is_slowed_down_writes_less():
    fleet = running()
    transferred(fleet)
    fleet.slow_down("cna-01", 1, 0.75)
    fleet.advance(2.0)
    assert fleet.view().vms.cpu_used_mhz.tolist() == [500.0]
    slowly = fleet.memories.written("cna-01", 1, BUSY).total_pages
    fleet.slow_down("cna-01", 1, 0.0)
    fleet.advance(3.0)
    assert fleet.view().vms.cpu_used_mhz.tolist() == [2000.0]
    assert fleet.memories.written("cna-01", 1, BUSY).total_pages > 3 * slowly
