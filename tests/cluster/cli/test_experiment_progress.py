"""A live experiment shows its step and the time that is left, also where no terminal is."""

from types import SimpleNamespace

import pytest

from cluster.cli.chaos.progress import LiveProgress
from cluster.cli.terminal.status_line import StatusLine
from cluster.tools.chaos.runner import ExperimentProgress
from fusion.base.time_status import TimeStatus


class Log:
    """An experiment of 100 s that settles for 10 s, at speed 2, with standard error in a file."""

    def __init__(self, capsys, *, has_faults=True, duration_s=100.0, launches_twice=False):
        self.real_s = 0.0
        self._capsys = capsys
        experiment = SimpleNamespace(settle_s=10.0, duration_s=duration_s, has_faults=has_faults)
        self.progress = LiveProgress(
            experiment,
            StatusLine(),
            epilogue_s=20.0,
            launches_twice=launches_twice,
            clock=lambda: self.real_s,
        )

    def step(self, *progress):
        self.progress.update(ExperimentProgress(*progress))
        return self.after(0.0)

    def after(self, real_s, reached_speed=2.0, paused=False):
        self.real_s += real_s
        self.progress.show(TimeStatus(2 * self.real_s, 2.0, reached_speed, paused=paused))
        return self._capsys.readouterr().err.strip()


def test_each_step_gets_a_line_with_the_time_of_all_that_follow(capsys):
    log = Log(capsys)
    assert log.after(1.0) == ""
    assert log.step("waiting for the VMs") == "waiting for the VMs"
    assert (
        log.step("settling", 0.0, 10.0)
        == "settling 0 of 10 s; about 1m45s to 1m55s of real time left"
    )
    assert (
        log.step("control", 20.0, 100.0)
        == "control 20 of 100 s; about 1m30s to 1m40s of real time left"
    )
    assert log.step("reading back") == "reading back; about 50s to 1m of real time left"
    assert log.step("faults", 0.0, 100.0) == "faults 0 of 100 s; about 50s to 1m of real time left"
    assert log.step("epilogue", 4.0, 30.0) == "epilogue 4 of 30 s; about 13s of real time left"


def test_an_experiment_without_faults_has_no_time_for_a_control(capsys):
    assert "about 55s to 1m5s of real time left" in Log(capsys, has_faults=False).step(
        "settling", 0.0, 10.0
    )


@pytest.mark.parametrize(("duration_s", "pause_s"), [(100.0, 8.0), (580.0, 20.0), (9000.0, 60.0)])
def test_a_step_that_sends_no_progress_still_gets_lines(capsys, duration_s, pause_s):
    log = Log(capsys, duration_s=duration_s)
    log.step("settling", 0.0, 20.0)
    assert log.after(pause_s - 0.5) == ""
    assert log.after(0.5).startswith(f"settling {min(2 * pause_s, 20):.0f} of 20 s; about ")


def test_a_machine_that_is_behind_has_more_time_left(capsys):
    log = Log(capsys)
    log.step("settling", 0.0, 10.0)
    log.progress.update(ExperimentProgress("control", 100.0, 100.0))
    assert "about 3m20s to 4m of real time left" in log.after(0.0, reached_speed=0.5)


def test_a_pause_fills_no_log(capsys):
    log = Log(capsys)
    log.step("settling", 0.0, 10.0)
    assert log.after(600.0, reached_speed=0.0, paused=True) == ""


def test_a_second_launch_is_expected_to_take_as_long_as_the_first(capsys):
    log = Log(capsys, launches_twice=True)
    log.after(25.0)
    log.step("settling", 0.0, 10.0)
    log.after(5.0)
    assert "about 1m20s to 1m30s of real time left" in log.step("control", 100.0, 100.0)
    assert "about 1m20s to 1m30s of real time left" in log.step("reading back")
    assert "about 55s to 1m5s of real time left" in log.step("settling", 0.0, 10.0)
