"""Placement of new VMs: hosts are filtered, then ranked, as a pure function of a snapshot.

A policy gets a snapshot of all hosts as arrays, and returns one host or the reason why there is
none. ``FilterAndWeigh`` implements the policies of the datacenter file; any object with the same
``place`` method can replace it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import takewhile
from typing import Protocol

import numpy as np

from fusion.arrays import Floats, some
from fusion.policy.costs import ROUNDING_MHZ, balance_cost, memory_share, pack_cost
from fusion.policy.no_host import why_none
from fusion.policy.snapshot import (
    HOST_STATES,
    NORMAL,
    HostsSnapshot,
    Integers,
    Mask,
    PlacementRequest,
    fitting,
    most_mhz,
    near_memory,
    possible,
)
from fusion.spec import Placement

#: Custom policies import names of other modules from here as well.
__all__ = [
    "HOST_STATES",
    "NORMAL",
    "POLICIES",
    "ROUNDING_MHZ",
    "Decision",
    "FilterAndWeigh",
    "Floats",
    "HostsSnapshot",
    "Integers",
    "Mask",
    "PlaceFunction",
    "PlacementPolicy",
    "PlacementRequest",
    "Weigher",
    "balance",
    "fitting",
    "most_mhz",
    "pack",
    "place_all",
    "possible",
    "why_none",
]

#: Number of equal requests that are placed with one evaluation of all hosts.
ALIKE_AT_ONCE = 32


@dataclass(frozen=True, slots=True)
class Decision:
    """Chosen host, or ``None`` and a sentence with the reason."""

    host: str | None
    why: str = ""


class PlacementPolicy(Protocol):
    """Chooses a host for one VM from a snapshot of all hosts. It must not change ``hosts``."""

    def place(self, request: PlacementRequest, hosts: HostsSnapshot) -> Decision: ...


#: Method of a policy, or a function that replaces it.
PlaceFunction = Callable[[PlacementRequest, HostsSnapshot], Decision]

#: Cost of every host for a request. The lowest wins; of equal ones, the first.
Weigher = Callable[[PlacementRequest, HostsSnapshot], Floats]


def balance(request: PlacementRequest, hosts: HostsSnapshot) -> Floats:
    """Return the cost for ``balance``, which spreads VMs: see ``balance_cost``."""
    return balance_cost(
        memory_share(hosts.memory_bytes, hosts.memory_committed_bytes, request.memory_bytes),
        hosts.cpu_mhz,
        hosts.cpu_committed_mhz,
        hosts.cpu_demand_mhz,
        request.cpu_mhz,
    )


def pack(request: PlacementRequest, hosts: HostsSnapshot) -> Floats:
    """Return the cost for ``pack``, which fills one host after the other: see ``pack_cost``."""
    return pack_cost(
        memory_share(hosts.memory_bytes, hosts.memory_committed_bytes, request.memory_bytes),
        hosts.cpu_mhz,
        hosts.cpu_expected_mhz,
        request.expected_mhz,
    )


#: Additional cost of a host on which a VM would use the memory of distant NUMA nodes. Only hosts
#: with overloaded processors cost more.
_FAR = 4.0


@dataclass(frozen=True, slots=True)
class FilterAndWeigh:
    """Chooses the cheapest of the hosts that can take the VM.

    Where hosts have NUMA nodes, it prefers those on which the VM would be near its memory.

    ``by_expected`` is true if ``weigh`` depends on the expected load.
    """

    weigh: Weigher
    by_expected: bool = False

    def place(self, request: PlacementRequest, hosts: HostsSnapshot) -> Decision:
        fits = fitting(request, hosts)
        if not some(fits):
            return Decision(None, why_none(request, hosts))
        cost = np.where(fits, self._costs(request, hosts), np.inf)
        return Decision(hosts.names[int(cost.argmin())])

    def place_all(
        self, requests: Sequence[PlacementRequest], hosts: HostsSnapshot
    ) -> list[Decision]:
        """Place ``requests`` in turn as ``place`` would, and commit each to ``hosts``."""
        decisions: list[Decision] = []
        while len(decisions) < len(requests):
            left = requests[len(decisions) : len(decisions) + ALIKE_AT_ONCE]
            request, count = left[0], sum(1 for _ in takewhile(partial(self._alike, left[0]), left))
            rows = self._place_alike(request, count, hosts)
            for row, placed in zip(rows, left, strict=False):
                hosts.commit(row, placed)
            decisions += [Decision(hosts.names[row]) for row in rows]
            if len(rows) < count:
                none = Decision(None, why_none(request, hosts))
                decisions += [none] * (count - len(rows))
        return decisions

    def _costs(self, request: PlacementRequest, hosts: HostsSnapshot) -> Floats:
        hosts = hosts.whole()
        costs = self.weigh(request, hosts)
        return costs if hosts.nodes is None else costs + _FAR * ~near_memory(request, hosts)

    def _alike(self, one: PlacementRequest, other: PlacementRequest) -> bool:
        """Return whether both requests rank the hosts equally."""
        return one.like(other) and not (self.by_expected and one.expected_mhz != other.expected_mhz)

    def _place_alike(
        self, request: PlacementRequest, count: int, hosts: HostsSnapshot
    ) -> list[int]:
        """Return the rows of the hosts for ``count`` equal requests, fewer if no more fit.

        The cost of a host depends on the number of requests that it already got, so all costs are
        computed at once, in a table ``[count, H]``.
        """
        given = hosts.with_as_many(request, count)
        costs = np.where(fitting(request, given), self._costs(request, given), np.inf)
        lowest, times = costs[0].copy(), [0] * len(hosts.names)
        rows: list[int] = []
        while len(rows) < count and lowest.min(initial=np.inf) < np.inf:
            row = int(lowest.argmin())
            rows.append(row)
            times[row] += 1
            if len(rows) < count:
                lowest[row] = costs[times[row], row]
        return rows


POLICIES: dict[Placement, PlacementPolicy] = {
    Placement.BALANCE: FilterAndWeigh(balance),
    Placement.PACK: FilterAndWeigh(pack, by_expected=True),
}


def place_all(
    requests: Sequence[PlacementRequest], hosts: HostsSnapshot, policy: PlacementPolicy
) -> list[Decision]:
    """Place ``requests`` one after the other, each with the commitments of those before it."""
    now = hosts.working_copy()
    if isinstance(policy, FilterAndWeigh):
        return policy.place_all(requests, now)
    row_of = {name: row for row, name in enumerate(now.names)}
    decisions = []
    for request in requests:
        decision = policy.place(request, now)
        if decision.host is not None:
            now.commit(row_of[decision.host], request)
        decisions.append(decision)
    return decisions
