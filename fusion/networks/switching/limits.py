"""Limits of FusionCompute for port groups, subnets and ports.

Each mistake is a field and a sentence; ``fusion.networks.checks`` adds them to its own.
"""

from __future__ import annotations

from collections.abc import Iterator

from fusion.networks.switching.addressing import parse_network
from fusion.networks.switching.config import PortGroup, PortMode, Subnet
from fusion.networks.switching.ports import Port

MOST_PORT_GROUPS = 80_000
MOST_RESERVED = 3
MOST_CARDS = 12
#: Limits of suppressed broadcasts, in kbit/s.
ARP_KBPS, IP_KBPS = range(1, 1025), range(5, 1025)


def port_group_limits(group: PortGroup, groups: int) -> Iterator[tuple[str, str]]:
    """Yield the limits that ``group`` exceeds, with as many others as ``groups``."""
    if groups >= MOST_PORT_GROUPS:
        yield (
            "name",
            f"there are already {groups} port groups, which is the maximum; remove some first",
        )
    if group.ip_mac_binding and group.mode is PortMode.TRUNK:
        yield "ip_mac_binding", "trunk ports can't be bound to addresses; remove it"
    for field, kbps, possible in (
        ("arp_suppression", group.arp_suppression_kbps, ARP_KBPS),
        ("ip_suppression", group.ip_suppression_kbps, IP_KBPS),
    ):
        if kbps and kbps not in possible:
            yield (
                field,
                f"{kbps} kbit/s is out of range; use {possible[0]} to {possible[-1]} kbit/s, or 0 "
                "for no limit",
            )


def subnet_limits(subnet: Subnet) -> Iterator[tuple[str, str]]:
    """Yield the limits that a subnet with a valid network exceeds."""
    if not 1 < len(parse_network(subnet.network)) <= 1 << 31:
        yield "network", f"{subnet.network} is not a valid subnet; use a prefix length from 1 to 31"
    if len(subnet.reserved) > MOST_RESERVED:
        yield (
            "reserved",
            f"too many ranges ({len(subnet.reserved)}); the maximum is {MOST_RESERVED}",
        )


def port_limits(port: Port, group: PortGroup) -> Iterator[tuple[str, str]]:
    """Yield the limits that a port of ``group`` exceeds."""
    if port.vnic >= MOST_CARDS:
        yield "vnic", f"a VM can have at most {MOST_CARDS} NICs; remove some"
    bound = group.ip_mac_binding if port.ip_mac_binding is None else port.ip_mac_binding
    if bound and group.mode is PortMode.TRUNK:
        yield "ip_mac_binding", "trunk ports can't be bound to addresses; remove it"
    elif bound and len(port.addresses) > 1:
        yield (
            "ip_mac_binding",
            "a NIC with several addresses can't be bound to just one; turn this off for the NIC",
        )
