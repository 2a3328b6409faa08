"""Answer of a comparison."""

from __future__ import annotations

from typing import Any

import pytest

from cluster.studies.comparison import Compared
from cluster.studies.verdict import verdict_of
from fusion.base.shared_reasons import SharedReason
from fusion.studies.intervals import Estimate
from fusion.studies.variants import Variant

NO_COURSE: Any = None


def result(policy: str, left_out: int = 0, vms: int = 0, **measures: float) -> Compared:
    variant = Variant(policy, (("vms", vms),) if vms else ())
    without = (SharedReason(vms=("vm",) * left_out, why="no room"),) if left_out else ()
    estimates = {name: Estimate(value) for name, value in measures.items()}
    return Compared(variant, estimates, {}, (), NO_COURSE, without)


@pytest.mark.parametrize(
    ("results", "sentence"),
    [
        (
            [
                result("a", energy_kwh=100),
                result("b", energy_kwh=37, ready_share=0.02, migrations=9),
            ],
            "b uses 63 % less energy than a; its CPU ready time is 2 % instead of 0 %; it needs 9 "
            "migrations instead of 0",
        ),
        (
            [result("a", energy_kwh=50), result("b", energy_kwh=60), result("c", energy_kwh=100)],
            "a uses 50 % less energy than c",
        ),
        (
            [result("a", energy_kwh=100), result("b", energy_kwh=90), result("c", 2, energy_kwh=9)],
            "b uses 10 % less energy than a; c leaves 2 VMs without a host",
        ),
        ([result("a", hosts_on=4), result("b", hosts_on=3)], "b keeps 25 % fewer hosts on than a"),
        (
            [result("a", hosts_on=4), result("b", hosts_on=4)],
            "the policies do not differ in hosts powered on, CPU ready time or migrations",
        ),
        (
            [result("a", vms=10, energy_kwh=1), result("a", 3, vms=20, energy_kwh=2)],
            "some VMs don't fit in 1 of 2 variants; the closest of these is a, vms 20, with 3 VMs "
            "left over; all running VMs get the CPU they demand",
        ),
    ],
)
def test_the_best_policy_is_named_with_its_price(results: list[Compared], sentence: str) -> None:
    assert str(verdict_of(results)) == sentence


def test_a_difference_within_its_interval_may_be_chance() -> None:
    second = result("b", energy_kwh=99)._replace(differences={"energy_kwh": Estimate(-1, -3, 1)})
    assert verdict_of([result("a", energy_kwh=100), second]).caveats == [
        "the difference is not statistically significant"
    ]
