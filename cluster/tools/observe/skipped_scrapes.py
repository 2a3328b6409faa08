"""Scrapes in skipped time, filled in from real ones before it, within it and after it.

States stay as they are in quiet time, and counters and ages grow evenly. Only loads and their
alarms can be read in the middle of a skip.
"""

from __future__ import annotations

from enum import IntEnum
from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints

#: Endings of the names of series that may grow with time.
_GROWING = ("_total", "_count", "_sum", "_bucket", "_seconds", "_ratio", "_bytes")

#: Beginnings of the names of an agent's counters of messages, which a skip adds all at once.
_OF_MESSAGES = ("fusion_agent_", "fusion_port_")

#: Beginnings of the names of the VRM's series that load alarms change.
_OF_ALARMS = ("fusion_vrm_alarm", "fusion_vrm_events_")


class Course(IntEnum):
    """Course of a series in skipped time."""

    CONSTANT = 0
    EVEN = 1  # from its value before to its value after
    SAMPLED = 2  # it follows the loads of a host
    STEPPED = 3  # it has the value of the next real scrape, as without the skip


def course_of(name: str, role: str) -> Course:
    """Return the course of the series ``name`` of a target with ``role``."""
    if name.startswith(_OF_ALARMS):
        return Course.STEPPED
    has_loads = name.endswith(("_total", "_mhz", "_watts", "_ratio", "_iops", "_cores"))
    if role == "agent" and has_loads and not name.startswith(_OF_MESSAGES):
        return Course.SAMPLED
    return Course.EVEN if name.endswith(_GROWING) else Course.CONSTANT


class Scrape(NamedTuple):
    """Values of the series with the numbers ``rows`` at one instant."""

    at_s: float
    rows: Ints
    values: Floats


class SkippedScrapes:
    """One skip, or several in quick succession. It began with the scrape ``before``."""

    def __init__(self, before: Scrape) -> None:
        self._before = before
        #: Instant at which the last skip ends.
        self.until_s = before.at_s
        #: Scrapes at the samples of loads, before that end.
        self.within: list[Scrape] = []

    def fill(self, instants_s: list[float], after: Scrape, courses: Ints) -> list[Scrape]:
        """Return a scrape for each of ``instants_s``. ``courses`` has that of each series."""
        before = self._before
        rows = before.rows[courses[before.rows] != Course.STEPPED]
        known = (before, *self.within, after)
        known_s = np.array([scrape.at_s for scrape in known])
        table = np.array([_values_of(rows, scrape, len(courses)) for scrape in known])
        first = table[0]
        table = np.where(np.isnan(table), first, table)
        # A host whose loads are constant takes no samples.
        is_sampled = (courses[rows] == Course.SAMPLED) & (table[1:-1] != first).any(axis=0)
        last = np.where(courses[rows] == Course.CONSTANT, first, table[-1])
        found = []
        for at_s in instants_s:
            evenly = _between(at_s, known_s[[0, -1]], first, last)
            later = int(np.clip(np.searchsorted(known_s, at_s), 1, len(known) - 1))
            around = slice(later - 1, later + 1)
            sampled = _between(at_s, known_s[around], *table[around])
            _, held_rows, held = known[later]
            is_stepped = courses[held_rows] == Course.STEPPED
            values = np.append(np.where(is_sampled, sampled, evenly), held[is_stepped])
            found.append(Scrape(at_s, np.append(rows, held_rows[is_stepped]), values))
        return found


def _values_of(rows: Ints, scrape: Scrape, series: int) -> Floats:
    """Return the values of ``rows`` in ``scrape``; not a number where it lacks one."""
    values: Floats = np.full(series, np.nan)
    values[scrape.rows] = scrape.values
    return values[rows]


def _between(at_s: float, ends_s: Floats, first: Floats, last: Floats) -> Floats:
    share = (at_s - ends_s[0]) / max(ends_s[1] - ends_s[0], 1e-9)
    changes = first != last  # an infinite value has no difference from itself
    values = first.copy()
    values[changes] += share * (last[changes] - first[changes])
    return values
