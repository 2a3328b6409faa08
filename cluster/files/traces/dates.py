"""Dates and times in the forms in which programs, spreadsheets and people write them."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from datetime import UTC, datetime

from cluster.files.tables import NAME_THE_ORDER, Notation
from cluster.files.traces.zones import without_zone

_CLOCK = r"(?:,?[ T]+([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})(?:[.,][0-9]+)?)?(?: ?([AP])\.?M\.?)?)?"
_YEAR = r"([0-9]{4}|[0-9]{2})"
_WITH_DOTS = re.compile(r"([0-9]{1,2})\.([0-9]{1,2})\." + _YEAR + _CLOCK, re.ASCII)
#: Also with dashes, unless the year is short: then it could be the first part.
_WITH_SLASHES = re.compile(
    r"([0-9]{1,2})[/-]([0-9]{1,2})(?:/|-(?=[0-9]{4}))" + _YEAR + _CLOCK, re.ASCII
)
_YEAR_FIRST = re.compile(r"([0-9]{4})/([0-9]{1,2})/([0-9]{1,2})" + _CLOCK, re.ASCII)
_DAY_NAMED = re.compile(r"([0-9]{1,2})[ -]([A-Z]{3,9})[ -]" + _YEAR + _CLOCK, re.ASCII)
_MONTH_NAMED = re.compile(r"([A-Z]{3,9}) ([0-9]{1,2}),? ([0-9]{4})" + _CLOCK, re.ASCII)
_FORMS = _WITH_DOTS, _WITH_SLASHES, _YEAR_FIRST, _DAY_NAMED, _MONTH_NAMED
#: Clock before its date, as in ``12:30 AM 29 November 2026``.
_CLOCK_FIRST = re.compile(
    r"([0-9]{1,2}:[0-9]{2}(?::[0-9]{2})?(?: ?[AP]M)?),? (.*[0-9]{4})", re.ASCII
)
_ISO = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}([ T].*)?", re.ASCII)
_MONTHS = 12
_NAMES = (
    *("JANUARY", "FEBRUARY", "MARCH", "APRIL", "MAY", "JUNE", "JULY", "AUGUST"),
    *("SEPTEMBER", "OCTOBER", "NOVEMBER", "DECEMBER"),
)

#: Numbers of the days from 2000 to 2099 in spreadsheets.
DAY_NUMBERS = 36526, 73050

_HALF_DAY = 12
_CENTURY = 2000  # of years with two digits

_FORM = "use dates like 2024-12-31 23:55"
NO_TIME = f"is not a time; use seconds, or {_FORM[4:]}"


def is_date(written: str) -> bool:
    """Return whether a cell has a date in one of the forms that ``date_in`` reads."""
    text = _date_first(without_zone(plain(written))[0])
    return any(form.fullmatch(text) for form in (*_FORMS, _ISO))


def date_in(text: str, begins_with_day: Callable[[], bool]) -> float:
    """Return the seconds from 1970 to the date in ``text``, which ``plain`` has returned.

    ``begins_with_day`` is called where the order of day and month is not clear. Raises
    ``ValueError`` with the rest of a sentence.
    """
    text = _date_first(text)
    if slashes := _WITH_SLASHES.fullmatch(text):
        first, second, year, *clock = slashes.groups()
        day, month = (first, second) if begins_with_day() else (second, first)
        return _date(year, month, day, *clock)
    if dots := _WITH_DOTS.fullmatch(text):
        day, month, year, *clock = dots.groups()
        return _date(year, month, day, *clock)
    if year_first := _YEAR_FIRST.fullmatch(text):
        return _date(*year_first.groups())
    if named := _DAY_NAMED.fullmatch(text):
        day, month, year, *clock = named.groups()
        return _date(year, _month(month), day, *clock)
    if named := _MONTH_NAMED.fullmatch(text):
        month, day, year, *clock = named.groups()
        return _date(year, _month(month), day, *clock)
    try:
        date = datetime.fromisoformat(text)
    except ValueError:
        raise ValueError(NO_TIME) from None
    return (date if date.tzinfo else date.replace(tzinfo=UTC)).timestamp()


def day_comes_first(cells: Iterable[str], notation: Notation | None = None) -> bool:
    """Return whether dates with slashes begin with the day, by one of ``cells`` that shows it, or
    else by the ``notation``, for which the user has options.

    Else, the part that changes is the day, unless the dates can be the first days of months. Raises
    ``ValueError``.
    """
    dates: set[tuple[int, int]] = set()
    clocks = set()
    for written in cells:
        found = _WITH_SLASHES.fullmatch(_date_first(without_zone(plain(written))[0]))
        if found is None:
            continue
        first, second = int(found[1]), int(found[2])
        if max(first, second) > _MONTHS:
            return first > _MONTHS
        dates.add((first, second))
        clocks.add(found.groups()[3:])
    if notation is not None and notation.day_first is not None:
        return notation.day_first
    if all(first == second for first, second in dates):
        return True
    firsts, seconds = ({date[part] for date in dates} for part in (0, 1))
    may_be_monthly = notation is not None and len(clocks) == 1 and {1} in (firsts, seconds)
    if len(dates) > 1 and 1 in (len(firsts), len(seconds)) and not may_be_monthly:
        return len(firsts) > 1
    remedy = _FORM if notation is None else NAME_THE_ORDER
    raise ValueError(f"could start with the day or the month; {remedy}")


def plain(written: str) -> str:
    """Return a time with single blanks; Windows writes a special one before PM."""
    return " ".join(written.upper().split())


def _date_first(text: str) -> str:
    """Return ``text`` with its clock after the date."""
    found = _CLOCK_FIRST.fullmatch(text)
    return f"{found[2]} {found[1]}" if found else text


def _month(name: str) -> str:
    """Return the number of an English month, also of its first letters; 0 if there is none."""
    return str(next((at for at, each in enumerate(_NAMES, 1) if each.startswith(name)), 0))


def _date(year: str, month: str, day: str, *clock: str | None) -> float:
    hour, minute, second = (int(each or 0) for each in clock[:3])
    half = clock[3]
    if half and not 1 <= hour <= _HALF_DAY:
        raise ValueError(f"is not a valid 12-hour time; {_FORM}")
    if half:
        hour = hour % _HALF_DAY + (_HALF_DAY if half == "P" else 0)
    try:
        date = datetime(
            int(year) + _CENTURY * (len(year) == 2),
            int(month),
            int(day),
            hour,
            minute,
            second,
            tzinfo=UTC,
        )
        return date.timestamp()
    except ValueError:
        raise ValueError(f"is not a date; {_FORM}") from None
