"""Time zones at the end of written times: ``+01:00``, ``UTC``, ``CET``."""

from __future__ import annotations

import re

_HOUR_S = 3600.0

#: Clock, and the zone after it. Letters such as ``AM`` belong to the clock.
_ZONED = re.compile(
    r"(.*[0-9]:[0-9]{2}(?:[.,][0-9]+)?(?: ?[AP]\.?M\.?)?) ?"
    r"(Z|(?:UTC|GMT)?[+-][0-9]{1,2}(?::?[0-9]{2})?|[A-Z]{3,5})",
    re.ASCII,
)
_OFFSET = re.compile(r"(?:UTC|GMT)?([+-])([0-9]{1,2}):?([0-9]{2})?", re.ASCII)

#: Hours ahead of UTC, of zones that clocks change between in one table.
_HOURS = {
    **dict.fromkeys(("Z", "UTC", "GMT", "WET"), 0),
    **dict.fromkeys(("CET", "MEZ", "BST", "WEST"), 1),
    **dict.fromkeys(("CEST", "MESZ", "EET"), 2),
    **{"EEST": 3, "EST": -5, "EDT": -4, "CST": -6, "CDT": -5},
    **{"MST": -7, "MDT": -6, "PST": -8, "PDT": -7},
}


def without_zone(text: str) -> tuple[str, str]:
    """Return a time in capital letters without its zone, and the zone; empty if it has none."""
    found = _ZONED.fullmatch(text)
    return (found[1], found[2]) if found else (text, "")


class LocalTime:
    """Clock that shows the times of a table in the zone of its first one.

    So they agree with tables that have no zone, and increase where clocks were set back.
    """

    def __init__(self) -> None:
        self._first = ""

    def shift_s(self, zone: str) -> float:
        """Return what to add to a time in ``zone``. Raises ``ValueError`` with the rest of a
        sentence.
        """
        self._first = self._first or zone
        if zone in ("", self._first):
            return 0.0
        return _ahead_s(self._first) - _ahead_s(zone)


def _ahead_s(zone: str) -> float:
    """Return the seconds that ``zone`` is ahead of UTC."""
    if zone in _HOURS:
        return _HOURS[zone] * _HOUR_S
    found = _OFFSET.fullmatch(zone)
    if found is None:
        raise ValueError(f"has an unknown time zone, {zone}; use UTC")
    return float(f"{found[1]}1") * (int(found[2]) * _HOUR_S + int(found[3] or 0) * 60)
