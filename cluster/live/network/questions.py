"""Questions of operators to the VRM, which have to be answered also while time stands still.

For some, the VRM calls hosts or arrays. The limits of these calls are wall time; otherwise one host
that hangs would keep the answer away for the whole pause.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection
from contextvars import ContextVar
from typing import Any

import grpc

#: Not empty while a question is answered. Tasks that outlive the answer inherit an emptied list.
_answering = ContextVar[list[bool] | None]("answering", default=None)


def is_answering_question() -> bool:
    return bool(_answering.get())


class MarkQuestions(grpc.aio.ServerInterceptor):
    """Marks the work for unary ``methods`` as the answer to a question."""

    def __init__(self, methods: Collection[str]) -> None:
        self._methods = methods

    async def intercept_service(
        self,
        continuation: Callable[[grpc.HandlerCallDetails], Awaitable[Any]],
        handler_call_details: Any,
    ) -> Any:
        handler = await continuation(handler_call_details)
        if handler_call_details.method not in self._methods or not (
            handler and handler.unary_unary
        ):
            return handler

        async def answer(request: Any, context: Any) -> Any:
            _answering.set(mark := [True])
            try:
                return await handler.unary_unary(request, context)
            finally:
                mark.clear()

        return handler._replace(unary_unary=answer)
