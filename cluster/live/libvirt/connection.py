"""Connection of one client: its messages in, replies and events out."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable
from typing import Any

from cluster.frontends.libvirt.machines import Host
from cluster.frontends.libvirt.protocol.procedures import EVENTS
from cluster.live.libvirt.calls import Calls, PendingCall
from cluster.live.libvirt.frames import (
    CALL,
    CALL_WITH_FILES,
    CONTINUE,
    KEEPALIVE,
    MESSAGE,
    OK,
    REMOTE,
    STREAM,
    BadLength,
    Frames,
    Head,
    framed,
    head_of,
)
from cluster.system.peers import is_from_owner

#: Bytes that wait for a client that does not read. Beyond them its connection ends.
MOST_UNREAD = 64 << 20
#: Orders of one client that the manager has at the same time, as in libvirt's own server.
ORDERS_AT_ONCE = 5
#: Orders of one client that wait for those. Beyond them its messages wait, too.
MOST_WAITING = 100

#: Wall time between two checks of a host that hangs.
_AWAKE_S = 0.1

_PING, _PONG = 1, 2


class Connection(asyncio.Protocol):
    """Handles one message in each turn of the event loop, so that no client keeps others waiting.

    ``clients`` has all connections that are open. Messages wait while the host ``hangs``.
    """

    def __init__(
        self,
        host: Host,
        read_only: bool,
        clients: set[Connection],
        hangs: Callable[[], bool] = bool,
    ) -> None:
        self._hangs = hangs
        self._calls = Calls(host, self.send_event, read_only)
        self._clients = clients
        self._frames = Frames()
        self._loop = asyncio.get_running_loop()
        self._places = asyncio.Semaphore(ORDERS_AT_ONCE)
        self._orders: set[asyncio.Task[None]] = set()
        self._turn: asyncio.Handle | None = None
        self._unread = False  # the client does not read as fast as it asks
        self._transport: asyncio.Transport

    # Called by the event loop

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport
        self._clients.add(self)
        accepted = transport.get_extra_info("socket")
        if accepted.family == socket.AF_INET and not is_from_owner(accepted):
            self.end()

    def connection_lost(self, _: Exception | None) -> None:
        self._clients.discard(self)
        self._calls.close()
        if self._turn:
            self._turn.cancel()
        for task in self._orders:
            task.cancel()

    def data_received(self, data: bytes) -> None:
        self._frames.add(data)
        if self._turn is None:
            self._take_turn()

    def pause_writing(self) -> None:
        self._unread = True
        self._transport.pause_reading()

    def resume_writing(self) -> None:
        self._unread = False
        self._go_on()

    # Messages

    def end(self) -> None:
        """End the connection at once, without what still waits for the client."""
        self._transport.abort()

    def send_event(self, name: str, *values: Any) -> None:
        event = EVENTS[name]
        head = Head(REMOTE, 1, event.number, MESSAGE, 0, OK)
        self._send(framed(head, event.arguments.packed(values)))

    def _send(self, message: bytes) -> None:
        if self._transport.is_closing():
            return
        if self._transport.get_write_buffer_size() > MOST_UNREAD:
            self.end()
        else:
            self._transport.write(message)

    @property
    def _busy(self) -> bool:
        return self._unread or len(self._orders) >= MOST_WAITING

    def _go_on(self) -> None:
        if not self._busy and not self._transport.is_closing():
            self._transport.resume_reading()
            if self._turn is None:
                self._turn = self._loop.call_soon(self._take_turn)

    def _take_turn(self) -> None:
        self._turn = None
        if self._busy or self._transport.is_closing():
            return
        if self._hangs():
            self._turn = self._loop.call_later(_AWAKE_S, self._take_turn)
            return
        try:
            message = self._frames.next()
        except BadLength:
            self.end()
            return
        if message is None:
            return
        self._receive(head_of(message), message)
        if self._frames:
            self._turn = self._loop.call_soon(self._take_turn)

    def _receive(self, head: Head, message: bytes) -> None:
        if head.program == KEEPALIVE:
            if head.procedure == _PING:
                self._send(framed(Head(KEEPALIVE, 1, _PONG, MESSAGE, 0, OK)))
            return
        if head.kind == STREAM and head.status != CONTINUE:
            self._send(framed(head._replace(status=OK)))  # the client waits for the end to arrive
        if head.kind not in (CALL, CALL_WITH_FILES):
            return
        reply = self._calls.reply(head, message)
        if isinstance(reply, bytes):
            self._send(reply)
        else:
            self._begin(reply)
        if self._calls.ended:
            self._transport.close()

    # Orders

    def _begin(self, order: PendingCall) -> None:
        task = self._loop.create_task(self._finish(order))
        self._orders.add(task)
        task.add_done_callback(self._forget)
        if self._busy:
            self._transport.pause_reading()

    async def _finish(self, order: PendingCall) -> None:
        async with self._places:
            self._send(await order())

    def _forget(self, task: asyncio.Task[None]) -> None:
        was_busy = self._busy
        self._orders.discard(task)
        if was_busy:
            self._go_on()
