"""Wrapper of the method handlers of ``grpc.aio``, for server interceptors."""

from __future__ import annotations

import inspect
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import aclosing
from typing import Any

_KINDS = (("unary_unary", "unary_stream"), ("stream_unary", "stream_stream"))


def with_context(handler: Any, prepare: Callable[[Any], Awaitable[Any]]) -> Any:
    """Return ``handler`` with the context that ``prepare`` returns for that of each call."""
    kind = _KINDS[handler.request_streaming][handler.response_streaming]
    behaviour = getattr(handler, kind)

    async def answer(request: Any, context: Any) -> Any:
        return await behaviour(request, await prepare(context))

    async def stream(request: Any, context: Any) -> AsyncIterator[Any]:
        async with aclosing(behaviour(request, await prepare(context))) as replies:
            async for reply in replies:
                yield reply

    # grpc.aio distinguishes handlers by their kind of function, so the wrapper needs the same kind.
    yields = handler.response_streaming and inspect.isasyncgenfunction(behaviour)
    return handler._replace(**{kind: stream if yields else answer})
