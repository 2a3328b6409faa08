"""Durations in rules, derived from the heartbeat interval and the speed of a datacenter."""

from __future__ import annotations

import math
from dataclasses import dataclass

from cluster.telemetry.metrics.discovery import SCRAPE_S
from fusion.spec import Datacenter

#: Minimum window of a rate or an average: twelve scrapes of the Prometheus of a launch.
_WINDOW_S = 12 * SCRAPE_S

#: Minimum number of scrapes per window: one may fail, and two are left to compare.
_SCRAPES_PER_WINDOW = 4

#: Heartbeats for which an alert of a single event fires.
_NEWS_BEATS = 60

#: Mean age of the last heartbeat, in intervals, from which a host counts as late. It is half an
#: interval where all heartbeats are on time.
_LATE_BEATS = 1.5

#: Plans of balancing that an operator may miss.
_MISSED_PLANS = 3


@dataclass(frozen=True, slots=True)
class RuleTimes:
    """Times as rules have them: first emulated seconds and a number of heartbeats, then durations
    of Prometheus. The Helm chart computes the same from its datacenter file.
    """

    heartbeat: str
    misses: str
    late: str
    news: str
    window: str
    settled: str
    ignored: str


@dataclass(frozen=True, slots=True)
class Timing:
    """Durations for the rules of a datacenter.

    Heartbeats are in emulated time, and Prometheus' durations in wall-clock time. None of these is
    shorter than a scrape interval.
    """

    heartbeat_s: float
    misses: int
    speed: float
    scrape_s: float = SCRAPE_S
    balancing_s: float = 600.0  # longest interval of a cluster

    @classmethod
    def of(cls, datacenter: Datacenter, scrape_s: float = SCRAPE_S) -> Timing:
        """Return the timing of ``datacenter`` where Prometheus scrapes it every ``scrape_s``."""
        return cls(
            datacenter.heartbeat_interval_s,
            datacenter.heartbeat_misses,
            datacenter.speed,
            scrape_s,
            max((each.balancing.interval_s for each in datacenter.clusters), default=0.0),
        )

    @property
    def settled_wall_s(self) -> int:
        """Minimum duration of a state before its alert fires, so that short changes are ignored.

        It is the time to detect a lost host. It does not grow with the scrape interval, since rules
        are evaluated less often then as well.
        """
        return max(_whole(self.misses * self.heartbeat_s / self.speed), _whole(SCRAPE_S))

    @property
    def ignored_wall_s(self) -> int:
        """Time for which recommendations may wait for an operator before an alert fires."""
        return max(_whole(_MISSED_PLANS * self.balancing_s / self.speed), self.settled_wall_s)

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
        """Scrape interval: the minimum step of panels."""
        return promql_duration(self.scrape_s)

    @property
    def texts(self) -> RuleTimes:
        return RuleTimes(
            heartbeat=f"{self.heartbeat_s:.10g}",
            misses=str(self.misses),
            late=f"{self.late_s:.10g}",
            news=f"{self.news_s:.10g}",
            window=f"{self.window_wall_s}s",
            settled=f"{self.settled_wall_s}s",
            ignored=f"{self.ignored_wall_s}s",
        )


def _whole(duration_s: float) -> int:
    """Return whole seconds, rounded up."""
    return math.ceil(round(duration_s, 6))


def promql_duration(seconds: float) -> str:
    """Return ``seconds`` as Prometheus writes durations: ``90s``, ``1500ms``."""
    return f"{seconds:.0f}s" if seconds == int(seconds) else f"{seconds * 1000:.0f}ms"
