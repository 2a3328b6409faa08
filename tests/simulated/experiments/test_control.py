"""The control of a simulated experiment runs beside it, in a copy of the launched datacenter."""

import multiprocessing
import os
import signal
import threading
from unittest.mock import patch

import pytest

from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated import control
from cluster.tools.chaos.simulated.seeds import run_seeds
from cluster.tools.chaos.simulated.simulated_experiment import carry_out, run_in_new_world
from fusion.chaos.experiment.evidence import Judgement
from fusion.errors import FusionError
from tests.support.commands.single_role import alone
from tests.support.experiments.lab_experiments import (
    CLIENT,
    fault,
    only_one_launch,
    write_experiment,
)


@pytest.fixture
def file(tmp_path):
    faults = [fault("host_crash", "2s")]
    return write_experiment(tmp_path, CLIENT, faults, "20s", expectations=["rto_s <= 19s"])


def assert_like_separate_launches(loaded, evidence):
    faulted = run_in_new_world(loaded, faulted=True)
    assert (evidence.run, evidence.digest) == (faulted.run, faulted.digest)
    assert evidence.control == run_in_new_world(loaded, faulted=False).run
    assert evidence.verdict.judgement is Judgement.PASS, evidence.verdict.why
    assert not multiprocessing.active_children()


def launch_once(file):
    loaded = load(file)
    with only_one_launch():
        evidence = carry_out(loaded)
    assert_like_separate_launches(loaded, evidence)


def test_one_launch_gives_the_runs_of_two(file):
    alone(launch_once, file)


def run_beside_a_thread(file):
    threading.Thread(target=threading.Event().wait, daemon=True).start()
    loaded = load(file)
    assert_like_separate_launches(loaded, carry_out(loaded))


def test_a_process_that_cannot_be_copied_has_the_same_runs(file):
    alone(run_beside_a_thread, file)


def with_a_slow_control(file, is_pressed):
    """Return evidence and progress of a run whose control lingers at 5 s until it is waited for.

    ``is_pressed`` decides on Ctrl-C by a line of progress.
    """
    is_waited_for = multiprocessing.Event()
    note_progress = control._ControlMeasurement._note_progress
    shown = []

    def linger(work, progress):
        note_progress(work, progress)
        while progress.at_s >= 5.0 and not is_waited_for.is_set():
            os.sched_yield()

    def show(progress):
        was_pressed = any(map(is_pressed, shown))
        shown.append(progress)
        if progress.phase == "control" and was_pressed:
            is_waited_for.set()

    with patch.object(control._ControlMeasurement, "_note_progress", linger):
        loaded = load(file)
        return carry_out(
            loaded, watcher=show, interrupted=lambda: any(map(is_pressed, shown))
        ), shown


def interrupt_the_faults(file):
    evidence, _ = with_a_slow_control(
        file, lambda progress: progress.phase == "faults" and progress.at_s >= 12
    )
    assert evidence.verdict.why.startswith("The run was interrupted at 12")
    assert evidence.run.samples[-1].at_s <= evidence.control.samples[-1].at_s + 0.1 < 15


def test_after_an_interruption_the_control_goes_as_far_as_the_faults_did(file):
    alone(interrupt_the_faults, file)


def interrupt_the_control(file):
    evidence, shown = with_a_slow_control(file, lambda progress: progress.phase == "control")
    assert shown[-1].phase == "control"
    assert_like_separate_launches(load(file), evidence)


def test_a_control_that_ends_last_shows_its_progress_and_completes_the_result(file):
    alone(interrupt_the_control, file)


def signal_the_control(file):
    note_progress = control._ControlMeasurement._note_progress

    def signalled(work, progress):
        signal.raise_signal(signal.SIGTERM)
        note_progress(work, progress)

    with patch.object(control._ControlMeasurement, "_note_progress", signalled):
        assert carry_out(load(file)).verdict.judgement is Judgement.PASS


def test_sigterm_for_the_process_group_leaves_the_control_to_its_parent(file):
    alone(signal_the_control, file)


POLICY = """
import numpy as np
from fusion.policy.placement import Decision, fitting

class FromFile:
    def __init__(self):
        self.choices = open({choices!r}, "rb", buffering=0)

    def place(self, request, hosts):
        rows = np.flatnonzero(fitting(request, hosts))
        return Decision(hosts.names[rows[self.choices.read(1)[0] % len(rows)]])
"""


def run_with_a_policy(file):
    loaded = load(file)
    assert_like_separate_launches(loaded, carry_out(loaded))


def test_the_runs_do_not_share_a_file_that_a_policy_keeps_open(tmp_path):
    (tmp_path / "choices").write_bytes(bytes(range(256)))
    (tmp_path / "mine.py").write_text(POLICY.format(choices=str(tmp_path / "choices")))
    datacenter = {"clusters": [{"name": "default", "policy": "mine.py:FromFile"}]}
    orders = [{"at": "1s", "do": "vm create new --boot 1s --start"}]
    faults = [fault("host_crash", "5s", {"host_of": "db"})]
    keys = {"orders": orders, "expectations": ["rto_s <= 19s"]}
    alone(run_with_a_policy, write_experiment(tmp_path, datacenter, faults, "25s", **keys))


def lose_the_first_control(file):
    measure = control._ControlMeasurement._measure

    def dies_in_the_copy(work, datacenter):
        if datacenter is work.datacenter:
            signal.raise_signal(signal.SIGKILL)
        return measure(work, datacenter)

    with patch.object(control._ControlMeasurement, "_measure", dies_in_the_copy):
        evidence = carry_out(load(file))
    assert_like_separate_launches(load(file), evidence)


def test_a_lost_control_is_repeated_without_the_faults_that_have_run_meanwhile(file):
    alone(lose_the_first_control, file)


LOST = "the control run produced no result: the process that ran it died (signal 9)."


def lose_the_control(file):
    with patch.object(
        control._ControlMeasurement, "__call__", lambda *_: signal.raise_signal(signal.SIGKILL)
    ):
        verdict = carry_out(load(file)).verdict
        with pytest.raises(FusionError, match="control run produced no result"):
            list(run_seeds(load(file), (1, 2), jobs=1))
    assert verdict.judgement is Judgement.ABORTED
    assert verdict.why == "The experiment could not be run: " + LOST


def test_an_experiment_without_its_control_does_not_pass(file):
    alone(lose_the_control, file)
