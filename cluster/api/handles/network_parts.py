"""Switches, subnets, port groups and security groups."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Unpack

from cluster.api import values
from cluster.api.connection import Connection, only
from cluster.api.handles.handle import Collection, Handle
from cluster.api.handles.names import optional_name
from cluster.api.handles.network_records import RateLimit
from cluster.api.operations import (
    network_topology,
    networks,
    port_groups,
)
from cluster.api.operations.network_rows import network_row
from cluster.api.operations.port_groups import PortGroupOptions
from cluster.api.operations.rows import Row

__all__ = [
    "PortGroup",
    "PortGroupOptions",
    "PortGroups",
    "SecurityGroup",
    "SecurityGroups",
    "Subnet",
    "Subnets",
    "Switch",
    "Switches",
]


async def _rows(connection: Connection, part: str, name: str = "") -> list[Row]:
    return list(network_row(await networks.read_network(connection, part, only=name))[part])


class Switch(Handle):
    """A distributed switch that spans all hosts."""

    vlans: str
    #: The NICs it uses; None means all.
    uplinks: list[str] | None
    bonding: str

    async def _read(self, connection: Connection) -> Row:
        return only(await _rows(connection, "switches", self._key), "switch", self._name)

    def set(
        self,
        *,
        uplinks: str | Iterable[str] | None = None,
        vlans: int | str | Iterable[int | str] | None = None,
        bonding: str | None = None,
    ) -> None:
        """Change the given settings; the options are the same as for ``Switches.add``."""
        self._driver.do(
            lambda it: network_topology.put_switch(
                it, self._key, uplinks=uplinks, vlans=vlans, bonding=bonding, replace=True
            )
        )

    def remove(self) -> None:
        """Remove the switch, which must not have any port groups."""
        self._driver.do(lambda it: network_topology.remove_switch(it, self._key))


class Switches(Collection[Switch]):
    """A datacenter's switches, by name."""

    _handle, _noun = Switch, "switch"

    async def _read(self, connection: Connection) -> list[Row]:
        return await _rows(connection, "switches")

    def add(
        self,
        name: str,
        *,
        uplinks: str | Iterable[str] | None = None,
        vlans: int | str | Iterable[int | str] | None = None,
        bonding: str | None = None,
    ) -> Switch:
        """Add a switch, by default with all NICs and VLANs.

        ``bonding`` is ``active-backup`` or ``balanced``.
        """
        values.text(name, "name")
        row = self._driver.do(
            lambda it: network_topology.put_switch(
                it, name, uplinks=uplinks, vlans=vlans, bonding=bonding
            )
        )
        return Switch(self._driver, row)


class Subnet(Handle):
    """A network that assigns addresses to ports."""

    vlan: int
    network: str
    gateway: str | None
    #: Address ranges that are never assigned to ports.
    reserved: list[str]
    free_addresses: int

    async def _read(self, connection: Connection) -> Row:
        return only(await _rows(connection, "subnets", self._key), "subnet", self._name)

    def set(
        self,
        *,
        vlan: int | None = None,
        network: str | None = None,
        gateway: str | None = None,
        reserved: str | Iterable[str] | None = None,
    ) -> None:
        """Change the given settings. Ports keep their addresses."""
        self._driver.do(
            lambda it: network_topology.put_subnet(
                it,
                self._key,
                vlan=vlan,
                network=network,
                gateway=gateway,
                reserved=reserved,
                replace=True,
            )
        )

    def remove(self) -> None:
        """Remove the subnet, unless a port group uses it."""
        self._driver.do(lambda it: network_topology.remove_subnet(it, self._key))


class Subnets(Collection[Subnet]):
    """A datacenter's subnets, by name."""

    _handle, _noun = Subnet, "subnet"
    _counted = "subnet"

    async def _read(self, connection: Connection) -> list[Row]:
        return await _rows(connection, "subnets")

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return await _rows(connection, "subnets", name)

    def add(
        self,
        name: str,
        *,
        vlan: int,
        network: str,
        gateway: str | None = None,
        reserved: str | Iterable[str] | None = None,
    ) -> Subnet:
        """Add a subnet. The router gets its first address, or ``gateway`` (can be ``"none"``)."""
        values.text(name, "name")
        row = self._driver.do(
            lambda it: network_topology.put_subnet(
                it, name, vlan=vlan, network=network, gateway=gateway, reserved=reserved
            )
        )
        return Subnet(self._driver, row)


class PortGroup(Handle):
    """Settings shared by a group of ports."""

    switch: str
    #: ``access`` or ``trunk``.
    mode: str
    vlans: str | None
    native: int | None
    subnet: str | None
    up: bool
    #: ``static`` or ``dynamic``.
    binding: str
    sent: RateLimit | None
    received: RateLimit | None
    priority: int
    weight: int
    dhcp_isolation: bool
    ip_mac_binding: bool
    arp_suppression_kbps: int | None
    ip_suppression_kbps: int | None
    #: Set while its VMs are cut off because it isn't in the VLAN that it was created with.
    problem: str | None
    ports: int
    #: Number of its ports whose VMs are powered on.
    ports_on: int
    sent_bps: float | None
    received_bps: float | None
    peak_bps: float | None

    async def _read(self, connection: Connection) -> Row:
        return only(await _rows(connection, "port_groups", self._key), "port group", self._name)

    def set(
        self,
        *,
        subnet: Subnet | str | None = None,
        up: bool | None = None,
        **options: Unpack[PortGroupOptions],
    ) -> None:
        """Change the given settings; ``subnet`` can be ``"none"``. Ports update within seconds."""
        name = optional_name(self._driver, subnet, Subnet, "subnet") or None
        self._driver.do(
            lambda it: port_groups.set_port_group(it, self._key, subnet=name, up=up, **options)
        )

    def remove(self) -> None:
        """Remove the port group, which must not have any ports."""
        self._driver.do(lambda it: port_groups.remove_port_group(it, self._key))


class PortGroups(Collection[PortGroup]):
    """A datacenter's port groups, by name."""

    _handle, _noun = PortGroup, "port group"
    _counted = "port_group"

    async def _read(self, connection: Connection) -> list[Row]:
        return await _rows(connection, "port_groups")

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return await _rows(connection, "port_groups", name)

    def add(
        self,
        name: str,
        *,
        subnet: Subnet | str | None = None,
        switch: Switch | str | None = None,
        **options: Unpack[PortGroupOptions],
    ) -> PortGroup:
        """Add a port group with a ``vlan``, a ``trunk``, or the VLAN of a ``subnet``."""
        values.text(name, "name")
        of = optional_name(self._driver, subnet, Subnet, "subnet")
        at = optional_name(self._driver, switch, Switch, "switch")
        row = self._driver.do(
            lambda it: port_groups.add_port_group(it, name, subnet=of, switch=at, **options)
        )
        return PortGroup(self._driver, row)


class SecurityGroup(Handle):
    """A group of ports that can reach each other; rules control traffic with other ports."""

    #: The first matching rule applies.
    rules: list[str]

    async def _read(self, connection: Connection) -> Row:
        return only(
            await _rows(connection, "security_groups", self._key), "security group", self._name
        )

    def set(self, rule: str | Iterable[str]) -> None:
        """Replace all its rules."""
        self._driver.do(
            lambda it: port_groups.put_security_group(it, self._key, rule, replace=True)
        )

    def remove(self) -> None:
        """Remove the security group, unless a port or rule uses it."""
        self._driver.do(lambda it: port_groups.remove_security_group(it, self._key))


class SecurityGroups(Collection[SecurityGroup]):
    """A datacenter's security groups, by name."""

    _handle, _noun = SecurityGroup, "security group"
    _counted = "security_group"

    async def _read(self, connection: Connection) -> list[Row]:
        return await _rows(connection, "security_groups")

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return await _rows(connection, "security_groups", name)

    def add(self, name: str, rule: str | Iterable[str] = ()) -> SecurityGroup:
        """Add a security group with rules such as ``"allow tcp 80 from 10.0.0.0/8"``."""
        values.text(name, "name")
        row = self._driver.do(lambda it: port_groups.put_security_group(it, name, rule))
        return SecurityGroup(self._driver, row)


COMMANDS: dict[str, str] = {
    "net switch add": "Switches.add",
    "net switch set": "Switch.set",
    "net switch remove": "Switch.remove",
    "net subnet add": "Subnets.add",
    "net subnet set": "Subnet.set",
    "net subnet remove": "Subnet.remove",
    "net port-group add": "PortGroups.add",
    "net port-group set": "PortGroup.set",
    "net port-group remove": "PortGroup.remove",
    "net security-group add": "SecurityGroups.add",
    "net security-group set": "SecurityGroup.set",
    "net security-group remove": "SecurityGroup.remove",
}
