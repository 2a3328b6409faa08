"""Requests of VMs here that have ended lately, by which the gateway measures services."""

from __future__ import annotations

from collections import deque
from collections.abc import Collection
from typing import NamedTuple

from cluster.rpc.v1 import traffic_pb2 as pb
from fusion.arrays import Bools, Floats, Ints

#: Heartbeat intervals for which they are kept. The gateway reads at each, and may miss one.
INTERVALS = 2.5


class EndedRequests(NamedTuple):
    """Requests of pairs of VMs ``[N]`` that were sent together."""

    noted_s: float
    pair: Ints
    sent_s: float
    ended_s: Floats
    answered: Bools


class RecentRequests:
    """Stores recent requests, even after their senders have left."""

    def __init__(self, interval_s: float) -> None:
        self._kept_s = INTERVALS * interval_s
        self._ended: deque[EndedRequests] = deque()

    def note(self, ended: EndedRequests) -> None:
        self._forget(ended.noted_s)
        self._ended.append(ended)

    def read(self, pairs: Collection[int], now_s: float) -> pb.ReadRequestsResponse:
        self._forget(now_s)
        response = pb.ReadRequestsResponse()
        for each in self._ended:
            rows = [row for row, pair in enumerate(each.pair.tolist()) if pair in pairs]
            response.pair.extend(each.pair[rows].tolist())
            response.sent_ago_s.extend([now_s - each.sent_s] * len(rows))
            response.ended_ago_s.extend((now_s - each.ended_s[rows]).tolist())
            response.answered.extend(each.answered[rows].tolist())
        return response

    def _forget(self, now_s: float) -> None:
        while self._ended and self._ended[0].noted_s < now_s - self._kept_s:
            self._ended.popleft()
