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
    """Names of the host NICs that the switch uses. Default: all."""
    bonding: Annotated[Literal["active-backup", "balanced"], Before(lower)] = "active-backup"
    """NIC teaming: either one uplink is active and the others are on standby, or ports are balanced
    across all uplinks."""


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
    """Limit on the VM's outbound traffic: a single rate, or average, peak and burst. Default: no
    limit."""
    received: Limit = RateLimit()
    """Limit on the VM's inbound traffic, in the same format. Default: no limit."""
    priority: Whole = LAST_PRIORITY
    """Priority on a congested uplink, from 2 (highest) to 7."""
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
    """Distributed switch that the port group is on. Default: the only switch."""
    vlan: VlanList | None = None
    """VLAN for the ports, or 0 for untagged frames. The VMs don't see the tags. A port group needs
    `vlan`, `trunk` or `subnet`."""
    trunk: VlanList | None = None
    """Instead of `vlan`: several tagged VLANs, such as `1-5,9`."""
    native: Whole | None = None
    """VLAN for untagged frames on a trunk."""
    subnet: Name | None = None
    """Instead of `vlan`: the subnet that provides the ports' VLAN and addresses."""
    binding: Annotated[Literal["static", "dynamic"], Before(lower)] = "static"
    """A `static` port exists as long as its VM does, and a `dynamic` port only while the VM is
    powered on."""
    bandwidth: Annotated[Bandwidth, Before(_bandwidth, RateText)] = Bandwidth()
    """Traffic shaping for each port: one rate for both directions, or a mapping of settings. See
    `fusion docs network`. Default: no limit."""
    dhcp_isolation: bool = False
    """Prevents VMs from acting as DHCP servers."""
    ip_mac_binding: bool = False
    """Restricts VMs to the addresses of their ports. Not available on trunks."""
    arp_suppression: ArpSuppression = 0
    """Per-port limit on ARP broadcasts in kbit/s, up to 1024. `true` means 2, and 0 means no
    limit."""
    ip_suppression: IpSuppression = 0
    """Per-port limit on other broadcasts in kbit/s, up to 1024. `true` means 10, and 0 means no
    limit."""


class Subnet(Entry):
    name: Name
    """Name of the subnet."""
    vlan: Whole
    """The subnet's VLAN."""
    network: Network
    """IPv4 network, such as `10.0.10.0/24`."""
    gateway: GatewayAddress | None = None
    """Gateway address. With `none`, the subnet can't reach other subnets. Default: the first
    address."""
    reserved: Annotated[list[AddressRange], Before(words)] = []
    """Addresses that are never assigned to VMs, such as `10.0.10.2-10.0.10.9`."""


class PhysicalSwitch(VlanEntry):
    name: Name
    """Name of the physical switch."""
    racks: Names = []
    """Racks whose hosts are connected to this switch. The arrays, the VRM, the users and the
    witness (`arbiter`) connect to the switches without racks, or to all switches if every one has
    racks."""
    connected_to: Names = []
    """Switches that this one is cabled to. They must come earlier in the list."""
    vlans: VlanList | None = None
    """VLANs that the switch carries. Default: all."""


class MirrorTarget(Entry):
    port: NameInAnyScript | None = None
    """Port or VM that receives the copies."""
    vlan: Whole | None = None
    """VLAN to send the copies to."""
    address: Address | None = None
    """IPv4 address to tunnel the copies to."""
    session: Whole = 1
    """Session number of that tunnel."""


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
    """Traffic directions to copy."""


class FirewallRule(Entry):
    direction: TrafficDirection = "in"
    """`in` for connections that others open to the host, `out` for those that the host opens."""
    planes: Annotated[list[Text], Before(lower_words)] = []
    """Traffic types: `management`, `storage`, `migration` or `service`. Default: all."""
    peers: Texts = []
    """Host and array names or patterns, or `vrm`, `arbiter` or `gateway`. Default: all."""
    action: Action = "refuse"
    """Action for a connection that matches the rule."""


class Firewall(Entry):
    hosts: Annotated[Texts, Limits(1)]
    """Names or patterns of the hosts that use this firewall."""
    rules: Annotated[list[FirewallRule], Before(listed)]
    """Firewall rules; the first match wins. Connections that don't match any rule are allowed."""


class Networks(Entry):
    switches: Annotated[list[Switch], Before(listed), Limits(1)] = [Switch(name="production")]
    """Distributed switches. Default: one switch named production."""
    port_groups: Annotated[list[PortGroup], Before(listed)] = []
    """Shared settings for VM ports. NICs without a `port_group` are in the `default` port group."""
    subnets: Annotated[list[Subnet], Before(listed)] = []
    """IPv4 subnets that VMs get their addresses from."""
    physical_switches: Annotated[list[PhysicalSwitch], Before(listed), Limits(1)] | None = None
    """Physical switches that host uplinks connect to. Default: one per rack, plus one that links
    them."""
    mirrors: Annotated[list[Mirror], Before(listed)] = []
    """Port mirrors, which copy port traffic."""
    firewalls: Annotated[list[Firewall], Before(listed)] = []
    """Host firewalls, which filter connections with other hosts, arrays and the VRM."""


class SecurityRule(Entry):
    direction: TrafficDirection = "in"
    """Direction of the connection, from the VM's point of view."""
    protocol: Annotated[Literal["tcp", "udp", "icmp"], Before(lower)] | None = None
    """Protocol to match. Default: all."""
    ports: Text | None = None
    """One port such as `80`, or a range such as `8000-8080`. Default: all."""
    peer: Text | None = None
    """The other end: a security group, or an IPv4 address or network such as `10.0.0.0/8`. Default:
    all."""
    action: Action = "allow"
    """Action for a connection that matches the rule."""


class SecurityGroup(Entry):
    name: Name
    """Name of the security group."""
    rules: Annotated[list[SecurityRule], Before(listed)] = []
    """Firewall rules; the first match wins."""


class Vnic(Entry):
    network: Name | None = None
    """Name of a network that the host must be attached to. Required without a distributed
    switch. It doesn't select a port group; `port_group` does."""
    kind: Annotated[Literal["virtio", "vmdq", "sr-iov", "emulated"], Before(lower)] = "virtio"
    """Virtual NIC type."""
    queues: Annotated[Whole, Limits(1, 8)] = 1
    """Number of queues on a `virtio` NIC."""
    port_group: Name | None = None
    """The NIC's port group on the distributed switch. Default: the port group named default."""
    address: Address | None = None
    """Static IPv4 address in the port group's subnet. Default: a free address."""
    ip_mac_binding: bool | None = None
    """Restricts the VM to this port's addresses. Default: the port group's setting."""
    security_groups: Names = []
    """Names of the NIC's security groups."""
