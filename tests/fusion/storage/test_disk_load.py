"""Disk loads of guests: their share of an array, and boots that wait for it."""

from __future__ import annotations

import math
from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.fleet.fleet import Fleet
from fusion.settings.disk_loads import (
    DISK_PROFILES,
    NO_QOS,
    DiskLoad,
    DiskRate,
    VolumeQos,
    most_operations_s,
)
from fusion.spec import ArraySpec, Constant, VmSpec, VolumeSpec
from fusion.storage.load_boots import longest_boots_s
from fusion.storage.load_sharing import DIVISION_S, ArrayLoad, Wanted, fair_level, served
from tests.support.worlds.vrm_world import host, vm

LEASE_S = 9.0


def guests(*numbers: int, reads: float = 60.0, writes: float = 40.0) -> Wanted:
    count = len(numbers)
    return Wanted(
        np.array(numbers, dtype=np.int64),
        np.full(count, reads),
        np.full(count, writes),
        np.ones(count),
        np.zeros(count, np.int64),
        np.full(count, 4096 * writes),
    )


@given(
    st.lists(st.tuples(st.floats(0.1, 1e4), st.floats(0.01, 100)), min_size=1, max_size=20),
    st.floats(0.01, 1.5),
)
def test_capacity_is_divided_by_weight_up_to_what_each_wants(
    rows: list[tuple[float, float]], part: float
) -> None:
    wanted, weight = np.array(rows).T
    capacity = part * wanted.sum()
    level = fair_level(capacity, wanted, weight)
    got = np.minimum(wanted, level * weight)
    assert got.sum() == pytest.approx(min(capacity, wanted.sum()))
    full = fair_level(np.nextafter(wanted.sum(), 0.0), wanted, weight)
    assert np.minimum(wanted, full * weight) == pytest.approx(wanted)


@pytest.mark.parametrize(
    ("qos", "share"),
    [
        (NO_QOS, 1.0),
        (VolumeQos(read_iops=35.0), 0.5),
        (VolumeQos(write_iops=15.0, read_iops=35.0), 0.5),
        (VolumeQos(write_bytes_s=3_000.0), 0.1),
        (VolumeQos(read_iops=1e6), 1.0),
    ],
)
def test_a_limit_of_reads_or_writes_holds_back_both(qos: VolumeQos, share: float) -> None:
    rate = DiskRate(iops=100.0, bytes_s=100_000.0, read_share=0.7)
    assert most_operations_s(rate, qos) == pytest.approx(100.0 * share)


def test_large_operations_count_several_times() -> None:
    assert DiskRate(iops=10.0, bytes_s=100 * 2**18).operations_s == 100.0


def test_no_guest_counts_twice_and_none_is_left_behind() -> None:
    load = ArrayLoad(LEASE_S)
    load.replace("cna-01", guests(1, 2), 0.0)
    load.replace("cna-01", guests(1, 2, 3), 1.0)
    load.divide(1e9, 1.0)
    assert load.wanted == load.served == 300.0
    load.forget([2])  # it was handed over to cna-02, which reports it later
    load.divide(1e9, 2.0)
    assert load.wanted == 200.0
    load.replace("cna-02", guests(2), 5.0)
    load.divide(1e9, 5.0)
    assert load.wanted == 300.0
    load.divide(1e9, 1.0 + LEASE_S)  # cna-01 was lost, and its leases have ended
    assert load.wanted == 100.0
    load.replace("cna-02", guests(), 11.0)
    load.divide(1e9, 11.0)
    assert (load.wanted, bool(load)) == (0.0, False)


def test_the_capacity_is_not_divided_for_each_of_many_processes() -> None:
    load = ArrayLoad(LEASE_S)
    load.replace("cna-01", guests(1), 0.0)
    assert load.divide(50.0, 0.0)
    assert load.level == 50.0
    load.replace("cna-02", guests(2), 0.01)
    assert not load.divide(50.0, 0.01)
    assert load.divide(50.0, DIVISION_S)
    assert load.level == 25.0
    got = served(load.columns(), load.level)
    assert (got.reads.tolist(), got.writes.tolist()) == ([15.0, 15.0], [10.0, 10.0])


def desktop(load: DiskLoad | None = None, **settings: object) -> VmSpec:
    volume = VolumeSpec("ds-1", "san-1", 1 << 30)
    disk = load or DISK_PROFILES["desktop"].load
    return replace(vm("desk", **settings), volumes=(volume,), disk=disk)


def booting(fleet: Fleet, until_s: float) -> bool:
    return fleet.next_change() == pytest.approx(until_s)


def test_a_boot_lasts_until_its_disk_work_is_done() -> None:
    fleet = Fleet([host("cna-01")])
    fleet.power_on("cna-01")
    fleet.start("cna-01", 1, desktop(boot_s=30.0), seed=1)
    wanted = fleet.disks.wanted("san-1")
    assert (wanted.vm_number.tolist(), wanted.reads.tolist()) == ([1], [97.5])
    assert booting(fleet, 30.0)
    assert fleet.disks.serve("san-1", 75.0, 3.0)  # half of what it wants, from the beginning
    assert booting(fleet, 60.0)
    fleet.advance(20.0)
    assert fleet.disks.serve("san-1", 50.0, 20.0)  # a third: 20 s of its work are left
    assert booting(fleet, 20.0 + 3 * 20.0)
    assert not fleet.disks.serve("san-1", 50.0, 22.0)
    fleet.suspend("cna-01", 1, "its lease has expired")
    assert fleet.disks.wanted("san-1").vm_number.tolist() == []
    fleet.disks.serve("san-1", math.inf, 30.0)
    fleet.advance(40.0)
    fleet.restore("cna-01", 1)
    assert booting(fleet, 40.0 + 3 * 20.0)
    fleet.disks.serve("san-1", math.inf, 40.0)
    assert booting(fleet, 40.0 + 20.0)
    fleet.advance(60.0)
    assert fleet.disks.wanted("san-1").reads.tolist() == [3.0]
    fleet.disks.serve("san-1", 50.0, 60.0)
    fleet.reboot("cna-01", 1, force=True)  # the last answer is known
    assert booting(fleet, 60.0 + 3 * 30.0)
    fleet.stop("cna-01", 1, force=True)
    assert fleet.disks.wanted("san-1").vm_number.tolist() == []
    assert fleet.disks.use().vm_number.tolist() == []


def test_a_load_can_follow_the_processors() -> None:
    fleet = Fleet([host("cna-01")])
    fleet.power_on("cna-01")
    scaled = DiskLoad(works=DiskRate(iops=400.0, read_share=0.5), scaled=True)
    fleet.start("cna-01", 1, desktop(scaled, workload=Constant(25.0), boot_s=0.0), seed=1)
    fleet.advance(1.0)
    assert fleet.disks.wanted("san-1").reads.tolist() == [50.0]
    fleet.disks.serve("san-1", 60.0, 1.0)
    use = fleet.disks.use()
    assert (use.wanted.tolist(), use.served.tolist()) == ([100.0], [60.0])


def test_boots_take_longer_if_all_boot_at_once() -> None:
    array = ArraySpec("san-1", (), iops=1_000.0, service_s=0.001)
    plain = replace(desktop(boot_s=10.0), disk=None)
    vms = [plain] + [desktop(boot_s=10.0)] * 16  # they want three times what is left for boots
    assert longest_boots_s([array], vms) == [10.0] + [pytest.approx(30.0)] * 16
    assert longest_boots_s([array], vms[:2]) == [10.0, 10.0]
