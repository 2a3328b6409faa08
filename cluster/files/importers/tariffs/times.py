"""Times in tables of prices: instants, intervals, and hours of any day."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta

from cluster.files.importers.tables import cells
from cluster.files.tables import Notation
from cluster.files.traces.dates import DAY_NUMBERS, date_in, day_comes_first, is_date, plain

_CLOCK = re.compile(r"([0-9]{1,2}):([0-9]{2})(?::[0-9]{2})?", re.ASCII)
_END = re.compile(r"\s+[-–]\s+.*|(?<=:[0-9]{2})\s*[-–]\s*[0-9]{1,2}:.*")
#: Names and offsets of time zones. Times count as they are written.
_ZONE = re.compile(
    r"\s*\(?\b(?:CES?T|MES?Z|UTC|GMT|BST)\b\)?|(?<=:[0-9]{2})(?:Z|[+-][0-9]{2}:?[0-9]{2})$"
)
_NAMED_ZONE = re.compile(r"\b(?:CES?T|MES?Z|UTC|GMT|BST)\b(?:/[A-Z]+)?")
_HOUR = re.compile(r"[0-9]{1,2}", re.ASCII)
#: Midnight that spreadsheets add to a date.
_MIDNIGHT = re.compile(r"[ T]00:00(?::00)?$")
_HOURS = frozenset(
    ("hour", "hours", "hour of day", "stunde", "uhrzeit", "heure", "hora", "ora", "uur")
)
_DAY_HOURS = 24
#: Date as spreadsheets count it, and the day from which they do.
_DAY_NUMBER = re.compile(r"[0-9]{5}(?:[.,][0-9]+)?", re.ASCII)
_DAY_ZERO = datetime(1899, 12, 30, tzinfo=UTC)
_SECONDS_SINCE_1970 = 5e8


def begin_of(value: object) -> str:
    """Return the begin of the interval in a cell, without its time zone."""
    written = cells.text(value)
    if (
        _DAY_NUMBER.fullmatch(written)
        and DAY_NUMBERS[0] <= (days := cells.decimal(written) or 0) <= DAY_NUMBERS[1]
    ):
        # Spreadsheets save few digits, which miss the minute by some seconds.
        return f"{_DAY_ZERO + timedelta(minutes=round(days * _DAY_HOURS * 60)):%Y-%m-%d %H:%M}"
    return _ZONE.sub("", _END.sub("", written))


def zone_in(name: str) -> str:
    """Return the time zone in the name of a column, such as ``MTU (CET/CEST)``."""
    found = _NAMED_ZONE.search(name)
    return found[0] if found else ""


def is_time(value: object) -> bool:
    """Return whether a cell has a date, a time of the day, or seconds since 1970."""
    written = begin_of(value)
    return is_date(written) or bool(_CLOCK.fullmatch(written)) or _is_since_1970(written)


def is_day_number(value: object) -> bool:
    """Return whether a cell has a number that can be a date of a spreadsheet, or anything else."""
    return bool(_DAY_NUMBER.fullmatch(cells.text(value)))


def is_hour(name: str, value: object) -> bool:
    """Return whether a column with this ``name`` and first ``value`` has hours of the day."""
    number = _HOUR.fullmatch(begin_of(value))
    return bool(_CLOCK.fullmatch(begin_of(value))) or (name.casefold() in _HOURS and bool(number))


class Times:
    """Times of the rows of a table, from the column ``name`` and perhaps one with ``hours``.

    If they are ``daily``, they are those of any day.
    """

    def __init__(
        self, name: str, column: Sequence[object], hours: Sequence[object], notation: Notation
    ) -> None:
        begins = list(map(begin_of, column))
        self._notation = notation
        if name.casefold() in _HOURS:
            begins = _clocks(begins)
        elif hours and not any(_MIDNIGHT.sub("", each).count(":") for each in begins):
            clocks = _clocks(list(map(begin_of, hours)))
            begins = [
                f"{_MIDNIGHT.sub('', date)} {clock}".strip()
                for date, clock in zip(begins, clocks, strict=True)
            ]
        self._begins = begins
        # ENTSO-E calls its intervals market time units.
        self._day_first = True if name.casefold().startswith("mtu") else None
        self.daily = any(map(_CLOCK.fullmatch, begins)) and not any(map(is_date, begins))

    def seconds(self, row: int) -> float:
        """Return the seconds from midnight or from 1970. Raises ``ValueError`` with a reason."""
        written = self._begins[row]
        if self.daily:
            clock = _CLOCK.fullmatch(written)
            if clock is None or int(clock[1]) >= _DAY_HOURS:
                raise ValueError("is not a time of day; for example, 08:00")
            return 3600.0 * int(clock[1]) + 60.0 * int(clock[2])
        if _is_since_1970(written):
            return float(written)
        return date_in(plain(written), self._begins_with_day)

    def _begins_with_day(self) -> bool:
        if self._day_first is None:
            self._day_first = day_comes_first(self._begins, self._notation)
        return self._day_first


def _clocks(hours: Sequence[str]) -> list[str]:
    """Return hours such as ``7`` as ``07:00``. Those from 1 to 24 are the ends of intervals."""
    numbers = {int(each) for each in hours if _HOUR.fullmatch(each)}
    ended = int(_DAY_HOURS in numbers and 0 not in numbers)
    return [f"{int(each) - ended:02d}:00" if _HOUR.fullmatch(each) else each for each in hours]


def _is_since_1970(written: str) -> bool:
    return written.isdecimal() and float(written) >= _SECONDS_SINCE_1970
