"""Distributed switch on the hosts of a process: ports of their VMs, and verdicts on requests."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import NamedTuple
from typing import Protocol as Interface

from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.schedule import Signal
from cluster.roles.agent.networks.peers import Peers
from cluster.roles.agent.networks.port_connections import PortConnections
from cluster.roles.agent.networks.reachability import Reachability
from cluster.rpc import networks
from cluster.rpc.v1 import network_pb2 as pb
from cluster.runtime.clock import Clock
from cluster.runtime.hooks import Event
from fusion.fleet.view import FleetView
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import NetworkConfig, PortGroup
from fusion.networks.switching.host_firewall import passes
from fusion.networks.switching.lookups import Lookup
from fusion.networks.switching.packet import Packet
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import Reason
from fusion.spec import SERVICE_PORT

#: Above all revisions.
_NEVER = 1 << 63


class _Attached(NamedTuple):
    """Ports of a VM on one of the hosts."""

    host: str
    vm: str  # name
    ports: tuple[pb.Port, ...]


class PortStates(Interface):
    """State of ports that goes with their VMs from host to host, with an entry for each port."""

    def export(self, vm: int, states: Sequence[pb.PortState]) -> None:
        """Write the state of the ports of a VM, which leaves these hosts, into ``states``."""

    def restore(self, vm: int, states: Sequence[pb.PortState]) -> None:
        """Continue with the ``states`` of the ports of a VM that arrived or starts."""


class VmStates(Interface):
    """Other state that goes with VMs from host to host."""

    def export(self, vm: str) -> bytes:
        """Return the state of a VM that leaves these hosts."""

    def restore(self, host: str, number: int, vm: str, state: bytes) -> None:
        """Continue with the state of a VM that arrived or starts on ``host``."""


class HostSwitches:
    """Switches of the hosts of a process, which forward without the VRM.

    ``revision`` is that of the configuration and of all ports here, and ``latest`` the highest one
    received. ``outdated`` is set when changes are missing. Without a ``config``, the datacenter has
    no distributed switch, and everything passes. ``changed`` is called after anything that can
    change what reaches what; ``version`` rises then, too. ``paths_changed`` is called only after
    changes of links and settings, and not when VMs come or go.
    """

    def __init__(
        self,
        config: NetworkConfig | None,
        host_group: HostGroup,
        peers: Peers | None = None,
        clock: Clock | None = None,
    ) -> None:
        """``peers`` and ``clock`` are only needed for traffic between VMs."""
        self.enabled = config is not None
        self.revision = 0 if config is None else config.revision
        self.latest = self.revision
        self.outdated = Signal()
        self.version = 0
        self.changed = Event[[]]()
        self.paths_changed = Event[[]]()
        #: Present configuration.
        self.config = config or NetworkConfig()
        self._host_group = host_group
        self._attached: dict[int, _Attached] = {}  # by number of the VM
        self._numbers: dict[str, int] = {}  # of attached VMs, by name
        self._inactive: dict[int, None] = {}  # VMs whose ports do not work yet
        #: Number of times that ports have begun or ended a wait for their activation.
        self.late_changes = 0
        self._kept = 0  # number of VMs with ports after those without a host were removed
        self._arrived = _NEVER  # lowest revision of ports that came during a request
        # By VM and TCP port, until anything changes.
        self._verdicts: dict[tuple[int, int], Reason | None] = {}
        # With the ports that were asked for: most VMs have no clients.
        self._reachability = Reachability(
            self.config, [spec.name for spec in host_group.specs] if peers is None else None
        )
        if self.enabled:
            host_group.viewed.follow(self._follow)
        #: Other state of ports, which goes with them.
        self.states: list[PortStates] = []
        #: State of their VMs.
        self.vm_states: VmStates | None = None
        self._peers = peers
        self._connections: PortConnections | None = None
        if peers is not None and clock is not None:
            peers.changed.follow(self._changed)
            self._connections = PortConnections(clock, self.ports)
            self.states.append(self._connections)

    @property
    def peers(self) -> Peers:
        """Other VMs with which VMs here exchange traffic."""
        assert self._peers is not None, "the datacenter has no traffic between VMs"
        return self._peers

    def _changed(self) -> None:
        self.version += 1
        self._verdicts.clear()
        self.changed()

    def _change_paths(self) -> None:
        self._changed()
        self.paths_changed()

    # Requests of clients

    def admits(self, vm: int, port: int) -> bool:
        """Return whether requests of clients reach TCP ``port`` of a VM on these hosts."""
        return self.why_not(vm, port) is None

    def why_not(self, vm: int, port: int) -> Reason | None:
        """Return the reason why requests of clients do not reach a VM; ``None`` if they do."""
        key = vm, port
        if key not in self._verdicts:
            target = next(iter(self.ports(vm)), None)
            found = target and self._reachability.from_clients(target, port or SERVICE_PORT)
            self._verdicts[key] = found.reason if found else Reason.PORT_DOWN
        return self._verdicts[key]

    def firewalls_refuse_clients(self) -> bool:
        """Return whether a firewall keeps clients from these hosts, which share their links."""
        rules, hosts = self.config.firewalls, self._host_group.specs
        return bool(rules) and not all(passes(rules, GATEWAY, it.name, "service") for it in hosts)

    # Traffic between VMs

    def between(self, sender: Port, receiver: Port, port: int) -> Lookup | None:
        """Return the result for packets to TCP ``port`` of ``receiver``.

        Each end decides with its own port and links. ``None``: settings have not arrived here yet.

        Changes of ports reach only their own hosts, so a refusal may rest on an outdated port of
        the other end. That is then requested again; ``version`` rises if it differs.
        """
        found = self._reachability.between(sender, receiver, port)
        is_admitted = found is not None and found.reason is None
        if not is_admitted:
            for end in (sender, receiver):
                if not self._is_here(end):
                    self.peers.request(end.vm)
        return found

    def opens(self, sender: str, receiver: str, port: int) -> bool:
        """Return whether the VM ``sender`` can open a connection to TCP ``port`` of ``receiver``.

        At least one of the two is on these hosts.
        """
        ends = self._ends(sender, receiver)
        found = None if ends is None else self.between(*ends, port)
        return found is not None and found.reason is None

    def carries(self, sender: str, receiver: str, port: int) -> bool:
        """Return whether the connection between two VMs works as far as these hosts decide.

        It opens if the rules admit it. An open one works on when the rules change, also after a
        migration.
        """
        ends = self._ends(sender, receiver)
        found = None if ends is None else self.between(*ends, port)
        if ends is None or found is None or found.obstacle or self._connections is None:
            return False
        one, other = ends
        packet = Packet(
            one.mac, other.mac, sender=_address(one), receiver=_address(other), port=port
        )
        here = [end.name for end in ends if self._is_here(end)]
        refused = [name for name in found.refused_by if name in here]
        return self._connections.pass_packet(packet, here, refused)

    def uplink(self, vm: int, vnic: int) -> str:
        """Return the network card of the host that carries a port; empty if none works."""
        port = self._port(vm, vnic)
        return "" if port is None else self._reachability.uplink(port)

    def port_group(self, vm: int, vnic: int) -> PortGroup | None:
        """Return the settings of a port here, if they have arrived."""
        port = self._port(vm, vnic)
        return None if port is None else self.config.port_groups.get(port.group)

    def _ends(self, sender: str, receiver: str) -> tuple[Port, Port] | None:
        """Return the first ports of two VMs, if both are known and on hosts."""
        found = [self.peers.find(vm) for vm in (sender, receiver)]
        ports = [each.ports[0] for each in found if each and each.host and each.ports]
        return (ports[0], ports[1]) if len(ports) == 2 else None

    def _is_here(self, port: Port) -> bool:
        number = self._numbers.get(port.vm)
        return number is not None and self._attached[number].host == port.host

    # Links

    def set_uplink(self, host: str, nic: str, *, up: bool) -> None:
        """Note that an uplink of a host works, or that it failed."""
        self._reachability.set_uplink(host, nic, up=up)
        self._change_paths()

    def set_physical_switch(self, name: str, *, up: bool) -> None:
        """Note that a physical switch works, or that it failed."""
        self._reachability.set_physical_switch(name, up=up)
        self._change_paths()

    # Ports

    def attach(self, host: str, vm: int, name: str, ports: pb.VmPorts) -> None:
        """Connect a VM that starts or arrives on ``host``.

        If its ports are older than the configuration here, changes since then are requested again.
        """
        if not self.enabled:
            return
        self._attached[vm] = _Attached(host, name, tuple(ports.ports))
        self._numbers[name] = vm
        for part in self.states:
            part.restore(vm, ports.states)
        if self.vm_states is not None:
            self.vm_states.restore(host, vm, name, ports.traffic)
        self._arrived = min(self._arrived, ports.revision)
        self.revision = min(self.revision, ports.revision)
        self._changed()
        self.note_revision(ports.revision)

    def export(self, vm: int) -> pb.VmPorts | None:
        """Return the ports of a VM that leaves these hosts, for ``attach``."""
        if vm not in self._attached:
            return None
        _, name, ports = self._attached[vm]
        traffic = b"" if self.vm_states is None else self.vm_states.export(name)
        states = [pb.PortState(vnic=port.vnic) for port in ports if self.states]
        for part in self.states:
            part.export(vm, states)
        return pb.VmPorts(revision=self.revision, ports=ports, states=states, traffic=traffic)

    def messages(self, vm: int) -> Sequence[pb.Port]:
        """Return the ports of a VM as the VRM sent them."""
        return self._attached[vm].ports if vm in self._attached else ()

    def ports(self, vm: int) -> Sequence[Port]:
        """Return the ports of a VM on these hosts."""
        if vm not in self._attached:
            return ()
        host, name, messages = self._attached[vm]
        ports = [networks.port_from_message(port, name, host) for port in messages]
        return [replace(port, up=False) for port in ports] if vm in self._inactive else ports

    def first_ports(self) -> dict[int, Port]:
        """Return the first port of each VM with ports here, by its number."""
        return {vm: ports[0] for vm in self._attached if (ports := self.ports(vm))}

    @property
    def vms(self) -> Collection[str]:
        """Names of the VMs with ports here."""
        return self._numbers.keys()

    def number_of(self, vm: str) -> int | None:
        """Return the number of the last VM with this name that was on these hosts."""
        return self._numbers.get(vm)

    def place_of(self, vm: str) -> tuple[str, int] | None:
        """Return the last host of a VM here, and its number."""
        number = self._numbers.get(vm)
        return None if number is None else (self._attached[number].host, number)

    def set_active(self, vm: int, *, active: bool) -> None:
        """Let the ports of a VM work, or not yet. No effect if it has left."""
        self.late_changes += 1
        self._inactive.pop(vm, None)
        if not active and vm in self._attached:
            self._inactive[vm] = None
        self._change_paths()

    def has_late_ports(self, vm: int) -> bool:
        return vm in self._inactive

    def _port(self, vm: int, vnic: int) -> Port | None:
        return next((port for port in self.ports(vm) if port.vnic == vnic), None)

    def present_vms(self) -> list[int]:
        """Return the VMs on these hosts by number; the ports of all others are removed."""
        self._remove_departed(self._host_group.current_view())
        return sorted(self._attached)

    def _follow(self, view: FleetView) -> None:
        """Remove the ports of departed VMs when there may be many.

        Only now: while VMs start, the last view lacks those that were attached just before.
        """
        if len(self._attached) > 2 * self._kept + 16:
            self._remove_departed(view)

    def _remove_departed(self, view: FleetView) -> None:
        there = {*view.vms.number.tolist()}
        gone = [vm for vm in self._attached if vm not in there]
        for vm in gone:
            attached = self._attached.pop(vm)
            self._reachability.remove(port.name for port in attached.ports)
            self._inactive.pop(vm, None)
            if self._numbers.get(attached.vm) == vm:
                del self._numbers[attached.vm]
        self._kept = len(self._attached)
        if gone:
            self._changed()

    # Revisions

    def note_revision(self, revision: int) -> None:
        """Note the present revision, which comes with the answer to a heartbeat."""
        self.latest = max(self.latest, revision)
        if self.revision < self.latest:
            self.outdated.set()

    def begin_update(self) -> pb.ReadChangesRequest:
        """Return the request for all changes that are missing here."""
        self._arrived = _NEVER
        self.outdated.clear()
        return pb.ReadChangesRequest(
            revision=self.revision,
            vm_number=self.present_vms(),
            host=[spec.name for spec in self._host_group.specs],
        )

    def apply(self, changes: pb.NetworkChanges) -> None:
        """Apply the answer to ``begin_update``.

        It may lack changes of ports that came in the meantime, so these are requested again.
        """
        self.config = networks.changed(self.config, changes)
        groups = {*changes.removed_port_groups, *(each.name for each in changes.port_groups)}
        self._reachability.configure(self.config, groups)
        ports: dict[int, list[pb.Port]] = {}
        for port in changes.ports:
            ports.setdefault(port.vm_number, []).append(port)
        for vm, messages in ports.items():
            if vm in self._attached:
                self._attached[vm] = self._attached[vm]._replace(ports=tuple(messages))
        self._change_paths()
        self.revision = min(changes.revision, self._arrived)
        self.note_revision(changes.revision)


def _address(port: Port) -> str:
    return port.addresses[0] if port.addresses else ""
