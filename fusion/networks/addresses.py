"""Free IPv4 addresses of a subnet."""

from __future__ import annotations

import re
from collections.abc import Collection

from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import InvalidInput, Refused
from fusion.networks.switching.addressing import format_address, parse_address, parse_network
from fusion.networks.switching.config import Subnet

_WITH_PREFIX = re.compile(r"\s*([0-9]+(?:\.[0-9]+){3})\s*/\s*[0-9]{1,2}\s*", re.ASCII)
#: Networks with fewer addresses have none for themselves and for broadcasts (RFC 3021).
_LEAST_WITH_BROADCAST = 4


class AddressPool:
    """Addresses of a subnet for ports. Those in ``named`` are given only to ports that name them.

    Addresses are given in ascending order, and free ones again only after the highest, so that a
    new VM seldom gets the address of a deleted one.
    """

    def __init__(self, subnet: Subnet, named: Collection[str] = ()) -> None:
        self._subnet = subnet
        self._network = network = parse_network(subnet.network)
        self._barred = [parse_range(text) for text in subnet.reserved]
        if len(network) >= _LEAST_WITH_BROADCAST:
            self._barred += [range(network[0], network[0] + 1), range(network[-1], network[-1] + 1)]
        if subnet.gateway:
            gateway = parse_address(subnet.gateway)
            self._barred.append(range(gateway, gateway + 1))
        self._named = named
        self._taken: set[int] = set()
        self._next = 0  # index in the network

    @property
    def free(self) -> int:
        """Number of free addresses, if no barred ranges overlap."""
        return len(self._network) - sum(map(len, self._barred)) - len(self._taken)

    def take(self) -> str:
        """Return a free address, and take it. Raises ``Refused`` if there is none."""
        size = len(self._network)
        for step in range(size):
            address = self._network[(self._next + step) % size]
            if address in self._taken or self._is_barred(address):
                continue
            text = format_address(address)
            if text in self._named:
                continue
            self._next = (self._next + step + 1) % size
            self._taken.add(address)
            return text
        why = f"subnet {self._subnet.name} has no free addresses; use a larger network"
        raise Refused(blocked_by(ObstacleKind.NETWORK, why))

    def take_named(self, address: str) -> None:
        """Take ``address``. Raises ``InvalidInput`` if a port cannot have it."""
        if problem := self.why_not(address):
            raise InvalidInput(problem)
        self._taken.add(parse_address(address))

    def why_not(self, address: str) -> str:
        """Return the reason why a port cannot have ``address``; empty if it can."""
        number, name = parse_address(address), self._subnet.name
        if number not in self._network:
            return f"{address} is not in subnet {name} ({self._subnet.network})"
        if self._is_barred(number):
            return f"{address} is reserved in subnet {name}; choose another one"
        if number in self._taken:
            return f"{address} is already used by another port; choose another one"
        return ""

    def release(self, address: str) -> None:
        """Release an address that was taken."""
        self._taken.discard(parse_address(address))

    def _is_barred(self, address: int) -> bool:
        return any(address in part for part in self._barred)


def plain_address(text: str) -> str:
    """Return an address without the prefix length of its network: ``10.0.0.1/24`` has one."""
    found = _WITH_PREFIX.fullmatch(text)
    return found[1] if found else text.strip()


def first_address(network: str) -> str:
    """Return the first address of a network that a router can have. Raises ``InvalidInput``."""
    addresses = parse_network(network)
    return format_address(addresses[1 if len(addresses) >= _LEAST_WITH_BROADCAST else 0])


def parse_range(text: str) -> range:
    """Return the addresses of a text such as ``10.0.0.2-10.0.0.9``. Raises ``InvalidInput``."""
    first, _, last = text.partition("-")
    start, end = parse_address(first.strip()), parse_address((last or first).strip())
    if end < start:
        raise InvalidInput(f"{text} ends before it starts; use {last}-{first}")
    return range(start, end + 1)
