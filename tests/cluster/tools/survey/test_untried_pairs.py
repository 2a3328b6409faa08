"""Wherever a survey stops, the complete one adds no more than the bound of its untried pairs."""

from __future__ import annotations

import html
import random
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
import yaml

from cluster.files import datacenter as datacenter_file
from cluster.tools.survey import result as result_module
from cluster.tools.survey.analysis.harm import TrialResult
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.report.page import page
from cluster.tools.survey.result import SurveyResult, Verdict, surveyed
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.terminal.text import lines
from cluster.tools.survey.terminal.words import at_most, extent
from cluster.tools.survey.yearly.moves import shifts_of
from tests.cluster.tools.survey.designs import Design, Service
from tests.cluster.tools.survey.results import result, service
from tests.cluster.tools.survey.short_surveys import Deaths, deaths
from tests.support.commands.single_role import result_alone
from tests.support.storage.pools import pool_file

ROLES = ("host", "rack", "array", "array node", "VRM")
REPLICAS = Design({"h1": "a", "h2": "b"}, (Service("db", (("h1",), ("h2",))),)).tree()


def generated(seed: int) -> dict[str, Any]:
    """Return a crowded datacenter; twelve seeds in a row have each platform with each storage."""
    rng, storage = random.Random(seed), ("array", "pool", "two clusters")[seed % 3]
    clusters = "aabb" if storage == "two clusters" else "aaa"
    hosts = [
        {"name": f"h{n}", "cluster": it, "rack": rng.choice("xy"), "cores": 16, "memory": "64GiB"}
        for n, it in enumerate(clusters, 1)
    ]
    vms = [
        {"name": f"on-{it['name']}", "cluster": it["cluster"], "initial_host": it["name"]}
        | {"vcpus": 1, "memory": f"{rng.choice([2, 20, 20])}GiB", "ha": rng.random() < 0.8}
        for it in hosts
    ]
    tree: dict[str, Any] = {
        "clusters": [{"name": it, "drs": rng.random() < 0.3} for it in dict.fromkeys(clusters)],
        "hosts": hosts,
        "vms": vms,
    }
    if platform := ("", "proxmox", "vsphere", "fusioncompute")[seed % 4]:
        tree["platform"] = platform
    if storage == "pool":
        tree["storage"] = pool_file()["storage"]
    if rng.random() < 0.4:
        tree["failure_rates"] = {"host_crash": {"after": "60d", "lasts": rng.choice(["1m", "1d"])}}
    if rng.random() < 0.6:
        tree["services"] = [
            {"name": "web", "needs": [{"any": "on-h[12]"}], "objective": "99.98%"},
            {"name": "db", "needs": [{"all": "on-h3"}]},
        ]
    return tree


def stops(folder: Path, tree: dict[str, Any], roles: tuple[str, ...]) -> list[SurveyResult]:
    """Check the bounds, and return the results before the plan and after each number of pairs."""
    file = folder / "design.yaml"
    file.write_text(yaml.safe_dump({"datacenter": "design", **tree}), encoding="utf-8")
    with trials(services_of(datacenter_file.load(str(file))), str(file), 1) as run:
        survey = Deaths(run, roles)
        survey.try_singles()
        early = surveyed(survey, ()).result
        survey.try_pairs()
        pairs = [each for each in run.known.values() if len(each.case.failures) > 1]
        # They take long, and do not depend on pairs.
        with patch.object(result_module, "shifts_of", return_value=shifts_of(survey)):
            in_order = [with_only(survey, pairs[:count]) for count in range(len(pairs) + 1)]
            with_gaps = with_only(survey, pairs[1::2])  # as several processes leave them
            crashed = with_only(survey, [TrialResult(it.case, problem="killed") for it in pairs])
    assert crashed.services == in_order[0].services
    whole = {each.name: each for each in in_order[-1].services}
    assert {each.untried_pairs_s for each in whole.values()} == {0.0}
    for each in (it for found in (early, *in_order, with_gaps) for it in found.services):
        assert whole[each.name].expected_s <= each.expected_s + each.untried_pairs_s
        assert each.verdict is not Verdict.MET or whole[each.name].high_s <= each.allowed_s
    bounds = [{it.name: it.untried_pairs_s for it in found.services} for found in in_order]
    steps_s = [max(one[it] - other[it] for it in whole) for one, other in pairwise(bounds)]
    assert steps_s == pytest.approx(sorted(steps_s, reverse=True), abs=1e-6)
    return [early, *in_order]


def with_only(survey: Survey, pairs: list[TrialResult]) -> SurveyResult:
    singles = [each for each in survey.run.known.values() if len(each.case.failures) == 1]
    survey.run.known = {each.case: each for each in (*singles, *pairs)}
    survey.revise(lambda: True)
    return surveyed(survey, ()).result


@pytest.mark.timeout(900)
@pytest.mark.parametrize("is_generated", [False, pytest.param(True, marks=pytest.mark.nightly)])
@pytest.mark.seeds(1)
def test_the_bound_holds_wherever_a_survey_stops(
    tmp_path: Path, is_generated: bool, seed: int
) -> None:
    if is_generated:
        result_alone(stops, tmp_path, generated(seed), ROLES)
        return
    early, planned, *_, whole = result_alone(stops, tmp_path, REPLICAS, ("host", "rack"))
    [before], [after] = planned.services, whole.services
    # Each pair stops both replicas, which is nearly the worst case.
    assert before.untried_pairs_s < 1.2 * (after.expected_s - before.expected_s)
    assert (early.pairs_planned, planned.pairs_planned, whole.has_all_pairs) == (False, True, True)
    assert len(early.assumptions) == len(whole.assumptions) + 1


def test_pairs_that_can_lose_volumes_have_no_bound(tmp_path: Path) -> None:
    tree = pool_file(top={"failure_rates": {"disk_loss": {"after": "1000d", "lasts": "8h"}}})
    found = deaths(tmp_path, tree, roles=("disks of host",), pairs=False)
    assert {(it.untried_pairs_s, it.verdict) for it in found.services} == {
        (None, Verdict.UNCERTAIN)
    }


@pytest.mark.parametrize(
    ("most_s", "pairs", "words"),
    [
        (601.0, 0, "Pairs were not tested: they could add at most 11 min a year to any service."),
        (0.0, 1, "1 pair was not tested: it wouldn't add to the yearly downtime"),
        (None, 2, "2 pairs were not tested: they could destroy volumes"),
    ],
)
def test_text_and_page_name_the_bound(most_s: float | None, pairs: int, words: str) -> None:
    shop = replace(service("shop"), untried_pairs_s=most_s)
    found = replace(result(["shop"]), services=(shop,), pairs=pairs, pairs_planned=bool(pairs))
    for output in (" ".join(text for _, text in lines(found, "")), page(found, "", "", {})):
        assert words in html.unescape(output)
        assert ("untested pairs could add at most 11 min" in output) == bool(most_s)
    assert "not tested" not in " ".join(extent(result(["shop"])))


def test_a_bound_is_rounded_up() -> None:
    assert [at_most(each) for each in (0.001, 4.21, 59.2, 600.0, 7_201.0)] == [
        *("0.1 s", "4.3 s", "1.0 min", "10 min", "2.1 h"),
    ]
