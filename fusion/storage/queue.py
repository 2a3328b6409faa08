"""Queue of the operations of an array: first come, first served."""

from __future__ import annotations

import heapq
import math
from typing import NamedTuple

#: Time constant of recent averages: an operation ``RECENT_S`` ago has a weight of 1/e.
RECENT_S = 60.0


class QueueLoad(NamedTuple):
    """Recent averages of an array, over completed operations."""

    mean_wait_s: float
    mean_service_s: float
    utilisation: float  # share of the time in which its channels were busy, 0 to 1


#: Instant of completion, waiting time and service time of an operation.
_Completion = tuple[float, float, float]

#: Mean wait of the operations that have to wait, at which hosts hold back the requests of guests.
#: vSphere's storage I/O control has such a threshold, of 10 to 100 ms.
CONGESTION_S = 0.03

#: Share of the channels that guests get at least, however many other operations there are.
LEAST_GUEST_SHARE = 0.1


def erlang_c(channels: int, load: float) -> float:
    """Return the probability that an arrival at ``channels`` servers has to wait.

    ``load`` is λ/μ in Erlang. The recursion is that of Erlang's B formula, which does not overflow.
    """
    if load >= channels:
        return 1.0
    blocked = 1.0
    for busy in range(1, channels + 1):
        blocked = load * blocked / (busy + load * blocked)
    return channels * blocked / (channels - load * (1.0 - blocked))


def mean_wait_s(channels: int, load: float, service_s: float) -> float:
    """Return the mean wait of an arrival at ``load`` Erlang, with the mean service time given."""
    if load >= channels:
        return math.inf
    return erlang_c(channels, load) * service_s / (channels - load)


class Background(NamedTuple):
    """Load that does not consist of single operations, and its effect on these."""

    rate_hz: float = 0.0
    load: float = 0.0  # channels that it occupies on average
    mean_wait_s: float = 0.0  # of all arrivals
    waiting_share: float = 0.0  # of the arrivals that wait
    more_wait_s: float = 0.0  # mean time for which these wait because of it
    until_s: float = math.inf  # instant at which it ends, unless it is set again

    def wait_s(self, chance: float, length: float) -> float:
        """Return the wait of an operation, from a uniform and an exponential random number."""
        return self.more_wait_s * length if chance < self.waiting_share else 0.0


NO_BACKGROUND = Background()


class ServiceQueue:
    """``channels`` servers with one queue.

    With Poisson arrivals and exponential service times it is M/M/c, whose mean wait is Erlang's
    C(c, λ/μ) / (c·μ − λ) (Kleinrock, Queueing Systems I, 1975, section 3.5).

    Guests' disk load is a ``background``: a rate, not operations. It prolongs the mean wait to that
    of all arrivals together.
    """

    def __init__(self, channels: int, up_s: float) -> None:
        self.channels = channels
        self.operations = 0
        self.wait_s = 0.0  # of all operations
        self.service_s = 0.0
        self._up_s = up_s
        self._free_s = [-math.inf] * channels  # instants at which channels become free, a heap
        self._pending: list[_Completion] = []  # a heap
        # Sums over completed operations, with exponential decay up to the instant ``_recent_s``.
        self._recent_s = up_s
        self._recent_operations = 0.0
        self._recent_wait_s = 0.0
        self._recent_service_s = 0.0
        self._background = NO_BACKGROUND

    def background(self, now_s: float) -> Background:
        """Return the present background load."""
        return self._background if now_s < self._background.until_s else NO_BACKGROUND

    def guest_capacity(self, now_s: float, service_s: float) -> float:
        """Return the rate of guests' operations that can be served beside the recent single ones.

        Operations that have to wait then do so for ``CONGESTION_S`` on average.
        """
        single = self.channels * self._single_load(now_s).utilisation
        free = self._most_load(service_s) - single
        return max(free, LEAST_GUEST_SHARE * self.channels) / service_s

    def set_background(
        self, now_s: float, rate_hz: float, service_s: float, until_s: float = math.inf
    ) -> None:
        """Set the rate of the background load, whose operations take ``service_s`` on average."""
        if not rate_hz:
            self._background = NO_BACKGROUND
            return
        most, load = self._most_load(service_s), rate_hz * service_s
        single = min(self.channels * self._single_load(now_s).utilisation, most)
        together = min(single + load, most)
        waiting_share = erlang_c(self.channels, together)
        wait_s = mean_wait_s(self.channels, together, service_s)
        more_s = wait_s - mean_wait_s(self.channels, single, service_s)
        more_s = more_s / waiting_share if waiting_share else 0.0  # it can underflow
        self._background = Background(rate_hz, load, wait_s, waiting_share, more_s, until_s)

    def _most_load(self, service_s: float) -> float:
        return self.channels - min(service_s / CONGESTION_S, 0.5 * self.channels)

    def admit(self, now_s: float, *service_s: float, behind_s: float = 0.0) -> float:
        """Admit operations with these service times; return the instant at which all are complete.

        ``now_s`` never decreases. ``behind_s`` is the time that they wait for the background load.
        """
        self._complete_until(now_s)
        last_s = now_s
        for each_s in service_s:
            wait_s = max(self._free_s[0] - now_s, 0.0)
            finish_s = now_s + wait_s + each_s
            heapq.heapreplace(self._free_s, finish_s)
            finish_s, wait_s = finish_s + behind_s, wait_s + behind_s
            self.wait_s += wait_s
            self.service_s += each_s
            heapq.heappush(self._pending, (finish_s, wait_s, each_s))
            last_s = max(last_s, finish_s)
        self.operations += len(service_s)
        return last_s

    def busy(self, now_s: float) -> int:
        """Return the number of busy channels."""
        return sum(free_s > now_s for free_s in self._free_s)

    def load(self, now_s: float) -> QueueLoad:
        """Return the recent load; all 0 before the first operation has completed.

        The background load counts as it is now.
        """
        single, background = self._single_load(now_s), self.background(now_s)
        if not background.rate_hz:
            return single
        service_s = background.load / background.rate_hz
        others = background.rate_hz * max(self._window_s(now_s), service_s)
        share = others / (others + self._recent_operations)
        return QueueLoad(
            share * background.mean_wait_s + (1.0 - share) * single.mean_wait_s,
            share * service_s + (1.0 - share) * single.mean_service_s,
            min(1.0, single.utilisation + background.load / self.channels),
        )

    def _window_s(self, now_s: float) -> float:
        """Return the time that recent averages cover, with its decayed weight."""
        return RECENT_S * -math.expm1((self._up_s - now_s) / RECENT_S)

    def _single_load(self, now_s: float) -> QueueLoad:
        self._complete_until(now_s)
        window_s = self._window_s(now_s)
        if self._recent_operations == 0.0 or window_s <= 0.0:
            return QueueLoad(0.0, 0.0, 0.0)
        return QueueLoad(
            self._recent_wait_s / self._recent_operations,
            self._recent_service_s / self._recent_operations,
            min(1.0, self._recent_service_s / (self.channels * window_s)),
        )

    def _complete_until(self, now_s: float) -> None:
        """Count the operations completed by ``now_s``, each with its decayed weight."""
        faded = math.exp((self._recent_s - now_s) / RECENT_S)
        operations = self._recent_operations * faded
        all_wait_s, all_service_s = self._recent_wait_s * faded, self._recent_service_s * faded
        while self._pending and self._pending[0][0] <= now_s:
            finish_s, wait_s, service_s = heapq.heappop(self._pending)
            weight = math.exp((finish_s - now_s) / RECENT_S)
            operations += weight
            all_wait_s += weight * wait_s
            all_service_s += weight * service_s
        self._recent_s, self._recent_operations = now_s, operations
        self._recent_wait_s, self._recent_service_s = all_wait_s, all_service_s
