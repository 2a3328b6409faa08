"""Decisions of the time keeper, turn by turn, at instants that the test chooses."""

import itertools
import os
import signal
import subprocess
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cluster.live.run.process_table import identify, stopped
from cluster.live.timing import calendar, keeper, slowest
from cluster.live.timing.calendar import Calendar
from cluster.live.timing.keeper import TimeKeeper
from cluster.live.timing.members import MemberKind
from cluster.live.timing.page import PauseCause, TimePage
from cluster.live.timing.window import Limits, window_s
from cluster.runtime import wall_clock
from tests.support.launches.live_launch import becomes

#: A step and a window: the most time that passes in a stall.
MOST_S = 0.35


class Machine:
    """A keeper with one member that keeps up unless it is ``blocked``."""

    def __init__(self, folder, speed=1.0, limit_s=1.0):
        self.page = TimePage.create(folder, speed)
        self.keeper = TimeKeeper(self.page)
        self.wall_s, self.unix_s = self.page.report.wall_s, self.page.report.unix_s
        self.limits, self.blocked = Limits(limit_s), False
        self.slot = self.page.members.add("cna-01", MemberKind.LOOP, 0.0)
        self.run(1.0)

    @property
    def now_s(self):
        return self.page.grant.instant_at(self.wall_s)

    def stall(self, duration_s):
        self.wall_s += duration_s
        self.unix_s += duration_s

    def run(self, duration_s):
        """Let the keeper take its turns; return the emulated time that has passed."""
        began_s, until_s = self.now_s, self.wall_s + duration_s
        while self.wall_s < until_s:
            if not self.blocked:
                promise_s = self.now_s + self.page.grant.step_s
                self.page.members.set_limits(self.slot, self.limits)
                self.page.members.promise(self.slot, promise_s)
            wait_s = self.keeper.take_turn(self.wall_s, self.unix_s)
            self.stall(max(min(wait_s, until_s - self.wall_s), 1e-4))
        return self.now_s - began_s

    def add(self, kind, pid):
        """Add a member of the process ``pid`` that never promises again."""
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(os, "getpid", lambda: pid)
            self.page.members.add("other", kind, self.now_s)


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


@pytest.fixture
def child():
    with subprocess.Popen(["sleep", "600"]) as process:
        yield process
        process.kill()


def stop(process):
    process.send_signal(signal.SIGSTOP)
    becomes(lambda: stopped(identify(process.pid, "")), True)


def test_time_never_waits_on_a_machine_that_keeps_up(machine):
    assert machine.run(60.0) == pytest.approx(60.0, abs=1e-3)
    report = machine.page.report
    assert (report.behind_s, report.stalled_s, report.share) == (0.0, 0.0, 1.0)


@pytest.mark.parametrize("stall_s", [5.0, 60.0, 180.0])
def test_time_stands_still_while_the_keeper_does(machine, stall_s):
    began_s = machine.now_s
    machine.stall(stall_s)
    machine.run(0.001)
    assert machine.now_s - began_s <= MOST_S + 0.001
    assert machine.page.report.stalled_s == pytest.approx(stall_s, abs=MOST_S)
    assert machine.page.report.share < 0.6
    assert machine.run(12.0) == pytest.approx(12.0, abs=0.01)
    assert machine.page.report.share == pytest.approx(1.0)


def test_time_waits_for_a_member_that_is_behind(machine):
    machine.blocked = True
    assert machine.run(6.0) <= MOST_S
    report = machine.page.report
    assert report.cause == PauseCause.BEHIND
    assert machine.page.members.name(int(report.slowest)) == "cna-01"
    assert report.share == pytest.approx(0.43, abs=0.03)


def test_the_window_follows_the_shortest_time_limit_of_any_member(machine):
    machine.limits = Limits(0.2)
    machine.run(1.0)
    machine.blocked = True
    assert machine.run(2.0) <= MOST_S / 5


def test_time_goes_on_without_a_process_that_has_ended(machine, child):
    machine.add(MemberKind.LOOP, child.pid)
    assert machine.run(1.0) <= MOST_S
    child.kill()
    child.wait()
    assert machine.run(2.0) > 1.9
    assert [each.slot for each in machine.page.members] == [machine.slot]


def test_a_process_that_a_signal_has_stopped_really_hangs(machine, child):
    stop(child)
    machine.add(MemberKind.LOOP, child.pid)
    assert machine.run(2.0) == pytest.approx(2.0, abs=0.01)
    child.send_signal(signal.SIGCONT)
    becomes(lambda: stopped(identify(child.pid, "")), False)
    assert machine.run(2.0) <= MOST_S


def test_an_experiment_that_is_stopped_is_a_pause(machine, child):
    stop(child)
    machine.add(MemberKind.EXPERIMENT, child.pid)
    assert machine.run(200.0) <= MOST_S
    assert machine.page.report.paused_s == pytest.approx(200.0, abs=1.0)


def test_time_goes_on_after_a_minute_of_an_endless_loop(machine, monkeypatch):
    def stopwatch(*_):
        began_s = machine.wall_s
        return SimpleNamespace(read_s=lambda: machine.wall_s - began_s)

    errors = []
    monkeypatch.setattr(slowest, "ProcessStopwatch", stopwatch)
    monkeypatch.setattr(slowest, "log", SimpleNamespace(error=lambda _, **it: errors.append(it)))
    machine.blocked = True
    assert machine.run(59.0) <= MOST_S
    assert machine.run(5.0) > 3.0
    assert errors == [{"process_name": "cna-01"}]


def test_a_start_is_waited_for_and_is_no_sign_of_a_slow_machine(machine, monkeypatch):
    monkeypatch.setattr(os, "getloadavg", lambda: (0.5, 0.5, 0.5))
    machine.add(MemberKind.START, os.getpid())
    assert machine.run(100.0) <= MOST_S
    assert (machine.page.report.cause, machine.page.report.share) == (PauseCause.STARTING, 1.0)
    began_s = machine.now_s
    for _ in range(100):  # on a starved machine, patience does not run out
        machine.stall(0.9)
        machine.run(0.001)
    assert machine.now_s == began_s
    assert machine.run(30.0) > 5.0


def test_time_waits_for_room_on_the_disk(machine, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(keeper, "has_room", lambda _: False)
        assert machine.run(10.0) <= MOST_S
        assert machine.page.report.cause == PauseCause.DISK
    assert machine.run(2.0) > 1.5


def test_another_site_shares_the_time_and_outlives_the_folder_of_the_first(tmp_path):
    for name in ("paris", "lyon"):
        (tmp_path / name).mkdir()
    first = TimePage.create(tmp_path / "paris", 1.0, from_s=500.0)
    first.share_with(tmp_path / "lyon")
    first.file.unlink()
    first.paused = True
    second = TimePage(tmp_path / "lyon")
    assert (first.granted_s, second.granted_s, second.paused) == (500.0, 0.0, True)


CHANGES = st.lists(
    st.tuples(
        st.sampled_from(["run", "stall", "block", "pause", "speed", "sleep", "takeover"]),
        st.floats(0.01, 2.0),
    ),
    max_size=25,
)


@settings(max_examples=40)
@given(CHANGES)
def test_time_never_decreases_or_jumps_and_grants_stay_true(tmp_path_factory, changes):
    machine = Machine(tmp_path_factory.mktemp("run"))
    seen = []
    for change, amount in changes:
        machine.blocked = change == "block"
        machine.page.paused = change == "pause"
        if change == "speed":
            machine.page.speed = 2.5 * amount
        elif change == "sleep":  # of a laptop: only the calendar goes on
            machine.unix_s += 3600.0
        elif change == "takeover":
            machine.keeper = TimeKeeper(machine.page)
        for _ in range(10):
            (machine.stall if change == "stall" else machine.run)(amount / 10)
            seen.append((machine.wall_s, machine.now_s, machine.page.grant))
    for (wall_s, now_s, grant), (later_s, then_s, _) in itertools.pairwise(seen):
        assert -1e-9 <= then_s - now_s <= 5.0 * (later_s - wall_s) + 1e-6
        if later_s < grant.until_wall_s:  # a reader that still has the old grant agrees
            assert grant.instant_at(later_s) == pytest.approx(then_s, abs=1e-6)


def test_the_calendar_follows_pauses_speeds_and_sleep(machine):
    samples = []

    def run(duration_s):
        machine.run(duration_s / 2)
        samples.append((machine.unix_s, machine.now_s))
        machine.run(duration_s / 2)

    run(100.0)
    machine.page.paused = True
    run(50.0)
    machine.page.paused, machine.page.speed = False, 2.0
    run(20.0)
    machine.unix_s += 3600.0
    run(20.0)
    found = Calendar.of(machine.page)
    for unix_s, now_s in samples:
        assert found.instant_s(unix_s) == pytest.approx(now_s, abs=0.5)
    assert found.unix_s(samples[-1][1]) == pytest.approx(samples[-1][0], abs=0.25)
    assert machine.page.marks_file.stat().st_size <= 10 * 16


def test_the_marks_of_the_calendar_are_bounded(machine, monkeypatch):
    monkeypatch.setattr(calendar, "MOST_MARKS", 16)
    for _ in range(40):
        machine.stall(2.0)
        machine.run(1.0)
    unix_s, now_s = machine.unix_s, machine.now_s
    machine.run(1.0)
    assert machine.page.marks_file.stat().st_size <= 16 * 16
    assert Calendar.of(machine.page).instant_s(unix_s) == pytest.approx(now_s, abs=0.3)


@pytest.mark.parametrize("stall_s", [0.7, 5.0, 30.0])
def test_time_with_the_present_date_makes_up_for_waits_but_not_for_a_pause(
    machine, monkeypatch, stall_s
):
    monkeypatch.setattr(wall_clock, "monotonic", lambda: machine.wall_s)
    machine.page.keep_date()
    machine.stall(stall_s)
    machine.run(stall_s / 2 + 1.0)
    assert 0.0 <= machine.page.lag_s(machine.wall_s) <= keeper.MOST_LAG_S
    assert machine.run(2.0) == pytest.approx(2.0, abs=0.01)
    machine.page.paused = True
    machine.run(5.0)
    machine.page.paused = False
    assert machine.run(2.0) <= 2.01


@pytest.mark.parametrize(
    ("limits", "speed", "lags", "expected_s"),
    [
        (Limits(1.0), 1, True, 0.25),
        (Limits(0.5), 10, False, 0.125),
        (Limits(9.0), 0.1, False, 0.025),
        (Limits(0.5, 0.5), 10, False, 0.125),
        (Limits(0.5, 2.0), 10, True, 0.5 / 32),
        (Limits(1.0, 0.1), 10, True, 0.01),
        (Limits(9.0, 60.0), 10, True, 0.05),
        (Limits(0.02, 0.02), 10, True, 0.005),
    ],
)
def test_the_window_is_small_only_for_calls_on_a_machine_that_lags(limits, speed, lags, expected_s):
    assert window_s(limits, speed, lags=lags) == expected_s


def test_after_a_stall_a_call_in_flight_gets_many_rounds_within_its_limit(machine):
    machine.limits = Limits(1.0, in_flight_s=1.0)
    steps_s = []
    for stall_s in (0.0, 1.0, 0.0):
        machine.run(11.0)
        machine.stall(stall_s)
        machine.run(1.0)
        steps_s.append(machine.page.grant.step_s)
    assert steps_s == pytest.approx([0.1, 0.0125, 0.1])
