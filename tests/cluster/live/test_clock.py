"""Clocks of processes that start before and after their machine slept, or its date was set."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.live.run import origin, run_state
from cluster.live.run.origin import Origin
from cluster.live.run.process_table import myself
from cluster.live.run.run_state import RunState
from cluster.live.timing.clock import LiveClock
from cluster.runtime import wall_clock


@dataclass
class Machine:
    """The clocks of a simulated machine, in place of the real ones."""

    name: str = "a"
    monotonic_s: float = 1000.0
    unix_s: float = 1.7e9

    def work(self, duration_s: float) -> None:
        self.monotonic_s += duration_s
        self.unix_s += duration_s

    def sleep(self, duration_s: float) -> None:
        self.unix_s += duration_s

    def be(self, patch: pytest.MonkeyPatch) -> None:
        """Use this machine's clocks from now on."""
        patch.setattr(wall_clock, "monotonic", lambda: self.monotonic_s)
        patch.setattr(wall_clock, "unix", lambda: self.unix_s)
        patch.setattr(origin, "clock_space", lambda: self.name)


#: Changes of a machine's clocks: the duration of a sleep, or a step of its date.
upsets = st.lists(st.floats(-1e5, 1e5), max_size=5)


@given(upsets, upsets, st.sampled_from([1.0, 60.0]))
def test_processes_of_a_machine_agree_whatever_befalls_it(
    before: list[float], after: list[float], speed: float
) -> None:
    with pytest.MonkeyPatch.context() as patch:
        here = Machine()
        here.be(patch)
        launch = Origin.now()
        early = LiveClock.since(launch, speed)
        for upset_s in before:
            here.work(1.0)
            here.sleep(upset_s)
        late = LiveClock.since(launch, speed)
        for upset_s in after:
            here.work(1.0)
            here.sleep(upset_s)
        assert late.now() == early.now() == pytest.approx(speed * (len(before) + len(after)))


@given(upsets)
def test_a_process_that_starts_on_another_machine_agrees_too(upsets_s: list[float]) -> None:
    """The date is the only clock that both machines share."""
    with pytest.MonkeyPatch.context() as patch:
        here = Machine()
        here.be(patch)
        launch = Origin.now()
        clock = LiveClock.since(launch, 1.0)
        for upset_s in upsets_s:
            here.work(1.0)
            here.sleep(upset_s)
        passed_on, expected_s = launch.refreshed(), clock.now()
        Machine("b", monotonic_s=5.0, unix_s=here.unix_s).be(patch)
        assert LiveClock.since(passed_on, 1.0).now() == pytest.approx(expected_s, abs=1e-3)


def test_who_reads_the_run_state_agrees(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    launcher = myself("launcher")
    here = Machine()
    here.be(monkeypatch)
    launch = Origin.now()
    state = RunState("a", "", launcher, "up", launched_at=launch.unix_s, origin=launch)
    state.save()
    here.work(60.0)
    here.sleep(3600.0)
    read = run_state.read(state.file)
    assert LiveClock(read.launched_at, 1.0).now() == pytest.approx(60.0, abs=1e-3)


def test_a_run_state_without_a_shared_origin_is_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    state = RunState("a", "", myself("launcher"), "up", launched_at=12.0)
    state.save()
    raw = json.loads(state.file.read_text())
    del raw["origin"]
    state.file.write_text(json.dumps(raw))
    assert run_state.read(state.file) == state
