"""Processor time of a year whose quiet time is skipped."""

from __future__ import annotations

import time
from dataclasses import replace
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.simulated.runs.disturbances import schedule_of
from cluster.simulated.runs.run import RunRequest, run
from fusion.chaos.faults.distributions import Exponential, LogNormal
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.plan import FaultPlan, Recurrence
from tests.benchmarks.places import ESTATES

YEAR_S, ALLOWED_S = 365 * 86_400.0, 60.0
SHOP = Path(__file__).parents[2] / "examples" / "shop" / "shop.yaml"


@pytest.mark.parametrize("source", ["demo", str(SHOP)], ids=["demo", "shop"])
def test_a_year_with_forty_dead_hosts(source):
    datacenter = load(source)
    deaths = Recurrence(
        after=Exponential(YEAR_S * len(datacenter.hosts) / 40), lasts=LogNormal(3600.0, 1.0)
    )
    datacenter = replace(datacenter, faults=FaultPlan({FaultKind.HOST_CRASH: deaths}))
    request = RunRequest(datacenter, YEAR_S, skips_quiet=True)
    began_s = time.process_time()
    outcome = run(request)
    took_s = time.process_time() - began_s
    faults = len(schedule_of(request))
    print(f"\na year with {faults} faults: {took_s:.1f} s of {ALLOWED_S:g} s; {outcome.quiet}")
    assert outcome.sound
    assert outcome.availability.failover_s


def test_the_parts_of_a_year():
    def day_of(drs, faults):
        replaced = {"clusters": [{"name": "prod", "drs": drs}]}
        datacenter = load(str(ESTATES / "e16.yaml"), replaced=replaced)
        request = RunRequest(
            replace(datacenter, faults=FaultPlan(faults)), 86_401.0, skips_quiet=True
        )
        began_s = time.process_time()
        outcome = run(request)
        assert not outcome.failure and not outcome.violations
        return time.process_time() - began_s, outcome.clusters[0].migrations.moves, request

    deaths = Recurrence(after=Exponential(3 * 86_400.0), lasts=LogNormal(3600.0, 0.1))
    idle_s = min(day_of(False, {})[0] for _ in range(2))  # the first one includes imports
    struck_s, _, request = day_of(False, {FaultKind.HOST_CRASH: deaths})
    failures = len(schedule_of(request))
    few_s, few, _ = day_of({"aggressiveness": 3}, {})
    many_s, many, _ = day_of(True, {})
    move_s = (many_s - few_s) / (many - few)
    print(f"\n{(struck_s - idle_s) / failures:.1f} s for each of {failures} failures")
    print(f"{move_s:.2f} s for each migration, from days with {few} and {many}")
    print(f"{few_s - idle_s - few * move_s:.1f} s for a day of plans")
