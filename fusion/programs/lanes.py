"""Faults of the service plane, as the packets of real programs meet them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, replace

from fusion.chaos.faults.parameters import (
    BandwidthLimit,
    Direction,
    LinkFault,
    LinkFlapping,
    LinkImpairment,
)
from fusion.chaos.faults.schedule import Fault

#: Plane that carries the traffic of VMs.
SERVICE = "service"


@dataclass(frozen=True, slots=True)
class Lane:
    """One direction between two hosts, or between a host and the gateway of the clients.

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


def lanes_under(
    faults: Iterable[Fault], now_s: float, sharing: Callable[[str], Collection[str]]
) -> list[Lane]:
    """Return the lanes that active ``faults`` affect at an instant.

    ``sharing`` returns a party with all others of its process, which have the same links.
    """
    lanes: dict[tuple[str, str], Lane] = {}
    for fault in faults:
        effect = fault.parameters
        if not isinstance(effect, LinkFault) or SERVICE not in effect.planes:
            continue
        if isinstance(effect, LinkFlapping) and not effect.is_down(now_s - fault.at_s):
            continue
        for ends in dict.fromkeys(_ends(fault.targets, effect, sharing)):
            lanes[ends] = _with(lanes.get(ends) or Lane(*ends), effect)
    return [*lanes.values()]


def _ends(
    targets: Iterable[str], effect: LinkFault, sharing: Callable[[str], Collection[str]]
) -> Iterator[tuple[str, str]]:
    peers = sorted({name for peer in effect.peers for name in sharing(peer)})
    for target in targets:
        own = sharing(target)
        for here, there in ((one, peer) for one in own for peer in peers if peer not in own):
            if effect.direction is not Direction.IN:
                yield here, there
            if effect.direction is not Direction.OUT:
                yield there, here


def _with(lane: Lane, effect: LinkFault) -> Lane:
    """Add an effect: delays add up, each can lose a packet, and the smallest bandwidth counts."""
    if isinstance(effect, BandwidthLimit):
        limits = filter(None, (lane.bandwidth_bps, effect.bandwidth_bps))
        return replace(lane, bandwidth_bps=min(limits))
    if not isinstance(effect, LinkImpairment):
        return replace(lane, is_cut=True)
    return replace(
        lane,
        loss=1 - (1 - lane.loss) * (1 - effect.loss),
        duplication=1 - (1 - lane.duplication) * (1 - effect.duplication),
        latency_s=lane.latency_s + effect.latency_s,
        jitter_s=lane.jitter_s + effect.jitter_s,
    )
