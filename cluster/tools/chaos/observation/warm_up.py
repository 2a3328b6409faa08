"""Time for which an observer watches before a run begins, so that its first gauges are complete."""

from __future__ import annotations

from collections.abc import Sequence

from fusion.settings.traffic import RequestSpec
from fusion.spec import Datacenter

#: Limit of the time before a run that its first gauges of traffic cover.
LONGEST_WARM_UP_S = 10.0


def warm_up_s(datacenter: Datacenter, sample_every_s: float) -> float:
    """Return the time for the traffic between VMs, and then for one measurement of clients."""
    of_traffic_s = traffic_warm_up_s(datacenter.traffic.requests, datacenter.heartbeat_interval_s)
    return of_traffic_s + (sample_every_s if datacenter.clients else 0.0)


def traffic_warm_up_s(requests: Sequence[RequestSpec], heartbeat_s: float) -> float:
    """Return the time after which usual requests of all pairs have ended and are reported."""
    longest_s = max((until_reported_s(each, heartbeat_s) for each in requests), default=0.0)
    return min(longest_s, LONGEST_WARM_UP_S)


def until_reported_s(request: RequestSpec, heartbeat_s: float) -> float:
    """Return the time after one request at which the next one has ended and is reported."""
    return request.every_s + request.time_limit_s + 2 * heartbeat_s
