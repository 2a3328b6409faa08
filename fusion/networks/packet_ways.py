"""Ways of packets that an operator describes, also of ones that no guest should send."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from fusion.errors import InvalidInput
from fusion.networks.drops import with_one_end
from fusion.networks.gateway import connect
from fusion.networks.switching.addressing import BROADCAST
from fusion.networks.switching.config import Protocol, ToPort, ToTunnel, ToVlan
from fusion.networks.switching.forwarding import forward
from fusion.networks.switching.network import Network
from fusion.networks.switching.packet import Packet
from fusion.networks.switching.ports import Port
from fusion.networks.switching.routing import trace_route
from fusion.networks.switching.trace import Reason, Stage, Trace, TraceBuilder


def trace_packet(
    network: Network,
    source: Port,
    target: Port | None,
    protocol: Protocol,
    port: int,
    *,
    changes: Mapping[str, Any],
) -> Sequence[Trace]:
    """Return the legs of the way of a packet to ``port`` of ``target``, or to all ports of a VLAN.

    The packet differs in ``changes`` from a usual one of its sender.
    """
    sender = source.addresses[0] if source.addresses else ""
    if target is None:
        packet = Packet(source.mac, BROADCAST, protocol, sender, "", port)
        leg = forward(network, source.name, replace(packet, **changes))
        return [with_one_end(leg) if leg.reason else leg]
    route = trace_route(
        network,
        source.name,
        target.name,
        protocol,
        port,
        connections=_Everything() if changes else None,  # rules may depend on the changes
    )
    if protocol is Protocol.ARP and len(route.legs) > 1:
        raise InvalidInput("protocol: ARP doesn't leave its VLAN; specify a port in the same VLAN")
    if not route.legs:
        unsent = TraceBuilder()
        unsent.stop(Stage.VNIC, source.vm, "no route", -1, Reason.NO_ROUTE)
        packet = Packet(source.mac, target.mac, protocol, sender, "", port)
        return [unsent.build(source.name, packet, None, route.reason, route.sentence)]
    return [*map(with_one_end, _varied(network, route.legs, changes) if changes else route.legs)]


def connect_others(
    network: Network, ports: Iterable[Port], source: Port, target: Port | None, sender: str
) -> None:
    """Add the ``ports`` on which the way of a packet depends: all of a VLAN for a broadcast, those
    that receive copies, and the one whose address the packet has as that of its ``sender``.
    """
    names: set[str] = set()
    addresses, vlans = {sender}, set[int | None]()
    if target is None:
        vlans.add(network.tagging(source).untagged)
    for mirror in network.config.mirrors.values():
        if target is not None and not {source.name, target.name} & {*mirror.sources}:
            continue
        match mirror.to:
            case ToPort(name):
                names.add(name)
            case ToVlan(vlan):
                vlans.add(vlan)
            case ToTunnel(address):
                addresses.add(address)
    if not (names or vlans or addresses - {""}):
        return
    for port in ports:
        if port.name not in network.ports and (
            port.name in names
            or not addresses.isdisjoint(port.addresses)
            or any(vlan is not None and network.tagging(port).carries(vlan) for vlan in vlans)
        ):
            connect(network, port)


class _Everything:
    """Connections that every port knows."""

    def knows(self, port: str, packet: Packet) -> bool:
        return True


def _varied(network: Network, legs: Sequence[Trace], changes: Mapping[str, Any]) -> list[Trace]:
    """Return the way of the packet of ``legs`` with ``changes``. The router replaces its MAC
    address.
    """
    found: list[Trace] = []
    for leg in legs:
        receiver = network.ports.with_mac(leg.packet.receiver_mac)
        fields = {
            name: value for name, value in changes.items() if name != "sender_mac" or not found
        }
        packet = replace(leg.packet, **fields)
        towards = receiver.name if receiver else ""
        way = forward(network, leg.source, packet, towards=towards)
        if way.reason is None and leg.reason is Reason.OTHER_VLAN:  # as the router finds
            way = replace(way, reason=leg.reason, sentence=leg.sentence)
        found.append(way)
        if way.reason:
            break
    return found
