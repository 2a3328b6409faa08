"""Simulated years check the forecast, and say so if they cannot."""

from __future__ import annotations

import json
import os
import re
import signal
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from cluster.files import datacenter as datacenter_file
from cluster.simulated.runs.changes import AddedFault
from cluster.tools.survey.analysis.failures import failures_of
from cluster.tools.survey.analysis.harm import OPERATOR_S
from cluster.tools.survey.costs.rates import DEFAULTS, HOUR_S, YEAR_S, rates_of
from cluster.tools.survey.costs.sources import name_of
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.yearly import simulated_years
from cluster.tools.survey.yearly.causes import DowntimeCause
from cluster.tools.survey.yearly.drawn_failures import DrawnFailure, changes_of, draw_failures
from cluster.tools.survey.yearly.simulated_years import SimulatedYear, Years, simulate_year
from cluster.tools.survey.yearly.verification import Agreement, judged
from fusion.chaos.faults.kinds import FaultKind
from fusion.spec import Datacenter
from tests.support.commands.cli_output import Fusion
from tests.support.plugins.seeded_tests import rest_at_night

FILE = """
datacenter: shop
hosts: [{name: "a{}", count: 2, cores: 8, mhz: 2600, memory: 32GiB}]
vms: [{name: web, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 5s}]
services: [{name: web, needs: [{all: web}], objective: 90%}]
"""

#: Parts of every kind, and VMs that need an operator.
EVERYTHING = """
datacenter: shop
hosts:
  - {name: a1, rack: r1, cores: 8, mhz: 2600, memory: 32GiB}
  - {name: b1, rack: r2, cores: 8, mhz: 2600, memory: 32GiB}
networks: {}
storage:
  arrays:
    - {name: san-1, datastores: [{name: one, capacity: 2TiB}]}
    - {name: san-2, standby: true, datastores: [{name: two, capacity: 2TiB}]}
flavours: {small: {vcpus: 1, mhz: 2000, memory: 2GiB}}
vms:
  - {name: web, flavour: small, boot: 3s, initial_host: a1, on_guest_fault: leave}
  - {name: mail, flavour: small, boot: 3s, initial_host: a1, ha: false, on_guest_fault: stop}
services: [{name: web, needs: [{all: web}]}, {name: mail, needs: [{all: mail}]}]
"""


def _load(folder: Path, text: str) -> Datacenter:
    (folder / "shop.yaml").write_text(text, encoding="utf-8")
    return datacenter_file.load(str(folder / "shop.yaml"))


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> str:
    """A small file, of which only single failures are tried."""
    monkeypatch.setattr(Survey, "try_pairs", lambda *_: None)
    (tmp_path / "shop.yaml").write_text(FILE, encoding="utf-8")
    return str(tmp_path / "shop.yaml")


def test_all_that_the_forecast_counts_is_drawn_at_its_rate(tmp_path: Path) -> None:
    datacenter, years = _load(tmp_path, EVERYTHING), 4_000
    expected = Counter[str]()
    for failure in failures_of(datacenter, datacenter.services):
        for rate in rates_of(datacenter, failure):
            expected[name_of(failure, rate)] += years * rate.a_year * (1 + rate.together)
    drawn = draw_failures(datacenter, 1, years * YEAR_S)
    found = Counter(name_of(each.failure, each.rate) for each in drawn)
    assert found.keys() == expected.keys()
    for name, count in expected.items():
        assert abs(found[name] - count) < 4 * count**0.5, name
    assert max(Counter(each.at_s for each in drawn).values()) == 2  # hosts that die together
    repairs_s = [each.repair_s for each in drawn if each.rate.kind == "hardware"]
    assert np.median(repairs_s) == pytest.approx(8 * HOUR_S, rel=0.2)
    changes = changes_of(datacenter, drawn[:2_000], 0.0, 60.0)
    kinds = {each.fault.kind for each in changes if isinstance(each, AddedFault)}
    assert kinds == {each for each in DEFAULTS if isinstance(each, FaultKind)}


def _one_of_each_kind(datacenter: Datacenter) -> Iterator[DrawnFailure]:
    kinds = {
        name_of(failure, rate): (failure, rate)
        for failure in reversed([*failures_of(datacenter, datacenter.services)])
        for rate in rates_of(datacenter, failure)
    }
    for day, (failure, rate) in enumerate(kinds.values()):
        yield DrawnFailure(failure, rate, (day + 0.5) * 24 * HOUR_S, 3 * HOUR_S)


@pytest.mark.parametrize("failures", rest_at_night(["a1 dies|web hangs", "."]), ids=["few", "all"])
def test_hours_of_each_kind_of_failure_are_skipped(tmp_path: Path, failures: str) -> None:
    datacenter = _load(tmp_path, EVERYTHING)
    drawn = [
        each for each in _one_of_each_kind(datacenter) if re.search(failures, str(each.failure))
    ]
    year = simulate_year(datacenter, drawn, YEAR_S, 60.0)
    assert not year.problem
    assert year.skipped_s > YEAR_S - len(drawn) * 600.0
    assert 3 * HOUR_S < year.lost_s["web"] < len(drawn) * 3 * HOUR_S


@pytest.mark.parametrize(
    ("words", "service"),
    [("host a1 dies", "mail"), ("VM mail hangs", "mail"), ("VM web hangs", "web")],
)
def test_an_operator_helps_after_the_repair(tmp_path: Path, words: str, service: str) -> None:
    datacenter = _load(tmp_path, EVERYTHING)
    [failure] = [
        each for each in failures_of(datacenter, datacenter.services) if str(each) == words
    ]
    drawn = DrawnFailure(failure, rates_of(datacenter, failure)[0], HOUR_S, 2 * HOUR_S)
    year = simulate_year(datacenter, [drawn], YEAR_S, 60.0)
    waits_s = 2 * HOUR_S + OPERATOR_S * words.startswith("host")
    assert waits_s - 1.0 < year.lost_s[service] < waits_s + 90.0, year.problem


@pytest.mark.parametrize(
    ("a_year", "years", "factor", "agreement"),
    [
        (10.0, 10, 1.05, Agreement.AGREES),
        (10.0, 10, 1.6, Agreement.DIFFERS),
        (10.0, 10, 0.5, Agreement.DIFFERS),
        (0.1, 10, 1.0, Agreement.UNDECIDED),
        (0.1, 10, 0.0, Agreement.UNDECIDED),
        (0.1, 10, 20.0, Agreement.DIFFERS),
        (0.001, 1, 0.0, Agreement.UNDECIDED),
        (0.1, 200, 1.0, Agreement.AGREES),
    ],
)
def test_a_judgement_needs_enough_failures(
    tmp_path: Path, a_year: float, years: int, factor: float, agreement: Agreement
) -> None:
    rate = DEFAULTS[FaultKind.ARRAY_CRASH][0]
    cause = DowntimeCause("web", "array dies", a_year, np.full(10, 600.0), (rate,), "")
    drawn = draw_failures(_load(tmp_path, FILE), 1, 10 * YEAR_S)
    year = SimulatedYear(1, YEAR_S, drawn, {"web": factor * cause.seconds})
    found = judged("web", [cause], [year] * years)
    assert found.agreement is agreement
    assert (found.years_needed or 0.0) > years or agreement is not Agreement.UNDECIDED


def test_frequent_failures_get_shorter_periods(tmp_path: Path) -> None:
    usual = Years.of(_load(tmp_path, FILE), None, 60.0)
    assert (usual.runs, usual.lasts_s) == (20, YEAR_S)
    rates = "failure_rates: {host_crash: {after: {kind: exponential, mean: 1h}, lasts: 1m}}"
    frequent = _load(tmp_path, FILE + rates)
    assert Years.of(frequent, None, 60.0).planned == 0.006
    year = Years.of(frequent, 1.0, 60.0)
    assert (year.runs, year.planned) == (35, 1.0)


def test_both_figures_are_printed_and_written(fusion: Fusion, file: str, tmp_path: Path) -> None:
    out = tmp_path / "out"
    options = "--verify", "--years", "3", "--report", str(out), "--jobs", "1"
    done = fusion("chaos", "survey", file, *options)
    assert done.code == 0, done.err
    document = json.loads((out / "survey.json").read_text(encoding="utf-8"))
    found = document["verification"]
    assert (found["years"], found["problem"]) == (3, "")
    assert found["failures"] == sum(found["kinds"].values()) > 0
    [web] = found["services"]
    assert web["forecast_s"] == pytest.approx(document["services"][0]["expected_s"])
    assert web["simulated_s"] == pytest.approx(web["forecast_of_drawn_s"], rel=0.1, abs=10.0)
    assert web["simulated_s"] > 0.0
    for text in (" ".join(done.out.split()), (out / "survey.html").read_text(encoding="utf-8")):
        assert f"Forecast compared with 3 simulated years ({found['failures']} failures" in text
        assert "too few failures to tell" in text
        assert "Possible, but did not occur" in text


def test_ctrl_c_keeps_the_years_so_far(
    fusion: Fusion, file: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    simulate = Years.simulate

    def pressed(self: Years, *arguments: Any) -> Iterator[SimulatedYear]:
        for year in simulate(self, *arguments):
            yield year
            os.kill(os.getpid(), signal.SIGINT)

    monkeypatch.setattr(Years, "simulate", pressed)
    monkeypatch.setattr(Survey, "try_singles", lambda *_: None)
    monkeypatch.setattr(Survey, "complete", True)
    done = fusion("chaos", "survey", file, "--verify", "--json", "--jobs", "1")
    assert done.code == 130, done.err
    found = done.document["verification"]
    assert (found["years"], found["planned"], found["problem"]) == (1, 20, "it was interrupted")


@pytest.mark.parametrize(
    ("options", "words"),
    [
        (["--years", "3"], "--years: requires --verify"),
        (["--verify", "--years", "0"], "--years: must be between"),
        (["--verify", "--years", "nan"], "--years: must be between"),
    ],
)
def test_bad_years_are_refused(fusion: Fusion, file: str, options: list[str], words: str) -> None:
    done = fusion("chaos", "survey", file, *options)
    assert done.code == 2
    assert words in done.err


def test_time_that_cannot_be_skipped_is_refused_before_the_survey(
    fusion: Fusion, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(simulated_years, "EXACT_S", 30.0)
    done = fusion("chaos", "survey", "two-sites", "--verify")
    assert done.code == 2
    assert "--verify: simulating a year would take days" in done.err
    assert "second site" in done.err
    assert not done.out
