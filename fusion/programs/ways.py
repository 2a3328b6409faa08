"""Ways between all machines of real programs: the switch and the service plane together."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import permutations

from fusion.chaos.faults.uplinks import Uplink
from fusion.chaos.splits.lanes import Lane
from fusion.networks.gateway import CLIENT_ADDRESS, GATEWAY, GATEWAY_PORT
from fusion.networks.shaping.settings import UNSHAPED, PortShaping
from fusion.networks.switching.ports import Port
from fusion.programs.passages import Passage, SwitchView, passage_between


@dataclass(frozen=True, slots=True)
class End:
    """Machine at ``link``, on a host or behind the gateway.

    With a distributed switch it has a ``port``, and a VM has the ``view`` of its host.
    """

    link: str
    host: str
    port: Port | None = None
    view: SwitchView | None = None
    address: str = field(default="", kw_only=True)

    @staticmethod
    def of_clients(link: str) -> End:
        return End(link, GATEWAY, GATEWAY_PORT, address=CLIENT_ADDRESS)

    @property
    def bound_addresses(self) -> tuple[str, ...]:
        """Addresses from which it may send under IP-MAC binding; empty without that."""
        if self.view is None or self.port is None or not self.view.knows(self.port):
            return ()
        is_bound = self.port.ip_mac_binding
        if is_bound is None:
            is_bound = self.view.config.port_groups[self.port.group].ip_mac_binding
        own = filter(None, (self.address, *self.port.addresses))
        return tuple(dict.fromkeys(own)) if is_bound else ()

    @property
    def shaping(self) -> PortShaping:
        """Limits of its port."""
        if self.view is None or self.port is None or not self.view.knows(self.port):
            return UNSHAPED
        return self.view.config.port_groups[self.port.group].shaping


@dataclass(frozen=True, slots=True)
class Bottleneck:
    """Lane or slow uplink, whose bandwidth all ways through it share."""

    name: str
    bandwidth_bps: float


@dataclass(frozen=True, slots=True)
class Way:
    """One direction between two links. Nothing arrives if it has no ``passage``."""

    sender: str
    receiver: str
    passage: Passage | None
    lane: Lane
    bottlenecks: tuple[Bottleneck, ...] = ()


def ways_between(
    ends: Sequence[End], lanes: Iterable[Lane], cards_bps: Mapping[Uplink, float] | None
) -> list[Way]:
    """Return the ways between all ``ends``.

    ``cards_bps`` are the bandwidths of uplinks; ``None`` without a distributed switch.
    """
    by_hosts = {(lane.source, lane.target): lane for lane in lanes}
    ways = []
    for one, other in permutations(ends, 2):
        lane = by_hosts.get((one.host, other.host)) or Lane(one.host, other.host)
        passage = None if lane.is_cut else Passage() if cards_bps is None else _passage(one, other)
        bottlenecks = [Bottleneck(f"{lane.source} {lane.target}", lane.bandwidth_bps)]
        for host, nic, direction in passage.crossings if passage else ():
            view = one.view if host == one.host else other.view
            share = view.links.shares.get(Uplink(host, nic), 0.0) if view else 0.0
            bandwidth_bps = share * (cards_bps or {}).get(Uplink(host, nic), 0.0)
            bottlenecks.append(Bottleneck(f"{host} {nic} {direction}", bandwidth_bps))
        limited = tuple(each for each in bottlenecks if each.bandwidth_bps)
        ways.append(Way(one.link, other.link, passage, lane, limited))
    return ways


def _passage(one: End, other: End) -> Passage | None:
    here, there = one.view or other.view, other.view or one.view
    if one.port is None or other.port is None or here is None or there is None:
        return None
    return passage_between(one.port, here, other.port, there)
