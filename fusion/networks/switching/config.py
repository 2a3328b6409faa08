"""Configuration of the network, as operators write it.

Texts such as sets of VLANs stay as written. ``checks`` finds the mistakes in them; everything else
expects a configuration without any.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from fusion.networks.shaping.settings import UNSHAPED, PortShaping
from fusion.networks.switching.ports import Port


class SwitchKind(StrEnum):
    """Part of a host that forwards the frames of its VMs."""

    SOFTWARE = "software"  # the processors of Dom0
    VMDQ = "vmdq"
    SR_IOV = "sr-iov"


class PortMode(StrEnum):
    """Treatment of VLAN tags at the ports of a port group."""

    ACCESS = "access"  # one VLAN, without tags
    TRUNK = "trunk"  # several VLANs, by tags that the guest writes and reads


class Binding(StrEnum):
    """Time for which a network card keeps its port."""

    STATIC = "static"  # as long as the VM exists
    DYNAMIC = "dynamic"  # while the VM is on


class Bonding(StrEnum):
    """Use of several uplinks."""

    ACTIVE_BACKUP = "active-backup"  # the first one that works
    BALANCED = "balanced"  # each port uses one of those that work


class Direction(StrEnum):
    """Direction of traffic, as the VM or host sees it."""

    IN = "in"
    OUT = "out"


class Protocol(StrEnum):
    """Content of a frame. Security rules name the first three, and never apply to ARP and RARP."""

    TCP = "tcp"
    UDP = "udp"
    ICMP = "icmp"
    OTHER = "other"  # in IPv4 packets
    ARP = "arp"
    RARP = "rarp"


@dataclass(frozen=True, slots=True)
class DistributedSwitch:
    """One switch that spans hosts. Its port groups use the VLANs of its pool.

    Its ``uplinks`` are network cards of hosts. Without any, it has all of them.
    """

    name: str
    kind: SwitchKind = SwitchKind.SOFTWARE
    vlans: str = "1-4094"
    uplinks: tuple[str, ...] = ()
    bonding: Bonding = Bonding.ACTIVE_BACKUP


#: Port group of network cards that name none, with untagged frames unless the file has one.
DEFAULT_GROUP = "default"


@dataclass(frozen=True, slots=True)
class PortGroup:
    """Settings that ports of a distributed ``switch`` share.

    An access port group has one VLAN: ``vlans``, or else that of its ``subnet``; 0 stands for
    untagged frames. A trunk has several ``vlans``, and untagged frames of guests belong to
    ``native``. Suppression limits broadcasts of each port, and 0 means no limit.
    """

    name: str
    switch: str
    mode: PortMode = PortMode.ACCESS
    vlans: str = ""
    native: int | None = None
    subnet: str = ""
    binding: Binding = Binding.STATIC
    dhcp_isolation: bool = False  # guests cannot serve DHCP
    ip_mac_binding: bool = False  # guests can only use the addresses of their ports
    arp_suppression_kbps: int = 0
    ip_suppression_kbps: int = 0
    shaping: PortShaping = UNSHAPED
    up: bool = True
    #: VLAN that it was created with, where the gateway reaches it; ``None`` until its first change.
    gateway_vlan: int | None = None


@dataclass(frozen=True, slots=True)
class Subnet:
    """IPv4 ``network`` of a VLAN, whose free addresses are given to ports.

    The router has the address ``gateway``; without one, the subnet reaches no other. Addresses in
    ``reserved``, such as ``10.0.0.2-10.0.0.9``, are never given.
    """

    name: str
    vlan: int
    network: str
    gateway: str = ""
    reserved: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class SecurityRule:
    """Decision on new connections with peers of a security group or an IPv4 network; with all
    peers if it has neither. ``ports`` such as ``80`` or ``8000-8080`` are those of the server.
    """

    direction: Direction = Direction.IN
    protocol: Protocol | None = None  # None: any
    ports: str = ""
    peer_group: str = ""
    peer_network: str = ""
    allow: bool = True


@dataclass(frozen=True, slots=True)
class SecurityGroup:
    """Group of ports that reach each other. The first rule that fits decides on anything else.

    Incoming connections that no rule fits are refused; outgoing ones only if the group has rules
    for them.
    """

    name: str
    rules: tuple[SecurityRule, ...] = ()


@dataclass(frozen=True, slots=True)
class ToPort:
    """SPAN: copies for a port on the host of the source."""

    port: str


@dataclass(frozen=True, slots=True)
class ToVlan:
    """RSPAN: copies for all ports of a VLAN, which serves no other purpose."""

    vlan: int


@dataclass(frozen=True, slots=True)
class ToTunnel:
    """ERSPAN: copies in GRE packets for an IPv4 ``address``, marked with a ``session``."""

    address: str
    session: int = 1


@dataclass(frozen=True, slots=True)
class Mirror:
    """Copies of the frames that the ports ``sources`` send (``out``) or receive (``in``)."""

    name: str
    sources: tuple[str, ...]
    to: ToPort | ToVlan | ToTunnel
    directions: frozenset[Direction] = frozenset(Direction)


@dataclass(frozen=True, slots=True)
class FirewallRule:
    """Decision on connections that ``peers`` open to a host (``in``), or it to them (``out``).

    Peers are names of parties, or patterns such as ``cna-*``. Without planes or peers, the rule is
    for all of them.
    """

    direction: Direction = Direction.IN
    planes: tuple[str, ...] = ()
    peers: tuple[str, ...] = ()
    allow: bool = False


@dataclass(frozen=True, slots=True)
class Cable:
    """Connection of two physical switches that carries ``vlans``; all of them if it is empty."""

    ends: tuple[str, str]
    vlans: str = ""


@dataclass(frozen=True, slots=True)
class Uplink:
    """Network card of a host, connected to a physical switch whose port admits ``vlans``."""

    nic: str
    to: str
    vlans: str = ""


@dataclass(frozen=True, slots=True)
class HostSwitch:
    """Part of a distributed ``switch`` on a ``host``, with the uplinks of that host."""

    host: str
    switch: str
    uplinks: tuple[Uplink, ...]
    bonding: Bonding = Bonding.ACTIVE_BACKUP


@dataclass(frozen=True, slots=True)
class Wiring:
    """Physical switches, their cables, and the hosts that are connected to them.

    The first physical switch is the root of the spanning tree. ``cards`` are all network cards of
    hosts, without a distributed switch; ``wiring.connected`` derives the ``hosts`` from them.
    """

    physical: tuple[str, ...] = ()
    cables: tuple[Cable, ...] = ()
    hosts: tuple[HostSwitch, ...] = ()
    cards: tuple[HostSwitch, ...] = ()

    @property
    def limits_vlans(self) -> bool:
        """Whether any uplink or cable has a list of VLANs."""
        uplinks = (uplink for host in self.hosts for uplink in host.uplinks)
        return any(it.vlans for it in uplinks) or any(it.vlans for it in self.cables)


@dataclass(frozen=True, slots=True)
class NetworkConfig:
    """Configuration of one revision, by names; that of firewalls by host.

    ``router`` is the port that routes between subnets, and empty if there is none.
    """

    revision: int = 0
    switches: Mapping[str, DistributedSwitch] = field(default_factory=dict)
    port_groups: Mapping[str, PortGroup] = field(default_factory=dict)
    subnets: Mapping[str, Subnet] = field(default_factory=dict)
    security_groups: Mapping[str, SecurityGroup] = field(default_factory=dict)
    mirrors: Mapping[str, Mirror] = field(default_factory=dict)
    firewalls: Mapping[str, tuple[FirewallRule, ...]] = field(default_factory=dict)
    wiring: Wiring = field(default_factory=Wiring)
    router: str = ""

    def has_groups_of(self, port: Port) -> bool:
        """Return whether it has the port group and the security groups of ``port``."""
        return port.group in self.port_groups and all(
            name in self.security_groups for name in port.security_groups
        )
