"""Text broken between words, to the width of the terminal."""

from __future__ import annotations

import os
import re
import shutil
import sys
import textwrap
from collections.abc import Iterator

from cluster.cli.terminal.short_names import shorten

#: Width of tables where no terminal shows them; text is not broken there.
TABLE_WIDTH = 80
LEAST_WIDTH = 20

_COLOURS = re.compile(r"\x1b\[[0-9;]*m")
#: Commands and options in quotes stay on one line, so that they can be copied.
_QUOTED = re.compile(r"(?<!\w)'[^'\n]{1,50}'(?!\w)")
_KEPT_SPACE = "\N{NO-BREAK SPACE}"
#: Follows each wide character while lines are broken, since ``textwrap`` counts characters.
_SECOND_PLACE = "\uffff"


def terminal_width() -> int | None:
    """Return the width of the terminal that shows results, None where there is none."""
    if sys.stdout.isatty() or "COLUMNS" in os.environ:
        return max(shutil.get_terminal_size().columns, LEAST_WIDTH)
    return None


def error_width() -> int | None:
    """Return the width of the terminal that shows messages, None where there is none."""
    if not sys.stderr.isatty():
        return None
    if "COLUMNS" in os.environ or sys.stdout.isatty():
        return terminal_width()
    return max(os.get_terminal_size(sys.stderr.fileno()).columns, LEAST_WIDTH)


def table_width() -> int:
    return terminal_width() or TABLE_WIDTH


def paragraph(
    text: str, label: str = "", *, indent: int | None = None, width: int | None = None
) -> Iterator[str]:
    """Yield the lines of ``text`` after ``label``, as wide as the terminal that shows results.

    ``label`` may have colours. Later lines begin below the text, or at ``indent``.
    """
    return wrapped(text, label, indent=indent, width=width or terminal_width())


def wrapped(
    text: str, label: str = "", *, indent: int | None = None, width: int | None
) -> Iterator[str]:
    """Yield the lines of ``text`` after ``label``, at most ``width`` wide; one line without it.

    Words that are longer than a line stay whole, so that names and paths can be copied.
    """
    text, label = shorten(text), shorten(label)
    length = width_of(_COLOURS.sub("", label))
    if width is None:
        yield f"{label}{text}"
        return
    text = text.replace(" %", f"{_KEPT_SPACE}%")
    text = _QUOTED.sub(lambda quoted: quoted[0].replace(" ", _KEPT_SPACE), text)
    if not text.isascii():
        text = "".join(each + _SECOND_PLACE * (width_of(each) - 1) for each in text)
    first, *others = textwrap.wrap(
        text,
        width,
        initial_indent=" " * length,
        subsequent_indent=" " * (length if indent is None else indent),
        break_long_words=False,
        break_on_hyphens=False,
    ) or [" " * length]
    for line in (f"{label}{first[length:]}", *others):
        yield line.replace(_KEPT_SPACE, " ").replace(_SECOND_PLACE, "")


def width_of(text: str) -> int:
    """Return the width of ``text`` on a terminal, where a Chinese character takes two places."""
    if text.isascii():
        return len(text)
    from rich.cells import cell_len

    return cell_len(text)


def padded(text: str, width: int) -> str:
    """Return ``text`` with spaces after it, up to ``width`` on a terminal."""
    return text + " " * (width - width_of(text))
