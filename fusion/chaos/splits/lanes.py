"""The quality of single links under a set of faults."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import product
from typing import NamedTuple

from fusion.chaos.faults.kinds import PartyRole
from fusion.chaos.faults.parameters import (
    BandwidthLimit,
    Direction,
    LinkFault,
    LinkImpairment,
    MtuMismatch,
)
from fusion.chaos.faults.schedule import Fault
from fusion.storage.pool_spec import LOCAL_ROLE

#: Plane between hosts and the VRM, and between the nodes of a pair.
MANAGEMENT = "management"
#: Plane that carries the traffic of VMs.
SERVICE = "service"
#: Plane between hosts and their storage, and between the hosts of a pool.
STORAGE = "storage"


@dataclass(frozen=True, slots=True)
class Lane:
    """One direction between two parties.

    ``loss`` and ``duplication`` are shares of packets. A ``bandwidth_bps`` of 0 is no limit.
    """

    source: str
    target: str
    is_cut: bool = False
    loss: float = 0.0
    duplication: float = 0.0
    latency_s: float = 0.0
    jitter_s: float = 0.0
    bandwidth_bps: float = 0.0
    drops_large: bool = False  # because of an MTU mismatch


def can_fail(source: str, target: str, plane: str) -> bool:
    """Return whether a connection of the emulator stands for a link of the datacenter."""
    ends = (source, target)
    is_own_disk = LOCAL_ROLE in ends
    reads_ledgers = plane == STORAGE and PartyRole.GATEWAY in ends  # only to count lost entries
    return not (is_own_disk or reads_ledgers)


class _Effect(NamedTuple):
    targets: frozenset[str]
    peers: frozenset[str]
    links: LinkFault

    def affects(self, source: str, target: str) -> bool:
        direction = self.links.direction
        if direction is not Direction.IN and source in self.targets and target in self.peers:
            return True
        return direction is not Direction.OUT and source in self.peers and target in self.targets


class Lanes:
    """The lanes of one plane at an instant; false if no fault affects that plane.

    ``sharing`` has all hosts of a process for each of them. They have the same links, and none to
    each other. Lanes are computed when asked for, since a fault can affect all pairs of hosts.
    """

    def __init__(
        self,
        faults: Iterable[Fault] = (),
        now_s: float = 0.0,
        sharing: Mapping[str, Collection[str]] = {},
        plane: str = SERVICE,
    ) -> None:
        self._sharing = sharing
        #: Whether no party reaches any at the other site.
        self.is_site_cut_off = False
        self._effects: list[_Effect] = []
        for fault in faults:
            self.is_site_cut_off |= fault.kind.spec.cuts_site_line
            links = fault.parameters
            if isinstance(links, LinkFault) and plane in links.planes and fault.acts_at(now_s):
                targets = self._with_shared(fault.targets)
                self._effects.append(_Effect(targets, self._with_shared(links.peers), links))

    def __bool__(self) -> bool:
        return bool(self._effects) or self.is_site_cut_off

    def between(self, source: str, target: str) -> Lane:
        lane = Lane(source, target)
        if target in self.same_process(source):
            return lane
        for effect in self._effects:
            if effect.affects(source, target):
                lane = _with(lane, effect.links)
        return lane

    def same_process(self, party: str) -> Collection[str]:
        """Return ``party`` with all to which it needs no link."""
        return self._sharing.get(party, (party,))

    def alike(self, parties: Iterable[str]) -> list[list[str]]:
        """Return ``parties`` in groups that are at the same ends of all faults."""
        groups: dict[object, list[str]] = {}
        for party in parties:
            ends = tuple((party in each.targets, party in each.peers) for each in self._effects)
            groups.setdefault(ends, []).append(party)
        return list(groups.values())

    def both_ways(self, one: str, other: str) -> tuple[Lane, Lane]:
        return self.between(one, other), self.between(other, one)

    def is_cut(self, one: str, other: str) -> bool:
        """Return whether calls between two parties fail. They need both directions."""
        return any(lane.is_cut for lane in self.both_ways(one, other))

    def is_faulty(self, one: str, other: str) -> bool:
        return self.both_ways(one, other) != (Lane(one, other), Lane(other, one))

    def faulty(self) -> list[Lane]:
        """Return all lanes that are cut or impaired."""
        lanes = (self.between(*ends) for ends in dict.fromkeys(self._named_ends()))
        return [lane for lane in lanes if lane != Lane(lane.source, lane.target)]

    def _named_ends(self) -> Iterator[tuple[str, str]]:
        for effect in self._effects:
            for target, peer in product(sorted(effect.targets), sorted(effect.peers)):
                yield target, peer
                yield peer, target

    def _with_shared(self, names: Iterable[str]) -> frozenset[str]:
        return frozenset(each for name in names for each in self.same_process(name))


def _with(lane: Lane, effect: LinkFault) -> Lane:
    """Add an effect: delays add up, each can lose a packet, and the smallest bandwidth counts."""
    if isinstance(effect, BandwidthLimit):
        limits = filter(None, (lane.bandwidth_bps, effect.bandwidth_bps))
        return replace(lane, bandwidth_bps=min(limits))
    if isinstance(effect, MtuMismatch):
        return replace(lane, drops_large=True)
    if not isinstance(effect, LinkImpairment):
        return replace(lane, is_cut=True)
    return replace(
        lane,
        loss=1 - (1 - lane.loss) * (1 - effect.loss),
        duplication=1 - (1 - lane.duplication) * (1 - effect.duplication),
        latency_s=lane.latency_s + effect.latency_s,
        jitter_s=lane.jitter_s + effect.jitter_s,
    )
