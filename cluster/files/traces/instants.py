"""Instants of readings: seconds or milliseconds, or dates in one of the usual forms."""

from __future__ import annotations

import math
from collections.abc import Sequence
from pathlib import Path

from cluster.files import tables
from cluster.files.traces.dates import NO_TIME, date_in, day_comes_first, plain
from cluster.files.traces.quantities import title_of
from cluster.files.traces.zones import LocalTime, without_zone
from fusion.errors import InvalidInput

#: Larger numbers count since 1970: seconds, milliseconds, microseconds or nanoseconds.
_SINCE_1970 = {5e8: 1.0, 1e11: 1e-3, 1e14: 1e-6, 1e17: 1e-9}

#: Seconds of units in the names of columns.
_UNITS_S = {
    **dict.fromkeys(("", "s", "sec", "secs", "second", "seconds"), 1.0),
    **dict.fromkeys(("ns", "nanoseconds"), 1e-9),
    **dict.fromkeys(("us", "µs", "μs", "microseconds"), 1e-6),
    **dict.fromkeys(("ms", "msec", "millis", "millisecond", "milliseconds"), 1e-3),
    **dict.fromkeys(("min", "mins", "minute", "minutes"), 60.0),
    **dict.fromkeys(("h", "hr", "hrs", "hour", "hours"), 3600.0),
    **dict.fromkeys(("d", "day", "days"), 86400.0),
}


def is_unit_of_time(written: str) -> bool:
    """Return whether a cell names a unit of times, such as ``min``."""
    return bool(written) and written.casefold() in _UNITS_S


def scale_of(first: float, column: str) -> float:
    """Return the seconds of one unit of a column of times, by its name and its ``first`` number.

    Numbers since 1970 are recognised by their size, because some headers name the wrong unit.
    Raises ``ValueError`` with the rest of a sentence.
    """
    unit = title_of(column.casefold()).unit
    unit_s = _UNITS_S.get(unit)
    since_1970 = [scale for least, scale in _SINCE_1970.items() if first >= least]
    # Milliseconds and less can reach that size in days from 0.
    if since_1970 and not (unit_s and unit_s < _UNITS_S["ms"]):
        return since_1970[-1]
    if unit_s is None:
        raise ValueError(f"has an unknown unit, {unit!r}; use seconds")
    return unit_s


def seconds(number: float, scale: float) -> float:
    """Return the instant of ``number``, to a microsecond."""
    return round(number * scale, 6)


class Instants:
    """Reader of the times in one column of a table. Another column may have the ``clock`` that
    belongs to its dates.

    Times are local ones, in the zone of the first one if they have any. There is a ``notation``
    where the user has options for it.
    """

    def __init__(
        self,
        path: Path,
        source: str,
        header: tables.Header,
        column: int,
        clock: int | None = None,
        *,
        notation: tables.Notation | None = None,
    ) -> None:
        self._path, self._source, self._header, self._column = path, source, header, column
        self._clock = clock
        self._notation = notation
        self._local = LocalTime()
        self._scale: float | None = None  # that of the first number
        self._day_first: bool | None = None  # in dates with slashes; None: not known yet
        self._written, self._at_s = "", 0.0  # the last one: rows often share their instant
        self._dated = False

    def of(self, row: Sequence[str], line: int) -> float:
        """Return the instant of ``row``. Raises ``InvalidInput`` with its place."""
        written = self._time_in(row)
        if written != self._written or not written:
            try:
                self._at_s = self._instant(plain(written))
            except ValueError as error:
                place = tables.place_of(self._source, line, self._header, self._column)
                raise InvalidInput(f"{place}: {written.strip()[:40]!r} {error}") from None
            self._written = written
        return self._at_s

    @property
    def remedy(self) -> str:
        """Correction of a table whose time runs backwards."""
        if self._dated:
            return "sort the rows by time; if the clocks were set back, use UTC"
        return "sort the rows by time"

    def _instant(self, text: str) -> float:
        """Return the instant in ``text``. Raises ``ValueError`` with the rest of a sentence."""
        try:
            number = float(text)
        except ValueError:
            self._dated = True
        else:
            if not math.isfinite(number):
                raise ValueError(NO_TIME)
            if self._scale is None:
                self._scale = scale_of(number, self._header.names[self._column])
            return seconds(number, self._scale)
        text, zone = without_zone(text)
        return date_in(text, self._begins_with_day) + self._local.shift_s(zone)

    def _begins_with_day(self) -> bool:
        if self._day_first is None:
            rows = (row for _, row in tables.rows(self._path, self._source, self._header))
            self._day_first = day_comes_first(map(self._time_in, rows), self._notation)
        return self._day_first

    def _time_in(self, row: Sequence[str]) -> str:
        written = row[self._column] if self._column < len(row) else ""
        if self._clock is not None and ":" not in written and self._clock < len(row):
            return f"{written} {row[self._clock]}"
        return written
