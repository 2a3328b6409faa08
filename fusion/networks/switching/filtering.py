"""Decisions of ports on packets."""

from __future__ import annotations

from fusion.networks.switching.addressing import BROADCAST
from fusion.networks.switching.changes import Part
from fusion.networks.switching.config import Direction, Protocol
from fusion.networks.switching.connections import KnownConnections
from fusion.networks.switching.network import Network
from fusion.networks.switching.packet import Packet
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import Reason, Stage, TraceBuilder

#: UDP ports of DHCP servers and clients.
_SERVER, _CLIENT = 67, 68


def why_not_sent(network: Network, port: Port, packet: Packet) -> tuple[Reason, str] | None:
    """Return the reason why a port does not accept a packet from its guest, if there is one."""
    group = network.config.port_groups[port.group]
    is_dhcp = packet.protocol is Protocol.UDP and packet.port in (_SERVER, _CLIENT)
    if group.dhcp_isolation and is_dhcp and packet.sender_port == _SERVER:
        return Reason.DHCP_ISOLATION, f"port group {group.name} doesn't allow DHCP servers"
    bound = group.ip_mac_binding if port.ip_mac_binding is None else port.ip_mac_binding
    if bound and packet.sender_mac != port.mac:
        return Reason.IP_MAC_BINDING, f"the port is bound to {port.mac}, not {packet.sender_mac}"
    # A guest without an address asks for one, or announces its MAC address after a move.
    if bound and packet.sender not in ("", "0.0.0.0", *port.addresses):
        return Reason.IP_MAC_BINDING, f"the port is not bound to {packet.sender}"
    if packet.receiver_mac == BROADCAST:
        is_arp = packet.protocol in (Protocol.ARP, Protocol.RARP)
        kbps = group.arp_suppression_kbps if is_arp else group.ip_suppression_kbps
        if kbps and packet.rate_bps > kbps * 1000:
            kind = "ARP" if is_arp else "other"
            return (
                Reason.SUPPRESSION,
                f"port group {group.name} limits {kind} broadcasts to {kbps} kbit/s per port, but "
                f"the rate is {packet.rate_bps / 1000:.12g}",
            )
    return None


def peer_of(network: Network, packet: Packet, direction: Direction) -> tuple[str, tuple[str, ...]]:
    """Return the address and the security groups of the other end of a packet at a port."""
    if direction is Direction.IN:
        peer, mac = packet.sender, packet.sender_mac
    else:
        peer, mac = packet.receiver, packet.receiver_mac
    other = network.ports.with_address(peer) if peer else network.ports.with_mac(mac)
    return peer, other.security_groups if other else ()


class RuleFilter:
    """Security rules applied to one packet, with each step in its trace."""

    def __init__(
        self, network: Network, packet: Packet, connections: KnownConnections, trace: TraceBuilder
    ) -> None:
        self._network = network
        self._packet = packet
        self._connections = connections
        self._trace = trace

    def apply(self, port: Port, direction: Direction, after: int) -> int | None:
        """Apply the rules of ``port`` up to the one that decides.

        Returns the index of the last step; ``None`` if the rules refuse the packet.
        """
        network, packet, trace = self._network, self._packet, self._trace
        trace.parts.update(Part("security group", name) for name in port.security_groups)
        rules = network.rules(port, direction)
        if not rules or not packet.secured:
            return after
        peer, groups = peer_of(network, packet, direction)
        mac = packet.sender_mac if direction is Direction.IN else packet.receiver_mac
        trace.parts.add(Part("address", peer or mac))
        for rule in rules:
            if rule.fits(packet, peer, groups):
                break
            text = f"{direction}: {rule.text}: no match"
            after = trace.step(Stage.RULE, port.name, text, after)
        text = f"{direction}: {rule.text}"  # the last rule fits everything
        if not rule.allow:
            if not self._connections.knows(port.name, packet):
                trace.stop(Stage.RULE, port.name, text, after, Reason.RULE)
                return None
            text += "; the packet belongs to an established connection"
        return trace.step(Stage.RULE, port.name, text, after)
