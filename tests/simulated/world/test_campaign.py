"""Campaigns account for every seed, even if the process that runs it fails."""

from __future__ import annotations

import os
import signal
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from multiprocessing import Pipe, active_children
from multiprocessing.connection import Connection
from pathlib import Path
from typing import NoReturn

import pytest

from cluster.simulated.runs.campaign import Campaign
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.run import RunRequest, run
from cluster.simulated.runs.workers import EXIT_TIMEOUT_S, Workers
from tests.support.commands.single_role import PATIENCE_S, alone, begin_alone
from tests.support.worlds.small_worlds import small_request

REQUEST = small_request(for_s=5.0)


def quick(request: RunRequest) -> RunOutcome:
    return RunOutcome(request.seed, f"digest-{request.seed}", 5.0, 0.1, 1, os.getpid())


def some_go_wrong(request: RunRequest) -> RunOutcome:
    """Simulate seeds 1 and 2; kill the process for 3, raise an error for 4, skip others."""
    if request.seed <= 2:
        return run(request)
    if request.seed == 3:
        os.kill(os.getpid(), signal.SIGKILL)
    if request.seed == 4:
        raise ValueError("planted")
    return quick(request)


def never_ends(request: RunRequest) -> RunOutcome:
    if request.seed == 1:
        return quick(request)
    while True:
        time.sleep(1)


def tell_outcomes(pipe: Connection) -> None:
    pipe.send(list(Campaign(REQUEST.with_seed, range(1, 21), 1, some_go_wrong).outcomes()))


@pytest.fixture(scope="module")
def outcomes() -> list[RunOutcome]:
    """Return the outcomes of twenty seeds in one process, and in its replacement."""
    ours, theirs = Pipe(duplex=False)
    begin_alone(tell_outcomes, theirs)
    assert ours.poll(PATIENCE_S)
    found: list[RunOutcome] = ours.recv()
    return found


@pytest.fixture
def by_seed(outcomes: list[RunOutcome]) -> dict[int, RunOutcome]:
    return {outcome.seed: outcome for outcome in outcomes}


def test_every_seed_is_told_once(outcomes: list[RunOutcome]) -> None:
    assert sorted(outcome.seed for outcome in outcomes) == list(range(1, 21))
    assert sorted(outcome.seed for outcome in outcomes if not outcome.sound) == [3, 4]


def test_workers_find_the_same_as_this_process(by_seed: dict[int, RunOutcome]) -> None:
    for seed in (1, 2):
        assert by_seed[seed].digest == run(REQUEST.with_seed(seed)).digest


def test_many_seeds_share_a_process(by_seed: dict[int, RunOutcome]) -> None:
    (worker,) = {by_seed[seed].rpcs for seed in range(5, 21)}
    assert worker != os.getpid()


def dies_at_first(folder: Path, request: RunRequest) -> RunOutcome:
    """Kill the process as often as the number of the seed says."""
    attempts = folder / str(request.seed)
    with attempts.open("a") as file:
        file.write("x")
    if len(attempts.read_text()) <= request.seed:
        os.kill(os.getpid(), signal.SIGKILL)
    return quick(request)


def lose_workers(folder: Path, has_thread: bool) -> None:
    if has_thread:
        threading.Thread(target=threading.Event().wait, daemon=True).start()
    campaign = Campaign(REQUEST.with_seed, range(4), 2, partial(dies_at_first, folder))
    assert sorted((each.seed, each.sound) for each in campaign.outcomes()) == [
        *((0, True), (1, True)),
        *((2, False), (3, False)),
    ]
    assert [len((folder / str(seed)).read_text()) for seed in range(4)] == [1, 2, 2, 2]


@pytest.mark.parametrize("has_thread", [False, True], ids=["copies", "new-processes"])
def test_a_seed_whose_worker_dies_is_repeated_once(tmp_path: Path, has_thread: bool) -> None:
    alone(lose_workers, tmp_path, has_thread)


def test_a_worker_that_dies_twice_costs_its_seed_alone(by_seed: dict[int, RunOutcome]) -> None:
    failure = by_seed[3].failure
    assert failure is not None
    assert failure.text == "the process that ran it died (signal 9)"


def test_an_exception_outside_the_run_costs_its_seed_alone(by_seed: dict[int, RunOutcome]) -> None:
    failure = by_seed[4].failure
    assert failure is not None
    assert failure.text == "ValueError: planted"
    assert "some_go_wrong" in failure.traceback


def test_an_interrupt_ends_what_runs_and_keeps_what_was_found() -> None:
    found: list[RunOutcome] = []
    campaign = Campaign(REQUEST.with_seed, range(1, 9), jobs=1, work=never_ends)
    for outcome in campaign.outcomes(interrupted=lambda: bool(found)):
        found.append(outcome)
        worker = outcome.rpcs
    assert [outcome.seed for outcome in found] == [1]
    assert not _runs(worker)


def tells_and_never_ends(pipe: Connection, request: RunRequest) -> NoReturn:
    pipe.send(os.getpid())
    while True:
        time.sleep(1)


def never_done(pipe: Connection, copies: bool) -> None:
    work = partial(tells_and_never_ends, pipe)
    list(Campaign(REQUEST.with_seed, range(1, 9), 1, work, copies=copies).outcomes())


def never_done_in_a_worker(pipe: Connection, copies: bool) -> None:
    workers = Workers(bool, partial(never_done, pipe), jobs=1, may_fork=True)
    workers.add([copies])
    list(workers.ended(PATIENCE_S))


@pytest.mark.parametrize("copies", [False, True])
def test_workers_end_with_a_campaign_that_is_killed(copies: bool) -> None:
    assert_workers_end_when_killed(never_done, copies)


def test_a_worker_that_may_fork_ends_with_its_parent_and_takes_its_copies_along() -> None:
    assert_workers_end_when_killed(never_done_in_a_worker, True)


def assert_workers_end_when_killed(work: Callable[[Connection, bool], None], copies: bool) -> None:
    ours, theirs = Pipe(duplex=False)
    campaign = begin_alone(work, theirs, copies)
    assert ours.poll(PATIENCE_S)
    worker = ours.recv()
    campaign.kill()
    deadline_s = time.monotonic() + 20.0
    while _runs(worker):
        assert time.monotonic() < deadline_s
        time.sleep(0.01)


def _runs(pid: int) -> bool:
    """Return whether the process exists; a dead one may wait for its parent."""
    try:
        return ") Z " not in Path(f"/proc/{pid}/stat").read_text()
    except FileNotFoundError, ProcessLookupError:
        return False


def test_workers_are_copies_of_a_process_without_other_threads() -> None:
    """They need not load modules again, and they end as soon as their pipe is closed."""
    alone(are_copies)


def are_copies() -> None:
    sys.modules["loaded here"] = sys
    began_s = time.monotonic()
    outcomes = list(Campaign(REQUEST.with_seed, range(1, 9), 3, tells_what_it_has).outcomes())
    assert all(outcome.digest == "a copy" for outcome in outcomes), outcomes
    assert time.monotonic() - began_s < EXIT_TIMEOUT_S


def tells_what_it_has(request: RunRequest) -> RunOutcome:
    copy = "loaded here" in sys.modules
    return RunOutcome(request.seed, "a copy" if copy else "", 5.0, 0.1, 1, os.getpid())


def test_each_seed_has_a_copy_of_what_was_prepared() -> None:
    alone(have_a_copy_each)


PREPARED = ["here"]


def have_a_copy_each() -> None:
    campaign = Campaign(REQUEST.with_seed, range(1, 9), 2, uses_up, copies=True)
    outcomes = {outcome.seed: outcome for outcome in campaign.outcomes()}
    assert sorted(outcomes) == list(range(1, 9))
    failure = outcomes.pop(3).failure
    assert failure is not None
    assert failure.text == "the process that ran it died (signal 9)"
    assert all(outcome.digest == "here" for outcome in outcomes.values()), outcomes
    assert not active_children()


def uses_up(request: RunRequest) -> RunOutcome:
    if request.seed == 3:
        os.kill(os.getpid(), signal.SIGKILL)
    return replace(quick(request), digest=PREPARED.pop())


def test_an_interrupt_ends_copies_too() -> None:
    alone(are_interrupted)


def are_interrupted() -> None:
    found: list[int] = []
    campaign = Campaign(REQUEST.with_seed, range(1, 9), 2, never_ends, copies=True)
    for outcome in campaign.outcomes(interrupted=lambda: bool(found)):
        found.append(outcome.seed)
    assert found == [1]
    assert not active_children()
