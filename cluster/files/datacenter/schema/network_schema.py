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
from cluster.files.datacenter.schema.values import Name, Rate, Whole, listed, lower, quantity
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
    vlans: VlanList = "1-4094"
    uplinks: Annotated[Names, Limits(1)] | None = None
    bonding: Annotated[Literal["active-backup", "balanced"], Before(lower)] = "active-backup"


class RateLimit(Entry):
    average: Rate | None = None
    peak: Rate | None = None
    burst: Bits | None = None


def _limit(value: object) -> object:
    """Return the limit for which a single rate stands."""
    return value if isinstance(value, dict) else {"average": value}


Limit = Annotated[RateLimit, Before(_limit)]


class Bandwidth(Entry):
    sent: Limit = RateLimit()
    received: Limit = RateLimit()
    priority: Whole = LAST_PRIORITY
    weight: Whole = USUAL_WEIGHT


def _bandwidth(value: object) -> object:
    """Return the limits of both directions for which a single rate stands."""
    if isinstance(value, dict):
        return value
    average = {"average": quantity(parse_rate, positive=True)(value)}
    return {"sent": average, "received": average}


class PortGroup(VlanEntry):
    name: Name
    switch: Name | None = None
    vlan: VlanList | None = None
    trunk: VlanList | None = None
    native: Whole | None = None
    subnet: Name | None = None
    binding: Annotated[Literal["static", "dynamic"], Before(lower)] = "static"
    bandwidth: Annotated[Bandwidth, Before(_bandwidth)] = Bandwidth()
    dhcp_isolation: bool = False
    ip_mac_binding: bool = False
    arp_suppression: ArpSuppression = 0
    ip_suppression: IpSuppression = 0


class Subnet(Entry):
    name: Name
    vlan: Whole
    network: Network
    gateway: GatewayAddress | None = None
    reserved: Annotated[list[AddressRange], Before(words)] = []


class PhysicalSwitch(VlanEntry):
    name: Name
    racks: Names = []
    connected_to: Names = []
    vlans: VlanList | None = None


class MirrorTarget(Entry):
    port: Name | None = None
    vlan: Whole | None = None
    address: Address | None = None
    session: Whole = 1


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
    sources: Annotated[Names, Limits(1)]
    to: Annotated[MirrorTarget, Before(_target)]
    directions: Annotated[list[Literal["in", "out"]], Before(lower_words), Limits(1)] = [
        "in",
        "out",
    ]


class FirewallRule(Entry):
    direction: TrafficDirection = "in"
    planes: Annotated[list[Text], Before(lower_words)] = []
    peers: Texts = []
    action: Action = "refuse"


class Firewall(Entry):
    hosts: Annotated[Texts, Limits(1)]
    rules: Annotated[list[FirewallRule], Before(listed)]


class Networks(Entry):
    switches: Annotated[list[Switch], Before(listed), Limits(1)] = [Switch(name="production")]
    port_groups: Annotated[list[PortGroup], Before(listed)] = []
    subnets: Annotated[list[Subnet], Before(listed)] = []
    physical_switches: Annotated[list[PhysicalSwitch], Before(listed), Limits(1)] | None = None
    mirrors: Annotated[list[Mirror], Before(listed)] = []
    firewalls: Annotated[list[Firewall], Before(listed)] = []


class SecurityRule(Entry):
    direction: TrafficDirection = "in"
    protocol: Annotated[Literal["tcp", "udp", "icmp"], Before(lower)] | None = None
    ports: Text | None = None
    peer: Text | None = None
    action: Action = "allow"


class SecurityGroup(Entry):
    name: Name
    rules: Annotated[list[SecurityRule], Before(listed)] = []


class Vnic(Entry):
    network: Name | None = None
    kind: Annotated[Literal["virtio", "vmdq", "sr-iov", "emulated"], Before(lower)] = "virtio"
    queues: Annotated[Whole, Limits(1, 8)] = 1
    port_group: Name | None = None
    address: Address | None = None
    ip_mac_binding: bool | None = None
    security_groups: Names = []
