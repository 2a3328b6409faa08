"""Addresses of all subnets, for the ports of port groups."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable

from fusion.errors import InvalidInput
from fusion.networks.addresses import AddressPool
from fusion.networks.switching.config import NetworkConfig, Subnet


class SubnetAddresses:
    """Free and taken addresses by subnet. Those in ``named`` are given only to ports that name
    them.
    """

    def __init__(self, config: Callable[[], NetworkConfig], named: Collection[str]) -> None:
        """``config`` returns the present configuration."""
        self._config = config
        self._named = named
        self._pools: dict[str, AddressPool] = {}  # of subnets that were asked for

    def of_subnet(self, name: str) -> AddressPool:
        """Return the addresses of a subnet."""
        if name not in self._pools:
            self._pools[name] = AddressPool(self._config().subnets[name], self._named)
        return self._pools[name]

    def take(self, group: str, address: str = "") -> str:
        """Take ``address``, or any free one, for a port of ``group``, which has a subnet.

        Raises ``FusionError`` if that is not possible.
        """
        pool = self.of_subnet(self._subnet(group))
        if not address:
            return pool.take()
        pool.take_named(address)
        return address

    def release(self, group: str, address: str) -> None:
        """Release the address of a port of ``group``."""
        self.of_subnet(self._subnet(group)).release(address)

    def why_not(self, group: str, address: str) -> str:
        """Return the reason why a port of ``group`` cannot have ``address``; empty if it can."""
        subnet = self._subnet(group)
        if not subnet:
            return f"port group {group} has no subnet; remove the address"
        return self.of_subnet(subnet).why_not(address)

    def changed(self, subnet: Subnet, taken: Iterable[str]) -> AddressPool:
        """Return the addresses of a subnet with new settings, of which ports have ``taken`` some.

        Raises ``InvalidInput`` if one of these is not possible any more.
        """
        pool = AddressPool(subnet, self._named)
        for address in taken:
            if problem := pool.why_not(address):
                raise InvalidInput(f"a port is using {address}, and {problem}")
            pool.take_named(address)
        return pool

    def replace(self, subnet: str, pool: AddressPool | None) -> None:
        """Replace the addresses of a subnet, or forget them."""
        self._pools.pop(subnet, None)
        if pool is not None:
            self._pools[subnet] = pool

    def _subnet(self, group: str) -> str:
        return self._config().port_groups[group].subnet
