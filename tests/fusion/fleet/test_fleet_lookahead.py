"""Lookahead: results computed in advance equal those computed when they are due."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import numpy as np
import pytest

from fusion.fleet.fleet import Fleet
from fusion.spec import Constant, CpuQos, Sine, Step, VmSpec, Workload
from tests.fusion.fleet.test_fleet import HOST, VM, fleet_of

#: Enough for more than two lookaheads.
STEPS = 45

CALM = (Sine(40, 30, 70, 0), Sine(30, 30, 50, 20), Constant(10))
#: Their total demand exceeds the host at times.
CONTENDED = (*[Sine(50, 45, 300, 0)] * 6, Constant(20))
STEPPING = (Sine(40, 30, 70, 0), Step(((0, 10), (33, 50), (101, 20))))

LIMITED = replace(VM, cpu=CpuQos(shares=500, limit_mhz=1200, reservation_mhz=900))


def fleet(workloads: tuple[Workload, ...], spec: VmSpec) -> Fleet:
    other = replace(HOST, name="cna-02")
    made = fleet_of(HOST, other)
    for number, workload in enumerate(workloads, start=1):
        for host in (HOST, other):
            made.start(host.name, number, replace(spec, workload=workload), seed=number)
    return made


def figures(of: Fleet) -> list[np.ndarray]:
    hosts, vms = of.view().hosts, of.view().vms
    return [
        hosts.cpu_demand_mhz,
        hosts.cpu_used_mhz,
        hosts.cpu_used_mhz_s,
        hosts.short_of_reservations,
        vms.cpu_demand_mhz,
        vms.cpu_used_mhz,
        vms.cpu_used_mhz_s,
        vms.cpu_ready_s,
    ]


def stops(of: Fleet, step_s: float) -> Iterator[float]:
    """Yield the multiples of ``step_s``, and the instants in between at which a load steps."""
    for step in range(1, STEPS):
        while (change_s := of.next_change()) < step * step_s:
            yield change_s
        yield step * step_s


@pytest.mark.parametrize("workloads", [CALM, CONTENDED, STEPPING])
@pytest.mark.parametrize("step_s", [5.0, 0.1])
@pytest.mark.parametrize("spec", [VM, LIMITED])
@pytest.mark.parametrize("stolen_mhz", [0.0, 5000.0])
def test_lookahead_changes_no_bit(
    workloads: tuple[Workload, ...], step_s: float, spec: VmSpec, stolen_mhz: float
) -> None:
    ahead, disturbed = fleet(workloads, spec), fleet(workloads, spec)
    for one in (ahead, disturbed):
        one.steal_cpu(HOST.name, stolen_mhz)
    for stop_s in stops(ahead, step_s):
        ahead.advance(stop_s, step_s)
        disturbed.advance(stop_s)
        for host in (HOST.name, "cna-02"):  # lookahead is no longer valid
            disturbed.add_load(host, 1, 0)
        for found, expected in zip(figures(ahead), figures(disturbed), strict=True):
            np.testing.assert_array_equal(found, expected)


def test_changes_invalidate_the_lookahead() -> None:
    interrupted, expected = fleet(CALM, VM), fleet(CALM, VM)
    for step in range(1, 20):
        interrupted.advance(step * 5.0, 5.0)
    interrupted.pause(HOST.name, 1)
    interrupted.advance(95.5)
    interrupted.advance(100.0)
    expected.advance(95.0)
    expected.pause(HOST.name, 1)
    expected.advance(100.0)
    now = interrupted.view().vms
    assert now.cpu_demand_mhz.tolist() == expected.view().vms.cpu_demand_mhz.tolist()
    assert now.cpu_demand_mhz[0] == 0
