"""Cached results for traffic between pairs of ports."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.networks.switching.changes import Part
from fusion.networks.switching.config import Protocol
from fusion.networks.switching.network import Network
from fusion.networks.switching.packet import Packet
from fusion.networks.switching.routing import trace_route
from fusion.networks.switching.trace import Copy, Crossing, Reason

#: Results that are kept. More traffic than that is between ports that are gone.
_MOST = 1 << 17


@dataclass(frozen=True, slots=True)
class Lookup:
    """Result for packets from one port to another.

    ``obstacle`` is the reason why none arrives. Without one, packets of known connections do, and
    those of new ones unless the security rules of the ports ``refused_by`` refuse them.
    ``crossings`` are the uplinks that each packet and its copies load.
    """

    obstacle: Reason | None
    refused_by: tuple[str, ...]
    sentence: str
    crossings: tuple[Crossing, ...]
    copies: tuple[Copy, ...]
    parts: frozenset[Part]

    @property
    def reason(self) -> Reason | None:
        """Return the reason why a new connection is not possible; ``None`` if it is."""
        return self.obstacle or (Reason.RULE if self.refused_by else None)


class Lookups:
    """Results by source, target, protocol and port, until a part on which they depend changes.

    Rate limits and connection state are applied to the results afterwards.
    """

    def __init__(self, network: Network) -> None:
        self._network = network
        self._results: dict[tuple[str, str, Protocol, int], _Result] = {}

    def find(self, source: str, target: str, protocol: Protocol, port: int = 0) -> Lookup:
        """Return the result for packets from the port ``source`` to ``port`` at ``target``."""
        changes, key = self._network.changes, (source, target, protocol, port)
        result = self._results.get(key)
        if result is not None:
            if result.valid_at == changes.last:
                return result.lookup
            if not changes.any_since(result.valid_at, result.lookup.parts):
                result.valid_at = changes.last
                return result.lookup
        elif len(self._results) >= _MOST:
            self._results.clear()
        lookup = look_up(self._network, source, target, protocol, port)
        self._results[key] = _Result(lookup, changes.last)
        return lookup


@dataclass(slots=True)
class _Result:
    lookup: Lookup
    valid_at: int  # number of the last change when it was found to hold


def look_up(
    network: Network, source: str, target: str, protocol: Protocol, port: int = 0
) -> Lookup:
    """Return the result for packets from the port ``source`` to ``port`` at ``target``."""
    refusals = _Refusals()
    route = trace_route(network, source, target, protocol, port, connections=refusals)
    # Others refuse the frame, too, if switches flood it.
    ends = (source, target, network.config.router)
    refused_by = tuple(name for name in refusals.ports if name in ends)
    sentence = route.sentence
    if route.reason is None and refused_by:
        what = f"{protocol} port {port}" if port else protocol
        sentence = f"port {refused_by[0]}: its security rules block {what}"
    return Lookup(
        obstacle=route.reason,
        refused_by=refused_by,
        sentence=sentence,
        crossings=tuple(crossing for leg in route.legs for crossing in leg.crossings),
        copies=tuple(copy for leg in route.legs for copy in leg.copies),
        parts=route.parts,
    )


class _Refusals:
    """Connections that every port knows, with the ports that let nothing else pass."""

    def __init__(self) -> None:
        self.ports: list[str] = []

    def knows(self, port: str, packet: Packet) -> bool:
        self.ports.append(port)
        return True
