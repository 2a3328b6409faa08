"""Relation of emulated instants to the calendar, for logs and for Prometheus' samples.

Pauses, changes of the speed and the sleep of a laptop bend that relation. The time keeper writes a
mark at each bend, and readers interpolate between the marks.
"""

from __future__ import annotations

import math
import struct
from bisect import bisect_left
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from cluster.live.timing.page import TimePage

#: Wall time by which an interpolated instant can be wrong.
TOLERANCE_S = 0.25

#: With more marks, every second one of the older half is dropped.
MOST_MARKS = 16_384

_MARK = struct.Struct("<2d")

#: A Unix time with its emulated instant.
Mark = tuple[float, float]


class MarkWriter:
    """Writes as few marks as keep all samples within the tolerance (swinging door)."""

    def __init__(self, file: Path, unix_s: float, now_s: float) -> None:
        self._file = file
        self._mark = self._last = (unix_s, now_s)
        self._slopes = (-math.inf, math.inf)  # of the lines from the mark that fit all samples
        self._mark_last()

    def add(self, unix_s: float, now_s: float, speed: float) -> None:
        if unix_s <= max(self._last[0], self._mark[0]):
            return  # the calendar was set back
        if not self._slopes[0] <= self._slope(unix_s, now_s) <= self._slopes[1]:
            self._mark_last()
        self._slopes = (
            max(self._slopes[0], self._slope(unix_s, now_s - TOLERANCE_S * speed)),
            min(self._slopes[1], self._slope(unix_s, now_s + TOLERANCE_S * speed)),
        )
        self._last = (unix_s, now_s)

    def _slope(self, unix_s: float, now_s: float) -> float:
        return (now_s - self._mark[1]) / (unix_s - self._mark[0])

    def _mark_last(self) -> None:
        self._mark, self._slopes = self._last, (-math.inf, math.inf)
        # The file is changed in place, since two sites have hard links to it.
        with suppress(OSError), self._file.open("r+b") as opened:
            count = opened.seek(0, 2) // _MARK.size
            kept = [self._mark]
            if count >= MOST_MARKS:
                marks = _read_marks(self._file)
                count, kept = 0, [*marks[: count // 2 : 2], *marks[count // 2 :], self._mark]
            opened.seek(count * _MARK.size)
            opened.write(b"".join(_MARK.pack(*mark) for mark in kept))
            opened.truncate()


def _read_marks(file: Path) -> list[Mark]:
    content = file.read_bytes()
    return list(_MARK.iter_unpack(content[: len(content) // _MARK.size * _MARK.size]))


class Calendar:
    """Converts between Unix times and instants of a run. Beyond ``marks``, it runs at ``speed``."""

    def __init__(self, marks: Sequence[Mark], speed: float) -> None:
        self._unix_s, self._instants_s = zip(*marks, strict=True)
        self.speed = speed

    @staticmethod
    def of(page: TimePage) -> Calendar:
        """Return the calendar of a run up to the last turn of its time keeper."""
        report = page.report
        marks = [*_read_marks(page.marks_file), (report.unix_s, report.now_s)]
        return Calendar([(unix_s, at_s - page.origin_s) for unix_s, at_s in marks], page.speed)

    def instant_s(self, unix_s: float) -> float:
        return _interpolate(unix_s, self._unix_s, self._instants_s, self.speed)

    def unix_s(self, instant_s: float) -> float:
        """Return when the run first reached ``instant_s``."""
        return _interpolate(instant_s, self._instants_s, self._unix_s, 1 / self.speed)


def _interpolate(x: float, xs: Sequence[float], ys: Sequence[float], slope: float) -> float:
    after = bisect_left(xs, x)
    if 0 < after < len(xs):
        slope = (ys[after] - ys[after - 1]) / (xs[after] - xs[after - 1])
    known = min(after, len(xs) - 1)
    return ys[known] + (x - xs[known]) * slope


def calendar_of(run: Path, launched_at: float, speed: float) -> Calendar:
    """Return the calendar of the run in a folder. One without a keeper ran at a constant speed."""
    try:
        return Calendar.of(TimePage(run))
    except OSError, ValueError:
        return Calendar([(launched_at, 0.0)], speed)
