"""Hosts."""

from __future__ import annotations

from cluster.api.connection import Connection, only
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.operations.faults import crash_host
from cluster.api.operations.hosts import host_row
from cluster.api.operations.rows import Row
from fusion.hosts.states import HostState

__all__ = ["Host", "HostState", "Hosts"]


class Host(Handle):
    """A physical host."""

    state: HostState
    cluster: str
    rack: str

    async def _read(self, connection: Connection) -> Row:
        return host_row(only(await connection.hosts([self._key]), "host", self._name))

    def crash(self) -> None:
        """Cut its power without notifying the VRM. It stays off until it is powered on."""
        self._driver.do(lambda it: crash_host(it, self._key))


class Hosts(Collection[Host]):
    """The hosts of a datacenter, by their names."""

    _handle, _noun = Host, "host"

    async def _read(self, connection: Connection) -> list[Row]:
        return [host_row(host) for host in await connection.hosts()]


class WithHosts(Driven):
    """Part of ``Datacenter``."""

    @property
    def hosts(self) -> Hosts:
        """Its hosts."""
        return Hosts(self._driver)
