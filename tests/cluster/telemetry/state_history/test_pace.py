"""Sections ask when something has changed, and do not wait for slow answers."""

from __future__ import annotations

import asyncio

from cluster.telemetry.state_history.sections.pace import Pace, Slow
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.sections.timeline import StateTimeline


def asked(pace: Pace, changes: list[int]) -> list[int]:
    """Return the looks at which it was time to ask."""
    return [look for look, change in enumerate(changes) if pace.is_time(change)]


def test_questions_follow_changes_but_not_too_soon() -> None:
    assert asked(Pace(soonest=2, latest=5), [0] * 13) == [0, 6, 12]
    assert asked(Pace(soonest=2, latest=5), [0, 1, 1, 1, 1, 1, 2, 2]) == [0, 3, 6]


def test_large_answers_are_wanted_less_often() -> None:
    pace = Pace(soonest=1, latest=2)
    assert asked(pace, [0]) == [0]
    pace.slow_down(3.0)
    assert asked(pace, [0] * 15) == [6, 13]
    pace.slow_down(0.1)
    pace.hurry()
    assert asked(pace, [0] * 7) == [0, 3, 6]


def test_a_late_answer_comes_with_a_later_look() -> None:
    async def look() -> list[str | None]:
        answers, ready = list[str | None](), asyncio.Event()

        async def question() -> str:
            await ready.wait()
            return "answer"

        slow = Slow(question)
        answers.append(await slow.answer())
        assert slow.waits
        ready.set()
        answers.append(await slow.answer())
        assert not slow.waits
        return answers

    assert asyncio.run(look()) == [None, "answer"]


def test_a_state_ends_when_another_one_begins() -> None:
    course, patch = StateTimeline("space"), Patch()
    course.put("gold", {"used": 1}, 5.0, patch)
    course.put("gold", {"used": 1}, 6.0, patch)
    course.put("gold", {"used": 2}, 7.0, patch)
    course.end("gold", 9.0, patch)
    assert patch.tables["space"] == {
        "1": {"began": 5.0, "ended": 7.0, "used": 1},
        "2": {"began": 7.0, "ended": 9.0, "used": 2},
    }
    assert course.state("gold") is None
