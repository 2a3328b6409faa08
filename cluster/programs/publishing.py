"""Published ports: connections to loopback go on from among the clients, to ports of VMs."""

from __future__ import annotations

import asyncio
import socket
import struct
from contextlib import suppress
from typing import TYPE_CHECKING

from cluster.system.peers import OwnerCheck
from fusion.errors import FusionError, Refused
from fusion.programs.published import Published

if TYPE_CHECKING:
    from cluster.programs.supervisor import Supervisor

LOOPBACK = "127.0.0.1"


def listen_at(published: Published) -> socket.socket:
    """Return the socket of a port, in the network of the caller. Raises ``Refused``."""
    try:
        return socket.create_server((LOOPBACK, published.port))
    except OSError as error:
        reason = str(error.strerror).partition(" (")[0].lower()
        raise Refused(
            f"port {published.port} cannot be published for {published.target}: {reason}; choose "
            "another"
        ) from None


async def forward(
    supervisor: Supervisor, listener: socket.socket, vm: str, vm_port: int, owner: OwnerCheck
) -> asyncio.Server:
    """Serve the connections of ``listener`` that ``owner`` admits."""

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writers = [writer]
        try:
            if not owner.admits_connection(writer.get_extra_info("socket")):
                raise Refused("the connection belongs to another user")
            if not (address := supervisor.addresses.by_vm.get(vm)):
                raise Refused(f"{vm} has no address")
            inner_reader, inner_writer = await supervisor.clients.connect(address, vm_port)
            writers.append(inner_writer)
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(_copy(reader, inner_writer))
                tasks.create_task(_copy(inner_reader, writer))
        except* OSError, FusionError:
            for each in writers:
                _reset(each)
        finally:
            for each in writers:
                each.close()

    return await asyncio.start_server(serve, sock=listener)


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(1 << 16):
        writer.write(data)
        await writer.drain()
    writer.write_eof()


def _reset(writer: asyncio.StreamWriter) -> None:
    """End a connection with a reset, so that a failure does not look like an orderly end."""
    with suppress(OSError):
        at_once = struct.pack("ii", 1, 0)
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, at_once)
    writer.transport.abort()
