"""Simulated runs on three nodes of a Ray cluster, one of which dies in the middle."""

from __future__ import annotations

import io
import json
from collections.abc import Callable, Iterator
from contextlib import redirect_stdout
from dataclasses import replace
from multiprocessing import Pipe
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

import pytest

from cluster.cli.main import run as fusion
from cluster.simulated.runs.campaign import Campaign, Nodes
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.run import RunRequest
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.seeds import SeedOutcome, run_seeds
from cluster.tools.ray_campaigns.ray_nodes import RayNodes, ray_nodes
from tests.cluster.tools.ray_campaigns.test_survey import survey
from tests.cluster.tools.survey.test_survey import FILE
from tests.live.conftest import LIVE_S
from tests.live.test_ray_cluster import ray_cluster
from tests.support.commands.single_role import begin_alone
from tests.support.worlds.small_worlds import small_request

pytestmark = pytest.mark.live

__all__ = ["ray_cluster"]

WARNINGS: list[str] = []


@pytest.fixture(scope="module")
def nodes(ray_cluster: Any) -> Iterator[RayNodes]:
    with ray_nodes(ray_cluster.address, None, WARNINGS.append) as found:
        assert found is not None
        yield found


def on_this_machine(work: Callable[..., Any], *arguments: object) -> Any:
    """Return the result of ``work`` in a process without Ray, whose threads no copy survives."""
    ours, theirs = Pipe(duplex=False)
    begin_alone(send_result, theirs, work, *arguments)
    assert ours.poll(LIVE_S)
    return ours.recv()


def send_result(pipe: Connection, work: Callable[..., Any], *arguments: object) -> None:
    pipe.send(work(*arguments))


def told(outcomes: list[RunOutcome]) -> list[RunOutcome]:
    by_seed = sorted(outcomes, key=lambda outcome: outcome.seed)
    return [replace(outcome, wall_s=0.0) for outcome in by_seed]


def campaign() -> Campaign[RunRequest, RunOutcome]:
    return Campaign(small_request(for_s=60.0).with_seed, range(1, 41), 2)


def simulated() -> list[RunOutcome]:
    return told(list(campaign().outcomes()))


def test_a_simulation_loses_a_node(nodes: RayNodes, ray_cluster: Any) -> None:
    there, lost = replace(campaign(), nodes=nodes), ray_cluster.list_all_nodes()[-1]
    found = []
    for outcome in there.outcomes():
        if not found:
            ray_cluster.remove_node(lost, allow_graceful=False)
        found.append(outcome)
    assert told(found) == on_this_machine(simulated)
    while not WARNINGS:  # Ray notices the death of a node late if the machine is busy
        list(there.outcomes())
    (warning,) = WARNINGS
    assert warning.startswith("continuing without node 127.0.0.1")
    assert warning.endswith("it stopped responding")
    assert nodes.jobs == 2


def experiment(nodes: Nodes | None = None) -> list[SeedOutcome]:
    found = run_seeds(load("one-host-of-eight-dies"), (1, 2, 3), 2, nodes=nodes)
    return sorted(found, key=lambda outcome: outcome.seed)


def test_an_experiment_has_the_results_of_one_machine(nodes: RayNodes) -> None:
    assert experiment(nodes) == on_this_machine(experiment)


def test_a_survey_has_the_result_of_one_machine(nodes: RayNodes, tmp_path: Path) -> None:
    file = tmp_path / "shop.yaml"
    file.write_text(FILE, encoding="utf-8")
    assert survey(file, 1, nodes) == on_this_machine(survey, file, 2)


def study(*options: str) -> str:
    written = io.StringIO()
    with redirect_stdout(written):
        arguments = ["study", "demo", "--for", "2h", "--policy=vrm", "--policy=thr-mmt", "--json"]
        assert fusion([*arguments, *options]) == 0
    return written.getvalue()


def test_a_study_has_the_results_of_one_machine(ray_cluster: Any) -> None:
    there = study("--ray-address", ray_cluster.address)
    assert len(json.loads(there)["policies"]) == 2
    assert there == on_this_machine(study, "--jobs", "1") == on_this_machine(study, "--jobs", "2")
