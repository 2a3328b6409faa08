"""Trials in workers: the same results in any number of them, and no process is left."""

import multiprocessing
import os
import signal
import threading
from unittest.mock import patch

import psutil
import pytest

from cluster.simulated.world.world import SimulatedWorld
from cluster.system.features import Feature
from cluster.tools.chaos.simulated import shared_launch
from cluster.tools.chaos.simulated.settled_datacenter import SettledDatacenter
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from cluster.tools.remedies import parallel_trials
from cluster.tools.remedies.candidates import candidates_for
from cluster.tools.remedies.parallel_trials import try_candidates
from cluster.tools.remedies.trial import TrialOutcome, try_candidate
from fusion.chaos.experiment.evidence import NO_CONTROL
from fusion.errors import Refused
from tests.cluster.tools.remedies.experiments import PAIR, PAIR_WITHOUT_HA, hosts, vm, written
from tests.support.commands.single_role import alone

needs_forks = pytest.mark.skipif(not Feature.FORKS.is_available, reason="it patches forked workers")


def failure(folder, datacenter=PAIR_WITHOUT_HA):
    """Return candidates, experiment and evidence. The first candidate needs several runs."""
    loaded = written(folder, datacenter, "3s")
    evidence = carry_out(loaded, control=NO_CONTROL)
    return candidates_for(loaded, evidence), loaded, evidence


def with_own_launches(candidates, loaded, evidence):
    with patch.object(shared_launch, "can_copy", lambda: False):
        return dict(enumerate(try_candidate(each, loaded, evidence) for each in candidates))


def compare_jobs(folder, jobs, can_fork):
    if not can_fork:
        threading.Thread(target=threading.Event().wait, daemon=True).start()
    failed = failure(folder)
    trials = dict(try_candidates(*failed, jobs=jobs))
    assert [len(trials[place].findings) for place in sorted(trials)] == [2, 1]
    assert trials == with_own_launches(*failed)
    assert not psutil.Process().children(recursive=True)


@pytest.mark.parametrize(("jobs", "can_fork"), [(1, True), (2, True), (2, False)])
def test_trials_depend_on_neither_jobs_nor_forks(tmp_path, jobs, can_fork):
    alone(compare_jobs, tmp_path, jobs, can_fork)


def count_launches(folder, datacenter, runs, launches):
    candidates, loaded, evidence = failure(folder, datacenter)
    launch, count = SimulatedWorld.launch, multiprocessing.RawValue("i")

    def counted(world):
        count.value += 1
        launch(world)

    with patch.object(SimulatedWorld, "launch", counted):
        trials = dict(try_candidates(candidates[:1], loaded, evidence, jobs=1))
    assert (len(trials[0].findings), count.value) == (runs, launches)
    assert trials == with_own_launches(candidates[:1], loaded, evidence)


THREE = PAIR | {"hosts": [hosts(4)], "vms": [vm("web-{}", "h1", count=3), vm("db", "h4")]}
OTHER_SERVICE = {"services": [*PAIR["services"], {"name": "other", "needs": [{"all": "db"}]}]}


@needs_forks
@pytest.mark.parametrize(("datacenter", "launches"), [(THREE, 1), (THREE | OTHER_SERVICE, 2)])
def test_runs_share_a_launch_if_only_their_targets_differ(tmp_path, datacenter, launches):
    alone(count_launches, tmp_path, datacenter, 3, launches)


def die(*_, **__):
    signal.raise_signal(signal.SIGKILL)


def refuse(*_, **__):
    raise Refused("it is too long")


DIED = "The run produced no result: the process that ran it died (signal 9)."
LOSSES = {
    "worker": (parallel_trials, "try_candidate", die, DIED),
    "copy": (SettledDatacenter, "run", die, DIED),
    "refusal": (shared_launch, "without_close_calls", refuse, "it is too long"),
}


def lose_trials(folder, loss):
    failed = failure(folder)
    *patched, why = LOSSES[loss]
    with patch.object(*patched):
        trials = [(trial.outcome, trial.why) for _, trial in try_candidates(*failed, jobs=2)]
    assert trials == [(TrialOutcome.INCONCLUSIVE, why)] * 2


@needs_forks
@pytest.mark.parametrize("loss", LOSSES)
def test_a_trial_without_a_result_is_inconclusive(tmp_path, loss):
    alone(lose_trials, tmp_path, loss)


def interrupt_the_first_trial(folder):
    candidates, loaded, evidence = failure(folder)
    run, stuck_pid = SettledDatacenter.run, multiprocessing.RawValue("i")
    trials, shown, stuck = {}, [], []

    def stick_with_a_rule(datacenter, *arguments, **options):
        completed = run(datacenter, *arguments, **options)
        if datacenter.world.datacenter.clusters[0].rules:
            stuck_pid.value = os.getpid()
            signal.pause()
        return completed

    def show(under_way):
        shown.append(under_way)
        if trials and stuck_pid.value:
            stuck.append(psutil.Process(stuck_pid.value))

    with patch.object(SettledDatacenter, "run", stick_with_a_rule):
        for place, trial in try_candidates(
            candidates, loaded, evidence, jobs=2, watcher=show, interrupted=lambda: len(stuck) > 1
        ):
            trials[place] = trial
    assert list(trials) == [1]
    assert list(shown[-1]) == [0]
    assert shown[-1][0].phase in ("faults", "reading back", "epilogue")
    assert not psutil.Process().children(recursive=True)
    while is_alive(stuck[0]):
        os.sched_yield()


def is_alive(process):
    try:
        return process.status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


@needs_forks
def test_an_interrupt_keeps_finished_trials_and_ends_the_others(tmp_path):
    alone(interrupt_the_first_trial, tmp_path)
