"""Markdown on a terminal."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import zip_longest
from typing import ClassVar

from rich.cells import cell_len
from rich.console import Console, ConsoleOptions, RenderResult
from rich.markdown import CodeBlock, Markdown, MarkdownElement, TableElement
from rich.padding import Padding
from rich.segment import Segment
from rich.style import Style
from rich.text import Text

from cluster.cli.terminal.columns import GAP


class _WholeTable(TableElement):
    """A table that keeps long names whole, such as those of metrics; rich would cut them."""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        assert self.header is not None and self.header.row is not None
        titles = [cell.content for cell in self.header.row.cells]
        rows = [[it.content for it in row.cells] for row in (self.body.rows if self.body else ())]
        widths = _widths([titles, *rows], options.max_width - GAP * (len(titles) - 1))
        if widths is None:
            for first, *others in rows:
                yield first
                for title, cell in zip(titles[1:], others, strict=True):
                    if cell:
                        yield Padding.indent(Text.assemble((f"{title}: ", "dim"), cell), GAP)
            return
        for row in titles, *rows:
            cells = [
                cell.wrap(console, width, justify="left")
                for cell, width in zip(row, widths, strict=True)
            ]
            for parts in zip_longest(*cells):
                padded = (
                    part or Text(" " * width) for part, width in zip(parts, widths, strict=True)
                )
                yield Text(" " * GAP, "bold" if row is titles else "").join(padded)


def _widths(rows: Sequence[Sequence[Text]], room: int) -> list[int] | None:
    """Return the widths of the columns; ``None`` if their longest words need more than ``room``."""
    columns = list(zip(*rows, strict=True))
    words = ([word for cell in column for word in cell.plain.split()] for column in columns)
    widths = [max(map(cell_len, own), default=1) for own in words]
    if sum(widths) > room:
        return None
    whole = [max(cell.cell_len for cell in column) for column in columns]
    for _ in range(min(room, sum(whole)) - sum(widths)):
        narrow = (place for place, width in enumerate(widths) if width < whole[place])
        widths[min(narrow, key=widths.__getitem__)] += 1
    return widths


class _WholeCode(CodeBlock):
    """Code that can be copied: without a margin, and with the line breaks of its author only."""

    def __rich_console__(self, console: Console, options: ConsoleOptions) -> RenderResult:
        for line in str(self.text).rstrip().splitlines():
            yield Segment(line, Style(color="cyan"))
            yield Segment.line()


class Page(Markdown):
    """A page of the manual, as rich prints it."""

    elements: ClassVar[dict[str, type[MarkdownElement]]] = {
        **Markdown.elements,
        "table_open": _WholeTable,
        "fence": _WholeCode,
    }
