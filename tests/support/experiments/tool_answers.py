"""The answers of all tools to one question: what do the services lose if this host dies?"""

from __future__ import annotations

import json
import math
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from cluster import Datacenter
from cluster.files.datacenter import load as load_datacenter
from cluster.simulated.runs.changes import AddedFault
from cluster.simulated.runs.run import RunRequest, opened
from cluster.tools.branches.figures import figures
from cluster.tools.branches.result import BranchResult
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world
from cluster.tools.fault_forecast.survey_start import survey_start
from cluster.tools.survey.costs.rates import rates_of
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.yearly.causes import costs_of
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.commands.exports import present_of
from tests.support.commands.single_role import result_alone

#: Time after the repair in which all has returned that returns by itself.
AFTER_S = 1800.0

#: Seconds lost by each service; infinite if it does not return by itself.
Lost = dict[str, float]


@dataclass(frozen=True)
class Question:
    """The host of ``vm`` dies ``at_s`` after the launch, and is repaired ``lasts_s`` later."""

    file: dict[str, Any]
    vm: str
    at_s: float
    lasts_s: float

    @property
    def end_s(self) -> float:
        return self.at_s + self.lasts_s + AFTER_S


def answers_to(question: Question, folder: Path) -> dict[str, Lost]:
    """Return the answer of each tool. That of the plain fault is the truth."""
    path = folder / "datacenter.yaml"
    path.write_text(json.dumps(question.file), "utf-8")
    with Datacenter.simulate(path) as dc:
        dc.run(question.at_s - dc.now, skip_quiet=True)
        host = dc.vms[question.vm].host
        surveyed, _ = survey_start(present_of(dc))
        forecast = _forecast(dc, host, question)
        plain = _plain_fault(dc, host, question)
    return {
        "plain fault": plain,
        "forecast": dict.fromkeys(plain, 0.0) | forecast,
        "experiment": _experiment(path, host, question),
        "survey": dict.fromkeys(plain, 0.0) | result_alone(survey_answer, surveyed, host, question),
        "branch": _branch(path, host, question),
    }


def _forecast(dc: Datacenter, host: str, question: Question) -> Lost:
    found = dc.forecast("host_crash", host, duration=question.lasts_s)
    assert found.unfinished is None, found.unfinished
    return {it.service: math.inf if it.lost_s is None else it.lost_s for it in found.services}


def _plain_fault(dc: Datacenter, host: str, question: Question) -> Lost:
    before_s = {row["name"]: row["lost_s"] for row in dc.services.to_dicts()}
    dc.fault("host_crash", host, duration=question.lasts_s)
    dc.run(question.lasts_s + AFTER_S, skip_quiet=True)
    return {
        row["name"]: math.inf
        if row["answered_share"] < 1
        else row["lost_s"] - before_s[row["name"]]
        for row in dc.services.to_dicts()
    }


def _experiment(path: Path, host: str, question: Question) -> Lost:
    fault = {"kind": "host_crash", "at": question.at_s, "lasts": question.lasts_s, "targets": host}
    tree = {"question": "Well?", "datacenter": path.name, "settle": 2, "duration": question.end_s}
    file = path.with_name("experiment.yaml")
    file.write_text(json.dumps(tree | {"faults": [fault]}), "utf-8")
    run = run_in_new_world(load(str(file)), faulted=True).run
    assert not run.aborted, run.aborted
    down = {it.name for it in run.services if it.outages and it.outages[-1].to_s >= run.lasted_s}
    return {it.name: math.inf if it.name in down else it.lost_s for it in run.services}


def survey_answer(datacenter, host: str, question: Question) -> Lost:
    with trials(datacenter, "datacenter.yaml", 1) as run:
        survey = Survey(run)
        [death] = [each for each in survey.failures if str(each) == f"host {host} dies"]
        survey.classes = [[death]]
        survey.try_singles()
        [result] = run.known.values()
    assert not (result.problem or result.unfinished), result
    rate = next(iter(rates_of(datacenter, death)))
    costs_s = costs_of(survey.impact, survey.measured[0], {}, rate, question.lasts_s)
    return {
        name: math.inf if result.harms[name].needs_operator else float(each_s.mean())
        for name, each_s in costs_s.items()
    }


def _branch(path: Path, host: str, question: Question) -> Lost:
    change = AddedFault(Fault(FaultKind.HOST_CRASH, question.at_s, question.lasts_s, (host,)))
    result = _branch_result(path, [change], question.end_s)
    found = figures(result)
    return {
        it.name: math.inf if it.state == "down" else found[f"service_lost_s@{it.name}"]
        for it in result.outcome.services
    }


def branch_figures(path: Path, changes: list[AddedFault], end_s: float) -> dict[str, float]:
    """Return the figures of a run of the datacenter at ``path`` with added faults."""
    return figures(_branch_result(path, changes, end_s))


def _branch_result(path: Path, changes: list[AddedFault], end_s: float) -> BranchResult:
    datacenter = replace(load_datacenter(str(path)), faults=None)
    with opened(RunRequest(datacenter, end_s, is_cut_off=True, skips_quiet=True)) as running:
        running.change(changes)
        return BranchResult("with faults", 0.0, tuple(changes), running.finish())
