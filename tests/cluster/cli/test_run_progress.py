"""The line with the progress of many runs."""

from __future__ import annotations

import io
import sys
import threading
import time

import pytest

from cluster.cli.terminal import progress_log
from cluster.cli.terminal.run_progress import RunProgress
from cluster.cli.terminal.time_limit import TimeLimit


class Terminal(io.StringIO):
    """Stream that shows text as a terminal does."""

    def isatty(self) -> bool:
        return True

    def lines(self) -> list[str]:
        shown = []
        for written in self.getvalue().split("\n"):
            line = ""
            for part in written.split("\r"):
                line = part + line[len(part) :]
            shown.append(line.rstrip())
        return shown


def terminal(monkeypatch: pytest.MonkeyPatch, columns: int = 80) -> Terminal:
    made = Terminal()
    monkeypatch.setenv("COLUMNS", str(columns))
    monkeypatch.setattr(sys, "stderr", made)
    return made


@pytest.mark.parametrize(
    ("is_last", "left"), [(True, "20s left"), (False, "20s left in this step")]
)
def test_steady_runs_show_the_time_left_without_a_thread(
    monkeypatch: pytest.MonkeyPatch, is_last: bool, left: str
) -> None:
    screen, threads, done = terminal(monkeypatch), threading.active_count(), 0
    with RunProgress(1, clock=lambda: float(done)) as progress:
        progress.title = "rack"
        progress.begin("seeds", is_last=is_last)
        for done in range(21):
            progress.show(done, 40, "none found")
        assert screen.lines() == [f"20 of 40 seeds, none found; elapsed 20s, about {left}; rack"]
        assert threading.active_count() == threads
    assert screen.lines() == [""]


def test_a_limit_takes_the_place_of_a_missing_estimate(monkeypatch: pytest.MonkeyPatch) -> None:
    screen = terminal(monkeypatch)
    progress = RunProgress(1, limit=TimeLimit(lambda: False, time.monotonic() + 50))
    progress.begin("pairs")
    progress.show(0, 1200)
    assert screen.lines()[0].startswith("0 of 1,200 pairs; elapsed 1s, at most ")


def test_notes_stay_above_a_line_that_fits(monkeypatch: pytest.MonkeyPatch) -> None:
    screen = terminal(monkeypatch, columns=20)
    progress = RunProgress(1, clock=lambda: 0.0)
    progress.begin("runs")
    progress.show(1, 3)
    progress.note("slow")
    progress.show(1, 3)
    assert screen.lines() == ["slow", "1 of 3 runs; elap"]


@pytest.mark.parametrize(("logged", "counts"), [(True, ["30", "90"]), (False, [])])
def test_without_a_terminal_lines_are_rare_and_only_on_request(
    capsys: pytest.CaptureFixture[str], logged: bool, counts: list[str]
) -> None:
    done = 0
    with RunProgress(1, logged=logged, clock=lambda: float(done)) as progress:
        progress.begin("pairs")
        for done in range(200):
            progress.show(done, 200)
    assert [line.split()[0] for line in capsys.readouterr().err.splitlines()] == counts


@pytest.mark.parametrize(
    ("weights", "left"),
    [
        ([1] * 32, "about 2s"),
        ([1] * 30 + [20, 20], "roughly 40s"),
        ([20, 20] + [1] * 30, "roughly 2s"),
    ],
)
@pytest.mark.parametrize("is_terminal", [True, False])
def test_the_time_left_counts_the_weights_of_runs(
    monkeypatch: pytest.MonkeyPatch, weights: list[int], left: str, is_terminal: bool
) -> None:
    screen, done = terminal(monkeypatch), 0
    monkeypatch.setattr(screen, "isatty", lambda: is_terminal)
    monkeypatch.setattr(progress_log, "_FIRST_LINE_S", sum(weights[:30]))
    progress = RunProgress(1, logged=True, clock=lambda: float(sum(weights[:done])))
    progress.begin("runs", guess_s=0.0, weights=weights)
    for done in range(31):
        progress.show(done, len(weights))
    assert screen.lines()[0].endswith(f", {left} left")
