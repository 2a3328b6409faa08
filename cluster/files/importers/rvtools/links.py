"""Links between the sheets of an export, by the columns that both have."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.importers.tables.table import Row, Table


class Links[T]:
    """Entries of one sheet, found by rows of another.

    Users delete columns, and merge exports of several vCenters in which names repeat. So the key
    consists of those ``keys`` that both sheets have. Letter case counts only where entries differ
    in nothing else, such as VMs of two folders.
    """

    def __init__(self, target: Table, source: Table, keys: Sequence[str]) -> None:
        self.keys = tuple(key for key in keys if key in target.columns and key in source.columns)
        self._exact: dict[tuple[str, ...], T] = {}
        self._folded: dict[tuple[str, ...], T] = {}

    def add(self, row: Row, entry: T) -> T:
        """Add ``entry`` for a row of the target, and return the first entry with its key."""
        key = self._key(row)
        entry = self._exact.setdefault(key, entry)
        self._folded.setdefault(_folded(key), entry)
        return entry

    def find(self, row: Row) -> T | None:
        """Return the entry for a row of the source."""
        if not self.keys:
            return None
        key = self._key(row)
        return self._exact.get(key, self._folded.get(_folded(key)))

    def _key(self, row: Row) -> tuple[str, ...]:
        return tuple(row.text(key) for key in self.keys)


def _folded(key: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(part.casefold() for part in key)
