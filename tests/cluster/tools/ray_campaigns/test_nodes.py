"""Campaigns on several nodes have the outcomes of one machine, also if nodes die."""

from __future__ import annotations

import os
import signal
from dataclasses import replace
from pathlib import Path

from cluster.simulated.runs.campaign import Campaign
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.run import RunRequest, run
from tests.support.experiments.local_nodes import local_nodes
from tests.support.worlds.small_worlds import small_request

REQUEST = small_request(for_s=5.0)


def told(outcome: RunOutcome) -> RunOutcome:
    return replace(outcome, wall_s=0.0)


def test_a_node_that_dies_costs_no_outcome() -> None:
    warnings: list[str] = []
    with local_nodes(2, dies={"b": 1}, warn=warnings.append) as nodes:
        found = list(Campaign(REQUEST.with_seed, range(1, 9), 1, nodes=nodes).outcomes())
    assert sorted(map(told, found), key=lambda each: each.seed) == [
        told(run(REQUEST.with_seed(seed))) for seed in range(1, 9)
    ]
    assert warnings == [
        "continuing without node b: the process that runs seeds exited with code -9"
    ]


def test_runs_go_on_here_when_no_node_is_left() -> None:
    warnings: list[str] = []
    with local_nodes(2, dies={"a": 1, "b": 0}, warn=warnings.append) as nodes:
        found = list(Campaign(REQUEST.with_seed, range(1, 5), 1, nodes=nodes).outcomes())
    assert sorted(outcome.seed for outcome in found) == [1, 2, 3, 4]
    assert all(outcome.sound for outcome in found)
    assert warnings[-1] == "no Ray nodes are left; the remaining runs continue on this machine"


def some_go_wrong(request: RunRequest) -> RunOutcome:
    if request.seed == 3:
        os.kill(os.getpid(), signal.SIGKILL)
    if request.seed == 4:
        raise ValueError("planted")
    return RunOutcome(request.seed, "", 5.0, 0.1, 1, 0)


def test_a_run_that_kills_its_process_is_lost_as_on_one_machine() -> None:
    def failures(campaign: Campaign[RunRequest, RunOutcome]) -> dict[int, str]:
        found = {each.seed: each.failure for each in campaign.outcomes()}
        assert sorted(found) == list(range(1, 9))
        return {seed: failure.text for seed, failure in found.items() if failure}

    campaign = Campaign(REQUEST.with_seed, range(1, 9), 1, some_go_wrong)
    with local_nodes(1) as nodes:
        there = failures(replace(campaign, nodes=nodes))
    assert there == {
        3: "the process that ran it died (signal 9)",
        4: "ValueError: planted",
    }


def writes(request: RunRequest, *, folder: Path) -> RunOutcome:
    (folder / "runs").mkdir(exist_ok=True)
    (folder / "runs" / f"{request.seed}.txt").write_text(str(request.seed))
    return RunOutcome(request.seed, "", 5.0, 0.1, 1, 0)


def test_files_of_runs_come_back(tmp_path: Path) -> None:
    with local_nodes(1, jobs=2) as nodes:
        campaign = Campaign(REQUEST.with_seed, range(4), 1, writes, folder=tmp_path, nodes=nodes)
        assert len(list(campaign.outcomes())) == 4
    assert {file.name: file.read_text() for file in (tmp_path / "runs").iterdir()} == {
        f"{seed}.txt": str(seed) for seed in range(4)
    }


def test_files_that_cannot_be_written_are_noted(tmp_path: Path) -> None:
    (tmp_path / "runs").write_text("in the way")
    with local_nodes(1) as nodes:
        campaign = Campaign(
            REQUEST.with_seed,
            range(1),
            1,
            writes,
            folder=tmp_path,
            unwritten=lambda outcome, why: replace(outcome, unwritten=why),
            nodes=nodes,
        )
        (found,) = campaign.outcomes()
    assert "runs" in found.unwritten


def test_an_interruption_ends_the_campaign() -> None:
    with local_nodes(1) as nodes:
        campaign = Campaign(REQUEST.with_seed, range(1, 99), 1, nodes=nodes)
        found: list[RunOutcome] = []
        for outcome in campaign.outcomes(interrupted=lambda: bool(found)):
            found.append(outcome)
    assert 1 <= len(found) < 98


def test_the_next_campaign_has_the_same_nodes() -> None:
    with local_nodes(2) as nodes:
        for for_s in (2.0, 3.0):
            request = replace(REQUEST, for_s=for_s)
            found = list(Campaign(request.with_seed, range(1, 4), 1, nodes=nodes).outcomes())
            assert [each.simulated_s for each in found] == [for_s] * 3
