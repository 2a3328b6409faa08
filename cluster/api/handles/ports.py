"""Ports of VMs, and mirrors of their frames."""

from __future__ import annotations

from collections.abc import Iterable
from os import PathLike

from cluster.api import values
from cluster.api.connection import Connection, only
from cluster.api.handles.handle import Collection, Handle
from cluster.api.handles.names import optional_name, plain_name, plain_names
from cluster.api.handles.network_parts import PortGroup, SecurityGroup
from cluster.api.handles.network_records import Capture
from cluster.api.handles.records import Records
from cluster.api.handles.vms import Vm
from cluster.api.operations import (
    captures,
    mirrors,
    networks,
)
from cluster.api.operations.rows import Row
from cluster.api.values import Duration

__all__ = ["Mirror", "Mirrors", "Port", "Ports"]


class Port(Handle):
    """A VM's connection to a port group."""

    vm: str
    port_group: str
    vlans: str
    mac: str
    address: str | None
    security_groups: list[str]
    host: str | None
    #: The port's own setting. ``state`` says whether traffic gets through.
    up: bool
    #: ``up``, ``vm-off``, ``down``, ``group-down``, ``mirror-only``, ``wrong-vlan``,
    #: ``vlan-not-carried``, ``no-uplink`` or ``blocks-clients``.
    state: str | None
    #: Whether its host is missing the latest configuration. ``state`` reflects the one it has.
    out_of_sync: bool
    #: None if inherited from its port group.
    ip_mac_binding: bool | None

    async def _read(self, connection: Connection) -> Row:
        return await networks.show_port(connection, self._key)

    def set(
        self,
        *,
        port_group: PortGroup | str | None = None,
        security_group: SecurityGroup | str | Iterable[SecurityGroup | str] | None = None,
        address: str | None = None,
        ip_mac_binding: bool | str | None = None,
    ) -> None:
        """Change the given settings; the host applies them within two heartbeats.

        ``security_group`` replaces all of the port's security groups. ``address`` can be ``"any"``,
        and ``ip_mac_binding`` can be ``"group"``.
        """
        group = optional_name(self._driver, port_group, PortGroup, "port_group") or None
        groups = plain_names(self._driver, security_group, (SecurityGroup,), "security_group")
        self._driver.do(
            lambda it: networks.set_port(
                it,
                self._key,
                port_group=group,
                security_group=None if security_group is None else groups,
                address=address,
                ip_mac_binding=ip_mac_binding,
            )
        )

    def open(self) -> None:
        """Bring the port back up."""
        self._driver.do(lambda it: networks.switch_port(it, self._key, up=True))

    def close(self) -> None:
        """Bring the port down, blocking traffic in both directions."""
        self._driver.do(lambda it: networks.switch_port(it, self._key, up=False))

    def capture(
        self, write: str | PathLike[str], *, duration: Duration = "1m", count: int = 0
    ) -> Capture:
        """Write its frames to a file for Wireshark, for ``duration`` or up to ``count`` frames."""
        file, limit_s = values.path(write, "write"), values.duration(duration, "duration")
        return Capture(
            self._driver.do(
                lambda it: captures.capture(it, self._key, file, duration=limit_s, count=count)
            )
        )


class Ports(Collection[Port]):
    """The ports of all VMs, by port name, or by VM name if the VM has only one port."""

    _handle, _noun = Port, "port"
    _counted = "port"

    async def _read(self, connection: Connection) -> list[Row]:
        return await networks.list_ports(connection)

    async def _find(self, connection: Connection, name: str) -> Row:
        return await networks.show_port(connection, name)

    def of(self, vm: Vm | str) -> Records[Port]:
        """Return a VM's ports."""
        name = plain_name(self._driver, vm, (Vm,), "vm")
        rows = self._driver.read(lambda it: networks.list_ports(it, name))
        return Records(Port(self._driver, row) for row in rows)


class Mirror(Handle):
    """A port mirror, which copies the frames of its source ports."""

    sources: list[str]
    directions: list[str]
    to_port: str | None
    to_vlan: int | None
    to_address: str | None
    session: int | None
    #: Why it isn't copying everything.
    problem: str | None

    async def _read(self, connection: Connection) -> Row:
        return only(await mirrors.list_mirrors(connection, self._key), "mirror", self._name)

    def remove(self) -> None:
        """Remove the mirror."""
        self._driver.do(lambda it: mirrors.remove_mirror(it, self._key))


class Mirrors(Collection[Mirror]):
    """A datacenter's port mirrors, by name."""

    _handle, _noun = Mirror, "mirror"
    _counted = "mirror"

    async def _read(self, connection: Connection) -> list[Row]:
        return await mirrors.list_mirrors(connection)

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return await mirrors.list_mirrors(connection, name)

    def add(
        self,
        *sources: Port | Vm | str,
        to: Port | Vm | str | int,
        direction: str = "both",
        session: int = 1,
        name: str = "",
    ) -> Mirror:
        """Copy frames ``to`` a port on the same host, a VLAN, or a tunnel to an IPv4 address.

        ``direction`` is ``in``, ``out`` or ``both``. ``session`` marks the copies in a tunnel.
        """
        driver = self._driver
        names = plain_names(driver, sources, (Port, Vm), "sources")
        target = plain_name(driver, str(to) if type(to) is int else to, (Port, Vm), "to")
        row = driver.do(
            lambda it: mirrors.add_mirror(
                it, names, target, direction=direction, session=session, name=name
            )
        )
        return Mirror(driver, row)


COMMANDS: dict[str, str] = {
    "net port list": "Net.ports",
    "net port show": "Net.ports",
    "net port set": "Port.set",
    "net port up": "Port.open",
    "net port down": "Port.close",
    "net capture": "Port.capture",
    "net mirror add": "Mirrors.add",
    "net mirror list": "Net.mirrors",
    "net mirror remove": "Mirror.remove",
}
