"""A comparison of designs for a terminal: the headline, the table, and the assumptions."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from itertools import zip_longest

from cluster.cli.terminal.text import padded, width_of, wrapped
from cluster.tools.survey.designs.rows import Cell, Section, limits_of, reading_notes, sections_of
from cluster.tools.survey.designs.side_by_side import SideBySide, warnings_of
from cluster.tools.survey.designs.words import HEADINGS

#: Width of a column below which designs go into another table, and above which it does not grow.
_NARROWEST, _WIDEST = 13, 32

_GAP = "  "


def side_by_side_lines(comparison: SideBySide, width: int) -> Iterator[str]:
    """Yield all of ``comparison`` for a terminal of this ``width``."""
    yield from wrapped(comparison.title, width=width)
    for column in comparison.columns[1:]:
        yield from ("", column.name)
        for direction, points in comparison.headline(column).items():
            yield f"  {HEADINGS[direction]}"
            for text, clauses in points:
                yield from wrapped(f"{text}:" if clauses else text, "    - ", width=width)
                for clause in clauses:
                    yield from wrapped(clause, " " * 8, indent=10, width=width)
    sections = sections_of(comparison.columns)
    yield from _tables([column.name for column in comparison.columns], sections, width)
    yield ""
    for footnote in (*reading_notes(sections), *limits_of(sections)):
        yield from wrapped(footnote, indent=2, width=width)
    for column in comparison.columns:
        if warnings := warnings_of(column):
            yield ""
            yield from _listed(f"Warnings for {column.name}", warnings, width)
    for designs, sentences in comparison.assumptions().items():
        yield ""
        yield from _listed(f"Assumed in {comparison.named(designs)}", sentences, width)


def _listed(title: str, sentences: Iterable[str], width: int) -> Iterator[str]:
    yield from wrapped(title, width=width)
    for sentence in sentences:
        yield from wrapped(sentence, "  - ", width=width)


def _tables(names: Sequence[str], sections: Sequence[Section], width: int) -> Iterator[str]:
    """Yield as few tables as the width allows. Each repeats the first design."""
    label_width = max(len(row.label) for section in sections for row in section.rows)
    fitting = max((width - label_width) // (_NARROWEST + len(_GAP)) - 1, 1)
    others = range(1, len(names))
    in_each = math.ceil(len(others) / math.ceil(len(others) / fitting))
    cell_width = min(max((width - label_width) // (in_each + 1) - len(_GAP), 1), _WIDEST)
    for start in range(0, len(others), in_each):
        shown = [0, *others[start : start + in_each]]
        widths = [label_width, *[cell_width] * len(shown)]
        yield ""
        yield from _row(["", *(names[place] for place in shown)], widths)
        for section in sections:
            yield from ("", section.title.upper())
            for row in section.rows:
                yield from _row([row.label, *(_text(row.cells[it]) for it in shown)], widths)


def _text(cell: Cell) -> str:
    return f"{cell.text} ({cell.note})" if cell.note else cell.text


def _row(texts: Sequence[str], widths: Sequence[int]) -> Iterator[str]:
    label, *cells = texts
    broken = [list(_broken(text, width)) for text, width in zip(cells, widths[1:], strict=True)]
    for parts in zip_longest([label], *broken, fillvalue=""):
        yield _GAP.join(map(padded, parts, widths)).rstrip()


def _broken(text: str, width: int) -> Iterator[str]:
    """Yield the lines of a cell. A long name is split, since it would shift the next columns."""
    for line in wrapped(text, width=width):
        part = ""
        for character in line:
            if part and width_of(part + character) > width:
                yield part
                part = ""
            part += character
        yield part
