"""Forwarding of one frame, from port to port."""

from __future__ import annotations

from typing import NamedTuple

from fusion.networks.switching.addressing import is_group
from fusion.networks.switching.changes import FABRIC, MIRRORS, Part
from fusion.networks.switching.config import Direction, Mirror, ToPort, ToTunnel, ToVlan, Uplink
from fusion.networks.switching.connections import KnownConnections, NoConnections
from fusion.networks.switching.fabric import admitted
from fusion.networks.switching.filtering import RuleFilter, why_not_sent
from fusion.networks.switching.flooding import Everyone, OnlyOne, Receivers
from fusion.networks.switching.learning import Location, Sighting, Switch
from fusion.networks.switching.network import Network
from fusion.networks.switching.obstacles import verdict
from fusion.networks.switching.packet import Packet
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import (
    Arrival,
    Copy,
    Crossing,
    Reason,
    Stage,
    Trace,
    TraceBuilder,
)


def forward(
    network: Network,
    source: str,
    packet: Packet,
    connections: KnownConnections | None = None,
    towards: str = "",
) -> Trace:
    """Return the way of a frame that the network card at the port ``source`` sends.

    Where switches flood it, the trace has all receivers, or only the way ``towards`` one port.
    Nothing changes: ``Network.learn`` lets the switches learn the sender's address from the trace.
    """
    port = network.ports[source]
    walk = _Walk(network, packet, connections or NoConnections(), network.ports.get(towards))
    vlan = walk.send(port)
    return walk.trace.build(source, packet, vlan, *verdict(network, port, packet, vlan, walk.trace))


class _Frame(NamedTuple):
    """Packet in a VLAN, from the host ``origin``. A copy has the name of its ``mirror``."""

    vlan: int
    origin: Location
    mirror: str = ""


class _Walk:
    """Way of one packet to all its ends. Methods get the index of the step before as ``after``."""

    def __init__(
        self,
        network: Network,
        packet: Packet,
        connections: KnownConnections,
        towards: Port | None,
    ) -> None:
        self.trace = TraceBuilder()
        self.trace.parts.add(MIRRORS)
        self._network = network
        self._links = network.links
        self._packet = packet
        self._rules = RuleFilter(network, packet, connections, self.trace)
        self._copied: set[tuple[Location, ToPort | ToVlan | ToTunnel]] = set()
        parts = self.trace.parts
        self._of_copies: Receivers = Everyone(network, parts)
        self._of_frames = OnlyOne(network, towards, parts) if towards else self._of_copies

    # --- Ports

    def send(self, port: Port) -> int | None:
        """Follow the packet from its guest. Returns its VLAN; ``None`` if the port refused it."""
        network, packet, trace = self._network, self._packet, self.trace
        trace.parts.add(Part("port", port.name))
        after = trace.step(Stage.VNIC, port.vm, f"sends {packet}", -1, packet.tag or 0)
        if barrier := network.barriers.get(port.host):
            trace.stop(Stage.PORT, port.name, barrier[1], after, barrier[0])
            return None
        closed = network.why_closed(port)
        vlan = None if closed else network.tagging(port).entering(packet.tag)
        if vlan is None:
            tag = f"tag {packet.tag}" if packet.tag else "no tag"
            wrong_tag = f"the port has {network.tagging(port)}, but the frame has {tag}"
            reason, text = (closed.reason, closed.text) if closed else (Reason.TAG, wrong_tag)
            trace.stop(Stage.PORT, port.name, text, after, reason)
            return None
        after = trace.step(Stage.PORT, port.name, _in(vlan), after, vlan)
        # As in Open vSwitch, copies show all that the guest sends, even if the port refuses it.
        self._mirror(port, Direction.OUT, vlan, after)
        if refusal := why_not_sent(network, port, packet):
            trace.stop(Stage.PORT, port.name, refusal[1], after, refusal[0])
            return None
        passed = self._rules.apply(port, Direction.OUT, after)
        if passed is None:
            return None
        at = network.location(port)
        self._host_switch(at, _Frame(vlan, at), port.name, passed)
        return vlan

    def _deliver(self, name: str, frame: _Frame, after: int) -> None:
        """Follow the frame from a host's switch to the guest at the port ``name``."""
        network, trace = self._network, self.trace
        port = network.ports[name]
        trace.parts.add(Part("port", name))
        if closed := network.why_closed(port):
            trace.stop(Stage.PORT, name, closed.text, after, closed.reason)
            return
        tag = network.tagging(port).leaving(frame.vlan)
        text = "no tag" if tag is None else f"tag {tag}"
        after = trace.step(Stage.PORT, name, text, after, tag or 0)
        if frame.mirror:
            after = trace.step(Stage.VNIC, port.vm, f"receives a copy from {frame.mirror}", after)
            trace.copies.append(Copy(frame.mirror, name, tag, after))
            return
        passed = self._rules.apply(port, Direction.IN, after)
        if passed is not None:
            self._mirror(port, Direction.IN, frame.vlan, passed)
            after = trace.step(Stage.VNIC, port.vm, "receives it", passed)
            trace.arrivals.append(Arrival(name, tag, after))

    # --- Switches

    def _host_switch(self, at: Location, frame: _Frame, port: str, after: int) -> None:
        """Follow the frame through a host's switch, from ``port`` or, if empty, from an uplink."""
        name = f"{at.switch} on {at.host}"
        known = self._known(at, frame)
        if known is None:
            after = self.trace.step(
                Stage.SWITCH, name, f"floods {_in(frame.vlan)}", after, frame.vlan
            )
            self._deliver_to_all(at, frame, port, after)
            if port:
                self._leave(at, frame, port, after)
        elif known.at == at and known.port != port:
            after = self.trace.step(Stage.SWITCH, name, "knows the address", after)
            self._deliver(known.port, frame, after)
        elif known.at != at and port:
            text = "learned the address from an uplink"
            self._leave(at, frame, port, self.trace.step(Stage.SWITCH, name, text, after))
        else:
            self._turn_back(Stage.SWITCH, name, after)

    def _deliver_to_all(self, at: Location, frame: _Frame, sender: str, after: int) -> None:
        """Follow the frame to all ports of its VLAN on a host but that of the ``sender``."""
        for name in self._receivers(frame).ports(at, frame.vlan):
            if name != sender and not (frame.mirror and name in self._network.mirror_ports):
                self._deliver(name, frame, after)

    def _leave(self, at: Location, frame: _Frame, port: str, after: int) -> None:
        """Follow the frame from a host to a physical switch, over the uplink of ``port``."""
        self.trace.parts.update((FABRIC, Part("uplinks", at.host)))
        uplinks = self._links.in_use(at, frame.vlan, port)
        if not uplinks:
            text = "no working uplink"
            self.trace.stop(Stage.UPLINK, at.host, text, after, Reason.NO_UPLINK)
        for uplink in uplinks:
            if step := self._cross(at, uplink, Direction.OUT, frame, after):
                self._physical_switch(uplink.to, frame, "", step)

    def _physical_switch(self, name: str, frame: _Frame, before: str, after: int) -> None:
        """Follow the frame through a physical switch, from the switch ``before`` or a host."""
        fabric = self._links.fabric
        if not fabric.works(name):
            self.trace.stop(Stage.PHYSICAL, name, "isn't forwarding", after, Reason.NO_PATH)
            return
        known = self._known(name, frame)
        if known is None:
            after = self.trace.step(
                Stage.PHYSICAL, name, f"floods {_in(frame.vlan)}", after, frame.vlan
            )
            if not frame.mirror:
                self.trace.flooded_by.append(name)
            receivers = self._receivers(frame)
            for neighbour in receivers.neighbours(name, frame.vlan):
                if neighbour != before:
                    self._physical_switch(neighbour, frame, name, after)
            for at, uplink in receivers.hosts(name, frame.vlan):
                if at != frame.origin:
                    self._enter(at, uplink, frame, after)
            return
        uplink_there = self._links.uplink_from(name, known.at, frame.vlan, known.port)
        assert uplink_there is not None  # else the switch would not know the address
        here = uplink_there.to == name
        hop = "" if here else fabric.next_hop(name, uplink_there.to)
        if known.at == frame.origin or (hop and hop == before):
            self._turn_back(Stage.PHYSICAL, name, after)
            return
        text = f"learned the address from {hop or f'host {known.at.host}'}"
        after = self.trace.step(Stage.PHYSICAL, name, text, after)
        if here:
            self._enter(known.at, uplink_there, frame, after)
        else:
            self._physical_switch(hop, frame, name, after)

    def _enter(self, at: Location, uplink: Uplink, frame: _Frame, after: int) -> None:
        """Follow the frame from a physical switch to a host."""
        if step := self._cross(at, uplink, Direction.IN, frame, after):
            self._host_switch(at, frame, "", step)

    def _cross(
        self, at: Location, uplink: Uplink, direction: Direction, frame: _Frame, after: int
    ) -> int | None:
        """Return the step over an uplink; ``None`` if the frame does not pass it."""
        name = f"{at.host} {uplink.nic}"
        if barrier := self._network.barriers.get(at.host):
            self.trace.stop(Stage.UPLINK, name, barrier[1], after, barrier[0])
            return None
        if frame.vlan not in admitted(uplink.vlans):
            text = f"does not carry {_in(frame.vlan)}"
            self.trace.stop(Stage.UPLINK, name, text, after, Reason.VLAN_NOT_CARRIED)
            return None
        self.trace.crossings.append(Crossing(at.host, uplink.nic, direction))
        return self.trace.step(
            Stage.UPLINK, name, f"{direction}, {_in(frame.vlan)}", after, frame.vlan
        )

    def _turn_back(self, stage: Stage, name: str, after: int) -> None:
        text = "learned the address on the port the frame came from"
        self.trace.stop(stage, name, text, after, Reason.BACKWARDS)

    def _known(self, switch: Switch, frame: _Frame) -> Sighting | None:
        """Return the place to which a switch forwards the frame; ``None`` if it floods it."""
        mac, vlan, network = self._packet.receiver_mac, frame.vlan, self._network
        if frame.mirror:
            return None
        self.trace.switches.append(switch)
        if is_group(mac) or vlan in network.mirror_vlans:
            return None
        self.trace.parts.add(Part("address", mac))
        known = network.learned.find(vlan, mac, switch)
        if known is None:
            return None
        self.trace.parts.add(Part("port", known.port))
        if isinstance(switch, Location):
            self.trace.parts.add(Part("uplinks", switch.host))
        if known.at == switch:  # it forgets the addresses of ports that leave
            return known if network.is_at(known.port, known.at, vlan) else None
        # It cannot have learned an address from which no frame reaches it.
        self.trace.parts.update((FABRIC, Part("uplinks", known.at.host)))
        return known if self._links.reaches(switch, known.port, known.at, vlan) else None

    def _receivers(self, frame: _Frame) -> Receivers:
        return self._of_copies if frame.mirror else self._of_frames

    # --- Mirrors

    def _mirror(self, port: Port, direction: Direction, vlan: int, after: int) -> None:
        """Make the copies of a frame that passed ``port``: one for each destination on a host."""
        at = self._network.location(port)
        for mirror in self._network.mirrors(port.name, direction):
            if (at, mirror.to) not in self._copied:
                self._copied.add((at, mirror.to))
                step = self.trace.step(Stage.MIRROR, mirror.name, f"copies {direction}", after)
                self._copy(mirror, port, vlan, at, step)

    def _copy(self, mirror: Mirror, port: Port, vlan: int, at: Location, after: int) -> None:
        match mirror.to:
            case ToVlan():
                copy = _Frame(mirror.to.vlan, at, mirror.name)
                self._deliver_to_all(at, copy, "", after)
                self._leave(at, copy, port.name, after)
            case ToPort():
                self._copy_to(mirror, mirror.to.port, vlan, at, after)
            case ToTunnel():
                self._tunnel(mirror, mirror.to, port, vlan, after)

    def _copy_to(self, mirror: Mirror, name: str, vlan: int, at: Location, after: int) -> None:
        """Copy a frame to a port on the same host."""
        self.trace.parts.add(Part("port", name))
        target = self._network.ports.get(name)
        closed = None if target is None else self._network.why_closed(target)
        takes_copies = closed is not None and closed.reason is Reason.MIRROR_PORT
        if target is None or not takes_copies or self._network.location(target) != at:
            text = f"is not working on {at.host}"
            self.trace.stop(Stage.PORT, name, text, after, Reason.MIRROR_AWAY)
            return
        tag = self._network.tagging(target).leaving(vlan)
        after = self.trace.step(Stage.VNIC, target.vm, f"receives a copy from {mirror.name}", after)
        self.trace.copies.append(Copy(mirror.name, name, tag, after))

    def _tunnel(self, mirror: Mirror, to: ToTunnel, port: Port, vlan: int, after: int) -> None:
        """Copy a frame to an address, which can belong to a port or be outside the datacenter."""
        network, trace = self._network, self.trace
        trace.parts.update((FABRIC, Part("address", to.address)))
        target = network.ports.with_address(to.address)
        hosts = [(port, Direction.OUT)]
        if target is not None:
            trace.parts.add(Part("port", target.name))
            if barrier := network.barriers.get(target.host):
                trace.stop(Stage.UPLINK, target.host, barrier[1], after, barrier[0])
                return
            if closed := network.why_closed(target):
                trace.stop(Stage.PORT, target.name, closed.text, after, closed.reason)
                return
            hosts = [] if target.host == port.host else [*hosts, (target, Direction.IN)]
        for end, direction in hosts:
            trace.parts.add(Part("uplinks", end.host))
            uplink = self._links.uplink(network.location(end), end.name)
            if uplink is None:
                trace.stop(Stage.UPLINK, end.host, "no working uplink", after, Reason.NO_UPLINK)
                return
            trace.crossings.append(Crossing(end.host, uplink.nic, direction))
            name, text = f"{end.host} {uplink.nic}", f"{direction}, GRE to {to.address}"
            after = trace.step(Stage.UPLINK, name, text, after)
        tag, name = vlan or None, "" if target is None else target.name
        trace.copies.append(Copy(mirror.name, name, tag, after, to))


def _in(vlan: int) -> str:
    return f"VLAN {vlan}" if vlan else "untagged frames"
