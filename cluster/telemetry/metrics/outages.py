"""Metrics of the accounts of outages, so that panels and alerts explain them as ``status`` does.

The launcher serves them, since an outage may include the VRM.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

_OF_ACCOUNT = ("datacenter", "kind", "name", "cluster")


class AccountLabels(NamedTuple):
    """A service or a VM. Only the VMs of the datacenter file have a ``cluster``."""

    kind: str
    name: str
    cluster: str


class Downtime(NamedTuple):
    """Downtime of an account with one cause. It goes on growing while that cause lasts."""

    account: AccountLabels
    cause: str
    #: Downtime up to the instant ``until_s``.
    lost_s: float
    until_s: float = 0.0
    #: Share of the users who have had no answers since then.
    share: float = 0.0

    def at(self, now_s: float) -> float:
        return self.lost_s + self.share * max(now_s - self.until_s, 0.0)


class LastingOutage(NamedTuple):
    """An outage that has not ended, and the wait that decides when it will."""

    account: AccountLabels
    cause: str
    #: The wait in the words of ``status``.
    wait: str
    began_s: float
    #: Expected end; infinite if no timer ends it.
    returns_s: float


class LatestOutage(NamedTuple):
    """The latest outage of an account, with the wait that began it."""

    account: AccountLabels
    cause: str
    #: That wait in the words of ``status``. Unlike later waits, it names the part that failed.
    trigger: str
    began_s: float
    #: Infinite while it lasts.
    ended_s: float


class OutageFigures(NamedTuple):
    """All accounts since the launch. The figures hold until an account changes."""

    downtimes: Sequence[Downtime] = ()
    lasting: Sequence[LastingOutage] = ()
    latest: Sequence[LatestOutage] = ()


class OutageMetrics(Collector):
    """Renders the figures that ``read`` returns; it is safe in any thread if ``read`` is."""

    def __init__(
        self, datacenter: str, read: Callable[[], OutageFigures], now_s: Callable[[], float]
    ) -> None:
        self._datacenter = datacenter
        self._read = read
        self._now_s = now_s

    def describe(self) -> Iterator[Metric]:
        return iter(())

    def collect(self) -> Iterator[Metric]:
        figures = self._read()
        now_s = self._now_s()
        lost = GaugeMetricFamily(
            "fusion_outage_lost_seconds",
            "Service or VM downtime since the launch, by cause. Until an outage ends, seconds can "
            "move to another cause",
            labels=(*_OF_ACCOUNT, "cause"),
        )
        began = GaugeMetricFamily(
            "fusion_outage_began_seconds",
            "Start of an ongoing outage (emulated seconds since the launch), with the cause and a "
            "description of what it is waiting for",
            labels=(*_OF_ACCOUNT, "cause", "wait"),
        )
        returns = GaugeMetricFamily(
            "fusion_outage_returns_seconds",
            "Expected end of an ongoing outage; absent if no platform timer ends it",
            labels=(*_OF_ACCOUNT, "cause", "wait"),
        )
        last_down = GaugeMetricFamily(
            "fusion_outage_last_down_seconds",
            "When a service or VM was last down (emulated seconds since the launch), with the "
            "outage's first cause; trigger describes that cause",
            labels=(*_OF_ACCOUNT, "cause", "trigger"),
        )
        for downtime in figures.downtimes:
            labels = (self._datacenter, *downtime.account, downtime.cause)
            lost.add_metric(labels, downtime.at(now_s))
        for outage in figures.lasting:
            of_wait = (self._datacenter, *outage.account, outage.cause, outage.wait)
            began.add_metric(of_wait, outage.began_s)
            if math.isfinite(outage.returns_s):
                returns.add_metric(of_wait, outage.returns_s)
        for latest in figures.latest:
            of_trigger = (self._datacenter, *latest.account, latest.cause, latest.trigger)
            last_down.add_metric(of_trigger, min(latest.ended_s, now_s))
        yield from (lost, began, returns, last_down)
