"""Splits of pools: which of their hosts serve, and how well the others reach these."""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set
from dataclasses import replace

from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import (
    BandwidthLimit,
    Direction,
    LinkCut,
    LinkFault,
    LinkImpairment,
    MtuMismatch,
)
from fusion.chaos.faults.party_names import ARBITER
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.ends import VRM
from fusion.chaos.splits.lanes import MANAGEMENT, STORAGE, Lane, Lanes
from fusion.chaos.splits.sides import largest_side
from fusion.spec import Datacenter
from fusion.storage.pool_spec import Absence, Departure, PoolState
from fusion.storage.replication import Pool

#: Least loss at which a pool gives a link up; assumed.
BREAKING_LOSS = 0.5

_KINDS: dict[type[LinkFault], FaultKind] = {
    LinkCut: FaultKind.PARTITION,
    LinkImpairment: FaultKind.SLOW_LINK,
    BandwidthLimit: FaultKind.BANDWIDTH,
    MtuMismatch: FaultKind.MTU_MISMATCH,
}


class SplitPool:
    """The pool ``name`` under the ``lanes`` of the storage plane, without the ``absent`` hosts.

    A witness is reached on the ``management`` plane.
    """

    def __init__(
        self, name: str, datacenter: Datacenter, lanes: Lanes, management: Lanes, absent: Set[str]
    ) -> None:
        self._name = name
        self._datacenter = datacenter
        self._spec = datacenter.pools[name]
        self._lanes = lanes
        self._management = management
        self._absent = frozenset(absent)
        self._with_disks = frozenset(datacenter.hosts_with_disks)
        working = self._with_disks - absent
        present = [host for host in self._spec.hosts if host in working]
        connected = [host for host in present if not self._is_broken(host, name)]
        #: Hosts whose side has the vote of the witness. It prefers the first of them.
        self._with_witness = [
            host
            for host in connected
            if self._spec.has_witness and not _is_broken(management, host, ARBITER)
        ]
        groups = lanes.alike(connected)
        cut_from = {host: self._cut_from(host, groups) for host in connected}
        self.is_split = any(cut_from.values())
        #: Hosts that serve the pool. Unless they are split, the pool counts their votes itself.
        self.side = largest_side(cut_from, *self._votes()) if self.is_split else tuple(connected)
        #: Hosts that would serve it too, but for their links.
        self.cut_off = tuple(host for host in present if host not in self.side)

    def implied_faults(self) -> Iterator[Fault]:
        """Yield the faults that make each link to the pool as bad as those to its ``side``."""
        callers: dict[LinkFault, list[str]] = {}
        # The loser of a split must not return and catch up from a winner that has just died.
        is_orphaned = self._spec.has_witness and self._absent.issuperset(self._spec.hosts)
        groups = self._lanes.alike(self._spec.hosts if is_orphaned else self.side)
        for host in self._datacenter.hosts:
            servers = list(self._one_of_each(host.name, groups))
            for effect in self._effects_for(host.name, servers):
                callers.setdefault(effect, []).append(host.name)
        # The VRM moves no data, so any one host can answer it.
        if self.side and not any(map(self._answers_vrm, self.side)):
            for effect in self._missing_cut(VRM):
                callers.setdefault(effect, []).append(VRM)
        if self._spec.has_witness and self.side and set(self.side).isdisjoint(self._with_witness):
            cut = LinkCut(peers=(self._name,), planes=(MANAGEMENT,))
            yield Fault(FaultKind.PARTITION, 0.0, 0.0, (ARBITER,), cut)
        for effect, names in callers.items():
            links = replace(effect, peers=(self._name,), planes=(STORAGE,))
            yield Fault(_KINDS[type(effect)], 0.0, 0.0, tuple(names), links)

    def _answers_vrm(self, host: str) -> bool:
        """The storage network of two nodes is often a direct cable, which the VRM is not on."""
        by_management = self._spec.has_witness and not _is_broken(self._management, VRM, host)
        return by_management or not self._is_broken(VRM, host)

    def _cut_from(self, host: str, groups: Sequence[Sequence[str]]) -> set[str]:
        unreached: set[str] = set()
        for other, group in self._one_of_each(host, groups).items():
            if self._is_broken(host, other):
                unreached.update(group)
        return unreached.difference(self._lanes.same_process(host))

    def _one_of_each(self, host: str, groups: Sequence[Sequence[str]]) -> dict[str, Sequence[str]]:
        """Return the ``groups`` to which ``host`` has links, each by one member.

        Its links to the other members are the same, and a large pool has too many to ask for all.
        """
        own = self._lanes.same_process(host)
        found = {}
        for group in groups:
            if other := next((member for member in group if member not in own), None):
                found[other] = group
        return found

    def _effects_for(self, host: str, servers: Sequence[str]) -> Iterator[LinkFault]:
        nobody_serves = self.is_split and not self.side
        if nobody_serves or any(self._is_broken(host, other) for other in servers):
            yield from self._missing_cut(host)
            return
        between = self._lanes.between
        outward = [between(host, other) for other in servers]
        inward = [between(other, host) for other in servers]
        yield from _missing_impairments(between(host, self._name), outward, Direction.OUT)
        yield from _missing_impairments(between(self._name, host), inward, Direction.IN)

    def _missing_cut(self, caller: str) -> Iterator[LinkFault]:
        if not all(lane.is_cut for lane in self._lanes.both_ways(caller, self._name)):
            yield LinkCut()

    def _is_broken(self, one: str, other: str) -> bool:
        return _is_broken(self._lanes, one, other)

    def _votes(self) -> tuple[dict[str, str], int]:
        """Return the vote of each host that has one, and how many different ones a side needs."""
        spec = self._spec
        if spec.has_witness:
            # If neither side has the witness, one still serves, and the pool counts its votes.
            return {host: host for host in self._with_witness or spec.hosts}, 1
        if not spec.striped:
            return dict(spec.domain_of), spec.copies
        removed = [host for host in spec.hosts if host not in self._with_disks]
        absences = tuple(
            Absence(host, Departure.ANNOUNCED, out=True, removed=True) for host in removed
        )
        monitors = Pool(spec, state=PoolState(absences=absences)).monitors
        return {host: host for host in monitors}, len(monitors) // 2 + 1


def _is_broken(lanes: Lanes, one: str, other: str) -> bool:
    both = lanes.both_ways(one, other)
    return any(lane.is_cut or round(lane.loss, 9) >= BREAKING_LOSS for lane in both)


def _missing_impairments(
    own: Lane, others: Sequence[Lane], direction: Direction
) -> Iterator[LinkFault]:
    """Yield what has to be added to the ``own`` lane, so that it is as bad as the worst of all."""
    lanes = (own, *others)
    impairment = LinkImpairment(
        direction=direction,
        latency_s=max(lane.latency_s for lane in lanes) - own.latency_s,
        jitter_s=max(lane.jitter_s for lane in lanes) - own.jitter_s,
        loss=_missing_share(own.loss, max(lane.loss for lane in lanes)),
        duplication=_missing_share(own.duplication, max(lane.duplication for lane in lanes)),
    )
    if impairment != LinkImpairment(direction=direction):
        yield impairment
    if not own.drops_large and any(lane.drops_large for lane in others):
        yield MtuMismatch(direction=direction)
    narrowest_bps = min((lane.bandwidth_bps for lane in lanes if lane.bandwidth_bps), default=0.0)
    if narrowest_bps != own.bandwidth_bps:
        yield BandwidthLimit(direction=direction, bandwidth_bps=narrowest_bps)


def _missing_share(own: float, wanted: float) -> float:
    """Return the chance that raises an independent chance ``own`` to ``wanted``."""
    return (wanted - own) / (1 - own) if wanted > own else 0.0
