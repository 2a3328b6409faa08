"""IPv4 and MAC addresses as numbers, and back."""

from __future__ import annotations

import re
from functools import lru_cache
from ipaddress import AddressValueError, IPv4Address, IPv4Network, NetmaskValueError

from fusion.errors import InvalidInput

BROADCAST = "ff:ff:ff:ff:ff:ff"

#: First half of the addresses that FusionCompute gives to network cards of VMs.
_VENDOR = "28:6e:d4"

_MAC = re.compile(r"[0-9a-f]{2}(:[0-9a-f]{2}){5}")
_NO_CARD = "00:00:00:00:00:00"


def mac_address(number: int) -> str:
    """Return the MAC address of a network card by its number, below 2^24."""
    digits = f"{number:06x}"
    return f"{_VENDOR}:{digits[:2]}:{digits[2:4]}:{digits[4:]}"


def is_mac_address(text: str) -> bool:
    """Return whether ``text`` is the MAC address of a single card, in lower case."""
    return _MAC.fullmatch(text) is not None and not is_group(text) and text != _NO_CARD


def is_group(mac: str) -> bool:
    """Return whether ``mac`` stands for several cards: broadcast and multicast addresses."""
    return mac[1] in "13579bdf"


@lru_cache(1 << 16)
def parse_address(text: str) -> int:
    """Return an IPv4 address such as ``10.0.0.1`` as a number. Raises ``InvalidInput``."""
    try:
        return int(IPv4Address(text))
    except AddressValueError:
        raise InvalidInput(f"{text[:40]!r} is not an IPv4 address; use the form 10.0.0.1") from None


@lru_cache(4096)
def parse_network(text: str) -> range:
    """Return all addresses of an IPv4 network such as ``10.0.0.0/24``. Raises ``InvalidInput``."""
    try:
        network = IPv4Network(text)
    except AddressValueError, NetmaskValueError:
        raise InvalidInput(
            f"{text[:40]!r} is not an IPv4 network; use the form 10.0.0.0/24"
        ) from None
    except ValueError:
        meant = IPv4Network(text, strict=False)
        raise InvalidInput(f"{text} is an address within {meant}; use {meant}") from None
    first = int(network.network_address)
    return range(first, first + network.num_addresses)


def format_address(number: int) -> str:
    """Return an IPv4 address as text."""
    return str(IPv4Address(number))
