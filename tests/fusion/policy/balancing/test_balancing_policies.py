"""Policies of the planner: the packaged ones, and custom ones with their mistakes."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from fusion.base.seeds import generator
from fusion.policy.balancing.custom import CustomPolicy
from fusion.policy.balancing.overload import (
    InterquartileRange,
    LocalRegression,
    MedianAbsoluteDeviation,
    Threshold,
)
from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.policies import HostLoads, VmLoads
from fusion.policy.balancing.selection import MaximumCorrelation, MinimumMigrationTime, Random
from fusion.policy.balancing.state import ClusterState, Reason
from fusion.policy.placement import POLICIES, Decision
from fusion.settings.balancing import Automation, BalancingSettings
from fusion.spec import Placement
from tests.support.placement.balancing_states import Host, Scene, Vm, applied, loads


def hosts(history: list[list[float]]) -> HostLoads:
    """Return hosts whose demand was the columns of ``history``."""
    samples = np.array(history)
    count = samples.shape[1]
    nothing = np.zeros(count)
    return HostLoads(
        cluster="",
        names=tuple(f"cna-{row}" for row in range(count)),
        cores=np.full(count, 8),
        cpu_mhz=np.full(count, 1000.0),
        memory_bytes=np.full(count, 2**36),
        demand_mhz=samples[-1] * 1000,
        deviation_mhz=nothing,
        committed_bytes=nothing,
        committed_mhz=nothing,
        reserved_mhz=nothing,
        vcpus=nothing,
        present_mhz=samples[-1] * 1000,
        history=samples,
        limits=np.ones(count),
    )


def vms(history: list[list[float]], duration_s: list[float]) -> VmLoads:
    count = len(duration_s)
    nothing = np.zeros(count)
    return VmLoads(
        names=tuple(f"vm-{row}" for row in range(count)),
        host=np.zeros(count, dtype=np.int64),
        vcpus=np.ones(count, dtype=np.int64),
        memory_bytes=np.ones(count, dtype=np.int64),
        demand_mhz=nothing,
        deviation_mhz=np.arange(count, dtype=np.float64),
        most_mhz=nothing,
        reservation_mhz=nothing,
        duration_s=np.array(duration_s),
        history=np.array(history).reshape(-1, count),
        random=generator(1, "test"),
    )


CALM, WILD = [0.5] * 12, [0.2, 0.8] * 6
RISING = [0.05 * sample for sample in range(1, 13)]


def test_the_more_a_load_varies_the_lower_is_the_limit() -> None:
    both = hosts(list(map(list, zip(CALM, WILD, strict=True))))
    assert Threshold(0.8).limits(both) == pytest.approx([0.8, 0.8])
    assert InterquartileRange().limits(both) == pytest.approx([1.0, 0.1])
    assert MedianAbsoluteDeviation(2.5).limits(both) == pytest.approx([1.0, 0.25])


def test_a_rising_load_is_overload_before_it_is_high() -> None:
    limits = LocalRegression(safety=1.2).limits(
        hosts(list(map(list, zip(CALM, RISING, strict=True))))
    )
    assert limits[0] == pytest.approx(1 / 1.2)
    # 60 % now and 65 % next: 5 points less are left than for a steady load.
    assert limits[1] == pytest.approx(1 / 1.2 - 0.05)


@pytest.mark.parametrize("policy", [InterquartileRange(), MedianAbsoluteDeviation()])
def test_statistics_of_few_samples_are_not_used(policy: InterquartileRange) -> None:
    assert policy.limits(hosts([[0.2], [0.9]])) == pytest.approx([0.9])


def test_vms_leave_in_the_order_of_the_policy() -> None:
    draw = np.random.default_rng(1)
    first, second, alone = draw.random((3, 50))
    three = vms(np.stack([first, first + second, second, alone], axis=1).tolist(), [3, 1, 2, 4])
    ranks = {
        policy: np.argsort(policy.ranks(three, hosts([[0.5]]))).tolist()
        for policy in (MinimumMigrationTime(), MaximumCorrelation(), Random())
    }
    shortest, correlated, chance = ranks.values()
    assert shortest == [1, 2, 0, 3]
    assert correlated[-1] == 3
    assert sorted(chance) == [0, 1, 2, 3]


def crowded(**names: str) -> ClusterState:
    settings = {"balancing": BalancingSettings(Automation.AUTOMATIC, **names), "packs": True}
    return Scene([Host()] * 3, [Vm(0, 2, 4 + row) for row in range(8)], settings=settings).state()


@pytest.mark.parametrize("overload", ["threshold", "iqr", "mad", "local-regression"])
@pytest.mark.parametrize("selection", ["minimum-migration-time", "random", "maximum-correlation"])
@pytest.mark.parametrize("destination", ["balance", "pack"])
def test_packaged_policies_relieve_an_overloaded_host(
    overload: str, selection: str, destination: str
) -> None:
    state = crowded(overload=overload, selection=selection, destination=destination)
    found = plan(state)
    assert {move.reason for move in found.moves} == {Reason.OVERLOAD}
    assert loads(applied(state, found)).max() <= 0.9
    assert len(found.moves) == 1


def test_random_choices_depend_on_the_seed() -> None:
    state = crowded(selection="random")
    chosen = {plan(replace(state, seed=seed)).moves[0].vm for seed in range(10)}
    assert len(chosen) > 1


def test_an_unknown_policy_is_named() -> None:
    assert "unknown policy 'mde'" in plan(crowded(overload="mde")).why


def custom(policy: object) -> dict[str, CustomPolicy]:
    return {"x.py:Mine": CustomPolicy("x.py:Mine", policy, repr)}


def test_a_function_can_choose_destinations() -> None:
    def last(vms: VmLoads, hosts: HostLoads, rows: np.ndarray) -> np.ndarray:
        return np.tile(-rows, (len(vms.names), 1))

    found = plan(crowded(destination="x.py:Mine"), custom(last))
    assert [move.destination for move in found.moves] == [2]


def test_a_placement_policy_chooses_destinations_for_one_vm_at_a_time() -> None:
    found = plan(crowded(destination="x.py:Mine"), custom(POLICIES[Placement.BALANCE]))
    assert len(found.moves) == 1


def test_a_custom_policy_replaces_the_search_of_a_balanced_cluster() -> None:
    state = replace(crowded(destination="x.py:Mine"), packs=False)
    asked = []

    def cheapest(vms: VmLoads, hosts: HostLoads, rows: np.ndarray) -> np.ndarray:
        asked.append(len(vms.names))
        return np.tile(hosts.demand_mhz[rows], (len(vms.names), 1))

    found = plan(state, custom(cheapest))
    assert asked
    assert loads(applied(state, found)).max() < 0.5


@pytest.mark.parametrize(
    ("setting", "policy", "why"),
    [
        ("overload", lambda hosts: 1 / 0, "failed: ZeroDivisionError('division by zero')"),
        ("overload", lambda hosts: [0.5], "returned an array of shape (1,); expected (3,)"),
        ("overload", lambda hosts: hosts.cpu_mhz * np.nan, "returned non-numeric values"),
        ("overload", lambda hosts: hosts.cpu_mhz.sort(), "failed: ValueError"),
        ("selection", lambda vms, hosts: "all", "failed: ValueError"),
        ("destination", lambda vms, hosts, rows: [0], "returned an array of shape (1,)"),
        ("destination", lambda request, hosts: 7, "returned 7; expected a Decision"),
        ("destination", lambda request, hosts: Decision("x"), "chose host x, which cannot take"),
    ],
)
def test_a_mistake_of_a_policy_is_the_reason_of_an_empty_plan(
    setting: str, policy: object, why: str
) -> None:
    found = plan(crowded(**{setting: "x.py:Mine"}), custom(policy))
    assert found.moves == ()
    assert f"policy x.py:Mine {why}" in found.why


@pytest.mark.parametrize(
    "policy", [InterquartileRange(), MedianAbsoluteDeviation(), LocalRegression()]
)
def test_statistics_replace_the_threshold_from_ten_samples_on(policy) -> None:
    assert [policy.limits(hosts([[0.5]] * count))[0] == 0.9 for count in (9, 10)] == [True, False]


def test_local_regression_is_a_least_squares_fit_with_tricube_weights() -> None:
    time = np.linspace(-1.0, 0.0, 10)
    samples = 0.7 - 0.5 * time**2
    line = np.polyfit(time, samples, 1, w=(1 + time**3) ** 1.5)
    limits = LocalRegression(safety=1.25).limits(hosts(samples[:, None].tolist()))
    assert limits == pytest.approx([0.7 + 0.8 - np.polyval(line, 1 / 9)])
