"""Separators of columns, and how that of a file is found."""

from __future__ import annotations

import re
from collections.abc import Sequence

#: A header may have commas or tabs beside the first of these that separates its columns.
_SEPARATORS = (";", ",", "\t", "|")

#: First line of some files, which names the separator for spreadsheets.
_NAMED = re.compile(r'"?sep=(.)"?\n', re.IGNORECASE)
_QUOTED = re.compile(r'"[^"]*"')


def named_separator(lines: Sequence[str]) -> str | None:
    """Return the separator that the first of a file's ``lines`` names, such as ``sep=;``."""
    named = _NAMED.match(lines[0]) if lines else None
    return named[1] if named else None


def possible_separators(lines: Sequence[str]) -> Sequence[str]:
    """Return the separators to try, in their order, for a file that begins with ``lines``."""
    named = named_separator(lines)
    return _SEPARATORS if named is None else (named, *_SEPARATORS)


def likeliest_separator(lines: Sequence[str]) -> str:
    """Return the separator in most ``lines``, outside of quotes, and of several the most frequent
    one. Decimal commas can be as frequent, but not in the header.
    """
    bare = [_QUOTED.sub("", line) for line in lines]

    def frequency(separator: str) -> tuple[int, int]:
        counts = [line.count(separator) for line in bare]
        return sum(map(bool, counts)), max(counts, default=0)

    return max(_SEPARATORS, key=frequency)
