"""Sockets at which a host answers clients of libvirt."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable, Iterable
from pathlib import Path

from cluster.frontends.libvirt.machines import Host
from cluster.live.libvirt.connection import Connection
from cluster.live.run.ports import LOOPBACK
from cluster.system.sockets import unix_socket

#: Connections to one host; further ones end at once.
MOST_CLIENTS = 100


def read_only_path(path: Path) -> Path:
    """Return the path of the second socket, whose clients only read."""
    return path.with_name(f"{path.name}-ro")


def _bound(path: Path, mode: int) -> socket.socket:
    """Return a socket that nobody else can use before it has its mode."""
    path.unlink(missing_ok=True)
    made = unix_socket()
    made.bind(str(path))
    path.chmod(mode)  # connections are refused until it listens
    return made


def _end(servers: Iterable[asyncio.Server]) -> None:
    for server in servers:
        server.close()


class HostSockets:
    """A Unix socket, one for reading, and a TCP port of loopback if one is given.

    While a host has no power, its sockets are closed, and clients are refused.
    """

    def __init__(
        self, host: Host, path: Path, port: int | None = None, hangs: Callable[[], bool] = bool
    ) -> None:
        self._hangs = hangs
        self._host, self._path, self._port = host, path, port
        self._servers: list[asyncio.Server] | None = None  # None: closed
        self._clients: set[Connection] = set()

    async def open(self) -> None:
        if self._servers is not None:
            return
        places = [
            (_bound(self._path, 0o600), False),
            (_bound(read_only_path(self._path), 0o660), True),
        ]
        if self._port is not None:
            places.append((socket.create_server((LOOPBACK, self._port)), False))
        servers = self._servers = []
        for place, read_only in places:
            servers.append(await self._serve(place, read_only))
        if self._servers is not servers:  # closed meanwhile
            _end(servers)

    def close(self) -> None:
        """End all connections. The files stay, so that clients are refused."""
        _end(self._servers or [])
        self._servers = None
        for client in list(self._clients):
            client.end()

    async def _serve(self, place: socket.socket, read_only: bool) -> asyncio.Server:
        def accept() -> asyncio.Protocol:
            if len(self._clients) >= MOST_CLIENTS:
                return _Refusal()
            return Connection(self._host, read_only, self._clients, self._hangs)

        return await asyncio.get_running_loop().create_server(accept, sock=place)


class _Refusal(asyncio.Protocol):
    """Ends its connection at once."""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        transport.close()
