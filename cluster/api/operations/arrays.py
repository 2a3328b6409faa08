"""Storage arrays: status and switchover of those with a standby. They work without the VRM."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from cluster.api.connection import Connection
from cluster.api.operations.pairs import pair_status, switch_pair
from cluster.api.operations.rows import Row
from fusion.base.names import format_names
from fusion.errors import InvalidInput, NotFound, Refused

if TYPE_CHECKING:
    from fusion.spec import ArraySpec

#: Most names that a message lists.
NAMED = 8


async def list_arrays(connection: Connection) -> list[Row]:
    """Return the arrays of the datacenter file."""
    arrays = connection.deployment.spec().arrays
    return [{"name": array.name, "standby": array.standby} for array in arrays]


async def array_status(connection: Connection, name: str | None = None) -> Row:
    """Return the state of the nodes of an array, by default of the only one with a standby."""
    array = paired_array(connection.deployment.spec().arrays, name)
    return await pair_status(connection, array.nodes, f"array {array.name}")


async def switch_array(connection: Connection, name: str | None = None) -> Row:
    """Let the standby of an array take over, and return when it is active."""
    array = paired_array(connection.deployment.spec().arrays, name)
    return await switch_pair(connection, array.nodes, f"array {array.name}")


def paired_array(arrays: Sequence[ArraySpec], name: str | None) -> ArraySpec:
    """Return the array ``name``, or the only one with a standby.

    Raises ``NotFound``, ``Refused`` if it has no standby, and ``InvalidInput`` if several have one.
    """
    named = [array for array in arrays if name in (None, array.name)]
    if name is not None and not named:
        names = format_names([array.name for array in arrays], NAMED)
        raise NotFound(f"array {name!r} not found; available: {names}")
    paired = [array for array in named if array.standby]
    if not paired:
        lacking = "no array has a standby" if name is None else f"array {name} has no standby"
        raise Refused(
            f"{lacking}; add 'storage: {{standby: true}}' to the datacenter file and relaunch"
        )
    if len(paired) > 1:
        names = format_names([array.name for array in paired], NAMED)
        raise InvalidInput(f"{names} have a standby; specify one of them")
    return paired[0]
