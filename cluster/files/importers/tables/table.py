"""Sheets with a header, whose columns are found by name and whose cells know their place."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from cluster.files.importers.tables import cells
from cluster.files.yaml_text import escaped
from fusion.base.names import closest
from fusion.errors import InvalidInput

#: Rows in which the header is searched for; above it may be titles.
_HEADER_ROWS = 50
#: Cells in one message, and columns in a sentence.
_MOST_MISTAKES = 20
_MOST_NAMES = 8

#: Text that people and programs write into cells without a value.
_NOTHING = frozenset(("", "-", "--", "n/a", "n/e", "#n/a", "na", "none", "null", "unknown", "vm"))
_TOTAL = re.compile(
    r"(?:(?:grand |sub)?totals?|totale|sum|summe|somme|gesamt\w*|average|avg|mean|mittelwert"
    r"|durchschnitt|moyenne|min(?:imum)?|max(?:imum)?)(?:$|[ :])",
    re.IGNORECASE,
)
_IGNORED = re.compile(r"[^\w#]|_")
_UNIT = re.compile(r"(?<=.)(?:mib|mb)$")
#: Other units at the end of a plain name, in MiB.
_OTHER_UNIT = re.compile(r"(.+)([kgt])i?b")
_MIB = {"k": 1 / 1024, "g": 1 << 10, "t": 1 << 20}


def plain(name: object) -> str:
    """Return the name of a column or sheet without case, blanks, punctuation and unit.

    Older exports write MB where newer ones write MiB, and mean the same.
    """
    return _UNIT.sub("", _IGNORED.sub("", cells.text(name).casefold()))


def letters(column: int) -> str:
    """Return the letters of a column, which is counted from 0."""
    name = ""
    while column >= 0:
        column, digit = divmod(column, 26)
        name = chr(ord("A") + digit) + name
        column -= 1
    return name


@dataclass(frozen=True, slots=True)
class Sheet:
    """Rows of a sheet or CSV file, beginning with row 1. ``title`` is its name in messages."""

    title: str
    rows: Sequence[Sequence[object]]


@dataclass(frozen=True, slots=True)
class Columns:
    """Columns of a kind of sheet: for each key its plain names in all versions.

    ``required`` are the keys without which a sheet cannot be used, with their usual names. All keys
    in ``telling`` are on no other kind of sheet, so that they show the kind of a renamed one.
    """

    names: Mapping[str, Sequence[str]]
    required: Mapping[str, str]
    prefix: str = ""
    telling: Sequence[str] = ()


@dataclass(frozen=True, slots=True)
class Table:
    """Sheet with a known header in row ``header_row``. ``columns`` are indices by key.

    ``units`` has the MiB of a unit, for columns of sizes that are not in MiB.
    """

    sheet: Sheet
    header_row: int
    columns: Mapping[str, int]
    units: Mapping[str, float]
    mistakes: list[str] = field(default_factory=list)

    @property
    def titles(self) -> list[str]:
        """Names of all columns, as they are written."""
        return [cells.text(value) for value in self.sheet.rows[self.header_row - 1]]

    def rows(self) -> Iterator[Row]:
        """Yield the rows below the header, without empty ones and repetitions of the header.

        Exports that were pasted together have several headers.
        """
        header, known = self.sheet.rows[self.header_row - 1], self.columns.values()
        for number, values in enumerate(self.sheet.rows, start=1):
            if number <= self.header_row or not any(map(_filled, values)):
                continue
            if any(values[place : place + 1] != header[place : place + 1] for place in known):
                yield Row(self, number, values)

    def check(self) -> None:
        """Raise ``InvalidInput`` with the cells that could not be read, if there are any."""
        shown = self.mistakes[:_MOST_MISTAKES]
        if len(self.mistakes) > len(shown):
            shown.append(
                f"{self.sheet.title}: {len(self.mistakes) - len(shown)} more cells like this"
            )
        if shown:
            raise InvalidInput("\n".join(shown))


@dataclass(frozen=True, slots=True)
class Row:
    """Row of a table; ``number`` is the one that spreadsheets show."""

    table: Table
    number: int
    values: Sequence[object]

    def value(self, key: str) -> object:
        """Return the value in the column ``key``, None where the cell or column is missing."""
        column = self.table.columns.get(key, len(self.values))
        return self.values[column] if column < len(self.values) else None

    def text(self, key: str) -> str:
        return cells.text(self.value(key))

    def has_any(self, *keys: str) -> bool:
        """Return whether one of these cells is filled, or the sheet has none of the columns.

        Totals and footers have numbers and a title, and nothing that describes an entry.
        """
        there = [key for key in keys if key in self.table.columns]
        return not there or any(map(self.text, there))

    @property
    def is_total(self) -> bool:
        """Whether the first cell with text is the title of a sum or a mean."""
        return bool(_TOTAL.match(next(filter(None, map(cells.text, self.values)), "")))

    def yes(self, key: str) -> bool:
        """Return the truth value in a cell, false where it is empty. Other text is a mistake."""
        value = self.value(key)
        found = cells.truth(value)
        if found is None:
            self.report(key, value, "true or false")
        return bool(found)

    def whole(self, key: str) -> int:
        """Return the whole number in a cell, 0 where it is empty. Other text is a mistake."""
        value = self.value(key)
        found = cells.whole(value)
        if found is None or found < 0:
            self.report(key, value, "a whole number")
        return max(found or 0, 0)

    def mib(self, key: str) -> int:
        """Return the size in a cell in MiB, 0 where it is empty. Other text is a mistake."""
        unit = self.table.units.get(key)
        return round(unit * max(self.amount(key) or 0, 0)) if unit else self.whole(key)

    def amount(self, key: str) -> float | None:
        """Return the number of MHz or GiB in a cell, None where it is empty. Other text is a
        mistake.
        """
        value = self.value(key)
        found = cells.amount(value)
        if found is None:
            self.report(key, value, "a number")
        return found

    def decimal(self, key: str) -> float | None:
        """Return the number in a cell, None where it is empty. Other text is a mistake."""
        value = self.value(key)
        found = cells.decimal(value)
        if found is None:
            self.report(key, value, "a number")
        return found

    def place(self, key: str) -> str:
        """Return the place of a cell for messages."""
        column = self.table.columns[key]
        name = escaped(self.table.titles[column])
        cell = f"{letters(column)}{self.number}"
        return f"{self.table.sheet.title}, row {self.number}, column {name} ({cell})"

    def report(self, key: str, value: object, kind: str) -> None:
        """Record that the ``value`` of a cell is not of a ``kind``, unless it stands for none."""
        written = cells.text(value)
        if written.casefold() not in _NOTHING:
            sentence = f"{written[:40]!r} is not {kind}; fix the cell, or clear it"
            self.table.mistakes.append(f"{self.place(key)}: {sentence}")


def _filled(value: object) -> bool:
    return bool(value.strip()) if isinstance(value, str) else value is not None


def table_of(sheet: Sheet, columns: Columns) -> Table:
    """Return ``sheet`` with its header. Raises ``InvalidInput`` where required columns are missing.

    The header is the first row with most of the known names.
    """
    best, units, header_row = _header(sheet, columns)
    missing = [name for key, name in columns.required.items() if key not in best]
    if missing:
        raise InvalidInput(_without(sheet, header_row, missing, found_any=bool(best)))
    return Table(sheet, header_row, best, units)


def tells(sheet: Sheet, columns: Columns) -> bool:
    """Return whether ``sheet`` has the columns that no other kind of sheet has."""
    return bool(columns.telling) and set(columns.telling) <= _header(sheet, columns)[0].keys()


def _header(sheet: Sheet, columns: Columns) -> tuple[dict[str, int], dict[str, float], int]:
    """Return the indices of known columns and their units, with the row that has most of them."""
    best, units, header_row = dict[str, int](), dict[str, float](), 1
    for number, values in enumerate(sheet.rows[:_HEADER_ROWS], start=1):
        found, found_units = _found(values, columns)
        if len(found) > len(best):
            best, units, header_row = found, found_units, number
    return best, units, header_row


def _found(header: Sequence[object], columns: Columns) -> tuple[dict[str, int], dict[str, float]]:
    """Return the indices of known columns, and the units of those that have another one.

    Of several with one name, the first counts.
    """
    indices: dict[str, int] = {}
    sized: dict[str, tuple[int, float]] = {}
    for index, value in enumerate(header):
        name = plain(value) if isinstance(value, str) else ""
        indices.setdefault(name, index)
        name = name.removeprefix(columns.prefix)
        indices.setdefault(name, index)
        if unit := _OTHER_UNIT.fullmatch(name):
            sized.setdefault(unit[1], (index, _MIB[unit[2]]))
    found, units = {}, {}
    for key, names in columns.names.items():
        if present := [name for name in names if name in indices]:
            found[key] = indices[present[0]]
        elif present := [name for name in names if name in sized]:
            found[key], units[key] = sized[present[0]]
    return found, units


def _without(sheet: Sheet, header_row: int, missing: Sequence[str], *, found_any: bool) -> str:
    noun = "column" if len(missing) == 1 else "columns"
    place = f"{sheet.title}, row {header_row}" if found_any else sheet.title
    sentence = f"{place}: missing {noun} {', '.join(missing)}"
    row = sheet.rows[header_row - 1] if sheet.rows else []
    there = [name for value in row if (name := cells.text(value)[:40])]
    close = closest(missing[0], there)
    if close:
        return f"{sentence}; did you mean {close!r}? Rename it to {missing[0]}"
    if not there:
        return f"{sentence}: the sheet is empty; export it again"
    more = ", ..." if len(there) > _MOST_NAMES else ""
    listed = ", ".join(map(repr, there[:_MOST_NAMES]))
    return (
        f"{sentence} (found {listed}{more}); export it again, or restore the header if it was "
        "changed"
    )
