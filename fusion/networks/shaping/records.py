"""Records by number, with their fields as columns."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Ints, grown

FIRST_ROOM = 64


class Records:
    """Records in rows, which they keep as long as they exist. Rows of removed ones are used again.

    ``columns[name]`` has one field of all rows, used or not.
    """

    def __init__(self, **kinds: type) -> None:
        self.columns: dict[str, NDArray[Any]] = {
            name: np.zeros(0, kind) for name, kind in kinds.items()
        }
        self._row_of: dict[int, int] = {}
        self._free: list[int] = []
        self._room = 0
        self._columns_now: tuple[Ints, Ints] | None = None  # numbers and rows

    def __len__(self) -> int:
        """Return the number of rows, used or not."""
        return self._room

    def __bool__(self) -> bool:
        """Return whether there are any records."""
        return bool(self._row_of)

    def __contains__(self, number: int) -> bool:
        return number in self._row_of

    @property
    def numbers(self) -> Ints:
        """Numbers of all records, in the order of their addition."""
        return self._columns()[0]

    @property
    def listed(self) -> list[int]:
        """Numbers of all records as a list, in the order of their addition."""
        return list(self._row_of)

    @property
    def rows(self) -> Ints:
        """Rows of all records, in the order of their addition."""
        return self._columns()[1]

    def _columns(self) -> tuple[Ints, Ints]:
        if self._columns_now is None:
            count = len(self._row_of)
            numbers = np.fromiter(self._row_of.keys(), np.int64, count)
            self._columns_now = numbers, np.fromiter(self._row_of.values(), np.int64, count)
        return self._columns_now

    def row(self, number: int) -> int:
        """Return the row of a record. Raises ``KeyError``."""
        return self._row_of[number]

    def add(self, number: int) -> int:
        """Add a record and return its row. The caller sets its fields."""
        if number in self._row_of:
            raise ValueError(f"record {number} already exists")
        if not self._free:
            used, self._room = self._room, max(2 * self._room, FIRST_ROOM)
            self._free.extend(range(self._room - 1, used - 1, -1))
            self.columns = {name: grown(each, self._room) for name, each in self.columns.items()}
        row = self._row_of[number] = self._free.pop()
        self._columns_now = None
        return row

    def rows_of(self, numbers: Iterable[int], unknown: int = 0) -> Ints:
        """Return the rows of records, and ``unknown`` for numbers without one."""
        row_of = self._row_of
        return np.array([row_of.get(number, unknown) for number in numbers], dtype=np.int64)

    def set(self, row: int, **values: Any) -> None:
        """Set fields of a row."""
        for name, value in values.items():
            self.columns[name][row] = value

    def remove(self, number: int) -> None:
        """Remove a record. Raises ``KeyError``."""
        self._free.append(self._row_of.pop(number))
        self._columns_now = None
