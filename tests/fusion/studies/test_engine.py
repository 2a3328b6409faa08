"""Studies of small estates, whose results can be computed by hand."""

from dataclasses import replace

import numpy as np
import pytest

from fusion.errors import InvalidInput
from fusion.migration.forecast import once_cost
from fusion.settings.migration import Compression, MigrationSettings
from fusion.spec import ClusterSpec
from fusion.studies.engine import run
from fusion.studies.state import Plan, Static
from tests.fusion.studies.estates import GIB, HOUR_S, estate, host, vm


def small(hosts, percents, **options):
    return estate([host()] * hosts, [vm()] * len(percents[0]), percents, **options)


def test_energy_and_waiting():
    found = run(small(1, [[50, 50, 0], [100, 100, 100]]), 2 * HOUR_S, Static(), utilisation=True)
    assert found.steps.utilisation.tolist() == [[0.5], [1.0]]
    assert found.energy_kwh == pytest.approx([0.150 + 0.200])
    assert found.ready_s == pytest.approx([HOUR_S])
    assert found.ready_share == pytest.approx([0.25])
    assert found.slatah == pytest.approx([0.5])
    assert found.vm_granted_mhz_s / HOUR_S == pytest.approx([500 + 2000 / 3] * 2 + [2000 / 3])


def test_the_building_uses_energy_too():
    found = run(small(1, [[50, 50]]), HOUR_S, Static(), pue=1.5)
    assert found.energy_kwh == pytest.approx([0.225])
    assert found.steps.energy_kwh == pytest.approx([0.225])


def test_a_vm_uses_no_more_than_a_core_of_its_host_and_its_limit():
    sizes = [vm(mhz=1500.0), vm(limit_mhz=300.0)]
    found = run(estate([host()], sizes, [[100, 100]]), HOUR_S, Static())
    assert found.vm_granted_mhz_s / HOUR_S == pytest.approx([1000, 300])
    assert found.ready_s / HOUR_S == pytest.approx([500 / 1500 + 0.7])


def test_vms_come_and_go():
    starts, ends = np.array([0.0, 0.5 * HOUR_S, 0.0]), np.array([np.inf, 0.75 * HOUR_S, 0.0])
    short_lived = small(1, [[50, 50, 50]], vm_starts_s=starts, vm_ends_s=ends)
    found = run(short_lived, HOUR_S, Static())
    assert found.vm_demand_mhz_s / HOUR_S == pytest.approx([500, 125, 0])
    assert found.steps.at_s / HOUR_S == pytest.approx([0, 0.5, 0.75])
    assert found.vm_host.tolist() == [0, -1, -1]


def test_a_vm_waits_for_a_host_that_is_off():
    off = replace(host(), start=False, boot_s=360.0)
    found = run(estate([off], [vm()], [[50]]), HOUR_S, Static())
    assert found.host_on_s == pytest.approx([0.9 * HOUR_S])
    assert found.vm_demand_mhz_s / HOUR_S == pytest.approx([450])
    assert found.steps.hosts_on.tolist() == [0, 1]


class Consolidation(Static):
    """Moves VM 1 to host 0 after an hour, and switches host 1 off."""

    def next_plan(self, after_s):
        return HOUR_S if after_s < HOUR_S else np.inf

    def plan(self, state):
        one = np.array([1])
        return Plan(vms=one, targets=np.array([0]), off=one, duration_s=np.array([360.0]))


def test_a_host_is_on_until_its_vms_have_left():
    found = run(small(2, [[50, 50]], first=[0, 1]), 2 * HOUR_S, Consolidation())
    assert found.migrations.tolist() == [1]
    assert found.steps.migrations.tolist() == [0, 1, 0]
    assert found.host_on_s == pytest.approx([2 * HOUR_S, 1.1 * HOUR_S])
    assert found.vm_host.tolist() == [0, 0]
    assert found.pdm == pytest.approx([0.1 * 0.05 / 2])


class Evacuation(Static):
    """Moves ``vms`` to ``targets`` after an hour."""

    def __init__(self, vms, targets):
        self.planned = Plan(vms=np.array(vms), targets=np.array(targets))

    def next_plan(self, after_s):
        return HOUR_S if after_s < HOUR_S else np.inf

    def plan(self, state):
        return self.planned


def test_compression_takes_a_core_from_the_vms_of_the_source():
    evacuation = Evacuation([0], [1])
    evacuation.planned = replace(
        evacuation.planned, duration_s=np.array([10.1]), packing_s=np.array([10.0])
    )
    found = run(small(2, [[100, 100]], first=[0, 0]), 2 * HOUR_S, evacuation)
    assert found.ready_s == pytest.approx([10.1])  # two cores for both VMs but for this time


def test_compression_costs_the_same_under_all_policies():
    busy = small(2, [[100, 100]], first=[0, 0])
    none = ClusterSpec("c", migration=MigrationSettings(compression=Compression.NONE))
    cost = once_cost(busy.vm_groups[0].memory, GIB, Compression.ZSTD).packing_s
    evacuation = Evacuation([0], [1])
    evacuation.planned = replace(evacuation.planned, duration_s=np.array([10.1]))

    assert run(busy, 2 * HOUR_S, evacuation).ready_s == pytest.approx([cost * 10.1 / 10.0])
    uncompressed = replace(busy, clusters=(none,))
    assert run(uncompressed, 2 * HOUR_S, evacuation).ready_s == pytest.approx([0])


def test_a_host_sends_eight_vms_at_once():
    twelve = small(2, [[1] * 12], first=[0] * 12)
    found = run(twelve, 2 * HOUR_S, Evacuation(range(12), [1] * 12))
    assert found.vm_host.tolist() == [1] * 12
    assert found.steps.migrations.tolist()[:3] == [0, 8, 4]
    assert len(twelve.forecasts) == 2  # one for each number of VMs that share the link


@pytest.mark.parametrize(
    ("vms", "targets", "problem"),
    [
        ([0, 0], [1, 1], "moves a VM twice"),
        ([0], [0], "moves VM vm-1, which is already on that host"),
        ([0], [5], "chose host 5"),
        ([1], [1], "moves VM vm-2, which isn't on a host"),
    ],
)
def test_an_impossible_move_is_refused(vms, targets, problem):
    starts = np.array([0.0, 9 * HOUR_S])
    with pytest.raises(InvalidInput, match=problem):
        run(small(2, [[5, 5]], vm_starts_s=starts), 2 * HOUR_S, Evacuation(vms, targets))


@pytest.mark.parametrize(
    ("hosts", "problem"),
    [
        ([0.5], "returned float64 of shape"),
        ([0, 0], "of shape"),
        ([7], "chose host 7; valid hosts are 0 to 0"),
        ([-2], "chose host -2"),
    ],
)
def test_an_invalid_decision_is_refused(hosts, problem):
    class Wrong(Static):
        def place(self, state, vms):
            return np.array(hosts)

    with pytest.raises(InvalidInput, match=problem):
        run(small(1, [[50]]), HOUR_S, Wrong())


@pytest.mark.parametrize(
    ("plan", "problem"),
    [
        (None, "returned None; expected a Plan"),
        (Plan(vms=[-1], targets=[0]), "refers to VM -1; valid VMs are 0 to 1"),
        (Plan(vms=[0], targets=[-1]), "which doesn't have a target"),
        (Plan(off=np.array([2])), "refers to host 2; valid hosts are 0 to 1"),
        (Plan(vms=[0], targets=[1], duration_s=[np.nan]), "has duration_s that aren't valid times"),
        (Plan(vms=[0], targets=[1], duration_s=[]), "of shape"),
    ],
)
def test_an_invalid_plan_is_refused(plan, problem):
    class Wrong(Static):
        def next_plan(self, after_s):
            return after_s + 60

        def plan(self, state):
            return plan

    with pytest.raises(InvalidInput, match=problem):
        run(small(2, [[50, 50]]), HOUR_S, Wrong())


@pytest.mark.parametrize(("until_s", "pue"), [(0, 1), (-5, 1), (float("inf"), 1), (60, 0.9)])
def test_an_impossible_study_is_refused(until_s, pue):
    with pytest.raises(InvalidInput):
        run(small(1, [[50]]), until_s, Static(), pue=pue)
