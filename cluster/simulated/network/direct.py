"""Calls that are answered in the same step, for readers that must leave no trace in a run."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Coroutine, Mapping
from typing import Any, NoReturn

import grpc

from cluster.simulated.network.serving import Handlers

#: Functions that answer in place of handlers that would ask others, by the full name of the method.
Replaced = Mapping[str, Callable[[Any], Any]]


class DirectChannel(grpc.aio.Channel):
    """Channel to the handlers of a party, past the simulated network."""

    def __init__(self, handlers: Handlers, replaced: Replaced) -> None:
        self._methods: Mapping[str, Any] = handlers.methods
        self._replaced = replaced

    def unary_unary(self, method: str, *_: Any, **__: Any) -> Any:
        async def call(request: Any, **_: Any) -> Any:
            if (answer := self._replaced.get(method)) is not None:
                return answer(request)
            handler = self._methods.get(method)
            if handler is None:
                raise failure(grpc.StatusCode.UNIMPLEMENTED, method)
            return at_once(handler.unary_unary(request, _Context()))

        return call

    def unary_stream(self, method: str, *_: Any, **__: Any) -> Any:
        async def call(request: Any, **_: Any) -> AsyncIterator[Any]:
            answers = self._methods[method].unary_stream(request, _Context())
            while True:
                try:
                    yield at_once(anext(answers))
                except StopAsyncIteration:
                    return

        return call

    def stream_unary(self, method: str, *_: Any, **__: Any) -> Any:
        def call(*_: Any, **__: Any) -> NoReturn:
            raise failure(grpc.StatusCode.UNIMPLEMENTED, method)

        return call

    stream_stream = stream_unary

    async def __aenter__(self) -> DirectChannel:
        return self

    async def __aexit__(self, *_: object) -> None: ...

    async def close(self, grace: float | None = None) -> None: ...

    def get_state(self, try_to_connect: bool = False) -> grpc.ChannelConnectivity:
        return grpc.ChannelConnectivity.READY

    async def wait_for_state_change(self, last_observed_state: grpc.ChannelConnectivity) -> None:
        raise NotImplementedError

    async def channel_ready(self) -> None: ...


def at_once[T](work: Coroutine[Any, Any, T]) -> T:
    """Return the result of ``work``, which must not wait for anything."""
    try:
        while work.send(None) is None:  # it only lets other tasks run
            pass
    except StopIteration as end:
        result: T = end.value
        return result
    work.close()
    raise AssertionError(f"{work} waits, and would change the run")


class _Context:
    """Part of a gRPC context that handlers may use."""

    async def abort(
        self, code: grpc.StatusCode, details: str = "", trailing_metadata: Any = ()
    ) -> NoReturn:
        trailing = grpc.aio.Metadata(*trailing_metadata)
        raise grpc.aio.AioRpcError(code, grpc.aio.Metadata(), trailing, details)

    def invocation_metadata(self) -> tuple[()]:
        return ()


def failure(code: grpc.StatusCode, details: str) -> grpc.aio.AioRpcError:
    """Return the error of a call that was not answered."""
    nothing = grpc.aio.Metadata()
    return grpc.aio.AioRpcError(code, nothing, nothing, details)
