"""Time limits of calls by a clock that can stand still; a deadline of gRPC is wall time."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Generator
from typing import Any

import grpc

from cluster.runtime.clock import Clock

_LATE_CODE, _LATE_DETAILS = grpc.StatusCode.DEADLINE_EXCEEDED, "Deadline Exceeded"


class LimitedCall:
    """Call that is cancelled after ``limit_s`` of ``clock``, and then fails as at a deadline."""

    __slots__ = ("_call", "_clock", "_due_s", "_is_late", "_timer")

    def __init__(self, call: Any, limit_s: float, clock: Clock) -> None:
        self._call = call
        self._clock = clock
        self._due_s = clock.now() + limit_s
        self._is_late = False
        self._timer = clock.call_later(limit_s, self._end)
        if limit_s <= 0:
            self._end()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._call, name)

    async def write(self, message: Any) -> None:
        await self._converted(self._call.write(message))

    async def wait_for_connection(self) -> None:
        await self._converted(self._call.wait_for_connection())

    async def initial_metadata(self) -> Any:
        return await self._outcome(self._call.initial_metadata(), grpc.aio.Metadata())

    async def trailing_metadata(self) -> Any:
        return await self._outcome(self._call.trailing_metadata(), grpc.aio.Metadata())

    async def code(self) -> Any:
        return await self._outcome(self._call.code(), _LATE_CODE)

    async def details(self) -> Any:
        return await self._outcome(self._call.details(), _LATE_DETAILS)

    def time_remaining(self) -> float:
        return max(0.0, self._due_s - self._clock.now())

    def cancel(self) -> bool:
        self._timer.cancel()
        return bool(self._call.cancel())

    def cancelled(self) -> bool:
        return not self._is_late and bool(self._call.cancelled())

    def _end(self) -> None:
        self._is_late |= not self._call.done() and bool(self._call.cancel())

    async def _converted(self, step: Awaitable[Any]) -> Any:
        try:
            return await step
        except asyncio.CancelledError, asyncio.InvalidStateError:
            self._raise_if_late()
            raise

    async def _outcome(self, step: Awaitable[Any], if_late: object) -> Any:
        try:
            outcome = await self._converted(step)
        except grpc.aio.AioRpcError:
            if not self._is_late:
                raise
        return if_late if self._is_late else outcome

    def _raise_if_late(self) -> None:
        task = asyncio.current_task()
        if self._is_late and not (task is not None and task.cancelling()):
            empty = grpc.aio.Metadata()
            raise grpc.aio.AioRpcError(_LATE_CODE, empty, empty, _LATE_DETAILS) from None


class LimitedReply(LimitedCall):
    """Limited call with one response."""

    __slots__ = ()

    def __await__(self) -> Generator[Any, None, Any]:
        try:
            return (yield from self._call.__await__())
        except asyncio.CancelledError:
            self._raise_if_late()
            raise
        finally:
            self._timer.cancel()


class LimitedStream(LimitedCall):
    """Limited call with a stream of responses."""

    __slots__ = ()

    async def __aiter__(self) -> AsyncIterator[Any]:
        try:
            async for message in self._call:
                yield message
        except asyncio.CancelledError:
            self._raise_if_late()
            raise
        finally:
            if self._call.done():
                self._timer.cancel()

    async def read(self) -> Any:
        return await self._converted(self._call.read())
