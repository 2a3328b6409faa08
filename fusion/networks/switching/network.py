"""State of the network at one instant."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from fusion.networks.switching.addressing import parse_network
from fusion.networks.switching.changes import FABRIC, MIRRORS, ROUTING, TRUNKS, Changes, Part
from fusion.networks.switching.config import Direction, Mirror, NetworkConfig, ToPort, ToVlan
from fusion.networks.switching.learning import LearnedAddresses, Location, Switch
from fusion.networks.switching.links import Links
from fusion.networks.switching.members import Members
from fusion.networks.switching.port_state import PortState
from fusion.networks.switching.ports import Port, PortTable
from fusion.networks.switching.security import PortRule, compile_rules
from fusion.networks.switching.tagging import Tagging, gateway_vlan_of, tagging_of
from fusion.networks.switching.trace import Reason, Trace

#: Addresses of clients, a range for documentation (RFC 5737).
_CLIENTS = "203.0.113.0/24"
_REFUSE_CLIENTS = PortRule(
    f"refuse from {_CLIENTS} (a port rule)", False, network=parse_network(_CLIENTS)
)
_ACCEPT_ALL = PortRule("allow everything", True)


class Closure(NamedTuple):
    """Why a port passes no frames: the ``reason`` and ``text`` of a trace, and its ``state``."""

    reason: Reason
    text: str
    state: PortState


class Network:
    """Configuration, ports, links and learned addresses.

    Others read the parts, and change them only by the methods here, which record each change.
    """

    def __init__(self, config: NetworkConfig | None = None) -> None:
        self.config = NetworkConfig()
        self.ports = PortTable()
        self.members = Members()
        self.links = Links()
        self.learned = LearnedAddresses()
        #: Ports that receive copies, and nothing else.
        self.mirror_ports: frozenset[str] = frozenset()
        #: VLANs of copies, in which switches learn no addresses.
        self.mirror_vlans: frozenset[int] = frozenset()
        #: Hosts that no frame enters or leaves, each with the reason and a clause. Only for traces.
        self.barriers: Mapping[str, tuple[Reason, str]] = {}
        #: Hosts on which the ports of a VM don't work yet, by VM. Only for traces.
        self.late_ports: Mapping[str, str] = {}
        self.changes = Changes()
        self._tagging: dict[str, Tagging] = {}  # by port group, once asked for
        self._rules: dict[tuple[tuple[str, ...], Direction], tuple[PortRule, ...]] = {}
        self._mirrors: dict[str, list[Mirror]] = {}  # by source
        self._connected: dict[str, tuple[Location, Tagging]] = {}  # ports of VMs that are on
        if config is not None:
            self.configure(config)

    # --- Queries

    def location(self, port: Port) -> Location:
        """Return the part of a distributed switch that has ``port``, if its VM is on."""
        return Location(self.config.port_groups[port.group].switch, port.host)

    def tagging(self, port: Port) -> Tagging:
        """Return the VLANs of a port."""
        return self._tagging_of(port.group) if port.vlan is None else Tagging(port.vlan)

    def usual_tagging(self, port: Port) -> Tagging:
        """Return the VLANs that a port should have: its group's, unless these are wrong."""
        tagging, vlan = self._tagging_of(port.group), self.gateway_vlan(port)
        return tagging if tagging.carries(vlan) else Tagging(vlan)

    def gateway_vlan(self, port: Port) -> int:
        """Return the VLAN in which the gateway sends to a port."""
        return gateway_vlan_of(self.config.port_groups[port.group], self.config)

    def rules(self, port: Port, direction: Direction) -> tuple[PortRule, ...]:
        """Return the ordered security rules of a port; without any, everything passes."""
        key = port.security_groups, direction
        rules = self._rules.get(key)
        if rules is None:
            groups = [self.config.security_groups[name] for name in port.security_groups]
            rules = self._rules[key] = compile_rules(groups, direction)
        if port.refuses_clients and direction is Direction.IN:
            return (_REFUSE_CLIENTS, *(rules or (_ACCEPT_ALL,)))
        return rules

    def mirrors(self, port: str, direction: Direction) -> Sequence[Mirror]:
        """Return the mirrors that copy the traffic of a port in one direction."""
        found = self._mirrors.get(port)
        return [mirror for mirror in found if direction in mirror.directions] if found else ()

    def why_closed(self, port: Port) -> Closure | None:
        """Return the reason why no frame passes a port in either direction, if there is one."""
        if not port.host:
            return Closure(Reason.OFF, f"{port.vm} is off", PortState.VM_OFF)
        if not port.up:
            return Closure(Reason.PORT_DOWN, "the port is down", PortState.DOWN)
        if self.late_ports.get(port.vm) == port.host:
            return Closure(Reason.PORT_DOWN, "the port isn't up yet (late_ports)", PortState.DOWN)
        if not self.config.port_groups[port.group].up:
            text = f"port group {port.group} is down"
            return Closure(Reason.PORT_DOWN, text, PortState.GROUP_DOWN)
        if port.name in self.mirror_ports:
            text = "the port only receives mirrored traffic"
            return Closure(Reason.MIRROR_PORT, text, PortState.MIRROR_ONLY)
        return None

    def is_at(self, port: str, at: Location, vlan: int) -> bool:
        """Return whether a port is connected at a location, and carries a VLAN."""
        place = self._connected.get(port)
        return place is not None and place[0] == at and place[1].carries(vlan)

    # --- Changes

    def configure(self, config: NetworkConfig) -> None:
        """Replace the configuration by one without mistakes."""
        old, self.config = self.config, config
        if old.wiring != config.wiring:
            self.links.rewire(config.wiring)
            self.changes.add(FABRIC)
        if old.mirrors != config.mirrors:
            self._set_mirrors(config.mirrors.values())
        if (old.subnets, old.router) != (config.subnets, config.router):
            self.changes.add(ROUTING)
        if changed := _different(old.security_groups, config.security_groups):
            self._rules.clear()
            self.changes.add(*(Part("security group", name) for name in changed))
        before, self._tagging = self._tagging, {}
        # Only groups with ports matter: there can be very many others.
        for group in dict.fromkeys(port.group for port in self.ports):
            if group not in config.port_groups:
                continue  # its ports are removed next
            same = old.port_groups.get(group) == config.port_groups[group]
            if not same or before.get(group) != self._tagging_of(group):
                for name in tuple(self.ports.of_group(group)):
                    self._connect(self.ports[name])

    def put(self, port: Port) -> None:
        """Add ``port``, or replace the port of that name."""
        old = self.ports.get(port.name)
        if old == port:
            return
        self.ports.put(port)
        self._connect(port)
        self._touch_addresses(port)
        if old is not None:
            self._touch_addresses(old)
            if old.mac != port.mac:
                self.learned.forget(old.mac)

    def remove(self, name: str) -> None:
        """Remove a port, and its address from all switches."""
        port = self.ports.remove(name)
        self._connect(replace(port, host=""))
        self._touch_addresses(port)
        self.learned.forget(port.mac)

    def move(self, name: str, host: str) -> None:
        """Connect a port at another host, or at none if ``host`` is empty.

        Switches forward frames for it to the old host until they receive one that it sends.
        """
        self.put(replace(self.ports[name], host=host))

    def announce(
        self, name: str, vlan: int | None = None, switches: Collection[Switch] | None = None
    ) -> None:
        """Let ``switches`` learn the address of a port from a frame that it sent in ``vlan``.

        By default these are all switches that a broadcast reaches, and the VLAN is that of untagged
        frames, or else the lowest.
        """
        port = self.ports[name]
        if self.why_closed(port):
            return
        if vlan is None:
            vlan = self.tagging(port).main_vlan
        if vlan in self.mirror_vlans:
            return
        if self.learned.learn(vlan, port.mac, name, self.location(port), switches):
            self.changes.add(Part("address", port.mac))

    def learn(self, trace: Trace) -> None:
        """Let the switches that a frame passed learn the address of its sender."""
        if trace.vlan is None or trace.vlan in self.mirror_vlans:
            return
        at, mac = self.location(self.ports[trace.source]), trace.packet.sender_mac
        # A flooded frame reaches hosts, too, that have no port for it.
        flooded = self.links.receivers(trace.flooded_by, trace.vlan)
        if self.learned.learn(trace.vlan, mac, trace.source, at, [*trace.switches, *flooded]):
            self.changes.add(Part("address", mac))

    def set_uplink(self, host: str, nic: str, up: bool) -> None:
        """Record that an uplink works, or that it failed."""
        self.links.set_uplink(host, nic, up)
        self.changes.add(Part("uplinks", host))

    def set_physical_switch(self, name: str, up: bool) -> None:
        """Record that a physical switch works, or that it failed."""
        self.links.set_physical_switch(name, up)
        self.changes.add(FABRIC)

    def set_cable(self, one: str, other: str, up: bool) -> None:
        """Record that the cable between two physical switches works, or that it failed."""
        self.links.fabric.set_cable(one, other, up)
        self.changes.add(FABRIC)

    def _tagging_of(self, group: str) -> Tagging:
        tagging = self._tagging.get(group)
        if tagging is None:
            tagging = tagging_of(self.config.port_groups[group], self.config)
            self._tagging[group] = tagging
        return tagging

    def _connect(self, port: Port) -> None:
        """Connect a port to its host and VLANs, after it left the old ones."""
        self.changes.add(Part("port", port.name))
        old = self._connected.pop(port.name, None)
        new = (self.location(port), self.tagging(port)) if port.host else None
        if new is not None:
            self._connected[port.name] = new
        if old == new:
            return
        if old is not None:
            self.members.remove(port.name, *old)
            self.learned.leave(port.mac, port.name, old[0])
            self.changes.add(_domain(old[1]))
        if new is not None:
            self.members.add(port.name, *new)
            self.changes.add(_domain(new[1]))

    def _touch_addresses(self, port: Port) -> None:
        self.changes.add(*(Part("address", address) for address in (port.mac, *port.addresses)))

    def _set_mirrors(self, mirrors: Iterable[Mirror]) -> None:
        self._mirrors.clear()
        for mirror in mirrors:
            for source in mirror.sources:
                self._mirrors.setdefault(source, []).append(mirror)
        targets = [mirror.to for mirror in mirrors]
        self.mirror_ports = frozenset(to.port for to in targets if isinstance(to, ToPort))
        self.mirror_vlans = frozenset(to.vlan for to in targets if isinstance(to, ToVlan))
        self.changes.add(MIRRORS)


def _domain(tagging: Tagging) -> Part:
    """Return the part that changes with the members of a broadcast domain."""
    return TRUNKS if tagging.untagged is None or tagging.trunk else Part("vlan", tagging.untagged)


def _different(old: Mapping[str, object], new: Mapping[str, object]) -> list[str]:
    """Return the names whose items differ."""
    return [name for name in {**old, **new} if old.get(name) != new.get(name)]
