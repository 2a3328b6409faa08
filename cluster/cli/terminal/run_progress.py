"""Progress of a command with many runs: how many have ended, and the time that is left."""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from cluster.cli.terminal import output
from cluster.cli.terminal.remaining_time import RemainingTime
from cluster.cli.terminal.status_line import StatusLine
from fusion.units import format_duration

if TYPE_CHECKING:
    from cluster.cli.terminal.time_limit import TimeLimit

#: Time until the first line where no terminal shows progress; each further one takes twice as long.
_FIRST_LINE_S = 30.0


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
        self._pause_s = _FIRST_LINE_S if logged and not self.is_shown else math.inf
        self._next_line_s = self._began_s + self._pause_s
        self._noun, self._is_last = "", True
        self._remaining: RemainingTime | None = None

    def __enter__(self) -> RunProgress:
        return self

    def __exit__(self, *_: object) -> None:
        self.clear()

    def begin(self, noun: str, *, is_last: bool = True) -> None:
        """Begin a phase whose runs are called ``noun``; their number may not be known yet."""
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
        self.left_s = self._remaining.left_s(now_s)
        count = f"{done:,} of {total:,} {self._noun}{result and f', {result}'}"
        text = self._titled(
            f"{count}; elapsed {whole_seconds(now_s - self._began_s)}{self._left()}"
        )
        self.write(text)
        if now_s >= self._next_line_s:
            output.note(text)
            self._pause_s *= 2
            self._next_line_s = now_s + self._pause_s

    def _left(self) -> str:
        """Return the time until the end of the phase, or until the limit if that comes first."""
        if self._limit is not None and self._limit.left_s < (self.left_s or math.inf):
            return f", at most {whole_seconds(self._limit.left_s)} left"
        if self.left_s is None:
            return ""
        return f", about {whole_seconds(self.left_s)} left{'' if self._is_last else ' for them'}"

    def _titled(self, text: str) -> str:
        return f"{text}; {self.title}" if self.title else text


def whole_seconds(wall_s: float) -> str:
    """Return a waiting time in whole seconds, at least one."""
    return format_duration(float(max(round(wall_s), 1)))
