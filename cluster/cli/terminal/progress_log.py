"""Lines of progress for standard error where it is no terminal, as in the log of a CI job."""

from __future__ import annotations

import math

from cluster.cli.terminal import output

#: Time until the first line; each further one takes twice as long.
_FIRST_LINE_S = 30.0


class ProgressLog:
    """Writes ever fewer lines about work that ``began_s``, if that ``is_wanted``."""

    def __init__(self, began_s: float, *, is_wanted: bool) -> None:
        self._pause_s = _FIRST_LINE_S if is_wanted else math.inf
        self._next_line_s = began_s + self._pause_s

    def is_due(self, now_s: float) -> bool:
        return now_s >= self._next_line_s

    def write_if_due(self, text: str, now_s: float) -> None:
        if self.is_due(now_s):
            output.note(text)
            self._pause_s *= 2
            self._next_line_s = now_s + self._pause_s
