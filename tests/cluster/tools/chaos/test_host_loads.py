"""Balance, ready time and energy, as experiments measure them."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.rpc.v1 import balancing_pb2, common_pb2, vrm_pb2
from cluster.tools.chaos.observation.host_loads import HostLoads
from cluster.tools.chaos.observation.measurements import HostSample
from cluster.tools.chaos.results.balancing_outcomes import move_outcomes
from fusion.settings.balancing import Automation, BalancingSettings
from fusion.spec import Admission, AdmissionKind, ClusterSpec, Datacenter
from tests.support.worlds.vrm_world import datacenter, host

NORMAL, OFF = common_pb2.HOST_STATE_NORMAL, common_pb2.HOST_STATE_POWERED_OFF
BOOTING = common_pb2.HOST_STATE_BOOTING
CURVE = tuple(100.0 + 10.0 * tenth for tenth in range(11))


def loads(*clusters: ClusterSpec, power: bool = True) -> HostLoads:
    """Return the loads of two hosts in each of ``clusters``."""
    hosts = [
        host(f"{cluster.name}-{n}", cluster=cluster.name) for cluster in clusters for n in "12"
    ]
    if power:
        hosts = [replace(each, power_watts=CURVE) for each in hosts]
    return HostLoads(lambda: datacenter(hosts, (), *clusters))


def sample(
    demand: float, used: float | None = None, state: common_pb2.HostState.ValueType = NORMAL
) -> HostSample:
    """Return a host with these shares of its processors."""
    granted = min(demand, 1.0) if used is None else used
    return HostSample("", state, 1000.0, granted * 1000.0, 1, demand * 1000.0)


def named(hosts: list[HostSample]) -> list[HostSample]:
    names = ("a-1", "a-2", "b-1", "b-2")
    return [each._replace(name=name) for each, name in zip(hosts, names, strict=False)]


A, B = ClusterSpec("a"), ClusterSpec("b")


def test_the_spread_is_that_of_the_least_balanced_cluster() -> None:
    hosts = [sample(0.2), sample(0.4), sample(1.5), sample(0.5)]
    gauges = dict(loads(A, B).measure(named(hosts), 0.0))
    assert gauges == {"hosts_on": 4.0, "cpu_deviation": 0.5, "cpu_distance": 0.5}


def test_hosts_that_take_no_vms_do_not_count_for_the_balance() -> None:
    spare = replace(A, admission=Admission(AdmissionKind.SPARE_HOSTS, spare_hosts=("a-2",)))
    assert dict(loads(spare).measure(named([sample(0.6), sample(0.0)]), 0.0))["cpu_distance"] == 0.0
    off = dict(loads(A).measure(named([sample(0.6), sample(0.0, state=OFF)]), 0.0))
    assert (off["cpu_distance"], off["hosts_on"]) == (0.0, 1.0)
    none = dict(loads(A).measure(named([sample(0.0, state=OFF)] * 2), 0.0))
    assert none == {"hosts_on": 0.0}


def test_without_a_measurement_nothing_is_known() -> None:
    assert dict(loads(A).outcomes(60.0)) == {}


def test_each_measurement_counts_until_the_next() -> None:
    measured = loads(A)
    samples = {
        10.0: [sample(1.5), sample(0.5)],  # 0.5 of 2 wait
        20.0: [sample(0.5), sample(0.0, state=OFF)],
        30.0: [sample(0.5), sample(0.0, state=BOOTING)],
    }
    for at_s, hosts in samples.items():
        list(measured.measure(named(hosts), at_s))
        measured.note_demand(named(hosts), at_s)
    outcomes = dict(measured.outcomes(40.0))
    assert outcomes["ready_share"] == pytest.approx(0.5 / (2 + 0.5 + 0.5))
    joules = 10 * (200 + 150) + 10 * 150 + 10 * (150 + 100)
    assert outcomes["energy_kwh"] == pytest.approx(joules / 3.6e6)


def test_without_power_curves_or_demand_these_outcomes_are_unknown() -> None:
    measured = loads(A, power=False)
    list(measured.measure(named([sample(0.0), sample(0.0)]), 0.0))
    assert dict(measured.outcomes(10.0)) == {}


def balanced() -> Datacenter:
    settings = BalancingSettings(Automation.AUTOMATIC, interval_s=100.0)
    return datacenter([host("cna-01")], (), ClusterSpec("production", balancing=settings))


def move(
    applied_s: float, reason: str = "balance", state: str = "done"
) -> balancing_pb2.Recommendation:
    return balancing_pb2.Recommendation(
        action="migrate",
        cluster="production",
        vm="i-1",
        host="cna-02",
        destination="cna-01",
        reason=reason,
        state=state,
        applied_s=applied_s,
        task="t-2",
    )


def migration(
    source: str, destination: str, incarnations: tuple[int, int], **times_s: float
) -> vrm_pb2.MigrationRecord:
    return vrm_pb2.MigrationRecord(
        vm="i-1",
        source=source,
        destination=destination,
        source_incarnation=incarnations[0],
        destination_incarnation=incarnations[1],
        task="t-1" if source == "cna-01" else "t-2",
        outcome="moved",
        **times_s,
    )


@pytest.mark.parametrize(
    ("moves", "incarnation", "expected"),
    [
        ([], 1, (0, 0)),
        ([move(650.0)], 1, (1, 1)),
        ([move(651.0)], 1, (1, 0)),  # six intervals later
        ([move(650.0)], 2, (1, 0)),  # the host was off in the meantime
        ([move(650.0, "rule")], 1, (1, 0)),
        ([move(650.0, state="failed")], 1, (0, 0)),
        ([move(20.0)], 1, (1, 0)),  # before the VM left the host
    ],
)
def test_a_vm_returns_if_it_comes_back_within_six_intervals(
    moves: list[balancing_pb2.Recommendation], incarnation: int, expected: tuple[int, int]
) -> None:
    migrations = [migration("cna-01", "cna-02", (1, 1), ended_s=50.5)]
    migrations += [
        migration("cna-02", "cna-01", (1, incarnation), queued_s=each.applied_s, ended_s=700.0)
        for each in moves
    ]
    found = dict(move_outcomes(moves, migrations, balanced()))
    assert (found["moves"], found["returns"]) == expected


def test_without_balancing_nothing_is_said_of_moves() -> None:
    assert dict(move_outcomes([], [], datacenter([host("cna-01")]))) == {}
