"""Paths from CPU loads to response times, as a fleet finds them."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import Any

import pytest

from fusion.fleet.fleet import Fleet
from fusion.fleet.load_effects import AwaitedVms
from fusion.fleet.numa import SETTLES_S
from fusion.fleet.vm_counters import VmCounters
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.numa import HostNuma
from fusion.settings.scheduler import Scheduler
from fusion.spec import GIB, NO_DOM0, Constant, CpuQos, HostSpec, Sine, Step, VmSpec, Workload

HOST = HostSpec("h", "c", "r", 1, 8, 2000.0, 32 * GIB, NO_DOM0)
WEB = VmSpec("web", "c", 1, 2000.0, 2 * GIB, CpuQos(1000), Constant(5.0), boot_s=0.0)
WEB_IS_ASKED = AwaitedVms({"web"})

#: Keys of hosts on which busy neighbours delay a guest.
PATHS = {
    "scheduler": {"scheduler": Scheduler()},
    "hyper-threads": {"threads_per_core": 2},
    "numa": {"numa": HostNuma(2)},
}


def peak(percent: float = 100.0) -> Step:
    return Step(((0.0, 5.0), (600.0, percent), (900.0, 5.0)))


def fleet_with(workload: Workload, memory: GuestMemory = WEB.memory, **host: Any) -> Fleet:
    """Return a host with ``web``, and three VMs that could keep its cores busy."""
    fleet = Fleet([replace(HOST, **host)])
    fleet.power_on("h")
    batch = replace(WEB, name="batch", vcpus=4, workload=workload)
    for number, spec in enumerate([WEB, batch, batch, batch], 1):
        fleet.migrations.arrive("h", number, replace(spec, memory=memory), 1, VmCounters(0, 0, 0))
    fleet.advance(100.0)
    return fleet


@pytest.mark.parametrize("path", PATHS)
def test_only_a_peak_that_slows_an_asked_guest_matters(path: str) -> None:
    assert "VM web" in fleet_with(peak(), **PATHS[path]).why_loads_matter(WEB_IS_ASKED)
    assert fleet_with(peak(), **PATHS[path]).why_loads_matter()
    assert not fleet_with(peak(), **PATHS[path]).why_loads_matter(AwaitedVms({"elsewhere"}))
    assert not fleet_with(peak(8.0), **PATHS[path]).why_loads_matter()
    assert not fleet_with(Constant(100.0), **PATHS[path]).why_loads_matter()


@pytest.mark.parametrize("host", [{}, {"nested_paging_cost": 0.3}])
def test_a_peak_does_not_matter_where_the_speed_of_guests_is_fixed(host: dict[str, Any]) -> None:
    assert not fleet_with(peak(), **host).why_loads_matter()


@pytest.mark.parametrize("path", PATHS)
def test_the_question_changes_no_figure(path: str) -> None:
    asked, other = (fleet_with(peak(), **PATHS[path]) for _ in range(2))
    asked.why_loads_matter()
    for fleet in (asked, other):
        fleet.advance(200.0)
    assert asked.view().vms.cpu_used_mhz_s.tolist() == other.view().vms.cpu_used_mhz_s.tolist()
    assert asked.paces.use().speed.tolist() == other.paces.use().speed.tolist()


def test_checkpoints_follow_the_cpu_time_of_their_guest() -> None:
    def matters(workload: Workload, vm: str) -> bool:
        return bool(fleet_with(workload).why_loads_matter(AwaitedVms((), {vm})))

    assert matters(peak(8.0), "batch")
    assert not matters(peak(8.0), "web")
    assert not matters(Constant(100.0), "batch")


def test_a_host_that_is_just_full_may_swap_at_a_peak() -> None:
    def host_with(gib: int, busy_need: float, workload: Workload) -> Fleet:
        memory = replace(WEB.memory, zero_share=0.0, busy_need=busy_need)
        return fleet_with(workload, memory, memory_bytes=gib * GIB, memory_ratio=2.0)

    assert host_with(8, 1.0, peak()).frames.lacks_memory()
    assert not host_with(9, 1.0, peak()).why_loads_matter()
    # These guests have arrived with all their pages, so the host has swapped some.
    assert "swapped" in host_with(8, 0.9, peak()).why_loads_matter()
    assert not host_with(8, 0.9, Constant(5.0)).why_loads_matter()


def test_a_past_peak_matters_only_to_those_who_ask_for_the_past() -> None:
    fleet = fleet_with(peak(), **PATHS["scheduler"])
    fleet.advance(1000.0)
    assert not fleet.why_loads_matter(past_s=99.0)
    assert fleet.why_loads_matter(past_s=101.0)


def test_loads_are_constant_before_and_after_a_peak() -> None:
    fleet = fleet_with(peak(), **PATHS["numa"])
    assert fleet.constant_loads(100.0)[1] == 500.0
    fleet.advance(700.0)
    assert fleet.constant_loads(700.0) == (0.0, 0.0)
    fleet.advance(1000.0)
    assert fleet.constant_loads(1000.0) == (100.0 - SETTLES_S, math.inf)
    assert fleet_with(Sine(50.0, 10.0, 600.0)).constant_loads(100.0) == (0.0, 0.0)
