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
