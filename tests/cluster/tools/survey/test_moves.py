"""VMs that stay where failures put them: what later failures cost."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import numpy as np
import pytest

from cluster.files.datacenter import load
from cluster.tools.survey.analysis.equality import Equality
from cluster.tools.survey.analysis.failures import failures_of
from cluster.tools.survey.analysis.hosts import Hosts
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.costs.rates import YEAR_S
from cluster.tools.survey.survey import MeasuredCost
from cluster.tools.survey.yearly import moves
from cluster.tools.survey.yearly.moves import NO_SHIFT, Shift, shifts_of
from fusion.availability.services.outages import outages
from fusion.spec import Datacenter

FILE = """
datacenter: d
hosts:
  - {name: "a{}", count: 4, rack: r1, cores: 8, mhz: 2600, memory: 32GiB}
  - {name: "b{}", count: 4, rack: r2, cores: 8, mhz: 2600, memory: 32GiB}
vms:
  - {name: "db-{}", count: 2, vcpus: 1, mhz: 2000, memory: 8GiB, initial_host: [a1, a2]}
  - {name: "batch-{}", count: 8, vcpus: 1, mhz: 2000, memory: 8GiB}
services:
  - {name: orders, needs: [{any: "db-*"}]}
failure_rates:
  host_crash: {after: {kind: exponential, mean: 30d}, lasts: 1h, rack_share: 0.05}
"""
PLACEMENT = {
    "db-1": "a1",
    "db-2": "a2",
    **{f"batch-{k}": f"b{(k - 1) // 2 + 1}" for k in range(1, 9)},
}


@pytest.fixture
def datacenter(tmp_path: Path) -> Datacenter:
    path = tmp_path / "d.yaml"
    path.write_text(FILE, encoding="utf-8")
    return load(str(path))


def survey(datacenter: Datacenter) -> Any:
    """Return a survey of which no trial has ended."""
    failures = list(failures_of(datacenter, datacenter.services))
    run = SimpleNamespace(datacenter=datacenter, known={}, placement=PLACEMENT, lasts_s=60.0)
    classes = Equality(ImpactModel(datacenter), PLACEMENT).classes(failures)
    measured = [MeasuredCost((group[0],), len(group), {}, tuple(group)) for group in classes]
    return SimpleNamespace(
        run=run, classes=classes, measured=measured, impact=ImpactModel(datacenter)
    )


def shift(datacenter: Datacenter, text: str, lasts_s: float) -> Shift:
    found = shifts_of(survey(datacenter), lasts_s)
    return next(
        shifts.get("orders", NO_SHIFT) for failure, shifts in found.items() if str(failure) == text
    )


def test_a_rack_costs_less_once_its_vms_have_left_it(datacenter: Datacenter) -> None:
    left, entered = (shift(datacenter, f"rack {name} loses power", YEAR_S) for name in ("r1", "r2"))
    assert left.lost_s.mean() < -5.0
    assert 0.0 < entered.lost_s.mean() < -left.lost_s.mean()


def test_on_the_first_day_nothing_has_moved(datacenter: Datacenter) -> None:
    found = shift(datacenter, "rack r1 loses power", YEAR_S / 365)
    assert np.mean(found.lost_s != 0.0) < 0.2


def test_the_outage_of_a_service_is_calculated_once_for_the_same_silent_vms(
    datacenter: Datacenter,
) -> None:
    with patch.object(moves, "outages", wraps=outages) as spy:
        shifts_of(survey(datacenter))
    calculated = [service for call in spy.call_args_list for service in call.args[0]]
    assert len(calculated) == 3  # without db-1, without db-2, and without both


def test_known_outages_equal_those_that_are_calculated_anew(tmp_path: Path) -> None:
    dependent = """
  - {name: jobs, needs: [{at_least: 7, of: "batch-*"}], wants: [{service: orders}]}
  - {name: shop, needs: [{service: orders}, {all: batch-1}]}
failure_rates:"""
    path = tmp_path / "d.yaml"
    path.write_text(FILE.replace("\nfailure_rates:", dependent), encoding="utf-8")
    datacenter = load(str(path))
    impact = ImpactModel(datacenter)
    hosts = Hosts(datacenter, PLACEMENT)
    remembering = moves._Effects(datacenter, impact, {}, 60.0)
    deaths = [each for each in failures_of(datacenter, ()) if remembering.known(each)]
    for earlier in deaths:
        hosts.fail(sorted(impact.hosts_of(earlier)))
        for failure in deaths:
            fresh = moves._Effects(datacenter, impact, {}, 60.0)
            assert remembering.of(failure, hosts) == fresh.of(failure, hosts)


def test_each_vm_keeps_one_host(datacenter: Datacenter) -> None:
    hosts = Hosts(datacenter, PLACEMENT)
    free = hosts._now.memory_committed_bytes.sum()
    for dead in (["a1"], ["b1", "b2", "b3", "b4"], ["a2"], ["a1", "a2", "a3", "a4"]):
        before = hosts.placement()
        hit, _ = hosts.hit(frozenset(dead))
        assert hosts.placement() == before
        assert set(hit) == {vm for vm, host in before.items() if host in dead}
        hosts.fail(dead)
        after = hosts.placement()
        assert after.keys() == PLACEMENT.keys()
        assert all(after[vm] == host for vm, host in before.items() if host not in dead)
    assert hosts._now.memory_committed_bytes.sum() == free


def test_balancing_fills_a_host_that_returns(tmp_path: Path) -> None:
    path = tmp_path / "d.yaml"
    loads = FILE.replace("count: 8,", "count: 8, workload: {kind: constant, percent: 100},")
    placements = {}
    for automation in ("off", "automatic"):
        clusters = f"clusters: [{{name: default, drs: {{automation: {automation}}}}}]\n"
        path.write_text(loads + clusters, encoding="utf-8")
        hosts = Hosts(load(str(path)), PLACEMENT)
        hosts.fail(["a1", "a2", "a3", "a4"])
        placements[automation] = set(hosts.placement().values())
    assert placements["off"] == {"b1", "b2", "b3", "b4"}
    assert placements["off"] < placements["automatic"]


def test_vms_without_high_availability_stay(tmp_path: Path) -> None:
    path = tmp_path / "d.yaml"
    path.write_text(FILE.replace("count: 2,", "count: 2, ha: false,"), encoding="utf-8")
    hosts = Hosts(load(str(path)), PLACEMENT)
    assert hosts.hit(frozenset(["a1"])) == (["db-1"], ["db-1"])
    hosts.fail(["a1"])
    assert hosts.placement()["db-1"] == "a1"


def test_protected_vms_lose_as_little_later(tmp_path: Path) -> None:
    path = tmp_path / "d.yaml"
    text = FILE.replace("count: 2,", "count: 2, fault_tolerance: true,")
    path.write_text(text, encoding="utf-8")
    shifts = shifts_of(survey(load(str(path))))
    assert shifts
    assert not any(each.get("orders", NO_SHIFT).lost_s.any() for each in shifts.values())
