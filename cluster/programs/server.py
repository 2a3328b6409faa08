"""Unix socket of the supervisor. Each connection has one request, and lines of JSON both ways."""

from __future__ import annotations

import asyncio
import json
import os
import socket
import sys
import traceback
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

from cluster.programs.places import ProgramPlaces
from fusion.errors import FusionError

#: Unsent bytes at which a client that does not read is dropped.
_MOST_UNSENT = 32 << 20
_MOST_STREAMS = 8


class Request:
    """Request with its ``arguments``. Its ``streams`` are descriptors, which end with it."""

    def __init__(self, connection: socket.socket) -> None:
        self.name = ""
        self.arguments: Mapping[str, Any] = {}
        self.streams: list[int] = []
        #: Set when the client has gone.
        self.ended = asyncio.Event()
        self._connection = connection
        self._loop = asyncio.get_running_loop()
        self._inbox: asyncio.Queue[Any] = asyncio.Queue()
        self._unread, self._unsent = b"", bytearray()
        self._is_closing = False
        self._loop.add_reader(connection, self._read)

    @property
    def pid(self) -> int:
        """Process of the client."""
        credentials = self._connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
        return int.from_bytes(credentials[:4], sys.byteorder)

    async def receive(self) -> Any:
        """Return the next message of the client, or ``None`` once it has gone."""
        return None if self.ended.is_set() and self._inbox.empty() else await self._inbox.get()

    def send(self, item: object) -> None:
        """Send one item of a stream, before the result. No effect if the client has gone."""
        self.write({"item": item})

    def write(self, message: Mapping[str, object]) -> None:
        if not self.ended.is_set():
            self._unsent += f"{json.dumps(message)}\n".encode()
            self._flush()

    def close_streams(self) -> None:
        while self.streams:
            os.close(self.streams.pop())

    def close(self) -> None:
        """End the connection once all is sent."""
        self.close_streams()
        self._is_closing = True
        if not self._unsent:
            self._end()

    def _read(self) -> None:
        try:
            data, streams, _, _ = socket.recv_fds(self._connection, 1 << 16, _MOST_STREAMS)
            self.streams += streams
            *lines, self._unread = (self._unread + data).split(b"\n")
            for line in lines:
                self._inbox.put_nowait(json.loads(line))
        except BlockingIOError:
            return
        except OSError, ValueError:
            data = b""
        if not data:
            self._end()

    def _flush(self) -> None:
        try:
            del self._unsent[: self._connection.send(self._unsent)]
        except BlockingIOError:
            pass
        except OSError:  # its last messages are still to be read
            self._unsent.clear()
        if len(self._unsent) > _MOST_UNSENT or (self._is_closing and not self._unsent):
            self._end()
        elif self._unsent:
            self._loop.add_writer(self._connection, self._flush)
        else:
            self._loop.remove_writer(self._connection)

    def _end(self) -> None:
        if not self.ended.is_set():
            self.ended.set()
            self._inbox.put_nowait(None)
            self._loop.remove_reader(self._connection)
            self._loop.remove_writer(self._connection)
            self._connection.close()


def listen(places: ProgramPlaces) -> socket.socket:
    """Return the listening socket, which only this user can reach."""
    listener = socket.socket(socket.AF_UNIX)
    places.socket.unlink(missing_ok=True)
    with places.socket_address() as address:
        listener.bind(address)
    places.socket.chmod(0o600)
    listener.listen(socket.SOMAXCONN)
    listener.setblocking(False)
    return listener


async def serve(listener: socket.socket, answer: Callable[[Request], Awaitable[object]]) -> None:
    """Answer requests until cancelled. An answer is cancelled soon after its client has gone."""
    async with asyncio.TaskGroup() as tasks:
        while True:
            connection, _ = await asyncio.get_running_loop().sock_accept(listener)
            tasks.create_task(_serve_one(Request(connection), answer))


async def _serve_one(request: Request, answer: Callable[[Request], Awaitable[object]]) -> None:
    async def respond() -> None:
        try:
            if (first := await request.receive()) is not None:
                request.name, request.arguments = first["request"], first["arguments"]
                request.write({"result": await answer(request)})
        except FusionError as error:
            request.write({"error": str(error), "kind": type(error).__name__})
        except Exception as error:  # a wrong request must not end the programs
            traceback.print_exc()
            request.write({"error": f"the program supervisor failed: {error!r}", "kind": ""})
        finally:
            request.close()

    responding = asyncio.create_task(respond())
    try:
        await request.ended.wait()
        await asyncio.sleep(0)  # it takes the last messages first
    finally:
        responding.cancel()
    with suppress(asyncio.CancelledError):
        await responding
