"""Sheets that an import can do without, and leaves out if they can't be read."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Set
from contextlib import contextmanager

from cluster.files.importers.inventory import ImportedInventory
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Columns, Sheet, Table, table_of
from fusion.errors import InvalidInput
from fusion.units import format_count


class UnreadableSheet(InvalidInput):
    """Error in the optional sheet with the usual name ``sheet``."""

    def __init__(self, sheet: str, error: InvalidInput) -> None:
        super().__init__(str(error))
        self.sheet = sheet


@contextmanager
def optional(sheet: str) -> Iterator[None]:
    """Blame an optional ``sheet`` for the errors in this block."""
    try:
        yield
    except UnreadableSheet:
        raise
    except InvalidInput as error:
        raise UnreadableSheet(sheet, error) from None


def without_unreadable(
    read: Callable[[Set[str]], ImportedInventory], errors: Mapping[str, InvalidInput] | None = None
) -> ImportedInventory:
    """Return the inventory that ``read`` makes without the sheets that it is given.

    It starts again after each ``UnreadableSheet``, so that nothing of that sheet remains. Sheets
    with known ``errors`` are left out from the start.
    """
    left_out = dict(errors or {})
    while True:
        try:
            inventory = read(left_out.keys())
        except UnreadableSheet as error:
            if error.sheet in left_out:
                raise
            left_out[error.sheet] = error
        else:
            inventory.omitted[:0] = [on_unreadable(*each) for each in left_out.items()]
            return inventory


def on_unreadable(sheet: str, error: InvalidInput) -> str:
    """Return the line on a sheet that is left out."""
    first, *others = str(error).splitlines()
    more = f" (and {format_count(len(others), 'more error')})" if others else ""
    return f"sheet {sheet}, which can't be read: {first}{more}"


def filled_table(sheet: Sheet, columns: Columns, *, needs_rows: bool = True) -> Table:
    """Return ``sheet`` with its header. Raises ``InvalidInput`` if it has nothing to read."""
    texts = (text for row in sheet.rows for text in map(cells.text, row) if text)
    first, second = next(texts, ""), next(texts, "")
    if not second:
        content = f"contains only the text {first[:40]!r}" if first else "is empty"
        raise InvalidInput(f"{sheet.title} {content}")
    table = table_of(sheet, columns)
    if not table.columns:
        raise InvalidInput(
            f"{sheet.title} doesn't have any known columns; it starts with {first[:40]!r}"
        )
    if needs_rows and next(table.rows(), None) is None:
        raise InvalidInput(f"{sheet.title} has no rows below its header")
    return table
