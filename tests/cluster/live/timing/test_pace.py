"""Rounds of the time keeper and of a busy member, on a model of the wall clock."""

import math

import pytest

from cluster.live.timing import slowest
from cluster.live.timing.keeper import TimeKeeper
from cluster.live.timing.members import MemberKind
from cluster.live.timing.pace import LONGEST_ROUND_S, Pace
from cluster.live.timing.page import TimePage
from cluster.live.timing.shared_clock import SharedClock
from cluster.live.timing.window import Limits
from cluster.runtime import wall_clock

SPEED = 2.5

#: It gives the window of an experiment, 50 ms. A grant then has up to 70 ms.
LIMIT_S, GRANT_S = 0.2, 0.07


class Machine:
    """A keeper, and a member that promises once it has worked off the time that has passed."""

    def __init__(self, folder, monkeypatch):
        self.page = TimePage.create(folder, SPEED)
        self.wall_s = self.page.report.wall_s
        monkeypatch.setattr(wall_clock, "monotonic", lambda: self.wall_s)
        self.clock = SharedClock(self.page)
        self.keeper = TimeKeeper(self.page)
        self.slot = self.page.members.add("cna-01", MemberKind.LOOP, 0.0)
        self.page.members.set_limits(self.slot, Limits(LIMIT_S))
        self.turn_s = self.wake_s = self.wall_s

    def run(self, duration_s, cost):
        """Return the speed, and the promises per emulated second; each needs ``cost`` s of work."""
        began_s = worked_off_s = self.clock.now()
        until_s = self.wall_s + duration_s
        promises = 0
        while (due_s := min(self.turn_s, self.wake_s)) < until_s:
            self.wall_s = due_s + 1e-4
            if self.turn_s == due_s:
                self.turn_s = self.wall_s + self.keeper.take_turn(self.wall_s, self.wall_s)
            elif (work_s := cost * (self.clock.now() - worked_off_s)) > 1e-3:
                worked_off_s = self.clock.now()
                self.wake_s = self.wall_s + work_s
            else:
                self.page.members.promise(self.slot, self.clock.next_step_s())
                self.wake_s = self.wall_s + self.clock.until_step_s()
                promises += 1
        passed_s = self.clock.now() - began_s
        return passed_s / duration_s, promises / passed_s


@pytest.fixture
def machine(tmp_path, monkeypatch):
    found = Machine(tmp_path, monkeypatch)
    found.run(2.0, cost=0.0)
    return found


def test_a_machine_that_keeps_up_has_the_usual_pace(machine):
    speed, _ = machine.run(10.0, cost=0.05)
    assert speed == pytest.approx(SPEED, abs=0.01)
    assert machine.page.least_round_s < machine.page.grant.step_wall_s


@pytest.mark.parametrize("cost", [1.0, 2.0, 4.0])
def test_a_starved_machine_needs_about_one_round_for_a_grant(machine, cost):
    speed, promises = machine.run(30.0, cost)
    assert promises < 1.5 / GRANT_S
    assert speed > 0.45 / cost


def test_the_usual_pace_returns_with_the_processor(machine):
    machine.run(10.0, cost=4.0)
    assert machine.page.least_round_s > 8 * machine.page.grant.step_wall_s
    machine.run(10.0, cost=0.05)
    speed, _ = machine.run(2.0, cost=0.05)
    assert speed == pytest.approx(SPEED, abs=0.01)


def test_rounds_are_slowed_by_powers_of_two_up_to_a_limit():
    pace = Pace()
    for _ in range(50):
        pace.note_round(was_too_short=True)
        assert math.log2(pace.least_round_s).is_integer()
    assert pace.least_round_s == LONGEST_ROUND_S


def test_of_many_members_that_are_briefly_overdue_only_the_slowest_is_looked_up(
    machine, monkeypatch
):
    members, now_s = machine.page.members, machine.clock.now()
    slots = [members.add("late", MemberKind.LOOP, now_s - late_s) for late_s in (1, 3, 2)]
    looked_up = []
    status_of = slowest.status_of
    monkeypatch.setattr(slowest, "status_of", lambda pid: looked_up.append(pid) or status_of(pid))
    watch = slowest.MemberWatch(members)
    assert watch.find_slowest(now_s, 0.0).member.slot == slots[1]
    assert len(looked_up) == 1

    # Members that hang together use up their patience together.
    monkeypatch.setattr(slowest.ProcessStopwatch, "read_s", lambda _: 2.0)
    assert watch.find_slowest(now_s, 0.0).member.slot == slots[1]
    assert len(looked_up) == 1 + len(slots)
