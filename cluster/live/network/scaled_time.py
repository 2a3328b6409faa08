"""Server interceptor that converts the remaining time of calls to emulated seconds."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

import grpc

from cluster.live.network.handlers import with_context
from cluster.live.timing.clock import LiveClock


class _Context:
    """A servicer's context whose ``time_remaining`` is in emulated seconds."""

    def __init__(self, context: Any, speed: float) -> None:
        self._context = context
        self._speed = speed

    def time_remaining(self) -> float | None:
        wall_s = self._context.time_remaining()
        return None if wall_s is None else wall_s * self._speed

    def __getattr__(self, name: str) -> Any:
        return getattr(self._context, name)


class ScaledTime(grpc.aio.ServerInterceptor):
    """Passes every handler a context that measures emulated time."""

    def __init__(self, clock: LiveClock) -> None:
        self._clock = clock

    async def intercept_service(
        self,
        continuation: Callable[[grpc.HandlerCallDetails], Awaitable[Any]],
        handler_call_details: grpc.HandlerCallDetails,
    ) -> Any:
        handler = await continuation(handler_call_details)
        speed = self._clock.speed
        if handler is None or speed == 1.0:
            return handler

        async def scaled(context: Any) -> _Context:
            return _Context(context, speed)

        return with_context(handler, scaled)
