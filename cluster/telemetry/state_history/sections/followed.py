"""Numbered records that change until they end."""

from __future__ import annotations

from typing import Any


class Followed:
    """Records that were read. ``after`` is the number from which on they are to be read again."""

    def __init__(self) -> None:
        self._open: set[int] = set()
        self._last = 0
        self._rows: dict[int, dict[str, Any]] = {}  # that will be read again

    @property
    def under_way(self) -> bool:
        """Return whether a record can change."""
        return bool(self._open)

    @property
    def after(self) -> int:
        return min(self._open, default=self._last + 1) - 1

    def row(self, number: int) -> dict[str, Any]:
        """Return the last row of a record that has not ended, empty if there is none."""
        return self._rows.get(number, {})

    def changed(self, rows: dict[int, dict[str, Any]]) -> dict[str, Any]:
        """Return the ``rows`` that are not as they were."""
        for number, row in rows.items():
            self._last = max(self._last, number)
            (self._open.add if row["ended"] is None else self._open.discard)(number)
        found = {str(number): row for number, row in rows.items() if self._rows.get(number) != row}
        kept = self._rows | rows
        self._rows = {number: row for number, row in kept.items() if number > self.after}
        return found
