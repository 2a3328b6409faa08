"""Addresses that VMs get in the subnets of another site."""

from __future__ import annotations

from fusion.networks.switching.addressing import format_address, parse_address, parse_network


def mapped_address(address: str, network: str) -> str:
    """Return the address in ``network`` with the same place: 10.0.1.7 becomes 10.9.1.7 in
    10.9.1.0/24. One that is in it already stays.
    """
    addresses = parse_network(network)
    return format_address(addresses[parse_address(address) % len(addresses)])
