"""Ways of packets between ports, directly or through the router."""

from __future__ import annotations

from dataclasses import dataclass, replace

from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.changes import ROUTING, Part
from fusion.networks.switching.config import Protocol
from fusion.networks.switching.connections import KnownConnections
from fusion.networks.switching.forwarding import forward
from fusion.networks.switching.network import Network
from fusion.networks.switching.packet import Packet
from fusion.networks.switching.ports import Port
from fusion.networks.switching.tagging import Tagging
from fusion.networks.switching.trace import Reason, Trace


@dataclass(frozen=True, slots=True)
class Route:
    """Way of a packet from port to port, with a second leg if the router forwarded it.

    ``reason`` is ``None`` if it arrived, and else that of the last leg, if there is any.
    """

    legs: tuple[Trace, ...]
    reason: Reason | None
    sentence: str
    parts: frozenset[Part]


def trace_route(
    network: Network,
    source: str,
    target: str,
    protocol: Protocol,
    port: int = 0,
    *,
    connections: KnownConnections | None = None,
) -> Route:
    """Return the way of a packet from the port ``source`` to ``port`` at ``target``."""
    sender, receiver = network.ports[source], network.ports[target]
    parts = {ROUTING, *(Part("port", name) for name in (source, target, network.config.router))}
    packet = Packet(sender.mac, receiver.mac, protocol, _address(sender), _address(receiver), port)
    hops = _hops(network, sender, receiver)
    if isinstance(hops, str):
        return Route((), Reason.NO_ROUTE, hops, frozenset(parts))
    legs: list[Trace] = []
    for here, there, tag in hops:
        leg = forward(
            network,
            here.name,
            replace(packet, sender_mac=here.mac, receiver_mac=there.mac, tag=tag),
            connections,
            there.name,
        )
        usual = network.usual_tagging(here).untagged
        to_router = there.name == network.config.router and len(hops) > 1
        if leg.reason is None and to_router and leg.vlan != usual:
            sentence = f"{here.name} sends on VLAN {leg.vlan}, where the router has no address"
            leg = replace(leg, reason=Reason.OTHER_VLAN, sentence=sentence)
        legs.append(leg)
        parts |= leg.parts
        if leg.reason:
            break
    return Route(tuple(legs), legs[-1].reason, legs[-1].sentence, frozenset(parts))


def _hops(
    network: Network, sender: Port, receiver: Port
) -> list[tuple[Port, Port, int | None]] | str:
    """Return the ends and the VLAN tag of each leg, or a sentence if there is no route."""
    here, there = network.usual_tagging(sender), network.usual_tagging(receiver)
    from_gateway = sender.name == GATEWAY
    vlan = network.gateway_vlan(receiver) if from_gateway else _common_vlan(here, there)
    if vlan is not None:
        return [(sender, receiver, here.leaving(vlan))]
    router = network.ports.get(network.config.router)
    if router is None:
        return f"{sender.name} has {here}, {receiver.name} has {there}, and no router connects them"
    gateways = {subnet.vlan for subnet in network.config.subnets.values() if subnet.gateway}
    for port, tagging in ((sender, here), (receiver, there)):
        if tagging.untagged not in gateways:
            return f"{port.name} has {tagging}, and no subnet there has a gateway"
    last = _common_vlan(network.tagging(router), there)
    if last is None:
        return f"the router is not connected to {there}"
    return [(sender, router, None), (router, receiver, network.tagging(router).leaving(last))]


def _common_vlan(here: Tagging, there: Tagging) -> int | None:
    """Return a VLAN in which two ports can exchange frames, preferably one without tags."""
    for one, other in ((here, there), (there, here)):
        if one.untagged is not None and other.carries(one.untagged):
            return one.untagged
    return next((vlan for vlan in here.trunk or () if there.carries(vlan)), None)


def _address(port: Port) -> str:
    return port.addresses[0] if port.addresses else ""
