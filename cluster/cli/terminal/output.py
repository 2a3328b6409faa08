"""Output of commands: results on standard output, everything else on standard error."""

from __future__ import annotations

import json
import os
import sys
from itertools import islice
from typing import TYPE_CHECKING, Any

from cluster.cli.terminal.exits import PlanRefused, TasksFailed, kind_of
from cluster.cli.terminal.short_names import verbatim
from cluster.cli.terminal.text import error_width, terminal_width, wrapped
from fusion.base.retention import KEPT_RECORDS
from fusion.errors import FusionError, without_commands

if TYPE_CHECKING:
    from rich.console import Console

#: Width of output that no terminal shows: other programs get all columns, and a row in one line.
PIPE_WIDTH = 100_000

#: Tokens of a JSON document that are written at once. All of a large report take 200 MiB.
_TOKENS_AT_ONCE = 100_000


@verbatim()
def document(value: object) -> None:
    """Print ``value`` as the one JSON document of a command."""
    tokens = json.JSONEncoder(indent=2, ensure_ascii=_lacks_signs()).iterencode(value)
    while text := "".join(islice(tokens, _TOKENS_AT_ONCE)):
        print(text, end="")
    print(flush=True)


@verbatim()
def line(value: object) -> None:
    """Print ``value`` at once, as one line of a stream of JSON documents."""
    print(json.dumps(value, ensure_ascii=_lacks_signs()), flush=True)


@verbatim()
def file_content(text: str) -> None:
    """Print the content of a file. Unless a terminal shows it, it is in UTF-8, as files are."""
    if _lacks_signs() and not sys.stdout.isatty():
        sys.stdout.flush()
        sys.stdout.buffer.write(text.encode())
    else:
        print(text, end="")


def sentence(text: str, label: str = "") -> None:
    """Print a result after ``label``; on a terminal, its lines are broken between words."""
    width = terminal_width() if sys.stdout.isatty() else None
    for part in text.split("\n"):
        indent = None if label else len(part) - len(part.lstrip()) + 2
        print(*wrapped(part, label, indent=indent, width=width), sep="\n", flush=True)


def _lacks_signs() -> bool:
    """Return whether standard output cannot show every character."""
    return not (sys.stdout.encoding or "utf-8").lower().startswith("utf")


def error(problem: FusionError) -> None:
    """Report the failure of a command; each line of ``problem`` is one message."""
    for sentence in str(problem).splitlines() or [type(problem).__name__]:
        message("error", sentence, colour="31")


def warning(text: str) -> None:
    """Report a problem that does not end the command."""
    message("warning", text, colour="33")


def note(text: str) -> None:
    """Report something beside the result."""
    for each in wrapped(text, width=error_width()):
        print(each, file=sys.stderr, flush=True)


def note_kept(what: str, shown: int, kept: int = KEPT_RECORDS) -> None:
    """Report that a list may lack older records, where it has as many as are ``kept``."""
    if shown >= kept:
        note(f"Only the last {kept:,} {what} are kept.")


def message(label: str, text: str, colour: str) -> None:
    """Write ``label: text`` to standard error, the label in colour on a terminal."""
    label = painted(f"{label}:", f"1;{colour}", sys.stderr)
    for each in wrapped(text, f"{label} ", indent=2, width=error_width()):
        print(each, file=sys.stderr, flush=True)


def red(text: str, stream: Any) -> str:
    """Return ``text`` in red, where ``stream`` shows colours."""
    return painted(text, "1;31", stream)


def painted(text: str, colour: str, stream: Any) -> str:
    """Return ``text`` in ``colour``, an ANSI code, where ``stream`` shows colours."""
    return f"\x1b[{colour}m{text}\x1b[0m" if colour and colourful(stream) else text


def error_document(problem: FusionError) -> dict[str, Any]:
    """Return the JSON document of a command that failed."""
    body: dict[str, Any] = {"message": without_commands(str(problem)), "kind": kind_of(problem)}
    mistakes = getattr(problem, "mistakes", None)
    if mistakes:
        body["mistakes"] = list(mistakes)
    partial = problem.document if isinstance(problem, TasksFailed | PlanRefused) else {}
    return {**partial, "error": body}


def console() -> Console:
    """Return the console for results."""
    return _console(stderr=False)


def error_console() -> Console:
    """Return the console for progress."""
    return _console(stderr=True)


def colourful(stream: Any) -> bool:
    return bool(stream.isatty()) and "NO_COLOR" not in os.environ


def _console(stderr: bool) -> Console:
    from rich.console import Console

    made = Console(stderr=stderr, highlight=False, emoji=False)
    if not made.file.isatty() and "COLUMNS" not in os.environ:
        made.width = PIPE_WIDTH
    return made


def watched(console: Console) -> bool:
    """Return whether ``console`` is a terminal that can show moving bars."""
    return console.file.isatty() and not console.is_dumb_terminal
