"""gRPC channel whose calls enter a simulated world as steps from outside."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterable, AsyncIterator, Callable
from contextlib import aclosing
from typing import Any, NoReturn, Protocol

import grpc

from cluster.runtime.network import Plane
from cluster.simulated.network.direct import DirectChannel
from cluster.simulated.network.serving import Handlers
from cluster.simulated.runs.changes import CallHead
from cluster.simulated.runs.outside_calls import Answer


class Entrance(Protocol):
    """Takes the steps of calls into a world."""

    def open(self, head: CallHead, first: bytes | None, listener: Callable[[Answer], None]) -> int:
        """Begin a call, and return its number. With ``first``, that is its only message."""

    def send(self, call: int, message: bytes | None) -> None:
        """Send a further message of a call; None ends its messages."""

    def cancel(self, call: int) -> None:
        """End a call, unless it has ended."""


class OutsideNetwork:
    """``Network`` of a caller whose event loop runs in turn with that of the world."""

    def __init__(self, entrance: Entrance) -> None:
        self._entrance = entrance
        self._channels: dict[str, _Channel] = {}

    def channel(self, peer: str, plane: Plane = Plane.MANAGEMENT) -> grpc.aio.Channel:
        return self._channels.setdefault(peer, _Channel(self._entrance, peer))

    async def serve(self, *_: Any, **__: Any) -> NoReturn:
        raise NotImplementedError("operators serve nothing")


class _Channel(DirectChannel):
    """Its calls are coroutines and asynchronous generators, without the methods of gRPC's calls."""

    def __init__(self, entrance: Entrance, party: str) -> None:
        super().__init__(Handlers(), {})
        self._entrance = entrance
        self._party = party

    def unary_stream(
        self,
        method: str,
        request_serializer: Any = None,
        response_deserializer: Any = None,
        **_: Any,
    ) -> Any:
        async def call(
            request: Any,
            *,
            timeout: float | None = None,
            metadata: Any = None,
            wait_for_ready: bool | None = None,
        ) -> AsyncIterator[Any]:
            head = CallHead(
                self._party, method, timeout, tuple(metadata or ()), bool(wait_for_ready)
            )
            answers = asyncio.Queue[Answer]()
            is_one = hasattr(request, "SerializeToString")
            number = self._entrance.open(
                head, _bytes(request) if is_one else None, answers.put_nowait
            )
            try:
                if not is_one:
                    await self._send_all(number, request)
                while isinstance(answer := await answers.get(), bytes):
                    yield response_deserializer(answer)
                if answer is not None:
                    raise answer
            finally:
                self._entrance.cancel(number)

        return call

    def unary_unary(self, method: str, *args: Any, **options: Any) -> Any:
        stream = self.unary_stream(method, *args, **options)

        async def call(request: Any, **settings: Any) -> Any:
            async with aclosing(stream(request, **settings)) as answers:
                (answer,) = [each async for each in answers]
            return answer

        return call

    stream_unary, stream_stream = unary_unary, unary_stream

    async def _send_all(self, number: int, requests: Any) -> None:
        if isinstance(requests, AsyncIterable):
            async for request in requests:
                self._entrance.send(number, _bytes(request))
        else:
            for request in requests:
                self._entrance.send(number, _bytes(request))
        self._entrance.send(number, None)


def _bytes(message: Any) -> bytes:
    """Serialise ``message`` deterministically: the order of a map differs between processes."""
    found: bytes = message.SerializeToString(deterministic=True)
    return found
