"""Evidence of the real programs in a run, and the reasons to doubt it."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

#: Delay of the supervisor that a report mentions.
LATE_S = 0.1

#: Time for which emulated time may wait for the machine in a run. Clocks of programs go on.
MOST_WAITED_S = 0.25

NO_REPETITION = "Real programs ran in real time, so this run isn't exactly repeatable."

_NUMBERS = re.compile(r"[0-9a-f]*[0-9][0-9a-f]*")


@dataclass(frozen=True, slots=True)
class CheckResult:
    """Outcome of a check, with the end of its output. ``problem`` explains a missing exit code."""

    name: str
    exit_code: int | None
    output: str = ""
    problem: str = ""


@dataclass(frozen=True, slots=True)
class LogLine:
    """Line that a program of ``vm`` has written. Its text is not escaped."""

    at_s: float
    vm: str
    text: str


@dataclass(frozen=True, slots=True)
class ProgramEvent:
    """Event of the supervisor; ``vm`` is empty for those of probes and of the time."""

    at_s: float
    vm: str
    kind: str
    text: str


@dataclass(frozen=True, slots=True)
class ProgramEvidence:
    """Programs during one run.

    ``states`` are those of the programs at its beginning, by VM. ``left_out`` counts the lines
    that are not kept. ``late_s`` is the longest delay of the supervisor beyond ``LATE_S``, or 0.
    ``not_applied`` has clauses on effects of the model that the programs did not get.
    """

    states: dict[str, str]
    events: tuple[ProgramEvent, ...] = ()
    lines: tuple[LogLine, ...] = ()
    left_out: int = 0
    checks: tuple[CheckResult, ...] = ()
    pauses: int = 0
    waited_s: float = 0.0
    late_s: float = 0.0
    not_applied: tuple[str, ...] = ()
    repeats_exactly: bool = False

    @property
    def doubt(self) -> str:
        """Sentence on why the programs and the model had different times; empty if they had not."""
        if self.pauses:
            return "The datacenter was paused, but its programs' clocks kept running."
        if self.waited_s > MOST_WAITED_S:
            return (
                f"Emulated time waited {self.waited_s:.2f} s for the machine, but the programs' "
                "clocks kept running."
            )
        return ""

    def remarks(self) -> Iterator[str]:
        """Yield the sentences that belong beside each verdict."""
        if self.late_s:
            yield (
                f"The program supervisor lagged by up to {1000 * self.late_s:.0f} ms, so a pause "
                "or crash reached a program that much later."
            )
        if self.not_applied:
            yield f"Not applied to the programs: {'; '.join(self.not_applied)}."
        yield NO_REPETITION


def thinned(lines: Sequence[LogLine], most: int) -> list[LogLine]:
    """Return ``most`` of ``lines``. Those that repeat others but for numbers go first."""
    seen: Counter[str] = Counter()
    ranks = []
    for row, line in enumerate(lines):
        seen[form := _NUMBERS.sub("0", line.text)] += 1
        ranks.append((seen[form], row))
    return [lines[row] for row in sorted(row for _, row in sorted(ranks)[:most])]
