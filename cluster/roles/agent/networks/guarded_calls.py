"""Calls from and to a process that a guard has to admit first."""

from __future__ import annotations

import inspect
from collections.abc import AsyncIterator, Callable, Sequence
from typing import Any, Protocol

import grpc

from cluster.rpc.callers import caller_of
from cluster.rpc.held_call import HeldCall
from cluster.rpc.wrapped_channel import WrappedChannel
from cluster.rpc.wrapped_server import Behaviour, WrappedServer
from fusion.networks.switching.config import Direction


class Guard(Protocol):
    """Decides on connections by direction, plane and names of the peer."""

    @property
    def idle(self) -> bool: ...

    def holds(self, plane: str, peer: str) -> bool: ...

    async def admit(
        self, direction: Direction, plane: str, peers: Sequence[str], limit_s: float | None
    ) -> float | None: ...

    def note_answer(self, peer: str) -> None: ...


class GuardedChannel(WrappedChannel):
    """Channel whose calls wait until the guard admits them. While it is idle, they cost nothing."""

    def __init__(self, plain: grpc.aio.Channel, guard: Guard, peer: str, plane: str) -> None:
        super().__init__(plain)
        self._guard = guard
        self._peer = peer
        self._plane = plane

    def unary_unary(self, *args: Any, **kwargs: Any) -> Any:
        return self._guarded(self._plain.unary_unary(*args, **kwargs))

    def unary_stream(self, *args: Any, **kwargs: Any) -> Any:
        return self._guarded(self._plain.unary_stream(*args, **kwargs))

    def stream_unary(self, *args: Any, **kwargs: Any) -> Any:
        return self._guarded(self._plain.stream_unary(*args, **kwargs))

    def stream_stream(self, *args: Any, **kwargs: Any) -> Any:
        return self._guarded(self._plain.stream_stream(*args, **kwargs))

    def _guarded(self, plain: Callable[..., Any]) -> Callable[..., Any]:
        guard = self._guard

        def call(*request: Any, **options: Any) -> Any:
            if guard.idle or not guard.holds(self._plane, self._peer):
                return plain(*request, **options)
            return HeldCall(
                self._opened(plain, request, options), lambda: guard.note_answer(self._peer)
            )

        return call

    async def _opened(
        self, plain: Callable[..., Any], request: tuple[Any, ...], options: dict[str, Any]
    ) -> Any:
        """Return the call to the peer, as soon as it is admitted."""
        limit_s = options.get("timeout")
        left_s = await self._guard.admit(Direction.OUT, self._plane, (self._peer,), limit_s)
        return plain(*request, **{**options, "timeout": left_s})


def guarded_server(server: grpc.aio.Server, guard: Guard) -> WrappedServer:
    """Return a server whose services answer only the calls that the guard admits."""
    return WrappedServer(server, lambda _, behaviour: _admitted(behaviour, guard))


def _admitted(behaviour: Behaviour, guard: Guard) -> Behaviour:
    # grpc.aio distinguishes handlers by their kind of function, so the wrapper needs the same kind.
    if inspect.isasyncgenfunction(behaviour):

        async def stream(request: Any, context: Any) -> AsyncIterator[Any]:
            if not guard.idle:
                await _admit(context, guard)
            async for reply in behaviour(request, context):
                yield reply

        return stream

    async def answer(request: Any, context: Any) -> Any:
        if not guard.idle:
            await _admit(context, guard)
        return await behaviour(request, context)

    return answer


async def _admit(context: Any, guard: Guard) -> None:
    """Wait until a call is admitted. One that is not in time gets no response but the loss of its
    connection.
    """
    caller = caller_of(context)
    if caller is None:
        return
    try:
        await guard.admit(Direction.IN, caller.plane, caller.names, None)
    except grpc.aio.AioRpcError as lost:
        await context.abort(lost.code(), lost.details())
