"""Packets that the distributed switch lets pass between two ports, for all protocols at once.

The ways and the rules are those by which operators trace single packets.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

from fusion.chaos.faults.uplinks import LinkState
from fusion.networks.gateway import GATEWAY_PORT, connect, connect_gateway
from fusion.networks.switching.config import Direction, NetworkConfig, Protocol
from fusion.networks.switching.filtering import peer_of
from fusion.networks.switching.network import Network
from fusion.networks.switching.packet import Packet
from fusion.networks.switching.ports import Port
from fusion.networks.switching.routing import trace_route
from fusion.networks.switching.trace import Crossing

#: Protocols of IPv4 that rules tell apart. The last two have the one port 0.
PROTOCOLS = (Protocol.TCP, Protocol.UDP, Protocol.ICMP, Protocol.OTHER)

#: Ports of the receiver that are refused to new connections of a protocol.
Refusal = tuple[Protocol, range]

_PORTS = 1 << 16


@dataclass(frozen=True, slots=True)
class Passage:
    """Way from one port to another, over which the packets of open connections pass.

    Broadcasts do not take a way that ``is_routed``.
    """

    refused_by_sender: tuple[Refusal, ...] = ()
    refused_by_receiver: tuple[Refusal, ...] = ()
    is_routed: bool = False
    isolates_dhcp: bool = False
    crossings: tuple[Crossing, ...] = ()


class SwitchView:
    """Distributed switch as one host has it, until its configuration or its links change."""

    def __init__(self, config: NetworkConfig, links: LinkState) -> None:
        self.config = config
        self.links = links
        self._network = network = Network(config)
        links.apply_to(network)
        connect_gateway(network)
        self._found: dict[tuple[str, str], tuple[Port, Port, Passage | None]] = {}

    def knows(self, port: Port) -> bool:
        """Return whether the groups of ``port`` have arrived at this host."""
        groups = self.config.security_groups
        return port.group in self.config.port_groups and all(
            name in groups for name in port.security_groups
        )

    def passage(self, sender: Port, receiver: Port) -> Passage | None:
        """Return the way between two ports that it knows; ``None`` if no packet arrives."""
        last = self._found.get((sender.name, receiver.name))
        if last is None or last[:2] != (sender, receiver):
            last = sender, receiver, self._trace(sender, receiver)
            self._found[sender.name, receiver.name] = last
        return last[2]

    def _trace(self, sender: Port, receiver: Port) -> Passage | None:
        network = self._network
        for port in (sender, receiver):
            if network.ports.get(port.name) != port:
                connect(network, port)
        # The trunk of the gateway accepts a wrong VLAN, but has no address there.
        if receiver == GATEWAY_PORT and self.passage(receiver, sender) is None:
            return None
        route = trace_route(network, sender.name, receiver.name, Protocol.TCP, connections=_Open())
        if route.reason is not None:
            return None
        return Passage(
            refused_by_sender=self._refusals(sender, Direction.OUT, route.legs[0].packet),
            refused_by_receiver=self._refusals(receiver, Direction.IN, route.legs[-1].packet),
            is_routed=len(route.legs) > 1 or GATEWAY_PORT in (sender, receiver),
            isolates_dhcp=self.config.port_groups[sender.group].dhcp_isolation,
            crossings=tuple(crossing for leg in route.legs for crossing in leg.crossings),
        )

    def _refusals(self, port: Port, direction: Direction, packet: Packet) -> tuple[Refusal, ...]:
        rules = self._network.rules(port, direction)
        peer, groups = peer_of(self._network, packet, direction)
        refused: list[Refusal] = []
        for protocol in PROTOCOLS if rules else ():
            has_ports = protocol in (Protocol.TCP, Protocol.UDP)
            usual = replace(packet, protocol=protocol)
            fitting = [
                rule
                for rule in rules
                if rule.fits(replace(usual, port=rule.ports.start), peer, groups)
            ]
            bounds = {bound for rule in fitting for bound in (rule.ports.start, rule.ports.stop)}
            for start, stop in pairwise(sorted({0, _PORTS, *bounds}) if has_ports else (0, 1)):
                if not next(rule for rule in fitting if start in rule.ports).allow:
                    refused.append((protocol, range(start, stop)))
        return tuple(refused)


def passage_between(
    sender: Port, at_sender: SwitchView, receiver: Port, at_receiver: SwitchView
) -> Passage | None:
    """Return the way between two ports, of which each host decides its own end.

    A host that lacks the newest groups of the other end leaves the decision to the other host.
    """
    views = [it for it in (at_sender, at_receiver) if it.knows(sender) and it.knows(receiver)]
    found = [view.passage(sender, receiver) for view in views]
    if not found or found[0] is None or found[-1] is None:
        return None
    return replace(found[0], refused_by_receiver=found[-1].refused_by_receiver)


def refused_ports(passage: Passage, protocol: Protocol) -> Sequence[range]:
    """Return the ports of a protocol that either end refuses, ascending and apart."""
    refusals = (*passage.refused_by_sender, *passage.refused_by_receiver)
    merged: list[range] = []
    for start, stop in sorted((it.start, it.stop) for kind, it in refusals if kind is protocol):
        if merged and start <= merged[-1].stop:
            merged[-1] = range(merged[-1].start, max(stop, merged[-1].stop))
        else:
            merged.append(range(start, stop))
    return merged


class _Open:
    """Connections that every port knows."""

    def knows(self, port: str, packet: Packet) -> bool:
        return True
