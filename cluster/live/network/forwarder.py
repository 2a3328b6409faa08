"""Addresses on loopback that lead elsewhere: to the active node of a pair, or another machine."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Callable, Mapping
from functools import partial

from cluster.live.network.tls import COMMON_NAME, Tls
from cluster.live.run.ports import LOOPBACK
from cluster.system.peers import is_from_owner
from fusion.errors import FusionError

_PIECE_BYTES = 1 << 16

#: Time limit for a connection, after which a machine that is lost costs no more descriptors.
_CONNECT_S = 10.0


class Forwarders:
    """One forwarder for each route. Routes to other machines need ``tls``.

    Targets take a forwarder for the datacenter's owner. So it refuses other users, except at an
    address that ``is_public``.
    """

    def __init__(
        self, tls: Tls | None = None, is_public: Callable[[str], bool] = lambda _: False
    ) -> None:
        self._is_public = is_public
        self._context = None if tls is None else tls.client_context()
        self._all: dict[str, Forwarder] = {}

    async def listen(self, addresses: Mapping[str, str]) -> None:
        """Listen on the addresses of these routes. Raises ``FusionError`` where one is taken."""
        for address in addresses.keys() - self._all.keys():
            forwarder = Forwarder(self._context, partial(self._is_public, address))
            await forwarder.start(address)
            self._all[address] = forwarder
        self.follow(addresses)

    def follow(self, routes: Mapping[str, str]) -> None:
        """Forward connections to the first address of each route to its second one."""
        for address, target in routes.items():
            self._all[address].lead_to(target)


class Forwarder:
    """Forwards connections to a target, with TLS beyond loopback.

    ``lead_to`` changes the target and breaks all connections, so that clients connect again.
    """

    def __init__(self, context: ssl.SSLContext | None, is_public: Callable[[], bool]) -> None:
        self._is_public = is_public
        self._context = context
        self._target = ""
        self._open: set[asyncio.Task[None]] = set()
        self._server: asyncio.Server | None = None

    async def start(self, address: str) -> None:
        """Listen from now on. Raises ``FusionError`` where ``address`` is taken."""
        host, _, port = address.rpartition(":")
        try:
            self._server = await asyncio.start_server(self._accept, host, int(port))
        except OSError as error:
            raise FusionError(
                f"port {port} is in use; free it up, or choose other ports with 'first_port' in "
                "the datacenter file"
            ) from error

    def lead_to(self, target: str) -> None:
        """Forward new connections to the address ``target``; "" refuses them."""
        if target != self._target:
            self._target = target
            for connection in self._open:
                connection.cancel()

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._open.add(task)
        there: asyncio.StreamWriter | None = None
        try:
            accepted = writer.get_extra_info("socket")
            if self._target and (self._is_public() or is_from_owner(accepted)):
                answers, there = await self._connect()
                await _first_end(_copy(reader, there), _copy(answers, writer))
        except OSError, asyncio.CancelledError:
            writer.transport.abort()  # nobody answers there, or another one is active
        finally:
            self._open.discard(task)
            writer.close()  # after the rest of an answer that ended with its connection
            if there is not None:
                there.transport.abort()

    async def _connect(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        host, _, port = self._target.rpartition(":")
        context = None if host == LOOPBACK else self._context
        async with asyncio.timeout(_CONNECT_S):  # noqa: TID251 - the kernel accepts it
            return await asyncio.open_connection(
                host, int(port), ssl=context, server_hostname=context and COMMON_NAME
            )


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while piece := await reader.read(_PIECE_BYTES):
        writer.write(piece)
        await writer.drain()


async def _first_end(*copies: object) -> None:
    """Run until one direction ends, and cancel the other."""
    tasks = [asyncio.ensure_future(each) for each in copies]  # type: ignore[call-overload]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
