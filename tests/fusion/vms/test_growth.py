"""Growth of VMs on their hosts, which need room for it."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from fusion.errors import Refused
from fusion.spec import GIB, CpuQos
from fusion.vms.hot_plug.growth import Room, check_growth
from tests.support.worlds.vrm_world import host, vm

PLENTY = Room(cpu_mhz=1000.0, frames_bytes=12 * GIB, gpus=1, functions=1, memory_bytes=8 * GIB)
BEFORE = vm("web", gib=4)


def grow(left: Room = PLENTY, **changes: Any) -> None:
    there = host("cna-01")
    check_growth(BEFORE, replace(BEFORE, **changes), there, left, [there])


def test_a_vm_grows_where_its_host_has_room() -> None:
    grow(vcpus=4, memory_bytes=12 * GIB, cpu=CpuQos(2000, reservation_mhz=1000.0), gpu="a40")


@pytest.mark.parametrize(
    ("left", "changes", "why"),
    [
        (PLENTY, {"cpu": CpuQos(2000, reservation_mhz=1001.0)}, "can reserve another 1000 MHz"),
        (PLENTY._replace(gpus=0), {"gpu": "a40"}, "all GPUs on host"),
        (PLENTY, {"vcpus": 500}, "not enough for 500 vCPUs"),
        (PLENTY._replace(frames_bytes=-GIB), {"memory_reservation_bytes": GIB}, "has 0 B left"),
        (PLENTY, {"memory_bytes": 13 * GIB}, "has 8 GiB free, but the change needs 9 GiB"),
    ],
)
def test_a_vm_does_not_outgrow_its_host(left: Room, changes: dict[str, Any], why: str) -> None:
    with pytest.raises(Refused, match=why):
        grow(left, **changes)


def test_an_overcommitted_host_permits_changes_that_need_nothing() -> None:
    grow(Room(-1.0, -1, -1, -1, -1), ha=False)
