"""Storage arrays."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.handles.handle import Collection, Handle
from cluster.api.handles.pairs import PairStatus, PairSwitch
from cluster.api.operations.arrays import array_status, list_arrays, switch_array
from cluster.api.operations.rows import Row

__all__ = ["Array", "Arrays"]


class Array(Handle):
    """A storage array. Its methods raise ``Refused`` if it doesn't have a standby."""

    #: Whether it has a second node.
    standby: bool

    async def _read(self, connection: Connection) -> Row:
        return await Arrays(self._driver)._find(connection, self._key)

    def status(self) -> PairStatus:
        """Ask both nodes for their roles; works even if a node isn't responding."""
        return PairStatus(self._driver.do(lambda it: array_status(it, self._key)))

    def switch(self) -> PairSwitch:
        """Switch over to the standby, and return once it is active."""
        return PairSwitch(self._driver.do(lambda it: switch_array(it, self._key)))


class Arrays(Collection[Array]):
    """A datacenter's storage arrays, by name."""

    _handle, _noun = Array, "array"

    async def _read(self, connection: Connection) -> list[Row]:
        return await list_arrays(connection)


COMMANDS = {"array status": "Array.status", "array switch": "Array.switch"}
