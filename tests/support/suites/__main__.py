"""Run one suite of the tests, and say what was selected, skipped, repeated or has failed.

Two runs of pytest go side by side: "live" has the tests that launch a datacenter or a browser and
mostly wait, "model" all others.
"""

from __future__ import annotations

import argparse
import math
import os
import random
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from cluster.system.machine import cores
from tests.support.suites import default_run, notes, repetition
from tests.support.suites.division import NIGHTLY, SHORT, SUITES

MODEL, LIVE = PARTS = ("model", "live")
#: The run of listed live tests that have failed.
AGAIN = "again"
LIVE_FOLDERS = ("tests/live", "tests/browser", "tests/systems")
TESTS = {MODEL: ["tests", "-m", "not live"], LIVE: [*LIVE_FOLDERS, "-m", "live"]}
SUCCESS = (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED)


def main() -> int:
    options = parse(sys.argv[1:])
    began_s = time.monotonic()
    results = Path("test-results", "-".join(filter(None, (options.suite, options.part))))
    shutil.rmtree(results, ignore_errors=True)
    seeds = seed_options(options.suite)
    parts = [options.part] if options.part else PARTS
    heading = heading_of(options, seeds)
    print(heading, flush=True)

    runs = Runs(results)
    runs.side_by_side(
        {part: [*TESTS[part], *seeds, *arguments_of(part, options)] for part in parts}
    )
    failed = runs.notes(notes.FAILED)
    again = []
    if runs.codes.get(LIVE) == pytest.ExitCode.TESTS_FAILED and not runs.interrupted:
        listed = repetition.read(Path())
        again = repetition.repeatable(notes.read(results / LIVE, notes.FAILED), listed)
    if again:
        runs.side_by_side({AGAIN: [*again, *seeds, "-v"]})
        failed = [it for it in failed if it not in again] + notes.read(
            results / AGAIN, notes.FAILED
        )
    failed += runs.broken()

    summary = [heading, *runs.notes(notes.SELECTED)]
    summary += listing("Skipped", runs.notes(notes.SKIPPED))
    summary += listing(f"Repeated after a failure, as {repetition.FILE} allows", again)
    summary += listing("Failed", failed)
    outcome = "been interrupted" if runs.interrupted else "failed" if failed else "passed"
    summary.append(
        f"The {options.suite} suite has {outcome} in {time.monotonic() - began_s:.0f} s."
    )
    results.mkdir(parents=True, exist_ok=True)
    (results / "summary.txt").write_text("\n".join([*summary, ""]), encoding="utf-8")
    print("", *summary, sep="\n")
    return 1 if failed or runs.interrupted else 0


def parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser("python -m tests.support.suites", description=__doc__)
    parser.add_argument("suite", choices=SUITES)
    parser.add_argument("--part", choices=PARTS, help="only one of the two runs")
    parser.add_argument("--minutes", type=float, help="of the nightly suite; else one whole round")
    options = parser.parse_args(arguments)
    if options.minutes is not None and options.suite != NIGHTLY:
        parser.error("only the nightly suite takes a number of minutes")
    if options.minutes is not None and not 0 < options.minutes < math.inf:
        parser.error("the minutes have to be a number above 0")
    return options


def seed_options(suite: str) -> list[str]:
    """Return the options of pytest for seeds: a new one each night, else always the same."""
    if suite != NIGHTLY:
        return [f"--hypothesis-seed={default_run.USUAL_SEED}"]
    seed = random.randrange(10**6, 10**9)
    return [f"--hypothesis-seed={seed}", f"--new-seed={seed}"]


def heading_of(options: argparse.Namespace, seeds: Sequence[str]) -> str:
    if options.suite == NIGHTLY:
        return f"The nightly suite. To repeat a case: .venv/bin/pytest {' '.join(seeds)} 'CASE'"
    return f"The {options.suite} suite."


def arguments_of(part: str, options: argparse.Namespace) -> list[str]:
    """Return the options of pytest that select the cases of a part, and share them out."""
    # After the crash of a worker, xdist would repeat its test, or wait for ever.
    arguments = [f"--suite={options.suite}", "--max-worker-restart=0"]
    by_file = ["--dist=loadfile", "--no-loadscope-reorder"]  # the cases of a file share fixtures
    if options.minutes:
        arguments.append(f"--deadline={time.time() + 60 * options.minutes}")
    if part == MODEL:
        # One file can take longer than a nightly run, so the workers share its cases.
        in_order = ["--dist=load", "--maxschedchunk=1"]
        return [*arguments, "-n=auto", *(in_order if options.suite == NIGHTLY else by_file)]
    workers = 0 if options.suite == SHORT else max(2, cores())
    return [*arguments, "-v", f"-n={workers}", *by_file]


def listing(title: str, lines: Sequence[str]) -> list[str]:
    return [f"{title}:", *(f"  {line}" for line in lines)] if lines else [f"{title}: none."]


class Runs:
    """Runs of pytest, each with a name that begins its lines and is the folder of its notes."""

    def __init__(self, results: Path) -> None:
        self.codes: dict[str, int] = {}
        self.interrupted = False
        self._results = results
        self._running: dict[str, subprocess.Popen[str]] = {}
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            if signal.getsignal(number) is not signal.SIG_IGN:
                signal.signal(number, self._interrupt)

    def side_by_side(self, arguments: dict[str, list[str]]) -> None:
        self._running = {name: self._start(name, each) for name, each in arguments.items()}
        with ThreadPoolExecutor() as threads:
            self.codes |= zip(arguments, threads.map(self._follow, arguments), strict=True)

    def notes(self, name: str) -> list[str]:
        return [line for run in self.codes for line in notes.read(self._results / run, name)]

    def broken(self) -> list[str]:
        """Return a line for each run that has not come to a verdict on all its tests."""
        return [
            f"the run '{name}' of pytest, with the exit code {code}"
            for name, code in self.codes.items()
            if code not in SUCCESS
            and not (
                code == pytest.ExitCode.TESTS_FAILED
                and notes.read(self._results / name, notes.FAILED)
            )
        ]

    def _start(self, name: str, arguments: list[str]) -> subprocess.Popen[str]:
        # A launch has deadlines on the wall clock, so it gets a core first.
        command = [*(["nice"] if name == MODEL else []), sys.executable, "-u", "-m", "pytest"]
        return subprocess.Popen(
            [*command, f"--notes-to={self._results / name}", *arguments],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            process_group=0,  # or Ctrl-C would reach it twice, and cut its clean-up short
        )

    def _follow(self, name: str) -> int:
        with self._running[name] as process:
            for line in process.stdout:
                sys.stdout.write(f"{name}: {line.rstrip()}\n")
                sys.stdout.flush()
        return process.returncode

    def _interrupt(self, *_: object) -> None:
        self.interrupted = True
        for process in self._running.values():
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGINT)


if __name__ == "__main__":
    sys.exit(main())
