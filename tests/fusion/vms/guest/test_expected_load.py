"""Expected loads compared with real ones, and the use of hosts by ``pack``."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from fusion.policy.placement import POLICIES, HostsSnapshot, PlacementRequest, place_all
from fusion.spec import (
    GIB,
    Bursts,
    Constant,
    CpuQos,
    Placement,
    Sine,
    Step,
    Trace,
    VmSpec,
    Workload,
)
from fusion.vms.guest.expected import expected_mhz, expected_percent
from fusion.vms.guest.workload import WorkloadBank
from tests.fusion.policy.test_placement import snapshot

PACK = POLICIES[Placement.PACK]

percents = st.floats(0.0, 100.0)
workloads = st.one_of(
    st.builds(Constant, percents),
    st.builds(Sine, percents, percents, st.just(100.0), percents),
    st.builds(Bursts, percents, percents, st.floats(1.0, 50.0), st.floats(1.0, 50.0)),
    st.builds(
        Trace, st.lists(st.integers(0, 100), min_size=1, max_size=20).map(bytes), st.just(5.0)
    ),
    st.lists(percents, min_size=1, max_size=4).map(
        lambda levels: Step(tuple((10.0 * n, percent) for n, percent in enumerate(levels)))
    ),
)


def a_vm(workload: Workload, *, gib: int = 1, name: str = "web") -> VmSpec:
    return VmSpec(name, "production", 2, 1000.0, gib * GIB, CpuQos(2000), workload)


@settings(deadline=None)
@given(workloads)
def test_it_is_at_least_the_mean_and_at_most_the_peak(workload: Workload) -> None:
    bank = WorkloadBank()
    slots = np.array([bank.add(workload, seed=1)])
    seen = np.array([bank.fractions(float(at_s), slots)[0] for at_s in np.arange(0.0, 4000.0, 1.3)])
    expected = expected_percent(workload) / 100.0
    assert expected <= seen.max() + 0.01
    spread = 0.25 if isinstance(workload, Bursts) else 0.02  # few bursts occurred
    assert expected >= seen.mean() - spread * (seen.max() - seen.min()) - 1e-9


def test_a_limit_bounds_it() -> None:
    spec = a_vm(Constant(80.0))
    assert expected_mhz(spec) == 1600.0
    assert expected_mhz(spec.with_cpu(CpuQos(2000, limit_mhz=500.0))) == 500.0


def packed(specs: list[VmSpec], hosts: HostsSnapshot) -> dict[str, list[VmSpec]]:
    """Return the VMs by host."""
    found = defaultdict(list)
    decisions = place_all([PlacementRequest.of(spec) for spec in specs], hosts, PACK)
    for spec, decision in zip(specs, decisions, strict=True):
        assert decision.host is not None
        found[decision.host].append(spec)
    return found


def test_idle_vms_fill_the_memory_of_a_host_before_the_next() -> None:
    found = packed([a_vm(Constant(8.0))] * 40, snapshot(4, gib=16))
    assert [len(vms) for vms in found.values()] == [16, 16, 8]  # 32 GHz if all were busy


def test_busy_vms_fill_its_processors() -> None:
    found = packed([a_vm(Constant(50.0))] * 30, snapshot(4, gib=64))
    assert [len(vms) for vms in found.values()] == [10, 10, 10]


def test_a_host_that_was_measured_busier_than_expected_gets_less() -> None:
    hosts = snapshot(2, gib=64, demand_mhz=[8500.0, 0.0])
    found = packed([a_vm(Constant(50.0))] * 5, hosts)
    assert {host: len(vms) for host, vms in found.items()} == {"cna-1": 1, "cna-2": 4}


@settings(max_examples=60, deadline=None)
@given(st.lists(st.tuples(workloads, st.integers(1, 6)), min_size=1, max_size=40))
def test_no_host_is_overloaded_while_there_is_room_elsewhere(
    wanted: list[tuple[Workload, int]],
) -> None:
    specs = [a_vm(load, gib=gib, name=f"vm-{n}") for n, (load, gib) in enumerate(wanted)]
    hosts = snapshot(40, gib=16)  # one host per VM, if necessary
    found = packed(specs, hosts)
    for vms in found.values():
        assert sum(expected_mhz(spec) for spec in vms) <= 10_000.0 + 1e-3
        assert sum(spec.memory_bytes for spec in vms) <= 16 * GIB
    # No two hosts could be merged.
    sizes = [
        (sum(map(expected_mhz, vms)), sum(spec.memory_bytes for spec in vms))
        for vms in found.values()
    ]
    halves = sum(mhz <= 5000.0 and size <= 8 * GIB for mhz, size in sizes)
    assert halves <= 1


@pytest.mark.parametrize("placement", Placement)
def test_together_or_one_by_one_is_the_same(placement: Placement) -> None:
    policy, now = POLICIES[placement], snapshot(6, gib=24).working_copy()
    specs = [a_vm(Constant(float(10 * (n % 5))), gib=1 + n % 3) for n in range(60)]
    requests = [replace(PlacementRequest.of(spec), vm=f"vm-{n}") for n, spec in enumerate(specs)]
    one_by_one = []
    for request in requests:
        decision = policy.place(request, now)
        one_by_one.append(decision)
        if decision.host is not None:
            now.commit(now.names.index(decision.host), request)
    assert place_all(requests, snapshot(6, gib=24), policy) == one_by_one
    assert len(Counter(decision.host for decision in one_by_one)) > 1
