"""Failure detection by the VRM, from management heartbeats and storage heartbeats.

A detector records management heartbeats, one row per host, and returns the hosts that have been
silent for too long. ``verdicts`` combines that with the heartbeats that storage arrays have
received. Both are functions of the recorded heartbeats, over all hosts at once.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import IntEnum
from typing import Protocol

import numpy as np

from fusion.arrays import Bools, Codes, Floats, Ints, grown
from fusion.policy.normal_tail import phi_of, quantile_of
from fusion.spec import DetectorKind, DetectorSpec


class Detector(Protocol):
    """Detector of silent hosts, one row each; instants are seconds of one clock.

    A row is never suspected before its first ``watch``.
    """

    def watch(self, rows: int | Ints, now_s: float) -> None:
        """Expect heartbeats of ``rows`` from now on, as after a registration."""
        ...

    def record_heartbeat(self, rows: int | Ints, now_s: float) -> None:
        """Record a report of ``rows``, each of them once."""
        ...

    def suspicion(self, now_s: float) -> Bools:
        """Return for every row whether it has been silent for too long."""
        ...

    def silences_s(self, now_s: float) -> Floats:
        """Return the time since the last heartbeat of every row; negative if it is not watched."""
        ...

    def move_heartbeats(self, moved: Callable[[Floats], Floats]) -> None:
        """Let heartbeats have arrived in time, from the last ones up to the ``moved`` instants."""
        ...

    def grow(self, rows: int) -> None:
        """Have this number of rows; the new ones are not watched."""
        ...

    def limit_s(self, row: int) -> float:
        """Return the silence after which ``row`` is suspected."""
        ...

    def why(self, row: int, now_s: float) -> str:
        """Return the silence of ``row``, and the limit that applies to it."""
        ...


def detector_of(spec: DetectorSpec, rows: int, *, interval_s: float, misses: int) -> Detector:
    """Return the detector of ``spec`` for ``rows`` hosts with a heartbeat per ``interval_s``."""
    match spec.kind:
        case DetectorKind.FIXED:
            return FixedCount(rows, interval_s=interval_s, misses=misses)
        case DetectorKind.PHI:
            return PhiAccrual(rows, interval_s=interval_s, threshold=spec.phi)


class FixedCount:
    """Suspects hosts that have been silent for longer than ``misses`` intervals."""

    def __init__(self, rows: int, *, interval_s: float, misses: int) -> None:
        self._interval_s = interval_s
        self._misses = misses
        self._limit_s = misses * interval_s
        self._last_s: Floats = np.full(rows, np.inf)  # in the future: not watched

    def watch(self, rows: int | Ints, now_s: float) -> None:
        self._last_s[rows] = now_s

    def record_heartbeat(self, rows: int | Ints, now_s: float) -> None:
        self._last_s[rows] = now_s

    def silences_s(self, now_s: float) -> Floats:
        return now_s - self._last_s

    def move_heartbeats(self, moved: Callable[[Floats], Floats]) -> None:
        self._last_s = moved(self._last_s)

    def grow(self, rows: int) -> None:
        self._last_s = grown(self._last_s, rows, np.inf)

    def suspicion(self, now_s: float) -> Bools:
        silent: Bools = now_s - self._last_s > self._limit_s
        return silent

    def limit_s(self, row: int) -> float:
        return self._limit_s

    def why(self, row: int, now_s: float) -> str:
        return (
            f"hasn't responded for {now_s - float(self._last_s[row]):.1f} s, longer than "
            f"{self._misses} heartbeats of {self._interval_s:g} s"
        )


#: Number of gaps between heartbeats that are stored per host, and the least number for an estimate:
#: missing ones count as configured.
WINDOW = 100
ENOUGH = 10

#: Least standard deviation, in intervals. At a threshold of 8, a host that was always in time is
#: suspected after 3.2 intervals of silence, so two heartbeats in a row may be lost.
LEAST_DEVIATION = 0.4


class PhiAccrual:
    """Suspects hosts whose silence is too unlikely: phi = -log10 P(a gap is longer) above
    ``threshold``.

    This is the accrual detector of Hayashibara, Défago, Yared and Katayama ("The φ accrual failure
    detector", SRDS 2004). Gaps are assumed to be normal, with the mean and deviation of the last
    ``WINDOW``. Phi rises with silence, so it exceeds the threshold after mean + z · deviation,
    where z is the normal quantile of the threshold. The silence is compared with that limit, so
    nothing can overflow.

    Four things differ from the paper. Before there is a history, gaps are as configured. The
    deviation is at least ``LEAST_DEVIATION``, also if all heartbeats are in time. Additional early
    reports neither shorten the expected gap nor fill the window. A gap longer than the limit counts
    as long as the limit: it was an outage, of the host or of the VRM itself, and must not make the
    detector insensitive.
    """

    def __init__(self, rows: int, *, interval_s: float, threshold: float) -> None:
        self._interval_s = interval_s
        self._threshold = threshold
        self._quantile = quantile_of(threshold)
        self._last_s: Floats = np.full(rows, np.inf)  # in the future: not watched
        self._counted_s: Floats = np.full(rows, np.inf)  # last report that counts as a heartbeat
        # Gaps less the interval, one ring buffer per row.
        self._late_s: Floats = np.zeros((rows, WINDOW))
        # Total number, not only those in the window.
        self._gaps: Ints = np.zeros(rows, dtype=np.int64)
        self._mean_s: Floats
        self._deviation_s: Floats
        self._limit_s: Floats
        self._update_limits()

    def watch(self, rows: int | Ints, now_s: float) -> None:
        # The history is kept, since the network to the host is the same.
        self._last_s[rows] = self._counted_s[rows] = now_s

    def record_heartbeat(self, rows: int | Ints, now_s: float) -> None:
        self._last_s[rows] = now_s
        gap_s = now_s - self._counted_s[rows]
        heartbeat = gap_s >= 0.5 * self._interval_s
        if isinstance(rows, np.ndarray):
            rows, gap_s = rows[heartbeat], gap_s[heartbeat]
        elif not heartbeat:
            return
        longest_s = np.maximum(self._limit_s[rows], self._interval_s)
        late_s = np.maximum(np.minimum(gap_s, longest_s) - self._interval_s, 0.0)
        self._late_s[rows, self._gaps[rows] % WINDOW] = late_s
        self._gaps[rows] += 1
        self._counted_s[rows] = now_s

    def suspicion(self, now_s: float) -> Bools:
        self._update_limits()
        silent: Bools = now_s - self._last_s > self._limit_s
        return silent

    def silences_s(self, now_s: float) -> Floats:
        return now_s - self._last_s

    def move_heartbeats(self, moved: Callable[[Floats], Floats]) -> None:
        counted_s = moved(self._counted_s)
        rows = np.flatnonzero(counted_s > self._counted_s)
        gaps = np.rint((counted_s[rows] - self._counted_s[rows]) / self._interval_s)
        # These gaps replace the oldest ones, so that old delays stop raising the limit.
        turns = (np.arange(WINDOW) - self._gaps[rows, np.newaxis]) % WINDOW
        self._late_s[rows] = np.where(turns < gaps[:, np.newaxis], 0.0, self._late_s[rows])
        self._gaps[rows] += gaps.astype(np.int64)
        self._last_s = moved(self._last_s)
        self._counted_s = counted_s

    def grow(self, rows: int) -> None:
        self._last_s = grown(self._last_s, rows, np.inf)
        self._counted_s = grown(self._counted_s, rows, np.inf)
        self._late_s, self._gaps = grown(self._late_s, rows), grown(self._gaps, rows)
        self._update_limits()

    def limit_s(self, row: int) -> float:
        return float(self._limit_s[row])

    def phi(self, row: int, now_s: float) -> float:
        """Return the suspicion level of ``row``, with the limits of the last ``suspicion``."""
        silent_s = now_s - float(self._last_s[row])
        return phi_of((silent_s - float(self._mean_s[row])) / float(self._deviation_s[row]))

    def why(self, row: int, now_s: float) -> str:
        return (
            f"hasn't responded for {now_s - float(self._last_s[row]):.1f} s (phi "
            f"{self.phi(row, now_s):.1f}, threshold {self._threshold:g})"
        )

    def _update_limits(self) -> None:
        gaps = np.clip(self._gaps, ENOUGH, WINDOW)
        late_s = self._late_s.sum(axis=1) / gaps
        variance = (self._late_s**2).sum(axis=1) / gaps - late_s**2
        least_s = LEAST_DEVIATION * self._interval_s
        self._mean_s = self._interval_s + late_s
        self._deviation_s = np.sqrt(np.maximum(variance, least_s**2))
        self._limit_s = self._mean_s + self._quantile * self._deviation_s


class HostVerdict(IntEnum):
    """Verdict of the VRM on a host; the codes of ``verdicts``."""

    ALIVE = 0
    STORAGE_LESS = 1  # it reports, but an array receives no renewals
    CUT_OFF = 2  # only arrays receive its heartbeats; it reaches others on the management plane
    ISOLATED = 3  # only arrays receive its heartbeats, and it reports to be isolated
    DEAD = 4  # neither VRM nor arrays receive heartbeats
    UNSURE = 5  # it does not report, and no array can be queried


def verdicts(
    management_silent: Bools,
    storage_age_s: Floats,
    reports_isolated: Bools,
    storage_limit_s: float,
) -> Codes:
    """Return the ``HostVerdict`` of every host ``[H]``.

    ``storage_age_s`` ``[A, H]`` or ``[H]`` has, for every array, the time since the last renewal of
    the host, or the time without any. It is infinite if unknown: the array cannot be queried, or
    has not been up for long enough. ``reports_isolated`` is the host's own judgement in its last
    renewal.

    One array with recent renewals proves that a host is alive; one without proves that it lacks
    storage.
    """
    age_s = np.atleast_2d(storage_age_s)
    asked = np.isfinite(age_s)
    late = asked & (age_s > storage_limit_s)
    answered, heard, missed = asked.any(axis=0), (asked & ~late).any(axis=0), late.any(axis=0)
    codes = np.full(answered.shape, HostVerdict.UNSURE, dtype=np.int8)
    for holds, verdict in (  # the last true condition decides
        (answered, HostVerdict.DEAD),
        (heard, HostVerdict.CUT_OFF),
        (heard & reports_isolated, HostVerdict.ISOLATED),
        (~management_silent, HostVerdict.STORAGE_LESS),
        (~management_silent & ~missed, HostVerdict.ALIVE),
    ):
        codes[holds] = verdict
    return codes
