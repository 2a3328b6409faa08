"""One gRPC call in memory: the state of its two ends, and the frames that travel between them.

Nearly every call has one request and one response, and costs no more than those: streams of
messages are made only for calls that use them.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextvars import copy_context
from typing import TYPE_CHECKING

import grpc

from cluster.rpc.large_messages import LARGE_REQUESTS, LARGE_RESPONSES
from cluster.simulated.network.inbox import Inbox
from cluster.simulated.network.wires import Lane, LinkKey, Wire
from cluster.simulated.time.party import NO_PARTY, PARTY
from fusion.base.packet_loss import KEEPALIVE_S, NEVER_S

if TYPE_CHECKING:
    from cluster.simulated.network.fabric import Fabric, Route
    from cluster.simulated.network.serving import ServedMethods

#: Pause between attempts to connect of a client that may wait for its peer.
RECONNECT_S = 0.5

Metadata = tuple[tuple[str, str | bytes], ...]
StatusCode = grpc.StatusCode
Status = tuple[StatusCode, str, Metadata]

#: Status of nearly every call. A constant, since to look up a member of an enum costs more.
OK = StatusCode.OK


class Exchange:
    """A call between two nodes. Prefixes ``client_`` and ``server_`` name the end of a method."""

    __slots__ = (
        "_ending",
        "_ending_message",
        "_finished",
        "_half_close",
        "_in",
        "_late_status",
        "_out",
        "_requests",
        "_responses",
        "_route",
        "_waiting",
        "answer",
        "deadline_s",
        "fabric",
        "first",
        "initial_metadata",
        "loop",
        "metadata",
        "method",
        "number",
        "opened_s",
        "party",
        "reset",
        "service",
        "silent_since_s",
        "status",
        "task",
        "timeout_s",
        "unary",
        "wait_for_ready",
    )

    def __init__(
        self,
        fabric: Fabric,
        route: Route,
        method: str,
        metadata: Metadata,
        timeout_s: float | None,
    ) -> None:
        self.fabric = fabric
        self.loop = fabric.loop
        self.method = method
        self.metadata = metadata
        self.party = PARTY.get()  # the caller
        self.number = 0  # order among all calls
        self.unary = False  # whether the client waits for exactly one response
        self.wait_for_ready = False  # whether the client waits while its peer is down
        self.opened_s = opened_s = fabric.loop.now_s
        self.timeout_s = timeout_s
        self.deadline_s = None if timeout_s is None else opened_s + timeout_s
        self.silent_since_s: float | None = None
        self._route = route
        self._out = Lane()
        self._in = Lane()
        # the client's end
        self.first: bytes | None = None  # the first request
        self.answer: bytes | None = None  # the response of a unary call
        self.status: Status | None = None
        self.initial_metadata: Metadata | None = None
        self._half_close = False  # whether the first request is the last one too
        self._responses: Inbox | None = None
        self._late_status: Status | None = None
        self._waiting: list[asyncio.Future[None]] | None = None
        self._finished: list[Callable[[], object]] | None = None
        # the server's end
        self.service: ServedMethods | None = None
        self.task: asyncio.Task[None] | None = None
        self.reset = False
        self._requests: Inbox | None = None
        self._ending: Status | None = None
        self._ending_message: bytes | None = None  # the response of a unary call

    # --- streams of messages

    @property
    def requests(self) -> Inbox:
        """Stream of requests, for servers that do not take ``first`` alone."""
        requests = self._requests
        if requests is None:
            requests = self._requests = Inbox(self.loop)
            if self.first is not None:
                requests.put(self.first)
            if self._half_close or self.reset:
                requests.end(discard=self.reset)
            if self.status is not None:
                requests.release()
        return requests

    @property
    def responses(self) -> Inbox:
        """Stream of responses, for clients that do not await ``answer`` alone."""
        responses = self._responses
        if responses is None:
            responses = self._responses = Inbox(self.loop)
            if self.status is not None:
                responses.end()
            if self.reset:
                responses.release()
        return responses

    # --- the client's end

    def client_open(self, first: bytes | None, *, half_close: bool) -> None:
        """Send the call, with its first message where there is one."""
        if self.status is not None:
            return
        fabric = self.fabric
        wires = self._route.wires
        fabric.add_call(self)
        if first is not None and wires.cuts:
            first = fabric.edge.filter_request(self, first)
        self.first, self._half_close = first, half_close
        fabric.trace.note(self.opened_s, f"{self._route.there} {self.method}", first or b"")
        if self.timeout_s is not None and self.deadline_s is not None:
            if self.deadline_s <= self.opened_s:
                self.client_finish(_TOO_LATE)
                return
            fabric.deadlines.watch(self, self.timeout_s, self.deadline_s)
        link = self._route.out_link
        if link.clear and not self._route.local:  # the usual case
            wires.travel(link, self._out, self._server_open)
            return
        self._client_send()
        if half_close and wires.chance(link, link.quality.duplication):
            self._duplicate()._client_send()

    def _client_send(self) -> None:
        self._send_out(0 if self.first is None else len(self.first), self._server_open)

    def _duplicate(self) -> Exchange:
        """Return a duplicate of the call: the server executes it, and its response is ignored."""
        duplicate = Exchange(self.fabric, self._route, self.method, self.metadata, self.timeout_s)
        duplicate.first, duplicate._half_close = self.first, self._half_close
        return duplicate

    def _close_both_ends(self) -> None:
        self._server_reset()
        self.client_finish(_KEEPALIVE_FAILED)

    async def client_write(self, message: bytes) -> None:
        await self.requests.room(len(message))
        self._send_out(len(message), lambda: self._server_message(message))

    def client_half_close(self) -> None:
        self._send_out(0, self.requests.end)

    def client_cancel(self, details: str = "Locally cancelled by application!") -> bool:
        if self.status is not None:
            return False
        self._send_out(0, self._server_reset)
        self.client_finish((StatusCode.CANCELLED, details, ()))
        return True

    def client_on_finish(self, callback: Callable[[], None]) -> None:
        """Run ``callback``, in the context of the caller, when the call is over."""
        context = copy_context()
        if self.status is not None:
            self.loop.call_soon(callback, context=context)
            return
        if self._finished is None:
            self._finished = []
        self._finished.append(lambda: self.loop.call_soon(callback, context=context))

    def client_finish(self, status: Status) -> None:
        """End the call for the client, which ignores everything that arrives later."""
        if self.status is not None:
            return
        self.status, fabric = status, self.fabric
        code = status[0]
        if code is not OK:
            fabric.trace.note(self.loop.now_s, f"{self._route.back} {self.method} {code.name}")
        if self.initial_metadata is None:
            self.initial_metadata = ()
        fabric.open_calls.pop(self, None)
        if self._waiting is not None:
            self._notify_waiting()
        if self._responses is not None:
            self._responses.end(discard=code is StatusCode.CANCELLED)
        if self._requests is not None:
            self._requests.release()
        if self._finished is not None:
            callbacks, self._finished = self._finished, None
            for callback in callbacks:
                callback()

    def client_expire(self) -> None:
        """End the call, since its deadline has passed."""
        if self.status is None:
            self._send_out(0, self._server_reset)
            self.client_finish(_TOO_LATE)

    def client_change(self) -> asyncio.Future[None]:
        """Return a future for the next change: the response begins, or the call is over."""
        waiter: asyncio.Future[None] = asyncio.Future(loop=self.loop)
        if self._waiting is None:
            self._waiting = [waiter]
        else:
            self._waiting.append(waiter)
        return waiter

    def _notify_waiting(self) -> None:
        waiting, self._waiting = self._waiting or (), None
        for waiter in waiting:
            if not waiter.done():
                waiter.set_result(None)

    async def client_read(self) -> bytes | None:
        """Return the next message of a stream, or ``None`` when the call is over."""
        message = await self.responses.get()
        if self._late_status is not None and not self.responses.unread:
            self.client_finish(self._late_status)
        return message

    # --- the server's end

    def _server_open(self) -> None:
        service = self._route.services.get(self._route.target)
        if service is None:
            self._send_in(0, self._client_refused)
            return
        self.service = service
        service.take(self)

    def _client_refused(self) -> None:
        if self.status is not None:
            return
        if self.wait_for_ready:
            self.loop.call_later(RECONNECT_S, self._client_retry, context=NO_PARTY)
        else:
            refused = f"failed to connect to {self.outward[1]}: Connection refused"
            self.client_finish((StatusCode.UNAVAILABLE, refused, ()))

    def _client_retry(self) -> None:
        if self.status is None:
            self._client_send()

    def _server_message(self, message: bytes) -> None:
        self.fabric.trace.fold(message)
        self.requests.put(message)

    def server_send_initial(self, metadata: Metadata) -> None:
        self._send_in(0, lambda: self._client_initial(metadata))

    def _client_initial(self, metadata: Metadata) -> None:
        if self.initial_metadata is None and self.status is None:
            self.initial_metadata = metadata
            if self._waiting is not None:
                self._notify_waiting()

    async def server_write(self, message: bytes) -> None:
        await self.responses.room(len(message))
        self._send_in(len(message), lambda: self._client_message(message))

    def _client_message(self, message: bytes) -> None:
        if self.status is None:
            self.fabric.trace.fold(message)
            if self.unary and self.answer is None:
                self.answer = message
            else:
                self.responses.put(message)

    def server_finish(self, status: Status, last: bytes | None = None) -> None:
        """Send the status, after the response of a unary call."""
        if self.service is not None:
            self.service.open.pop(self, None)
        wires, link = self._route.wires, self._route.in_link
        if last is not None and wires.cuts:
            last = self.fabric.edge.filter_reply(self, last)
        self._ending, self._ending_message = status, last
        if link.clear and not (self._route.local or self._in.is_lost):  # the usual case
            wires.travel(link, self._in, self._client_ending)
        else:
            self._send_in(0 if last is None else len(last), self._client_ending)

    def _client_ending(self) -> None:
        assert self._ending is not None
        if self._ending_message is not None:
            self._client_message(self._ending_message)
        elif self._responses is not None and self._responses.unread:
            self._late_status = self._ending  # a stream's status applies once all has been read
            return
        self.client_finish(self._ending)

    def server_break(self, details: str) -> None:
        """End the call for the client: the server's process is gone, but its machine responds."""
        self._send_in(0, lambda: self.client_finish((StatusCode.UNAVAILABLE, details, ())))

    def _server_reset(self) -> None:
        self.reset = True
        if self._requests is not None:
            self._requests.end(discard=True)
        if self._responses is not None:
            self._responses.release()
        if self.service is not None:
            self.service.open.pop(self, None)
        if self.task is not None:
            self.task.cancel()

    def lose_connection(self) -> None:
        """End the call after a keepalive timeout; the server is notified once it can be reached."""
        self._send_out(0, self._server_reset)
        self.client_finish(_KEEPALIVE_FAILED)

    # --- the wire

    @property
    def outward(self) -> LinkKey:
        """Link of the requests."""
        return self._route.outward

    @property
    def inward(self) -> LinkKey:
        """Link of the responses: the other direction of ``outward``."""
        return self._route.inward

    @property
    def route(self) -> Route:
        return self._route

    def reroute(self, outward: LinkKey) -> None:
        """Use this link for requests, and its other direction for responses."""
        self._route = self.fabric.route(outward)

    @property
    def is_stalled(self) -> bool:
        """Whether a link drops its messages for their size. Pings then wait behind these."""
        route = self._route
        if route.out_link.quality.drops_large and self.method in LARGE_REQUESTS:
            return True
        return route.in_link.quality.drops_large and self.method in LARGE_RESPONSES

    def _send_out(self, size_bytes: int, arrive: Callable[[], None]) -> None:
        self._out.is_large = self.method in LARGE_REQUESTS
        self._send(self._route.out_link, self._out, size_bytes, arrive)

    def _send_in(self, size_bytes: int, arrive: Callable[[], None]) -> None:
        self._in.is_large = self.method in LARGE_RESPONSES
        self._send(self._route.in_link, self._in, size_bytes, arrive)

    def _send(self, link: Wire, lane: Lane, size_bytes: int, arrive: Callable[[], None]) -> None:
        wires = self._route.wires
        if self._route.local:
            self.loop.call_soon(arrive, context=NO_PARTY)
        elif not lane.is_lost:
            delay_s = wires.draw_loss_delay_s(link) if link.quality.loss else 0.0
            if delay_s == NEVER_S:
                lane.is_lost = True
                self.loop.call_later(KEEPALIVE_S, self._close_both_ends, context=NO_PARTY)
            else:
                lane.loss_delay_s = max(lane.loss_delay_s, delay_s)
                wires.send_over(link, lane, size_bytes, arrive)

    def time_remaining(self) -> float | None:
        return None if self.deadline_s is None else max(0.0, self.deadline_s - self.loop.now_s)


_TOO_LATE: Status = (StatusCode.DEADLINE_EXCEEDED, "Deadline Exceeded", ())
_KEEPALIVE_FAILED: Status = (StatusCode.UNAVAILABLE, "keepalive watchdog timeout", ())
