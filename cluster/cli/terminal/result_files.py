"""Results of commands: printed first, and then written to files."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.files.output_files import Unwritten, reported

#: Writes a result to a file or folder.
Write = Callable[[Path], object]


def deliver(
    code: int,
    show: Callable[[], object],
    *files: tuple[Path | None, Write],
) -> int:
    """Print a result by ``show``, and then call the function of each file or folder that is given.

    A failure does not prevent the others. Returns ``code``, or ``ExitCode.UNWRITTEN`` if a file, or
    the one that standard output leads to, could not be written; the reason is printed.
    """
    first: Write = partial(_print, show)
    for place, write in ((Path("standard output"), first), *files):
        if place is None:
            continue
        try:
            write(place)
        except Unwritten as problem:
            output.error(problem)
            code = ExitCode.UNWRITTEN
    return code


def deliver_verdict(
    code: int, show: Callable[[], object], *files: tuple[Path | None, Write]
) -> int:
    """Act as ``deliver``, but keep ``code`` and write the files if the reader of the output has
    gone. Other commands then exit with 0, which would let a build pass.
    """

    def show_or_discard() -> None:
        try:
            show()
            sys.stdout.flush()
        except BrokenPipeError:
            out, errors = sys.stdout.fileno(), sys.stderr.fileno()
            for stream in (out, errors) if os.path.sameopenfile(out, errors) else (out,):
                os.dup2(os.open(os.devnull, os.O_WRONLY), stream)

    return deliver(code, show_or_discard, *files)


def _print(show: Callable[[], object], place: Path) -> None:
    try:
        with reported(place):
            show()
            sys.stdout.flush()
    except Unwritten:  # what is buffered would fail again at the end of the process
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        raise
