"""Changes of the size of running VMs in the model of hosts."""

from __future__ import annotations

from dataclasses import replace

import pytest

from fusion.errors import Refused
from fusion.fleet.fleet import Fleet
from fusion.hosts.memory.profiles import PROFILES
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.settings.hot_plug import GuestSystem, ScaleBounds
from fusion.spec import GIB, NO_DOM0, Constant, CpuQos, HostSpec, VmSpec
from fusion.vms.hot_plug.hot_plug import split

HOST = HostSpec("cna-01", "c", "r", 1, 8, 2000.0, 8 * GIB, NO_DOM0)
WEB = VmSpec(
    *("web", "c", 2, 2000.0, 2 * GIB, CpuQos(2000), Constant(50.0)),
    memory=PROFILES["idle-linux"].of(2 * GIB),
    boot_s=0.0,
)


def running(spec: VmSpec = WEB, *, ratio: float = 1.0) -> Fleet:
    fleet = Fleet([replace(HOST, memory_ratio=ratio)])
    fleet.power_on("cna-01")
    fleet.start("cna-01", 1, spec, seed=1)
    fleet.advance(1.0)
    return fleet


def test_a_running_vm_uses_more_vcpus_at_once() -> None:
    fleet = running()
    fleet.reconfigure("cna-01", 1, replace(WEB, vcpus=4))
    assert fleet.view().vms.cpu_demand_mhz.tolist() == [0.5 * 4 * 2000]


@pytest.mark.parametrize(("vcpus", "demand_mhz"), [(2, 4000), (3, 6000), (4, 8000), (6, 8000)])
def test_the_work_of_a_scaled_vm_does_not_depend_on_its_vcpus(vcpus: int, demand_mhz: int) -> None:
    spec = replace(WEB, vcpus=vcpus, auto_scale=ScaleBounds(2, 8))
    assert running(spec).view().vms.cpu_demand_mhz.tolist() == [demand_mhz]


def test_memory_that_is_plugged_in_needs_room() -> None:
    fleet = running()
    fleet.reconfigure("cna-01", 1, replace(WEB, memory_bytes=8 * GIB))
    assert fleet.view().hosts.memory_used_bytes.tolist() == [8 * GIB]
    with pytest.raises(Refused, match="8 GiB of memory free"):
        fleet.reconfigure("cna-01", 1, replace(WEB, memory_bytes=9 * GIB))


@pytest.mark.parametrize("size_bytes", [7 * GIB, GIB])
def test_pages_of_a_vm_with_a_new_size_have_places(size_bytes: int) -> None:
    fleet = running(ratio=2.0)
    fleet.advance(100.0)
    fleet.reconfigure("cna-01", 1, replace(WEB, memory_bytes=size_bytes))
    fleet.advance(fleet.now_s)
    use = fleet.frames.use()
    assert use is not None
    there = use.places
    assert use.guests.size.tolist() == [size_bytes // PAGE_BYTES]
    assert (there.written + there.shared + there.ballooned <= use.guests.size).all()
    assert (use.used() <= use.frames).all()


def test_all_pages_are_newer_after_a_change_of_size() -> None:
    fleet = running()
    ram = fleet.memories.take("cna-01", 1, WEB)
    ram.take_all()
    fleet.memories.keep("cna-01", 1, ram, fleet.now_s)
    larger = replace(WEB, memory_bytes=4 * GIB)
    fleet.reconfigure("cna-01", 1, larger)
    pages = fleet.memories.take("cna-01", 1, larger).take_all()
    assert pages.total_pages * PAGE_BYTES == 4 * GIB
    assert pages.version.min() > 1


@pytest.mark.parametrize(
    ("system", "vcpus", "memory", "now"),
    [
        (GuestSystem.LINUX, 4, 4, ["vcpus", "memory_bytes"]),
        (GuestSystem.LINUX, 1, 4, ["vcpus", "memory_bytes"]),
        (GuestSystem.WINDOWS, 4, 4, ["vcpus"]),
        (GuestSystem.WINDOWS, 1, 4, []),
        (GuestSystem.OTHER, 4, 4, []),
    ],
)
def test_guests_accept_different_changes(
    system: GuestSystem, vcpus: int, memory: int, now: list[str]
) -> None:
    before = replace(WEB, guest_system=system)
    after = replace(before, vcpus=vcpus, memory_bytes=memory * GIB)
    found = split("web", before, after, ["vcpus", "memory_bytes"])
    assert found.now == now
    assert sorted(found.now + found.at_restart) == ["memory_bytes", "vcpus"]


def test_no_guest_gives_memory_back() -> None:
    with pytest.raises(Refused, match="is running with 2 GiB"):
        split("web", WEB, replace(WEB, memory_bytes=GIB), ["memory_bytes"])
