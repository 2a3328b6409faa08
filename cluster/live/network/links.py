"""Network faults on the links of one process: cuts, delays, losses and limited bandwidth.

The process that calls applies the faults of both directions, so a fault needs no other processes
than those at the two ends of the link.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Collection, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

import grpc

from cluster.live.network.link_direction import PeerLink
from cluster.live.timing.clock import LiveClock
from cluster.runtime.network import Plane
from fusion.chaos.faults.parameters import (
    BandwidthLimit,
    Direction,
    LinkCut,
    LinkFault,
    LinkFlapping,
    LinkImpairment,
    MtuMismatch,
)
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.lanes import can_fail
from fusion.errors import NotFound

if TYPE_CHECKING:
    import numpy as np  # not loaded by the command line

#: Returns all names that lead to the same process as the given one.
Sharing = Callable[[str], Collection[str]]


class _Effect(NamedTuple):
    """A fault with the peers and the directions that it affects from one process."""

    fault: LinkFault
    peers: frozenset[str]
    directions: tuple[Direction, ...]


class ProcessLinks:
    """Links of one process to all peers that it has called."""

    def __init__(
        self, name: str, sharing: Sharing, clock: LiveClock, rng: np.random.Generator
    ) -> None:
        """``name`` is one of those that lead to the process."""
        self._name = name
        self._sharing = sharing
        self._clock = clock
        self._rng = rng
        self._links: dict[tuple[str, Plane], PeerLink] = {}
        self._effects: list[_Effect] = []

    @property
    def own_names(self) -> frozenset[str]:
        """All names that have these links."""
        return self._all((self._name,))

    def link(self, peer: str, plane: Plane) -> PeerLink:
        """Return the link to ``peer``, always the same object."""
        link = self._links.get((peer, plane))
        if link is None:
            link = self._links[peer, plane] = PeerLink(self._rng, self._clock)
            self._update(peer, plane, link)
        return link

    def apply(self, faults: Sequence[Fault]) -> None:
        """Replace the faults of links by those that act now."""
        effects = [effect for fault in faults for effect in self._effects_of(fault)]
        if effects != self._effects:
            self._effects = effects
            for (peer, plane), link in self._links.items():
                self._update(peer, plane, link)

    def _update(self, peer: str, plane: Plane, link: PeerLink) -> None:
        if not can_fail(self._name, peer, plane):
            return
        for way, direction in ((link.out, Direction.OUT), (link.back, Direction.IN)):
            found = [
                fault
                for fault, peers, directions in self._effects
                if peer in peers and plane in fault.planes and direction in directions
            ]
            is_cut = any(isinstance(fault, LinkCut | LinkFlapping) for fault in found)
            impairments = [fault for fault in found if isinstance(fault, LinkImpairment)]
            limits_bps = [it.bandwidth_bps for it in found if isinstance(it, BandwidthLimit)]
            drops_large = any(isinstance(fault, MtuMismatch) for fault in found)
            way.set_faults(is_cut, impairments, min(limits_bps, default=math.inf), drops_large)

    def _effects_of(self, fault: Fault) -> Iterator[_Effect]:
        links = fault.parameters
        assert isinstance(links, LinkFault)
        targets = self._all(fault.targets)
        peers = self._all(links.peers)
        own = self.own_names
        if own & targets:
            yield _Effect(links, peers - own, _WAYS[links.direction])
        if own & peers:
            yield _Effect(links, targets - own, _WAYS[_SEEN_BY_PEERS[links.direction]])

    def _all(self, names: Collection[str]) -> frozenset[str]:
        """Return ``names`` with all parties in the same processes, since these share links."""
        found: set[str] = set(names)
        for name in names:
            try:
                found.update(self._sharing(name))
            except NotFound:  # not started yet, or removed
                continue
        return frozenset(found)


_WAYS = {
    Direction.BOTH: (Direction.OUT, Direction.IN),
    Direction.OUT: (Direction.OUT,),
    Direction.IN: (Direction.IN,),
}
_SEEN_BY_PEERS = {
    Direction.BOTH: Direction.BOTH,
    Direction.OUT: Direction.IN,
    Direction.IN: Direction.OUT,
}


def keepalive_timeout() -> grpc.aio.AioRpcError:
    """Return the error of a call whose connection gets no response to keepalive pings."""
    empty, code = grpc.aio.Metadata(), grpc.StatusCode.UNAVAILABLE
    return grpc.aio.AioRpcError(code, empty, empty, "keepalive watchdog timeout")
