"""Records of the VRM that a run counts as it goes, since the VRM keeps only the latest ones."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Protocol


class _Numbered(Protocol):
    @property
    def number(self) -> int: ...


class NewRecords:
    """Filter that lets each record pass once."""

    def __init__(self) -> None:
        self._known: set[int] = set()

    def among[Record: _Numbered](self, records: Iterable[Record]) -> list[Record]:
        """Return the ``records`` that the last call did not have."""
        by_number = {record.number: record for record in records}
        known, self._known = self._known, set(by_number)
        return [record for number, record in by_number.items() if number not in known]
