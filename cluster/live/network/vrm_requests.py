"""Requests of operators to the VRM while time stands still.

Questions are still answered. For some, the VRM calls hosts or arrays. The limits of these calls are
wall time; otherwise one host that hangs would keep the answer away for the whole pause.

Changes are refused while the disk is full, since a write that fails would crash the VRM.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection
from contextvars import ContextVar
from functools import partial
from pathlib import Path
from typing import Any

import grpc

from cluster.live.run.disk import full_disk, has_room
from cluster.rpc.errors import details_of, status_of

#: Not empty while a question is answered. Tasks that outlive the answer inherit an emptied list.
_answering = ContextVar[list[bool] | None]("answering", default=None)


def is_answering_question() -> bool:
    return bool(_answering.get())


class VrmRequests(grpc.aio.ServerInterceptor):
    """Marks the work for ``questions``, and refuses ``changes`` without room in ``folder``."""

    def __init__(self, questions: Collection[str], changes: Collection[str], folder: Path) -> None:
        self._questions = questions
        self._changes = changes
        self._folder = folder

    async def intercept_service(
        self,
        continuation: Callable[[grpc.HandlerCallDetails], Awaitable[Any]],
        handler_call_details: Any,
    ) -> Any:
        handler, method = await continuation(handler_call_details), handler_call_details.method
        if handler is None or handler.unary_unary is None:
            return handler
        if method in self._questions:
            return handler._replace(unary_unary=partial(_answer, handler.unary_unary))
        if method in self._changes and not has_room(self._folder):
            return handler._replace(unary_unary=self._refuse)
        return handler

    async def _refuse(self, request: Any, context: Any) -> None:
        refusal = full_disk(self._folder)
        await context.abort(status_of(refusal), details_of(refusal))


async def _answer(behaviour: Any, request: Any, context: Any) -> Any:
    _answering.set(mark := [True])
    try:
        return await behaviour(request, context)
    finally:
        mark.clear()
