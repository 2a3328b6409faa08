"""Response times of users' operations on hosts that share their cores (M/M/c queues).

An operation needs processor time, whose lengths are distributed exponentially, and waits for a free
core. The distribution of its response time follows from the number of cores and their load. All
hosts and steps are joined, weighted by the work that was done there.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.base.repeatable import dot, exp
from fusion.studies.estate import Estate
from fusion.studies.result import Steps

#: Load from which on a host counts as full, and with which it is then computed.
FULL = 0.99

#: Halvings of the range in which a percentile is searched for.
_HALVINGS = 40


@dataclass(frozen=True, slots=True)
class Responses:
    """Response times within which 50, 95 and 99 % of the operations end.

    Those on hosts that were full, a share of ``on_full_hosts``, took at least as long as at 99 %
    load: while a host stays full, its queue grows.
    """

    p50_s: float
    p95_s: float
    p99_s: float
    on_full_hosts: float


def responses(steps: Steps, estate: Estate, operation_s: float) -> Responses | None:
    """Return the response times of operations that need ``operation_s`` on average; None without
    any load.

    ``steps`` must have the use of each host.
    """
    sizes, kind = estate.host_sizes, estate.host_kind
    cores = np.rint(sizes.cpu_mhz / np.maximum(sizes.core_mhz, 1.0)).astype(np.int64)[kind]
    load = np.nan_to_num(steps.utilisation.astype(np.float64))
    work = load * sizes.cpu_mhz[kind] * steps.lasting_s[:, None]
    if not work.any():
        return None
    full = float(work[load >= FULL].sum() / work.sum())
    pairs = np.stack(
        [np.broadcast_to(cores, load.shape)[work > 0], np.minimum(load, FULL)[work > 0]]
    )
    queues, which = np.unique(pairs, axis=1, return_inverse=True)
    weight = np.bincount(which.ravel(), work[work > 0]).astype(np.float64)
    queue = Queues(queues[0].astype(np.int64), queues[1])
    share = weight / weight.sum()
    p50_s, p95_s, p99_s = (
        operation_s * queue.percentile(part, share) for part in (0.5, 0.95, 0.99)
    )
    return Responses(p50_s, p95_s, p99_s, full)


class Queues:
    """Queues ``[Q]`` with ``cores`` at ``load``, below 1. Times are multiples of an operation."""

    def __init__(self, cores: Ints, load: Floats) -> None:
        self.waits = waiting(load, cores)
        self._free = np.maximum(cores, 1) * (1 - load)  # rate at which a full host works off

    def later(self, time: float) -> Floats:
        """Return the share of operations ``[Q]`` that take longer than ``time``.

        One that has to wait takes the sum of two exponential times, of which one is its own.
        """
        own = math.exp(-time)
        apart = self._free - 1
        close = np.abs(apart) < 1e-3  # a smaller divisor would magnify the rounding of exp
        both = (self._free * own - exp(-self._free * time)) / np.where(close, 1.0, apart)
        both = np.where(close, (1 + time) * own, both)
        longer: Floats = (1 - self.waits) * own + self.waits * both
        return longer

    def percentile(self, part: float, share: Floats) -> float:
        """Return the time within which a ``part`` of all operations end, of which each queue has a
        ``share``.
        """
        low, high = 0.0, 1.0
        while dot(share, self.later(high)) > 1 - part:
            low, high = high, 2 * high
        for _ in range(_HALVINGS):
            middle = (low + high) / 2
            above = dot(share, self.later(middle)) > 1 - part
            low, high = (middle, high) if above else (low, middle)
        return high


def waiting(load: Floats, cores: Ints) -> Floats:
    """Return the share of operations that wait for one of ``cores`` ``[Q]`` at ``load`` ``[Q]``,
    below 1 (Erlang's formula C).
    """
    busy = load * cores
    blocked = np.ones_like(load)  # Erlang's formula B, by its recursion over the number of cores
    for servers in range(1, int(cores.max(initial=0)) + 1):
        more = busy * blocked / (servers + busy * blocked)
        blocked = np.where(servers <= cores, more, blocked)
    waits: Floats = blocked / (1 - load * (1 - blocked))
    return waits
