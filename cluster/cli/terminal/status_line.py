"""Line at the bottom of a terminal that each update overwrites."""

from __future__ import annotations

import sys

from cluster.cli.terminal import output
from cluster.cli.terminal.text import error_width

#: Columns that stay free for the ^C of an interrupt: a longer line could not be removed.
_FREE_COLUMNS = 3


class StatusLine:
    """Status on standard error; nothing is written unless that is a terminal."""

    def __init__(self) -> None:
        self.is_shown = sys.stderr.isatty()
        self._line = ""

    def write(self, text: str) -> None:
        """Replace the line by ``text``, cut to the width of the terminal."""
        width = error_width() if self.is_shown else None
        if width is None:
            return
        line = text[: width - _FREE_COLUMNS]
        if line != self._line:
            covered = len(self._line) + len("^C")
            print(f"\r{line:<{covered}}\r{line}", end="", file=sys.stderr, flush=True)
            self._line = line

    def clear(self) -> None:
        self.write("")

    def note(self, text: str) -> None:
        """Print a message that stays."""
        self.clear()
        output.note(text)
