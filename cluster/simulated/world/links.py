"""The wires of a simulated world under its faults of links, uplinks and physical switches."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import Context
from dataclasses import replace
from math import prod
from typing import TYPE_CHECKING

from cluster.runtime.network import Plane
from cluster.simulated.network.wires import LinkKey, Quality
from fusion.chaos.faults.parameters import (
    BandwidthLimit,
    Direction,
    LinkFault,
    LinkImpairment,
    MtuMismatch,
)
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.lanes import SERVICE, Lanes, can_fail
from fusion.chaos.splits.reachability import Reachability
from fusion.errors import NotFound

if TYPE_CHECKING:
    from cluster.simulated.world.world import SimulatedWorld


class WorldLinks:
    """Keeps the wires as ``Reachability`` has them, whenever one of its inputs changes."""

    def __init__(self, world: SimulatedWorld, first_site: SimulatedWorld | None) -> None:
        self._world = world
        #: Sites whose gateways may measure VMs of this one.
        self._measuring = (world,) if first_site is None else (world, first_site)
        self._in_force: list[Fault] = []
        #: Faults on the wires, each with the links that it had when it was applied.
        self._applied: list[tuple[Fault, list[LinkKey]]] = []
        self._impaired: dict[LinkKey, list[LinkFault]] = {}
        self._usual: dict[LinkKey, Quality] = {}
        self.service_lanes = Lanes()
        pairs = (world.vrm_pair, *world.storage.pairs.values())
        self._pairs = [pair for pair in pairs if pair is not None]
        for pair in self._pairs:
            pair.address_moved.follow(self.refresh)
        world.supply.hosts_changed.follow(lambda *_: self.refresh())
        if world.datacenter.shared_pools:
            world.supply.working_changed.follow(self.refresh)
            world.storage.withdrawn_changed.follow(self.refresh)

    @contextmanager
    def under(self, fault: Fault) -> Iterator[None]:
        """Keep ``fault`` in force within the block. If it flaps, call ``refresh`` at its turns."""
        fault = replace(fault, at_s=self._world.loop.now_s)
        self._in_force.append(fault)
        self._update()
        yield
        self._in_force.remove(fault)
        self._update()

    def refresh(self) -> None:
        if self._in_force:
            Context().run(self._update)  # the party that has caused the change may be dead

    def _update(self) -> None:
        world = self._world
        reachability = Reachability(
            world.datacenter,
            self._in_force,
            world.loop.now_s,
            active_nodes={pair.pair: pair.addressed for pair in self._pairs},
            absent_hosts=world.supply.not_working | world.storage.withdrawn,
        )
        for keeper in world.storage.living_pools():
            if keeper.pools.keys() & reachability.pools:
                keeper.miss_at_once(world.supply.not_working)
        self._apply(reachability.link_faults)
        self.service_lanes = reachability.lanes(SERVICE)
        for site in self._measuring:
            if site.gateway is not None:
                site.gateway.note_links()

    def _apply(self, wanted: Sequence[Fault]) -> None:
        """Change the wires to ``wanted``. Cuts end last, since that releases held messages."""
        missing = Counter(wanted)
        before, self._applied = self._applied, []
        ended = []
        for fault, links in before:
            if missing[fault]:
                missing[fault] -= 1
                self._applied.append((fault, links))
            else:
                ended.append((_effect(fault), links))
        for fault in missing.elements():
            links = self._links_of(fault.targets, _effect(fault))
            self._applied.append((fault, links))
            self._begin(_effect(fault), links)
        for effect, links in sorted(ended, key=lambda each: _cuts(each[0])):
            self._end(effect, links)

    def _begin(self, effect: LinkFault, links: Sequence[LinkKey]) -> None:
        wires = self._world.wires
        for link in links:
            if _cuts(effect):
                wires.cut(*link)
                continue
            usual = self._usual.setdefault(link, wires.quality(*link))
            self._impaired.setdefault(link, []).append(effect)
            wires.shape(*link, _combined(usual, self._impaired[link]))

    def _end(self, effect: LinkFault, links: Sequence[LinkKey]) -> None:
        wires = self._world.wires
        for link in links:
            if _cuts(effect):
                wires.mend(*link)
                continue
            self._impaired[link].remove(effect)
            wires.shape(*link, _combined(self._usual[link], self._impaired[link]))
            if not self._impaired[link]:
                del self._impaired[link], self._usual[link]

    def _links_of(self, targets: Sequence[str], fault: LinkFault) -> list[LinkKey]:
        """Return the distinct directed links that ``fault`` affects."""
        node_of = self._world.fabric.node_of
        ends = [
            (target, peer)
            for one in targets
            for other in fault.peers
            if node_of(one) != node_of(other)
            for target in self._names(one)
            for peer in self._names(other)
        ]
        planes = [Plane(plane) for plane in fault.planes]
        links: list[LinkKey] = []
        if fault.direction is not Direction.IN:
            links += [(target, peer, plane) for target, peer in ends for plane in planes]
        if fault.direction is not Direction.OUT:
            links += [(peer, target, plane) for target, peer in ends for plane in planes]
        return [link for link in dict.fromkeys(links) if can_fail(*link)]

    def _names(self, name: str) -> list[str]:
        """Return all names under which the process of ``name`` sends and receives."""
        try:
            chassis = self._world.supply.chassis(name)
        except NotFound:
            return [name]
        return list(dict.fromkeys([chassis.name, *(host.name for host in chassis.hosts)]))


def _effect(fault: Fault) -> LinkFault:
    assert isinstance(fault.parameters, LinkFault)
    return fault.parameters


def _cuts(effect: LinkFault) -> bool:
    return not isinstance(effect, LinkImpairment | BandwidthLimit | MtuMismatch)


def _combined(usual: Quality, effects: Sequence[LinkFault]) -> Quality:
    """Combine effects: delays add up, each effect can lose a call, and the smallest bandwidth
    counts.
    """
    impaired = [effect for effect in effects if isinstance(effect, LinkImpairment)]
    narrow = [effect.bandwidth_bps for effect in effects if isinstance(effect, BandwidthLimit)]
    return replace(
        usual,
        latency_s=usual.latency_s + sum(effect.latency_s for effect in impaired),
        jitter_s=usual.jitter_s + sum(effect.jitter_s for effect in impaired),
        loss=1 - (1 - usual.loss) * prod(1 - effect.loss for effect in impaired),
        duplication=1
        - (1 - usual.duplication) * prod(1 - effect.duplication for effect in impaired),
        bandwidth_bps=min(usual.bandwidth_bps, *narrow) if narrow else usual.bandwidth_bps,
        drops_large=any(isinstance(effect, MtuMismatch) for effect in effects),
    )
