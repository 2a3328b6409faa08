"""Progress of a command with many runs: how many have ended, and the time that is left."""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from cluster.cli.terminal.progress_log import ProgressLog
from cluster.cli.terminal.remaining_time import RemainingTime
from cluster.cli.terminal.status_line import StatusLine
from fusion.units import format_duration

if TYPE_CHECKING:
    from cluster.cli.terminal.time_limit import TimeLimit


class RunProgress(StatusLine):
    """Shows ``12 of 40 seeds; elapsed 9s, about 21s left``, and removes it after a ``with`` block.

    Call ``begin`` for each phase of the work, and then ``show`` as often as you like. There is no
    thread that redraws it, because only a process without other threads can fork workers.

    ``at_once`` runs are under way at a time, and ``limit`` ends the command early. If ``logged``,
    standard error gets a line now and then where it is no terminal. ``title`` ends the line.
    """

    def __init__(
        self,
        at_once: int,
        *,
        limit: TimeLimit | None = None,
        logged: bool = False,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        super().__init__()
        self.title = ""
        #: Estimate for the present phase, at the last call of ``show``.
        self.left_s: float | None = None
        self._at_once, self._limit, self._clock = at_once, limit, clock
        self._began_s = clock()
        self._log = ProgressLog(self._began_s, is_wanted=logged and not self.is_shown)
        self._noun, self._is_last = "", True
        self._remaining: RemainingTime | None = None
        self._guess_s: float | None = None
        self._phase_began_s = self._began_s
        #: Relative cost of each run of the phase; empty if all cost the same.
        self._weights: Sequence[float] = ()

    def __enter__(self) -> RunProgress:
        return self

    def __exit__(self, *_: object) -> None:
        self.clear()

    def begin(
        self,
        noun: str,
        *,
        is_last: bool = True,
        guess_s: float | None = None,
        weights: Sequence[float] = (),
    ) -> None:
        """Begin a phase whose runs are called ``noun``; their number may not be known yet.

        Runs that differ much allow no reliable estimate. A terminal then shows a rough one if there
        is a ``guess_s`` of the time from the end of one run to the next, or 0 for an unknown time.
        ``weights`` are the relative costs of the runs, in the order in which they end. If they
        differ, the estimate is always a rough one, and logged lines have it too.
        """
        self._weights = weights if len(set(weights)) > 1 else ()
        self._guess_s = guess_s if self.is_shown or self._weights else None
        if self._guess_s is not None:
            self._phase_began_s = self._clock()
        self._noun, self._is_last = noun, is_last
        self._remaining = self.left_s = None
        self.write(self._titled(noun))

    def show(self, done: int, total: int, result: str = "", lasted_s: float = 0.0) -> None:
        """Show that ``done`` runs of the phase have ended, with their ``result`` so far.

        The last one ``lasted_s``, if that is known.
        """
        now_s = self._clock()
        if self._remaining is None:
            self._remaining = RemainingTime(max(total, 1), self._at_once)
        self._remaining.end_parts(done, now_s, lasted_s)
        # A steady speed says nothing about later runs that cost more.
        self.left_s = None if self._weights else self._remaining.left_s(now_s)
        count = f"{done:,} of {total:,} {self._noun}{result and f', {result}'}"
        left = self._left(self._rough_s(done, total, now_s))
        text = self._titled(f"{count}; elapsed {whole_seconds(now_s - self._began_s)}{left}")
        self.write(text)
        self._log.write_if_due(text, now_s)

    def _rough_s(self, done: int, total: int, now_s: float) -> float | None:
        """Return the time that is left by the mean so far; the guess is a run of each worker."""
        guessed = self._at_once if self._guess_s else 0
        if self._guess_s is None or done >= total or done + guessed < self._at_once:
            return None
        spent_s = now_s - self._phase_began_s + guessed * self._guess_s
        done_runs = self._in_mean_runs(done)
        left_s = (total - done_runs) * spent_s / (done_runs + guessed)
        return left_s if left_s < 90.0 else 60.0 * round(left_s / 60.0)

    def _in_mean_runs(self, done: int) -> float:
        """Return how many runs of the mean weight cost as much as the first ``done`` ones."""
        weights = self._weights
        return len(weights) * sum(weights[:done]) / sum(weights) if weights else done

    def _left(self, rough_s: float | None) -> str:
        """Return the time until the end of the phase, or until the limit if that comes first."""
        how, left_s = ("roughly", rough_s) if self.left_s is None else ("about", self.left_s)
        if self._limit is not None and self._limit.left_s < (left_s or math.inf):
            return f", at most {whole_seconds(self._limit.left_s)} left"
        if left_s is None:
            return ""
        return f", {how} {whole_seconds(left_s)} left{'' if self._is_last else ' in this step'}"

    def _titled(self, text: str) -> str:
        return f"{text}; {self.title}" if self.title else text


def whole_seconds(wall_s: float) -> str:
    """Return a waiting time in whole seconds, at least one."""
    return format_duration(float(max(round(wall_s), 1)))
