"""States that follow one another, as rows of a table: each has its beginning and its end."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any

from cluster.telemetry.state_history.sections.section import Patch


class StateTimeline:
    """A table with one row for each state of each object.

    Rows have ``began``, and ``ended`` once another state follows. So a reader that keeps the last
    hour can drop the rows that ended before it, and still has older states that last.
    """

    def __init__(self, table: str, digits: int = 1) -> None:
        self._table = table
        self._digits = digits
        self._rows: dict[Hashable, tuple[str, float, dict[str, Any]]] = {}
        self._number = 0

    def state(self, of: Hashable) -> dict[str, Any] | None:
        """Return the present state of an object."""
        return self._rows[of][2] if of in self._rows else None

    def put(self, of: Hashable, state: dict[str, Any], now_s: float, patch: Patch) -> None:
        """Add ``state`` of an object unless it is the present one."""
        if self.state(of) == state:
            return
        self.end(of, now_s, patch)
        self._number += 1
        self._rows[of] = str(self._number), round(now_s, self._digits), state
        self._write(*self._rows[of], None, patch)

    def end(self, of: Hashable, now_s: float, patch: Patch) -> None:
        """End the present state of an object, if there is one."""
        if of not in self._rows:
            return
        self._write(*self._rows.pop(of), round(now_s, self._digits), patch)

    def _write(
        self, key: str, began_s: float, state: dict[str, Any], ended_s: float | None, patch: Patch
    ) -> None:
        row = {"began": began_s, "ended": ended_s, **state}
        patch.tables.setdefault(self._table, {})[key] = row
