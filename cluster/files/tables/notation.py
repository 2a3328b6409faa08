"""Notation of a table, as far as the user has named it."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.errors import InvalidInput

_MARKS = {"point": ".", ".": ".", "comma": ",", ",": ","}
_DAY_FIRST = {"day-first": True, "dmy": True, "month-first": False, "mdy": False}

#: Remedies for cells that the options decide.
NAME_THE_MARK = "add --decimal-mark point, or --decimal-mark comma"
NAME_THE_ORDER = "add --date-order day-first, or --date-order month-first"


@dataclass(frozen=True, slots=True)
class Notation:
    """Encoding, decimal mark, and order of dates with slashes; None where none was named.

    Mark and order decide only what the cells of a table leave open, so that tables of several
    countries can be read together.
    """

    encoding: str | None = None
    decimal_mark: str | None = None
    day_first: bool | None = None

    @staticmethod
    def named(encoding: str | None, decimal_mark: str | None, date_order: str | None) -> Notation:
        """Return the notation that options name. Raises ``InvalidInput``."""
        mark, order = ((each or "").strip().casefold() for each in (decimal_mark, date_order))
        if decimal_mark is not None and mark not in _MARKS:
            raise InvalidInput(f"--decimal-mark: {mark[:40]!r} is not valid; use point or comma")
        if date_order is not None and order not in _DAY_FIRST:
            raise InvalidInput(
                f"--date-order: {order[:40]!r} is not valid; use day-first or month-first"
            )
        return Notation(encoding, _MARKS.get(mark), _DAY_FIRST.get(order))


#: Notation of tables about which the user has said nothing.
UNNAMED = Notation()
