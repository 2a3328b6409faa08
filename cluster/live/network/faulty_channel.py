"""gRPC channel whose calls are subject to the faults of a link.

The effects are those of ``cluster.simulated.network.wires``. Messages on a cut link wait until it
is healed, and a connection without a response is closed after the keepalive time. Latency, limited
bandwidth and loss delay messages; those of a stream stay in order. An idle stream does not detect a
cut.
Time limits are kept by the channel around this one, which cancels late calls.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress
from typing import Any

import grpc

from cluster.live.network.link_direction import LinkDirection, PeerLink
from cluster.live.network.links import keepalive_timeout
from cluster.rpc.large_messages import LARGE_REQUESTS, LARGE_RESPONSES
from cluster.rpc.wrapped_channel import WrappedChannel
from fusion.base.packet_loss import KEEPALIVE_S, NEVER_S, ROUND_TRIP_S, tcp_rate_bps

#: Overhead of a call besides its message, as in ``cluster.simulated.network.wires``.
FRAMING_BYTES = 200


class FaultyChannel(WrappedChannel):
    """Channel over ``link``. Without faults, calls use ``plain`` directly and cost nothing extra.

    ``connect`` creates a channel to the same peer whose calls pass an interceptor.
    """

    def __init__(
        self,
        plain: grpc.aio.Channel,
        connect: Callable[[grpc.aio.ClientInterceptor], grpc.aio.Channel],
        link: PeerLink,
    ) -> None:
        super().__init__(plain)
        self._connect = connect
        self._link = link
        self._disturbed: grpc.aio.Channel | None = None

    @property
    def drops_large(self) -> bool:
        return self._link.out.drops_large or self._link.back.drops_large

    @property
    def lossy_bps(self) -> float:
        out, back = self._link.out, self._link.back
        return tcp_rate_bps(out.loss, ROUND_TRIP_S + out.mean_delay_s + back.mean_delay_s)

    async def close(self, grace: float | None = None) -> None:
        await super().close(grace)
        if self._disturbed is not None:
            await self._disturbed.close(grace)

    def unary_unary(self, *args: Any, **kwargs: Any) -> Any:
        plain = self._plain.unary_unary(*args, **kwargs)

        def call(*request: Any, **options: Any) -> Any:
            if self._link.healthy:
                return plain(*request, **options)
            return self._intercepted().unary_unary(*args, **kwargs)(*request, **options)

        return call

    def unary_stream(self, method: str, *args: Any, **kwargs: Any) -> Any:
        return self._stream(method, self._plain.unary_stream(method, *args, **kwargs))

    def stream_unary(self, *args: Any, **kwargs: Any) -> Any:
        return self._plain.stream_unary(*args, **kwargs)  # unused by the protocol

    def stream_stream(self, method: str, *args: Any, **kwargs: Any) -> Any:
        return self._stream(method, self._plain.stream_stream(method, *args, **kwargs))

    def _stream(self, method: str, plain: Any) -> Any:
        def call(*request: Any, **options: Any) -> Any:
            opening_delay_s = self._link.out.draw_loss_delay_s()
            if opening_delay_s == NEVER_S:
                return LostStream(self._link)
            return FaultyStream(plain(*request, **options), self._link, method, opening_delay_s)

        return call

    def _intercepted(self) -> grpc.aio.Channel:
        if self._disturbed is None:
            self._disturbed = self._connect(_Interceptor(self._link))
        return self._disturbed


class _Interceptor(grpc.aio.UnaryUnaryClientInterceptor):
    """Applies the faults of a link to a call and its response."""

    def __init__(self, link: PeerLink) -> None:
        self._link = link
        self._doubles: set[asyncio.Task[None]] = set()

    async def intercept_unary_unary(
        self, continuation: Any, client_call_details: Any, request: Any
    ) -> Any:
        method = os.fsdecode(client_call_details.method)  # bytes, in some versions of gRPC
        await _carry(self._link.out, request, is_large=method in LARGE_REQUESTS)
        if self._link.out.draw_duplicate():
            double = asyncio.create_task(_forgotten(continuation(client_call_details, request)))
            self._doubles.add(double)
            double.add_done_callback(self._doubles.discard)
        call = await continuation(client_call_details, request)
        try:
            code = await call.code()  # waits for the end without raising an error
            answer = await call if code is grpc.StatusCode.OK else b""
            await _carry(self._link.back, answer, is_large=method in LARGE_RESPONSES)
        except BaseException:
            call.cancel()
            raise
        return call


class FaultyStream:
    """Streaming call over a link; other attributes are those of ``call``."""

    def __init__(self, call: Any, link: PeerLink, method: str, opening_delay_s: float) -> None:
        self._method = method
        self._call = call
        self._link = link
        #: Delay by lost packets of the opening, for which the first message has to wait.
        self._opening_delay_s = opening_delay_s
        self._carrying: set[asyncio.Future[None]] = set()
        self._failure: grpc.aio.AioRpcError | None = None

    def __getattr__(self, name: str) -> Any:
        return getattr(self._call, name)

    async def __aiter__(self) -> AsyncIterator[Any]:
        watch = asyncio.create_task(self._watch()) if self._method in LARGE_RESPONSES else None
        try:
            async for message in self._call:
                await self._pass(self._link.back, message)
                yield message
            await self._pass(self._link.back, grpc.aio.EOF)
        except asyncio.CancelledError:
            task = asyncio.current_task()
            if self._failure is None or (task is not None and task.cancelling()):
                raise
            raise self._failure from None
        finally:
            if watch is not None:
                watch.cancel()

    async def _watch(self) -> None:
        """Close the connection if its link keeps dropping the data that it stands for."""
        with suppress(TimeoutError):
            while True:
                await self._link.back.wait_for_mismatch()
                await self._link.back.wait_until_open(KEEPALIVE_S, lost=False, is_large=True)
        self._failure = keepalive_timeout()
        self._call.cancel()

    async def read(self) -> Any:
        message = await self._call.read()
        await self._pass(self._link.back, message)
        return message

    async def write(self, message: Any) -> None:
        await self._pass(self._link.out, message)
        await self._call.write(message)

    async def code(self) -> grpc.StatusCode:
        code: grpc.StatusCode = await self._call.code()
        return self._failure.code() if self._failure is not None else code

    async def details(self) -> str | None:
        details: str | None = await self._call.details()
        return self._failure.details() if self._failure is not None else details

    def done(self) -> bool:
        return not self._carrying and bool(self._call.done())

    def cancel(self) -> bool:
        """Cancel the call, and the messages that are on the link."""
        return any([self._call.cancel(), *(step.cancel() for step in self._carrying)])

    async def _pass(self, way: LinkDirection, message: Any) -> None:
        late_s, self._opening_delay_s = self._opening_delay_s, 0.0
        if late_s or not way.healthy:
            large = LARGE_REQUESTS if way is self._link.out else LARGE_RESPONSES
            await self._carried(_carry(way, message, late_s, is_large=self._method in large))

    async def _carried(self, carrying: Awaitable[None]) -> None:
        step = asyncio.ensure_future(carrying)
        self._carrying.add(step)
        step.add_done_callback(self._carrying.discard)
        try:
            await step
        except grpc.aio.AioRpcError as failure:
            self._failure = failure
            self._call.cancel()
            raise


class LostStream:
    """Streaming call that never reaches its peer, and fails when its connection is closed."""

    def __init__(self, link: PeerLink) -> None:
        self._end = asyncio.ensure_future(_carry(link.out, b"", NEVER_S))

    async def __aiter__(self) -> AsyncIterator[Any]:
        yield await self.read()

    async def read(self) -> Any:
        await asyncio.shield(self._end)

    async def write(self, message: Any) -> None:
        """Discard the message; raise the failure once there is one."""
        if self._end.done():
            await self._end

    async def done_writing(self) -> None:
        """Do nothing, since the peer receives nothing."""

    async def code(self) -> grpc.StatusCode:
        return (await self._failure()).code()

    async def details(self) -> str | None:
        return (await self._failure()).details()

    async def initial_metadata(self) -> grpc.aio.Metadata:
        return await self.trailing_metadata()

    async def trailing_metadata(self) -> grpc.aio.Metadata:
        return (await self._failure()).trailing_metadata()

    def done(self) -> bool:
        return self._end.done()

    def cancel(self) -> bool:
        return self._end.cancel()

    def cancelled(self) -> bool:
        return self._end.cancelled()

    async def _failure(self) -> grpc.aio.AioRpcError:
        try:
            await asyncio.shield(self._end)
        except grpc.aio.AioRpcError as failure:
            return failure
        raise AssertionError("a lost call always fails")


async def _carry(
    way: LinkDirection, message: Any, late_s: float = 0.0, *, is_large: bool = False
) -> None:
    """Wait until a message has arrived. Raises ``AioRpcError`` if its connection is closed."""
    loss_delay_s = late_s + way.draw_loss_delay_s()
    try:
        await way.wait_until_open(KEEPALIVE_S, lost=loss_delay_s == NEVER_S, is_large=is_large)
    except TimeoutError:
        raise keepalive_timeout() from None
    await way.transmit(_size(message) + FRAMING_BYTES, loss_delay_s)


def _size(message: Any) -> int:
    """Return the size of ``message`` in bytes; the end of a stream has none."""
    if hasattr(message, "ByteSize"):
        return int(message.ByteSize())
    return len(message) if isinstance(message, bytes) else 0


async def _forgotten(starting: Any) -> None:
    """Complete a call without using its response."""
    await (await starting).code()
