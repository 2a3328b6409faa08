"""Durations in rules, derived from the heartbeat interval and the speed of a datacenter."""

from __future__ import annotations

import math
from dataclasses import dataclass

from cluster.telemetry.metrics.discovery import SCRAPE_S
from fusion.spec import Datacenter

#: Wall time for which a condition must last at any speed.
LEAST_WALL_S = SCRAPE_S

#: Minimum window of a rate or an average: twelve scrapes of the Prometheus of a launch.
_WINDOW_S = 12 * SCRAPE_S

#: Minimum number of scrapes per window: one may fail, and two are left to compare.
_SCRAPES_PER_WINDOW = 4

#: Windows that a long window covers.
_WINDOWS_PER_LONG_WINDOW = 5

#: Added to each window, whose start would otherwise fall on a sample of a replay. Prometheus 2
#: includes such a sample, and Prometheus 3 doesn't.
PAST_EDGE = "1ms"

#: Heartbeats for which an alert of a single event fires.
_NEWS_BEATS = 60

#: Mean age of the last heartbeat, in intervals, from which a host counts as late. It is half an
#: interval where all heartbeats are on time.
_LATE_BEATS = 1.5

#: Units of Grafana's steps: years, days, hours, minutes and seconds.
_STEP_UNITS_S = (365 * 86400, 86400, 3600, 60, 1)

#: Plans of balancing that an operator may miss.
_MISSED_PLANS = 3


@dataclass(frozen=True, slots=True)
class RuleTimes:
    """Times as rules have them: emulated seconds, but for a number of heartbeats, the speed of the
    file, and the two windows, which are Prometheus durations. The Helm chart computes the same.
    """

    heartbeat: str
    misses: str
    late: str
    news: str
    speed: str
    window: str
    long_window: str
    settled: str
    ignored: str


@dataclass(frozen=True, slots=True)
class Timing:
    """Durations for the rules of a datacenter.

    Heartbeats are in emulated time, and Prometheus' durations in wall-clock time. None of these is
    shorter than a scrape interval. Time is ``steady`` if it cannot pause or change its speed, as in
    the replay of a simulated run.
    """

    heartbeat_s: float
    misses: int
    speed: float
    scrape_s: float = SCRAPE_S
    balancing_s: float = 600.0  # longest interval of a cluster
    steady: bool = False

    @classmethod
    def of(
        cls, datacenter: Datacenter, scrape_s: float = SCRAPE_S, *, steady: bool = False
    ) -> Timing:
        """Return the timing of ``datacenter`` where Prometheus scrapes it every ``scrape_s``."""
        return cls(
            datacenter.heartbeat_interval_s,
            datacenter.heartbeat_misses,
            datacenter.speed,
            scrape_s,
            max((each.balancing.interval_s for each in datacenter.clusters), default=0.0),
            steady,
        )

    @property
    def settled_s(self) -> float:
        """Minimum duration of a state before its alert fires, so that short changes are ignored.

        It is the emulated time to detect a lost host.
        """
        return self.misses * self.heartbeat_s

    @property
    def ignored_s(self) -> float:
        """Emulated time for which recommendations may wait for an operator without an alert."""
        return max(_MISSED_PLANS * self.balancing_s, self.settled_s)

    def wall_s(self, lasting_s: float) -> int:
        """Return the wall time for which a condition must last, at the speed of the file.

        It does not grow with the scrape interval, since rules are then evaluated less often too.
        """
        return max(_whole(lasting_s / self.speed), LEAST_WALL_S)

    @property
    def window_wall_s(self) -> int:
        """Window for the rate of a value that changes with every heartbeat and every scrape."""
        beats_wall_s = _SCRAPES_PER_WINDOW * self.heartbeat_s / self.speed
        return _whole(max(_WINDOW_S, _SCRAPES_PER_WINDOW * self.scrape_s, beats_wall_s))

    @property
    def news_s(self) -> float:
        """Duration for which a single event is reported, in emulated seconds."""
        return max(_NEWS_BEATS * self.heartbeat_s, self.window_wall_s * self.speed)

    @property
    def late_s(self) -> float:
        """Mean age of the last heartbeat from which a host counts as late (emulated seconds)."""
        return _LATE_BEATS * self.heartbeat_s

    @property
    def step(self) -> str:
        """Minimum step of panels: the scrape interval, or the next that Grafana can write."""
        return promql_duration(writable_step_s(self.scrape_s))

    @property
    def texts(self) -> RuleTimes:
        return RuleTimes(
            heartbeat=f"{self.heartbeat_s:.10g}",
            misses=str(self.misses),
            late=f"{self.late_s:.10g}",
            news=f"{self.news_s:.10g}",
            speed=f"{self.speed:.10g}",
            window=f"{self.window_wall_s}s{PAST_EDGE}",
            long_window=f"{_WINDOWS_PER_LONG_WINDOW * self.window_wall_s}s{PAST_EDGE}",
            settled=f"{self.settled_s:.10g}",
            ignored=f"{self.ignored_s:.10g}",
        )


def _whole(duration_s: float) -> int:
    """Return whole seconds, rounded up."""
    return math.ceil(round(duration_s, 6))


def promql_duration(seconds: float) -> str:
    """Return ``seconds`` as Prometheus writes durations: ``90s``, ``1500ms``."""
    return f"{seconds:.0f}s" if seconds == int(seconds) else f"{seconds * 1000:.0f}ms"


def over_window(function: str, series: str, window: str) -> str:
    """Return a ``function`` over the ``window`` of those ``series`` that still exist.

    Otherwise a series that has ended would go on, with a result from fewer and fewer samples.
    """
    return f"({function}({series}[{window}]) and {series})"


def writable_step_s(least_s: float) -> float:
    """Return the shortest step from ``least_s`` on that Grafana can write.

    It writes ``$__interval`` in its largest unit, and drops the rest: 87 s become ``1m``.
    """
    unit_s = next((unit_s for unit_s in _STEP_UNITS_S if least_s >= unit_s), 0.001)
    return _whole(least_s / unit_s) * unit_s
