"""Mirrors: copies of the frames of ports."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.api.connection import Connection
from cluster.api.operations import network_rows
from cluster.api.operations.arguments import any_text, count
from cluster.api.operations.networks import read_network
from cluster.api.operations.rows import Row
from cluster.rpc.network_objects import mirror_to_message
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from fusion.errors import InvalidInput
from fusion.networks.switching.config import Direction, Mirror, ToTunnel
from fusion.networks.switching.mirror_checks import target_of


async def list_mirrors(connection: Connection, only: str = "") -> list[Row]:
    found = await read_network(connection, "mirrors", only=only)
    return [network_rows.mirror_row(mirror) for mirror in found.mirrors]


async def add_mirror(
    connection: Connection,
    sources: Sequence[str],
    to: str,
    *,
    direction: str = "both",
    session: int = 1,
    name: str = "",
) -> Row:
    """Copy the frames of ports ``to`` another port, a VLAN or a tunnel."""
    target = target_of(to.strip())
    if isinstance(target, ToTunnel):
        target = ToTunnel(target.address, count(session, "--session"))
    word = any_text(direction, "--direction").lower()
    if word not in ("both", *Direction):
        raise InvalidInput(f"--direction: {direction!r} is not valid; use in, out or both")
    directions = frozenset(Direction if word == "both" else [Direction(word)])
    mirror = Mirror(any_text(name, "--name"), tuple(sources), target, directions)
    request = pb.AddMirrorRequest(mirror=mirror_to_message(mirror))
    return network_rows.mirror_row(
        await connection.call(NetworksStub(connection.channel).AddMirror, request)
    )


async def remove_mirror(connection: Connection, name: str) -> Row:
    request = pb.RemoveMirrorRequest(name=name)
    return network_rows.mirror_row(
        await connection.call(NetworksStub(connection.channel).RemoveMirror, request)
    )
