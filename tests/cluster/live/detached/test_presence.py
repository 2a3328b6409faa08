"""Machines answer, are silent or lost, and their silences are kept for experiments."""

import pytest

from cluster.live.launch.detached.presence import Presence
from cluster.live.run.machines import SILENT_S, Silence


class Time:
    wall_s = 100.0

    def presence(self, *machines):
        """Emulated time passes twice as fast."""
        presence = Presence(lambda: self.wall_s, lambda: 2 * self.wall_s)
        for machine in machines:
            presence.hear(machine)
        return presence


@pytest.mark.parametrize(("after_s", "silent"), [(SILENT_S - 0.1, ()), (SILENT_S, ("b",))])
def test_a_machine_is_silent_after_the_limit(after_s, silent):
    time = Time()
    presence = time.presence("a", "b")
    time.wall_s += after_s - 1
    presence.hear("a")
    time.wall_s += 1
    assert (presence.silent, presence.answering) == (silent, ("a",) if silent else ("a", "b"))
    assert presence.silences == tuple(Silence(each, 200.0) for each in silent)


@pytest.mark.parametrize(("end", "lost"), [("hear", ()), ("lose", ("a",))])
def test_a_silence_ends_with_an_answer_or_a_loss_and_is_kept(end, lost):
    time = Time()
    presence = time.presence("a")
    time.wall_s += 10
    getattr(presence, end)("a")
    assert (presence.silences, presence.silent) == ((Silence("a", 200.0, 220.0),), ())
    assert presence.lost == lost


def test_a_machine_that_is_lost_while_it_answers_was_never_silent_and_can_return():
    time = Time()
    presence = time.presence("a", "b")
    presence.keep_only(["a"])
    time.wall_s += SILENT_S - 1
    presence.hear("a")
    time.wall_s += 2
    assert (presence.lost, presence.silences) == (("b",), ())
    presence.hear("b")
    assert (presence.lost, presence.answering) == ((), ("a", "b"))
