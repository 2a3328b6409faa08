"""Branches have the past of their run, and can be repeated from second 0."""

from __future__ import annotations

import json
import threading
from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import count
from pathlib import Path

import pytest

from cluster.rpc.v1 import balancing_pb2
from cluster.simulated.runs import provenance
from cluster.simulated.runs.changes import (
    AddedFault,
    LeftOutFault,
    ReplacedPolicy,
    RunChange,
    SentRequest,
)
from cluster.simulated.runs.disturbances import schedule_of
from cluster.simulated.runs.manifest import Manifest, read_manifest
from cluster.simulated.runs.record import record
from cluster.simulated.runs.replay import repeat
from cluster.simulated.runs.run import RunRequest, never
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.branches.branching import UNCHANGED, Branch, follow
from cluster.tools.branches.past import Interrupted, repeated
from cluster.tools.branches.result import BranchResult
from fusion.chaos.faults.distributions import Exponential
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.plan import FaultPlan, Recurrence
from fusion.chaos.faults.schedule import Fault
from fusion.errors import Refused
from tests.simulated.world.test_changes import LAST, start, stop
from tests.support.commands.single_role import alone
from tests.support.worlds.small_worlds import small_request, with_orders

ORIGIN = provenance.current_origin()
CRASH = Fault(FaultKind.HOST_CRASH, 33.0, 10.0, ("cna-02",))
END_S = 110.0

FAULTS = FaultPlan(
    {
        FaultKind.HOST_CRASH: Recurrence(after=Exponential(20.0), lasts=Exponential(5.0)),
        FaultKind.VRM_CRASH: Recurrence(after=Exponential(40.0), lasts=Exponential(3.0)),
    },
    heal_s=40.0,
)


def request() -> RunRequest:
    """Return a run with orders and faults, which end some time before it."""
    found = with_orders(small_request(for_s=END_S))
    return replace(found, datacenter=replace(found.datacenter, faults=FAULTS))


def recorded(
    folder: Path, run: RunRequest | None = None, interrupted: Callable[[], bool] = never
) -> Manifest:
    record(run or request(), folder / "run", ORIGIN, interrupted=interrupted)
    return read_manifest(folder / "run")


def followed(
    manifest: Manifest,
    at_s: float,
    branches: Sequence[Branch] = (UNCHANGED,),
    folder: Path | None = None,
) -> list[BranchResult]:
    with repeated(manifest, at_s, folder=folder) as past:
        found = {each.name: each for each in follow(past, branches, ORIGIN, jobs=2)}
    return [found[branch.name] for branch in branches]


def check_unchanged(folder: Path) -> None:
    manifest = recorded(folder)
    for at_s in (0.0, 0.7, 17.5, 33.33, END_S - 0.1):
        (result,) = followed(manifest, at_s)
        assert result.outcome.digest == manifest.digest, at_s
        assert result.outcome.sound
        assert result.vms


def test_a_branch_without_a_change_has_the_digest_of_its_run(tmp_path: Path) -> None:
    alone(check_unchanged, tmp_path)


def every_change(folder: Path, manifest: Manifest) -> list[Branch]:
    (folder / "last.py").write_text(LAST)
    later = [fault for fault in schedule_of(manifest.request) if fault.at_s > 20.0]
    changes: dict[str, tuple[RunChange, ...]] = {
        "request": (stop("web-01", 20.0), start("web-01", 25.5)),
        "fault": (AddedFault(CRASH),),
        "without": (LeftOutFault(20.0, later[0]),),
        "policy": (
            ReplacedPolicy(20.0, "production", f"{folder}/last.py:Last"),
            stop("web-01", 20.0),
            start("web-01", 30.0),
        ),
        "pack": (ReplacedPolicy(21.2, "production", "pack"),),
    }
    return [Branch(name, made, folder / "out" / name) for name, made in changes.items()]


def check_repeated_from_the_start(folder: Path) -> None:
    manifest = recorded(folder)
    (folder / "out").mkdir()
    branches = every_change(folder, manifest)
    results = followed(manifest, 20.0, branches, folder / "out")
    (folder / "last.py").unlink()
    for branch, result in zip(branches, results, strict=True):
        assert branch.folder is not None
        found = read_manifest(branch.folder)
        assert found.digest == result.outcome.digest, branch.name
        assert repeat(found).identical, branch.name
        assert found.digest != manifest.digest, branch.name
        files = {path.name for path in branch.folder.iterdir()} - {"inputs"}
        assert files == {path.name for path in (folder / "run").iterdir()}
        again, after = (branch.folder / "digests.csv"), folder / "run" / "digests.csv"
        assert again.read_text().splitlines()[:20] == after.read_text().splitlines()[:20]
        assert len(again.read_text().splitlines()) == END_S + 1
    (again,) = followed(read_manifest(branches[1].folder or folder), 40.0)
    assert again.outcome.digest == results[1].outcome.digest  # a branch of a branch


def test_a_branch_is_repeated_from_its_record_and_branched_again(tmp_path: Path) -> None:
    alone(check_repeated_from_the_start, tmp_path)


def check_a_question(folder: Path) -> None:
    question = SentRequest(
        20.0, "/fusion.v1.Balancing/GetBalancing", balancing_pb2.GetBalancingRequest()
    )
    original, asked = followed(recorded(folder), 20.0, [UNCHANGED, Branch("asked", (question,))])
    assert asked.outcome.digest != original.outcome.digest
    assert asked.outcome.rpcs == original.outcome.rpcs + 1
    assert len(original.events) > 10
    assert asked.events == original.events
    assert asked.vms == original.vms


def test_a_question_moves_no_other_event(tmp_path: Path) -> None:
    alone(check_a_question, tmp_path)


def check_failing(folder: Path) -> None:
    branches = [
        Branch("refused", (stop("nobody", 20.0),)),
        Branch("failing", (LeftOutFault(20.0, CRASH),)),
        Branch("sound", (stop("web-02", 20.0),)),
    ]
    refused, failing, sound = followed(recorded(folder, small_request(for_s=60.0)), 20.0, branches)
    (order,) = refused.outcome.requests
    assert "nobody" in order.problem
    assert refused.outcome.sound
    assert failing.outcome.failure is not None
    assert failing.outcome.failure.at_s == 20.0
    assert sound.outcome.sound
    assert not sound.outcome.requests[0].problem


def test_a_failure_is_the_result_of_its_branch_alone(tmp_path: Path) -> None:
    alone(check_failing, tmp_path)


def check_interrupted_branches(folder: Path) -> None:
    manifest = recorded(folder)
    (folder / "out").mkdir()
    polls = count()
    with repeated(manifest, 20.0, folder=folder / "out") as past:
        stopped = Branch("stopped", (stop("web-02", 20.0),), folder / "out")
        (result,) = follow(past, [stopped], ORIGIN, jobs=1, interrupted=lambda: next(polls) >= 0)
    assert result.outcome.interrupted
    assert 20.0 <= result.outcome.simulated_s < END_S
    found = read_manifest(folder / "out")
    assert found.interrupted
    assert repeat(found).identical
    with pytest.raises(Interrupted, match="before the branch"):
        followed_until_interrupted(manifest)


def followed_until_interrupted(manifest: Manifest) -> None:
    with repeated(manifest, 20.0, interrupted=lambda: True):
        raise AssertionError("there is no branch")


def test_interrupted_branches_end_with_what_is_there(tmp_path: Path) -> None:
    alone(check_interrupted_branches, tmp_path)


def check_an_interrupted_run(folder: Path) -> None:
    ticks = count()
    manifest = recorded(folder, interrupted=lambda: next(ticks) == 40)
    assert manifest.simulated_s == 40.5
    unchanged, changed = followed(manifest, 20.0, [UNCHANGED, Branch("x", (stop("web-02", 20.0),))])
    assert unchanged.outcome.digest == manifest.digest
    assert changed.outcome.simulated_s == 40.5


def test_branches_of_an_interrupted_run_end_where_it_did(tmp_path: Path) -> None:
    alone(check_an_interrupted_run, tmp_path)


def test_another_past_is_refused_before_any_branch(tmp_path: Path) -> None:
    manifest = recorded(tmp_path)
    digests = {at_s: "0" * 32 if at_s > 12.0 else each for at_s, each in manifest.digests.items()}
    with (
        pytest.raises(Refused, match="differs from the recorded run at 12\\.5 s"),
        repeated(replace(manifest, digests=digests), 20.0),
    ):
        raise AssertionError("there is a branch")


def test_records_without_digests_of_heartbeats_have_branches(tmp_path: Path) -> None:
    recorded(tmp_path)
    (tmp_path / "run" / "digests.csv").unlink()
    path = tmp_path / "run" / "manifest.json"
    tree = json.loads(path.read_text())
    del tree["changes"]
    path.write_text(json.dumps(tree))
    old = read_manifest(tmp_path / "run")
    assert old.digests == {}
    with repeated(replace(old, digest="0" * 32), 20.0) as past:
        assert past.running.now_s == 19.5
        assert set(past.vms) >= {"web-01", "web-06"}


def test_a_run_that_ends_before_the_branch_is_refused(tmp_path: Path) -> None:
    manifest = recorded(tmp_path)
    failing = replace(manifest.request, changes=(LeftOutFault(5.0, CRASH),))
    with (
        pytest.raises(Refused, match=r"ends at 5 s, before the branch: .*host_crash on cna-02"),
        repeated(replace(manifest, request=failing, digests={}), 20.0),
    ):
        raise AssertionError("there is a branch")


def test_the_world_is_closed_after_its_branches(tmp_path: Path) -> None:
    with repeated(recorded(tmp_path), 5.0) as past:
        world: SimulatedWorld = past.running.world
        assert not world.loop.is_closed()
    assert world.loop.is_closed()


def test_a_process_with_threads_repeats_the_past_for_each_branch(tmp_path: Path) -> None:
    manifest, end = recorded(tmp_path), threading.Event()
    threading.Thread(target=end.wait).start()  # such as that of a library of a policy
    (tmp_path / "out").mkdir()
    changed = Branch("changed", (stop("web-02", 20.0),), tmp_path / "out" / "changed")
    try:
        unchanged, other = followed(manifest, 20.0, [UNCHANGED, changed], tmp_path / "out")
    finally:
        end.set()
    assert unchanged.outcome.digest == manifest.digest
    found = read_manifest(tmp_path / "out" / "changed")
    assert found.digest == other.outcome.digest != manifest.digest
    assert min(event.time_s for event in other.events) >= 19.5
    assert repeat(found).identical
    assert {path.name for path in (tmp_path / "out").iterdir()} == {"changed"}
    assert not (tmp_path / "out" / "changed" / ".past").exists()


def test_a_recorded_past_can_end_while_calls_are_under_way(tmp_path: Path) -> None:
    hang = AddedFault(Fault(FaultKind.VRM_HANG, 12.0, 20.0, ("vrm",)))
    manifest = recorded(tmp_path, small_request(for_s=60.0).with_changes([hang]))
    (tmp_path / "out").mkdir()
    cancelled: list[str] = []
    with repeated(manifest, 14.0, folder=tmp_path / "out") as past:
        past.journal.added.follow(lambda event: cancelled.append(event.what))
    assert any("CANCELLED" in what for what in cancelled)
