"""Totals of reads and writes: the integral of what disks were served since their VMs started."""

from __future__ import annotations

import math

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.fleet.disks import DiskTotals
from fusion.fleet.fleet import Fleet
from fusion.settings.disk_loads import DiskLoad, DiskRate
from fusion.spec import Constant, CpuQos
from fusion.vms.states import VmState
from tests.fusion.storage.test_disk_load import desktop
from tests.support.worlds.vrm_world import host

BOOTS = DiskRate(100.0, 4_000_000.0, read_share=0.75)
WORKS = DiskRate(40.0, 1_000_000.0, read_share=0.25)
VMS = (1, 2, 3)

EVENTS = st.tuples(
    st.sampled_from(["serve", "serve", "serve", "reboot", "pause", "resume", "restart"]),
    st.sampled_from(VMS),
    st.sampled_from([1.0, 15.0, 30.0, math.inf]),  # level
    st.floats(0.1, 5.0),  # time until the next event
)


def started(fleet: Fleet, number: int) -> None:
    spec = desktop(DiskLoad(WORKS, BOOTS), boot_s=4.0, workload=Constant(50.0), cpu=CpuQos(1000))
    fleet.start("cna-01", number, spec, seed=1)


def of(totals: DiskTotals) -> dict[int, list[float]]:
    """Return reads, bytes read, writes and bytes written by VM."""
    columns = np.array(totals[2:6]).T.tolist()
    return dict(zip(totals.vm_number.tolist(), columns, strict=True))


@given(st.lists(EVENTS, max_size=25))
def test_totals_are_the_integral_of_the_rates(events: list[tuple[str, int, float, float]]) -> None:
    fleet, now_s = Fleet([host("cna-01")]), 0.0
    fleet.power_on("cna-01")
    for number in VMS:
        started(fleet, number)
    served, transferred = dict.fromkeys(VMS, 0.0), dict.fromkeys(VMS, 0.0)
    before = of(fleet.disks.counts().totals(now_s))
    for what, number, level, lasting_s in events:
        state = fleet.state("cna-01", number)
        if what == "serve":
            fleet.disks.serve("san-1", level, now_s)
        elif what == "restart":
            fleet.stop("cna-01", number, force=True)
            started(fleet, number)
            served[number] = transferred[number] = 0.0
            before[number] = [0.0] * 4
        elif what == "resume" and state is VmState.PAUSED:
            fleet.resume("cna-01", number)
        elif what == "reboot" and state is VmState.RUNNING:
            fleet.reboot("cna-01", number, force=True)
        elif what == "pause" and state is VmState.RUNNING:
            fleet.pause("cna-01", number)
        use, now_s = fleet.disks.use(), now_s + lasting_s
        for vm, iops, bytes_s in zip(
            use.vm_number.tolist(), use.served.tolist(), use.served_bytes_s.tolist(), strict=True
        ):
            served[vm] += iops * lasting_s
            transferred[vm] += bytes_s * lasting_s
        fleet.advance(now_s)
        now = of(fleet.disks.counts().totals(now_s))
        for vm, (reads, read_bytes, writes, written_bytes) in now.items():
            assert reads + writes == pytest.approx(served[vm])
            assert read_bytes + written_bytes == pytest.approx(transferred[vm])
            assert all(later >= earlier for earlier, later in zip(before[vm], now[vm], strict=True))
        before = now


def test_each_of_many_vms_has_its_own_totals() -> None:
    fleet = Fleet([host("cna-01", gib=200)])
    fleet.power_on("cna-01")
    for number in range(1, 41):
        started(fleet, number)
        fleet.disks.serve("san-1", math.inf, float(number))
    totals = of(fleet.disks.counts().totals(50.0))
    assert {vm: reads for vm, (reads, *_) in totals.items()} == {
        vm: pytest.approx(75.0 * (50 - vm)) for vm in range(1, 41)
    }


def test_a_boot_and_the_work_after_it_have_their_own_shares_of_reads() -> None:
    fleet = Fleet([host("cna-01")])
    fleet.power_on("cna-01")
    started(fleet, 1)
    fleet.disks.serve("san-1", math.inf, 0.0)
    fleet.advance(4.0)
    assert of(fleet.disks.counts().totals(4.0)) == {1: [300.0, 12e6, 100.0, 4e6]}
    fleet.disks.serve("san-1", math.inf, 4.0)
    fleet.advance(8.0)
    totals = fleet.disks.counts().totals(8.0)
    assert of(totals) == {1: [340.0, 13e6, 220.0, 7e6]}
    assert totals.host_row.tolist() == [0]
