"""Schema of the distributed switch, its security groups, and network cards of VMs."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.network_values import (
    Address,
    AddressRange,
    ArpSuppression,
    Bits,
    GatewayAddress,
    IpSuppression,
    Network,
    Text,
    VlanList,
    joined_vlans,
    lower_words,
    words,
)
from cluster.files.datacenter.schema.readers import Before, Limits
from cluster.files.datacenter.schema.values import (
    Name,
    NameInAnyScript,
    Rate,
    Whole,
    listed,
    lower,
    quantity,
)
from cluster.files.datacenter.schema.written import RateText
from fusion.networks.shaping.settings import LAST_PRIORITY, USUAL_WEIGHT
from fusion.networks.switching.config import ToPort, ToTunnel, ToVlan
from fusion.networks.switching.mirror_checks import target_of
from fusion.units import parse_rate

#: Value of ``gateway`` for a subnet that reaches no other.
NO_GATEWAY = "none"

Names = Annotated[list[Name], Before(words)]
Texts = Annotated[list[Text], Before(words)]
TrafficDirection = Annotated[Literal["in", "out"], Before(lower)]
Action = Annotated[Literal["allow", "refuse"], Before(lower)]


class VlanEntry(Entry):
    """Entry with VLANs."""

    @classmethod
    def prepared(cls, written: dict[Any, Any]) -> dict[Any, Any]:
        return joined_vlans(written)


class Switch(VlanEntry):
    name: Name
    """Name of the distributed switch."""
    vlans: VlanList = "1-4094"
    """VLANs that the switch carries, such as `1-5,9`."""
    uplinks: Annotated[Names, Limits(1)] | None = None
    """Names of the network cards of the hosts that the switch uses. Default: all."""
    bonding: Annotated[Literal["active-backup", "balanced"], Before(lower)] = "active-backup"
    """NIC teaming: one uplink is active and the others stand by, or the ports are balanced over all
    uplinks."""


class RateLimit(Entry):
    average: Rate | None = None
    """Average rate, from 1 to 10000Mbit/s. Default: no limit."""
    peak: Rate | None = None
    """Rate during a burst. Default: the average."""
    burst: Bits | None = None
    """Amount of data in a burst, such as `50Mbit`. Default: one second at the peak rate."""


def _limit(value: object) -> object:
    """Return the limit for which a single rate stands."""
    return value if isinstance(value, dict) else {"average": value}


Limit = Annotated[RateLimit, Before(_limit, RateText | None)]


class Bandwidth(Entry):
    sent: Limit = RateLimit()
    """Limit of the traffic that the VM sends: a rate, or average, peak and burst. Default: no
    limit."""
    received: Limit = RateLimit()
    """Limit of the traffic that the VM receives, in the same form. Default: no limit."""
    priority: Whole = LAST_PRIORITY
    """Priority on a congested uplink, from 2, which is served first, to 7."""
    weight: Whole = USUAL_WEIGHT
    """Weight on a congested uplink, from 1 to 100."""


def _bandwidth(value: object) -> object:
    """Return the limits of both directions for which a single rate stands."""
    if isinstance(value, dict):
        return value
    average = {"average": quantity(parse_rate, positive=True)(value)}
    return {"sent": average, "received": average}


class PortGroup(VlanEntry):
    name: Name
    """Unique name of the port group."""
    switch: Name | None = None
    """Distributed switch of the port group. Default: the only switch."""
    vlan: VlanList | None = None
    """VLAN of the ports, whose VMs see no tags; 0 for untagged frames. A port group needs `vlan`,
    `trunk` or `subnet`."""
    trunk: VlanList | None = None
    """In place of `vlan`: several VLANs with tags, such as `1-5,9`."""
    native: Whole | None = None
    """VLAN of the untagged frames of a trunk."""
    subnet: Name | None = None
    """In place of `vlan`: the subnet whose VLAN and addresses the ports get."""
    binding: Annotated[Literal["static", "dynamic"], Before(lower)] = "static"
    """A `static` port exists as long as its VM, a `dynamic` one while the VM is on."""
    bandwidth: Annotated[Bandwidth, Before(_bandwidth, RateText)] = Bandwidth()
    """Traffic shaping of each port: one rate for both directions, or its settings. See
    `fusion docs bandwidth`. Default: no limit."""
    dhcp_isolation: bool = False
    """Keeps VMs from serving DHCP."""
    ip_mac_binding: bool = False
    """Lets VMs use only the addresses of their ports. Not possible for trunks."""
    arp_suppression: ArpSuppression = 0
    """Limit of each port's ARP broadcasts in kbit/s, up to 1024. `true` is 2, and 0 is no limit."""
    ip_suppression: IpSuppression = 0
    """Limit of each port's other broadcasts in kbit/s, up to 1024. `true` is 10, and 0 is no
    limit."""


class Subnet(Entry):
    name: Name
    """Name of the subnet."""
    vlan: Whole
    """VLAN of the subnet."""
    network: Network
    """IPv4 network, such as `10.0.10.0/24`."""
    gateway: GatewayAddress | None = None
    """Address of the gateway. With `none`, the subnet reaches no other subnet. Default: the first
    address."""
    reserved: Annotated[list[AddressRange], Before(words)] = []
    """Addresses that are not given to VMs, such as `10.0.10.2-10.0.10.9`."""


class PhysicalSwitch(VlanEntry):
    name: Name
    """Name of the physical switch."""
    racks: Names = []
    """Racks whose hosts the switch connects. The switches without racks connect the arrays, the
    VRM, the users and the arbiter; if each has racks, all switches do."""
    connected_to: Names = []
    """Switches that it has cables to. They must stand above it in the list."""
    vlans: VlanList | None = None
    """VLANs that the switch carries. Default: all."""


class MirrorTarget(Entry):
    port: NameInAnyScript | None = None
    """Port or VM that gets the copies."""
    vlan: Whole | None = None
    """VLAN into which the copies are sent."""
    address: Address | None = None
    """IPv4 address to which the copies are sent in a tunnel."""
    session: Whole = 1
    """Number of that tunnel."""


def _target(value: object) -> object:
    """Return the destination for which a port, a VLAN or an address stands."""
    if isinstance(value, bool) or not isinstance(value, str | int):
        return value
    match target_of(str(value).strip()):
        case ToVlan(vlan):
            return {"vlan": vlan}
        case ToTunnel(address):
            return {"address": address}
        case ToPort(port):
            return {"port": port}


class Mirror(Entry):
    name: Name
    """Name of the port mirror."""
    sources: Annotated[list[NameInAnyScript], Before(words), Limits(1)]
    """Ports or VMs whose traffic is copied."""
    to: Annotated[MirrorTarget, Before(_target, str | int)]
    """Destination of the copies: a port, a VLAN or an address."""
    directions: Annotated[list[Literal["in", "out"]], Before(lower_words), Limits(1)] = [
        "in",
        "out",
    ]
    """Directions of the traffic that is copied."""


class FirewallRule(Entry):
    direction: TrafficDirection = "in"
    """`in` for connections that others open to the host, `out` for those that the host opens."""
    planes: Annotated[list[Text], Before(lower_words)] = []
    """Kinds of traffic: `management`, `storage`, `migration` or `service`. Default: all."""
    peers: Texts = []
    """Names or patterns of hosts and arrays, or `vrm`, `arbiter` or `gateway`. Default: all."""
    action: Action = "refuse"
    """Action on a connection that matches the rule."""


class Firewall(Entry):
    hosts: Annotated[Texts, Limits(1)]
    """Names or patterns of the hosts that have this firewall."""
    rules: Annotated[list[FirewallRule], Before(listed)]
    """Rules, of which the first that matches decides. A connection that matches no rule passes."""


class Networks(Entry):
    switches: Annotated[list[Switch], Before(listed), Limits(1)] = [Switch(name="production")]
    """Distributed switches. Default: one switch named production."""
    port_groups: Annotated[list[PortGroup], Before(listed)] = []
    """Settings that the ports of VMs share. Network cards without a `port_group` are in the port
    group `default`."""
    subnets: Annotated[list[Subnet], Before(listed)] = []
    """IPv4 subnets, from which VMs get their addresses."""
    physical_switches: Annotated[list[PhysicalSwitch], Before(listed), Limits(1)] | None = None
    """Physical switches, to which the uplinks of hosts lead. Default: one for each rack, and one
    that connects these."""
    mirrors: Annotated[list[Mirror], Before(listed)] = []
    """Port mirrors, which copy the traffic of ports."""
    firewalls: Annotated[list[Firewall], Before(listed)] = []
    """Firewalls of hosts, for their connections with other hosts, arrays and the VRM."""


class SecurityRule(Entry):
    direction: TrafficDirection = "in"
    """Direction of the connection, as the VM sees it."""
    protocol: Annotated[Literal["tcp", "udp", "icmp"], Before(lower)] | None = None
    """Protocol of the connection. Default: all."""
    ports: Text | None = None
    """One port such as `80`, or a range such as `8000-8080`. Default: all."""
    peer: Text | None = None
    """The other end: a security group, or an IPv4 address or network such as `10.0.0.0/8`. Default:
    all."""
    action: Action = "allow"
    """Action on a connection that matches the rule."""


class SecurityGroup(Entry):
    name: Name
    """Name of the security group."""
    rules: Annotated[list[SecurityRule], Before(listed)] = []
    """Rules, of which the first that matches decides."""


class Vnic(Entry):
    network: Name | None = None
    """Name of a network that the host must be attached to. Required without a distributed
    switch. It doesn't select a port group; `port_group` does."""
    kind: Annotated[Literal["virtio", "vmdq", "sr-iov", "emulated"], Before(lower)] = "virtio"
    """Type of the virtual network card."""
    queues: Annotated[Whole, Limits(1, 8)] = 1
    """Number of queues of a `virtio` card."""
    port_group: Name | None = None
    """Port group of the card on the distributed switch. Default: the port group named default."""
    address: Address | None = None
    """Fixed IPv4 address in the subnet of the port group. Default: a free address."""
    ip_mac_binding: bool | None = None
    """Lets the VM use only the addresses of this port. Default: the setting of the port group."""
    security_groups: Names = []
    """Names of the security groups of the card."""
