"""Faults can be left out of a schedule before they begin, and others added at any instant."""

from __future__ import annotations

import pytest

from cluster.simulated.chaos import FaultRunner
from cluster.simulated.time.loop import RunFailed
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.errors import NotFound, Refused
from tests.support.worlds.small_worlds import small_datacenter

FIRST = Fault(FaultKind.HOST_HANG, 5.0, 2.0, ("cna-01",))
SECOND = Fault(FaultKind.HOST_HANG, 10.0, 2.0, ("cna-02",))


class Course:
    """A world with ``schedule``, and the instants at which faults began, ended or had healed."""

    def __init__(self, world: SimulatedWorld, schedule: tuple[Fault, ...]) -> None:
        self.world = world
        self.notes: list[str] = []
        world.trace.noted.follow(lambda line: self.notes.append(line) if "fault" in line else None)
        self.faults = FaultRunner(world, schedule)
        world.launch()
        if schedule:
            world.spawn(self.faults.run())

    def at(self, instant_s: float) -> FaultRunner:
        self.world.run_until(instant_s)
        return self.faults

    @property
    def short_notes(self) -> list[str]:
        return [note.partition(" on ")[0] for note in self.notes]


def test_a_fault_that_is_left_out_never_begins() -> None:
    with SimulatedWorld(small_datacenter(), 1) as world:
        course = Course(world, (FIRST, SECOND))
        course.at(6.0).leave_out(SECOND)
        assert course.faults.to_come == []
        assert course.at(11.0).healed_at_s is not None
        assert "cna-02" not in str(course.notes)


@pytest.mark.parametrize("at_s", [6.0, 8.0])
def test_a_fault_that_has_begun_cannot_be_left_out(at_s: float) -> None:
    with SimulatedWorld(small_datacenter(), 1) as world:
        course = Course(world, (FIRST, SECOND))
        with pytest.raises(
            Refused, match="host_hang on cna-01, from 5 s for 2 s: not one of the pending"
        ):
            course.at(at_s).leave_out(FIRST)


def test_of_two_equal_faults_one_is_left_out() -> None:
    with SimulatedWorld(small_datacenter(), 1) as world:
        course = Course(world, (FIRST, FIRST))
        course.at(1.0).leave_out(FIRST)
        course.at(8.0)
        assert course.short_notes == [
            "5.0 fault begins: host_hang",
            "7.0 fault ends: host_hang",
            "7.0 all faults have healed",
        ]


@pytest.mark.parametrize("schedule", [(), (FIRST,)], ids=["alone", "after another"])
def test_all_have_healed_once_an_added_fault_has_ended(schedule: tuple[Fault, ...]) -> None:
    with SimulatedWorld(small_datacenter(), 1) as world:
        course = Course(world, schedule)
        assert course.at(8.0).healed_at_s == (7.0 if schedule else 0.0)
        course.faults.add(SECOND)
        assert course.at(9.0).healed_at_s is None, "it is still to come"
        assert course.at(13.0).healed_at_s == 12.0


def test_an_added_fault_may_overlap_one_of_the_schedule() -> None:
    with SimulatedWorld(small_datacenter(), 1) as world:
        course = Course(world, (SECOND,))
        course.at(9.0).add(Fault(FaultKind.HOST_HANG, 0.0, 2.0, ("cna-02",)))
        course.at(13.0)
        assert course.short_notes == [
            "9.0 fault begins: host_hang",
            "10.0 fault begins: host_hang",
            "11.0 fault ends: host_hang",
            "12.0 fault ends: host_hang",
            "12.0 all faults have healed",
        ]


def test_an_added_fault_without_a_target_is_refused() -> None:
    with SimulatedWorld(small_datacenter(), 1) as world:
        course = Course(world, ())
        with pytest.raises(NotFound, match="host or array 'cna-99' not found"):
            course.faults.add(Fault(FaultKind.HOST_HANG, 0.0, 2.0, ("cna-99",)))
        assert course.faults.healed_at_s == 0.0


def test_an_added_fault_that_fails_ends_the_run(monkeypatch: pytest.MonkeyPatch) -> None:
    async def fail(fault: Fault) -> None:
        raise Refused(f"{fault.kind} is broken")

    with SimulatedWorld(small_datacenter(), 1) as world:
        course = Course(world, ())
        monkeypatch.setattr(course.faults, "carry_out", fail)
        course.faults.add(FIRST)
        with pytest.raises(RunFailed, match="faults cannot be injected: host_hang is broken"):
            course.at(6.0)
