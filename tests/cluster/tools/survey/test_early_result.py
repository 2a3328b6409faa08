"""Output of ``fusion chaos survey`` on a terminal while the survey runs.

A survey tries all single failures first, and then pairs of failures, which take much longer. So
before the pairs begin, a terminal gets an *early result* from the single failures alone, and then a
rough estimate of the time that is left. Both go to standard error.
"""

from __future__ import annotations

import os
import signal
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from cluster.cli.chaos import survey_runs
from cluster.cli.terminal.run_progress import RunProgress
from cluster.tools.survey.simulation.trials import Trials
from tests.cluster.tools.survey.short_surveys import Deaths
from tests.support.commands.cli_output import Fusion

#: Two hosts give two single failures. The only VM is pinned, so the death of a1 is a weak spot.
FILE = """
datacenter: shop
hosts: [{name: "a{}", count: 2, cores: 8, mhz: 2600, memory: 32GiB}]
vms: [{name: web, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 5s, pinned_to: a1}]
"""

#: Exit code of a command after Ctrl-C.
INTERRUPTED = 130


class TerminalProgress(RunProgress):
    """Behaves as on a terminal, but prints each update as a line of its own for a test to read."""

    @property
    def is_shown(self) -> bool:
        return True

    @is_shown.setter
    def is_shown(self, _: bool) -> None:
        """Ignore the constructor, which finds that standard error is no terminal."""

    def write(self, text: str) -> None:
        print(text, file=sys.stderr)


class SurveyInterruptedBeforePairs(Deaths):
    """Tries the death of each host, plans the pairs, and gets Ctrl-C before it runs any of them."""

    def __init__(self, run: Trials, *, is_quick: bool) -> None:
        assert not is_quick
        super().__init__(run, roles=("host",))

    def try_pairs(self, interrupted: Callable[[], bool]) -> None:
        super().try_pairs(lambda: interrupted() or self.pairs_planned)
        os.kill(os.getpid(), signal.SIGINT)


def test_only_a_terminal_gets_the_early_result(
    fusion: Fusion, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "shop.yaml"
    file.write_text(FILE, encoding="utf-8")
    monkeypatch.setattr(survey_runs, "Survey", SurveyInterruptedBeforePairs)

    piped = fusion("chaos", "survey", str(file), "--json", "--jobs", "1")
    monkeypatch.setattr(survey_runs, "RunProgress", TerminalProgress)
    on_terminal = fusion("chaos", "survey", str(file), "--json", "--jobs", "2")

    # The final result depends neither on the terminal nor on the number of jobs.
    assert piped.code == INTERRUPTED
    assert on_terminal.code == INTERRUPTED
    assert piped.out == on_terminal.out
    service = piped.document["services"][0]
    assert service["untried_pairs_s"] > 0

    assert "Early result" not in piped.err

    # The first progress line of the pairs divides the output of the terminal.
    before_pairs, from_pairs_on = on_terminal.err.split("0 of 2 pairs", 1)
    assert "2 of 2 single-failure runs" in before_pairs
    assert "Early result: all 2 single failures, not confirmed" in before_pairs
    assert "may help (not tested): " in before_pairs  # a remedy for the weak spot
    assert "could add at most" in before_pairs  # a bound on the downtime from pairs
    rest_of_first_line = from_pairs_on.splitlines()[0]
    assert "roughly" in rest_of_first_line  # the time that is left


def test_runs_that_differ_have_a_rough_estimate(capsys: pytest.CaptureFixture[str]) -> None:
    now_s = 0.0
    progress = TerminalProgress(at_once=1, clock=lambda: now_s)

    def printed_estimate() -> str:
        """Return the time that is left, from the one line that was printed since the last call."""
        (line,) = capsys.readouterr().err.splitlines()
        _, _, estimate = line.partition(", ")
        return estimate

    progress.begin("pairs", guess_s=2.0)
    assert printed_estimate() == ""

    # Before any run has ended, the guess alone counts: 601 runs of 2 s.
    progress.show(done=0, total=601)
    assert printed_estimate() == "roughly 20m left"

    # The first run took 4 s. The guess counts as another run, so 600 runs of 3 s are left.
    now_s = 4.0
    progress.show(done=1, total=601)
    assert printed_estimate() == "roughly 30m left"

    # A phase without a guess has no rough estimate.
    progress.begin("seeds")
    assert printed_estimate() == ""
    progress.show(done=1, total=601)
    assert printed_estimate() == ""
