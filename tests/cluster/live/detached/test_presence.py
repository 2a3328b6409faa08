"""Machines answer, are silent or lost, and their silences are kept for experiments."""

import pytest

from cluster.live.launch.detached.presence import Presence
from cluster.live.run.machines import SILENT_S, Machines, Silence


class Time:
    wall_s = 100.0

    def presence(self, *machines):
        """Emulated time passes twice as fast."""
        presence = Presence(lambda: self.wall_s, lambda: 2 * self.wall_s)
        for machine in machines:
            presence.record_answer(machine)
        return presence


@pytest.mark.parametrize(("after_s", "silent"), [(SILENT_S - 0.1, ()), (SILENT_S, ("b",))])
def test_a_machine_is_silent_after_the_limit(after_s, silent):
    time = Time()
    presence = time.presence("a", "b")
    time.wall_s += after_s - 1
    presence.record_answer("a")
    time.wall_s += 1
    assert (presence.silent, presence.answering) == (silent, ("a",) if silent else ("a", "b"))
    assert presence.silences == tuple(Silence(each, 200.0) for each in silent)


@pytest.mark.parametrize(("end", "lost"), [("record_answer", ()), ("lose", ("a",))])
def test_a_silence_ends_with_an_answer_or_a_loss_and_is_kept(end, lost):
    time = Time()
    presence = time.presence("a")
    time.wall_s += 10
    getattr(presence, end)("a")
    assert (presence.silences, presence.silent) == ((Silence("a", 200.0, 220.0),), ())
    assert presence.lost == lost


def test_a_loss_counts_as_a_silence_unless_a_fault_has_caused_it():
    time = Time()
    presence = time.presence("a", "b", "c")
    time.wall_s += 1
    presence.lose("c")
    presence.lose_all_except(["a"])
    assert (presence.lost, presence.silences) == (("b", "c"), (Silence("b", 200.0, 202.0),))
    presence.record_answer("b")
    assert (presence.lost, presence.answering) == (("c",), ("a", "b"))


def test_a_restarted_supervisor_knows_the_silences_and_losses_before_it():
    time = Time()
    presence = time.presence()
    silences = (Silence("a", 10.0, 30.0), Silence("b", 150.0))
    presence.restore_from(Machines("a", ("a", "d"), ("b",), ("c",), silences))
    presence.lose_all_except(["a", "b"])
    assert presence.lost == ("c", "d")
    assert presence.silences == (silences[0], ("b", 150.0, 200.0), ("d", 200.0, 200.0))
