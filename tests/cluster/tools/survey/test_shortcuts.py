"""Surveys find the same with their shortcuts as without, and notice where they do not."""

from __future__ import annotations

import signal
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from itertools import islice
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from cluster.cli.chaos.survey_runs import exit_code
from cluster.files import datacenter as datacenter_file
from cluster.roles.storage.channels import Channels
from cluster.simulated.network.wires import Quality
from cluster.tools.survey.analysis.harm import Case, Harm, TrialMethod, TrialResult
from cluster.tools.survey.findings.confirmation import agree, confirmed_weak_spots
from cluster.tools.survey.result import SurveyResult, surveyed
from cluster.tools.survey.simulation import shortcuts
from cluster.tools.survey.simulation.shortcuts import deviation_s, quickest_method
from cluster.tools.survey.simulation.trial import Trial
from cluster.tools.survey.simulation.trials import Trials, trials
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.terminal.text import lines
from cluster.tools.survey.terminal.words import extent
from fusion.spec import Datacenter
from tests.support.commands.single_role import alone
from tests.support.plugins.seeded_tests import at_night

HOSTS = """
datacenter: design
hosts:
  - {name: "a{}", count: 2, rack: r1, cores: 8, mhz: 2600, memory: 32GiB}
  - {name: "b{}", count: 2, rack: r2, cores: 8, mhz: 2600, memory: 32GiB}
flavours: {small: {vcpus: 1, mhz: 2000, memory: 2GiB}}
"""

DESIGNS = {
    # Both databases are in one rack, and the other one has room for one of them.
    "plain": """
vms:
  - {name: "web-{}", count: 2, flavour: small, boot: 3s, initial_host: [a1, b1]}
  - {name: "db-{}", count: 2, vcpus: 1, mhz: 2000, memory: 20GiB, boot: 3s, initial_host: [b1, b2]}
  - {name: batch, vcpus: 1, mhz: 2000, memory: 14GiB, boot: 3s, initial_host: a2}
services:
  - {name: web, needs: [{any: "web-*", takeover: 3s}]}
  - {name: data, needs: [{all: "db-*"}]}
""",
    "switch": """
networks: {}
vms:
  - {name: "web-{}", count: 2, flavour: small, boot: 3s, initial_host: [a1, b1]}
  - {name: db, flavour: small, boot: 3s, initial_host: a2}
traffic: [{name: sql, from: "web-{}", to: db, port: 5432, every: 1s}]
services: [{name: shop, needs: [{any: "web-*", takeover: 3s}, {any: db, over: sql}]}]
""",
    "protected": """
storage: {standby: true}
vms:
  - {name: "web-{}", count: 2, flavour: small, boot: 3s, initial_host: [a1, a2]}
  - {name: db, flavour: small, boot: 3s, initial_host: b1, fault_tolerance: {interval: 200ms}}
services: [{name: web, needs: [{any: "web-*"}]}, {name: data, needs: [{all: db}]}]
""",
    # Restarted VMs take processors and memory from the others, and one array has a load.
    "crowded": """
clusters: [{name: default, memory_overcommit: {ratio: 2}, storage_fault: restart}]
storage:
  arrays:
    - {name: san-1, datastores: [{name: one, capacity: 2TiB}]}
    - {name: san-2, iops: 600, datastores: [{name: two, capacity: 2TiB}]}
vms:
  - name: "app-{}"
    count: 4
    vcpus: 6
    mhz: 2600
    memory: 20GiB
    boot: 3s
    workload: {kind: constant, percent: 90}
    volumes: [{size: 20GiB, datastore: one}]
  - {name: db, flavour: small, boot: 3s, disk: {iops: 500}, volumes: [{size: 9GiB, datastore: two}]}
services: [{name: app, needs: [{all: "app-*"}]}, {name: data, needs: [{all: db}]}]
""",
}

#: Every so many of the pairs are tried.
PAIR_STEP = 7


class _Sample(Survey):
    """Tries all deaths, and one in ``step`` of the other failures and of the usual pairs."""

    def __init__(self, run: Trials, step: int) -> None:
        super().__init__(run)
        self._step = step
        others = [group for group in self.classes if not group[0].deadly]
        # A host has three of them in a row, and the sample should have each kind.
        others.sort(key=lambda group: group[0].words)
        self.classes = [*(group for group in self.classes if group[0].deadly), *others[::step]]

    def _pairs(self, interrupted: Callable[[], bool]) -> Iterator[Any]:
        return islice(super()._pairs(interrupted), 0, None, PAIR_STEP * self._step)


def _load(folder: Path, design: str, more: str = "") -> Datacenter:
    file = folder / "design.yaml"
    file.write_text(HOSTS + DESIGNS[design] + more, encoding="utf-8")
    return datacenter_file.load(str(file))


def _result(survey: Survey) -> SurveyResult:
    return surveyed(survey, confirmed_weak_spots(survey)).result


@contextmanager
def _constant_latencies() -> Iterator[None]:
    """Give each operation of an array its mean service time, and links no jitter.

    Elided requests draw no random numbers, so all others get other latencies than in the exact run.
    These decide whether a request that is under way at a failure is still answered.
    """
    admit = Channels._admit

    def admit_evenly(self: Channels, vms: Any, service_s: Any, work: Any, host: str) -> Any:
        return admit(self, vms, [self._service_s] * len(service_s), work, host)

    no_jitter = property(lambda _: 0.0, lambda *_: None)
    with (
        patch.object(Channels, "_admit", admit_evenly),
        patch.object(Quality, "jitter_s", no_jitter),
    ):
        yield


@_constant_latencies()
def _whole(
    datacenter: Datacenter, step: int, *, exact: bool
) -> tuple[dict[Case, TrialResult], SurveyResult]:
    """Return the results before any confirmation, and that of the survey."""
    with trials(datacenter, "design.yaml", 1, exact=exact) as run:
        run.quickest = (
            TrialMethod.EXACT if exact else TrialMethod.PACKED
        )  # though there are few hosts
        survey = _Sample(run, step)
        survey.try_singles()
        survey.try_pairs()
        return dict(run.known), _result(survey)


@pytest.mark.timeout(900)
@pytest.mark.seeds(1)
@pytest.mark.parametrize(
    ("design", "step"), [("plain", 10), *at_night(("plain", 3), *((each, 1) for each in DESIGNS))]
)
def test_harms_and_weak_spots_are_those_of_the_exact_survey(
    tmp_path: Path, design: str, step: int, seed: int, is_listed: bool
) -> None:
    alone(compare, _load(tmp_path, design, f"seed: {seed}"), step, is_listed, patience_s=800.0)


def _seconds_by_cause(result: TrialResult) -> dict[tuple[str, str], float]:
    """Return the downtime that the accounts have before the repair, by service and cause."""
    latest_s = result.case.last_s + result.case.restart_s
    seconds = defaultdict(float)
    for service, account in result.accounts.items():
        for phase in account.phases:
            # Like harms, a wait for the repair counts as if that had not come early.
            is_stuck = phase.to_s > result.case.stuck_s
            if phase.from_s < result.case.stuck_s:
                seconds[service, phase.cause] += (
                    latest_s - phase.from_s if is_stuck else phase.lost_s
                )
    return seconds


def compare(datacenter: Datacenter, step: int, is_listed: bool) -> None:
    quick, quick_result = _whole(datacenter, step, exact=False)
    exact, exact_result = _whole(datacenter, step, exact=True)
    assert quick.keys() == exact.keys()
    assert {TrialMethod.ELIDED, TrialMethod.PACKED} <= {each.method for each in quick.values()}
    for case, result in quick.items():
        # With other seeds, a request can meet the end of an outage, and succeed in one run only.
        is_exact = result.method is TrialMethod.EXACT or (
            is_listed and result.method is TrialMethod.ELIDED
        )
        within_s = 0.01 if is_exact else deviation_s(datacenter, result.method)
        assert agree(result, exact[case], within_s), (str(case), result.harms, exact[case].harms)
        assert not result.problem
        own_s, exact_s = _seconds_by_cause(result), _seconds_by_cause(exact[case])
        for key in own_s | exact_s:
            apart_s = abs(own_s[key] - exact_s[key])
            assert apart_s <= deviation_s(datacenter, result.method), (str(case), own_s, exact_s)
    assert exact_result.weak_spots
    assert (exact_result.quick_runs, quick_result.refuted_runs) == (0, 0)
    assert quick_result.weak_spots == exact_result.weak_spots
    for one, other in zip(quick_result.services, exact_result.services, strict=True):
        assert (one.name, one.verdict) == (other.name, other.verdict)
        assert one.expected_s == pytest.approx(other.expected_s, rel=0.005)


def test_a_request_under_way_at_a_failure_differs_only_by_its_random_latency(
    tmp_path: Path,
) -> None:
    """With this seed, the rack loses power while the array writes an entry of one of its VMs."""
    alone(compare_a_request_under_way, _load(tmp_path, "crowded", "seed: 3"))


def compare_a_request_under_way(datacenter: Datacenter) -> None:
    def elided_and_exact() -> tuple[TrialResult, TrialResult]:
        with trials(datacenter, "design.yaml", 1) as run:
            survey = _deaths_of_racks(run)
            [elided] = run.run([survey.alone(survey.classes[-1][0])])
            assert elided.method is TrialMethod.ELIDED
            assert elided.harms["app"].lost_s > 0
            [both] = run.repeat({elided.case: TrialMethod.EXACT})
            return both

    assert agree(*elided_and_exact(), deviation_s(datacenter, TrialMethod.ELIDED))
    with _constant_latencies():
        assert agree(*elided_and_exact(), 1e-6)


def _deaths_of_racks(run: Trials) -> Survey:
    survey = Survey(run)
    survey.classes = [group for group in survey.classes if group[0].part.role == "rack"]
    return survey


def test_a_confirmation_that_is_lost_twice_neither_replaces_nor_refutes(tmp_path: Path) -> None:
    alone(lose_the_confirmation, _load(tmp_path, "plain"))


def lose_the_confirmation(datacenter: Datacenter) -> None:
    with trials(datacenter, "design.yaml", 1) as run:
        survey = _deaths_of_racks(run)
        survey.try_singles()
        measured = dict(run.known)
        with patch.object(Trial, "__call__", lambda *_: signal.raise_signal(signal.SIGKILL)):
            result = _result(survey)
        assert run.known == measured

    lost = "rack r2 loses power (the process that ran it died (signal 9))"
    assert [(spot.failure, spot.confirmed) for spot in result.weak_spots] == [
        ("rack r2 loses power", False)
    ]
    assert (result.refuted_runs, result.failed_repetitions) == (0, (lost,))
    assert any(lost in sentence for sentence in extent(result))
    assert exit_code([replace(result, services=())], stopped=False) == 3


@pytest.mark.planted
def test_a_shortcut_that_differs_is_caught_and_given_up(tmp_path: Path) -> None:
    alone(catch_a_difference, _load(tmp_path, "plain"))


def catch_a_difference(datacenter: Datacenter) -> None:
    """One run invents a weak spot, and another one hides the real one."""
    with trials(datacenter, "design.yaml", 1) as run:
        survey = _deaths_of_racks(run)
        harmless, harmful = run.run([survey.alone(group[0]) for group in survey.classes])
        for result, harms in (
            (harmless, {**harmless.harms, "web": Harm(50.0, stuck=1.0, reason="any web-*")}),
            (harmful, dict.fromkeys(harmful.harms, Harm(0.0))),
        ):
            run.known[result.case] = replace(result, harms=harms, method=TrialMethod.ELIDED)
        survey.try_singles()

        unconfirmed = surveyed(survey, confirmed_weak_spots(survey, lambda: True)).result
        result = _result(survey)

    assert [spot.confirmed for spot in unconfirmed.weak_spots] == [False]
    assert "rack r1 loses power (not confirmed)" in [text for _, text in lines(unconfirmed, "")]
    assert "Exact runs confirmed 0 of 1 weak spots within the time limit." in extent(unconfirmed)
    assert [(spot.failure, spot.confirmed) for spot in result.weak_spots] == [
        ("rack r2 loses power", True)
    ]
    assert (result.refuted_runs, result.quick_runs) == (2, 0)
    assert "Each weak spot was confirmed by an exact run." in extent(result)


@pytest.mark.parametrize(
    ("other", "agrees"),
    [
        ({"harms": {"web": Harm(10.9)}}, True),
        ({"harms": {"web": Harm(11.1)}}, False),
        ({"harms": {"web": Harm(10.0, stuck=0.5)}}, False),
        ({"harms": {"web": Harm(10.0, stay_down=True)}}, False),
        ({"harms": {}}, False),
        ({"lost_entries": 1.0}, False),
        ({"problem": "an invariant"}, False),
    ],
)
def test_results_agree_only_within_the_deviation(other: dict[str, Any], agrees: bool) -> None:
    quick = TrialResult(Case((), 60.0), {"web": Harm(10.0)})
    assert agree(quick, replace(quick, **other), 1.0) is agrees


def test_shortcuts_are_taken_only_where_they_suit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    plain = _load(tmp_path, "plain")
    assert quickest_method(plain) is TrialMethod.ELIDED
    monkeypatch.setattr(shortcuts, "MANY_PROCESSES", 4)
    assert quickest_method(plain) is TrialMethod.PACKED
    assert quickest_method(replace(plain, hosts_per_actor=2)) is TrialMethod.ELIDED
    assert quickest_method(replace(plain, heartbeat_interval_s=5.0)) is TrialMethod.ELIDED
    assert quickest_method(datacenter_file.load("two-sites")) is TrialMethod.EXACT
