"""A long simulated experiment shows the real time that is left, also where no terminal is."""

from types import SimpleNamespace

from cluster.cli.chaos import simulated_progress
from cluster.cli.chaos.simulated_progress import SimulatedProgress
from cluster.cli.terminal import progress_log
from cluster.cli.terminal.status_line import StatusLine
from cluster.tools.chaos.runner import ExperimentProgress
from fusion.chaos.experiment.evidence import Measurement
from tests.cluster.tools.remedies.experiments import written


class Terminal:
    is_shown = True
    line = ""

    def write(self, text):
        self.line = text


class Simulation:
    """An experiment of 100 s with an epilogue of 20 s, which measures every second."""

    def __init__(self, status=None):
        self.real_s = 0.0
        self.status = status or Terminal()
        experiment = SimpleNamespace(duration_s=100.0, sample_every_s=1.0)
        self.progress = SimulatedProgress(
            experiment, self.status, epilogue_s=20.0, clock=lambda: self.real_s
        )

    def measure(self, instants_s, each_s=1.0, phase="faults", of_s=100.0):
        for at_s in instants_s:
            self.real_s += each_s if at_s else 0.0
            self.progress.update(ExperimentProgress(phase, at_s, of_s, Measurement(at_s, {})))

    def left(self):
        parts = self.status.line.split("; ")
        return next(
            (part.removesuffix(" of real time left") for part in parts if "left" in part), ""
        )


def test_a_short_run_shows_only_its_step():
    run = Simulation()
    run.measure(range(10))
    assert run.status.line.startswith("faults 9 of 100 s")
    assert run.left() == ""
    run.measure([10])
    assert run.status.line.startswith("faults 10 of 100 s; at most about 1m50s of real time left; ")


def test_neither_the_launch_nor_a_few_measurements_give_a_speed():
    run = Simulation()
    run.real_s = 500.0
    run.measure(range(5), each_s=2.0)
    assert run.left() == ""
    run.measure([5], each_s=2.0)
    assert run.left() == "at most about 3m50s"


def test_skipped_time_lowers_only_the_lower_estimate():
    run = Simulation()
    run.measure([*range(19), 20])
    assert run.left() == "at most about 1m35s"
    run = Simulation()
    run.measure([*range(20), 80])
    assert run.left() == "roughly 10s to 40s"


def test_only_steps_to_come_count():
    run = Simulation()
    run.measure(range(21), phase="control")
    assert run.left() == "at most about 3m20s"
    run.measure(range(101))
    assert run.left() == "at most about 20s"
    run.measure([0], phase="reading back", of_s=0.0)
    assert run.left() == ""
    run.measure(range(6), phase="epilogue", of_s=30.0)
    assert run.left() == "at most about 25s"


def test_a_control_that_ends_last_has_the_speed_of_the_faults_and_no_epilogue():
    run = Simulation()
    run.measure(range(101))
    for at_s in (40.0, 40.0, 70.0):
        run.real_s += 50.0
        run.progress.update(ExperimentProgress("control", at_s, 100.0))
    assert run.left() == "at most about 30s"


def test_an_exact_repetition_has_its_own_speed():
    run = Simulation()
    run.measure([*range(20), 100])
    run.progress.update(ExperimentProgress("settling", 0.0, 30.0))
    assert run.left() == ""
    run.measure(range(91), each_s=3.0)
    assert run.left() == "at most about 1m30s"


def test_a_log_gets_ever_fewer_lines(capsys):
    run = Simulation(StatusLine())
    run.measure(range(30))
    assert capsys.readouterr().err == ""
    run.measure(range(30, 101))
    lines = capsys.readouterr().err.splitlines()
    assert [line.partition(" of real")[0] for line in lines if line.startswith("faults")] == [
        "faults 30 of 100 s; at most about 1m30s",
        "faults 90 of 100 s; at most about 30s",
    ]


def test_a_terminal_gets_no_lines(capsys):
    Simulation().measure(range(101))
    assert capsys.readouterr().err == ""


def test_the_command_logs_from_within_the_simulated_world(fusion, tmp_path, monkeypatch):
    monkeypatch.setattr(progress_log, "_FIRST_LINE_S", 0.0)
    monkeypatch.setattr(simulated_progress, "_LONG_S", 0.0)
    done = fusion("chaos", "run", written(tmp_path, {}).source)
    assert done.code == 0
    assert "of real time left" in done.err
    assert "of real time left" not in done.out
