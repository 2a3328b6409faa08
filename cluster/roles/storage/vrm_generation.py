"""Protection of arrays and power control against a VRM whose standby has taken over."""

from __future__ import annotations

import inspect
import sqlite3
from collections.abc import AsyncIterator, Callable
from functools import partial
from typing import Any

import grpc

from cluster.rpc.callers import generation_of
from cluster.rpc.errors import abort_if_disk_failed
from cluster.rpc.wrapped_server import Behaviour, WrappedServer
from cluster.runtime.network import Registration
from cluster.runtime.stores import Stores, opening

_STEPS = ("CREATE TABLE vrm (generation INTEGER NOT NULL)",)


class VrmGeneration:
    """Newest generation of the VRM from which a party had a request; it refuses older ones.

    ``store`` makes a newer one durable.
    """

    def __init__(
        self, newest: int, store: Callable[[int], None], close: Callable[[], None] = lambda: None
    ) -> None:
        self._newest = newest
        self._store = store
        self.close = close

    @staticmethod
    def open(stores: Stores, party: str) -> VrmGeneration:
        """Open the record of ``party``. Raises ``FusionError`` if it is damaged."""
        title = f"the VRM record on {party}"
        with opening(stores, f"{party}-vrm", _STEPS, title=title) as connection:
            (newest,) = connection.execute("SELECT ifnull(max(generation), 0) FROM vrm").fetchone()
            return VrmGeneration(newest, partial(_write, connection), connection.close)

    def checking(self, register: Registration) -> Registration:
        """Return a registration of the same services, which refuse older generations."""
        return lambda server: register(WrappedServer(server, self._checked))  # type: ignore[arg-type]

    def _checked(self, _: str, behaviour: Behaviour) -> Behaviour:
        if inspect.isasyncgenfunction(behaviour):

            async def stream(request: Any, context: Any) -> AsyncIterator[Any]:
                await self._accept(context)
                async for reply in behaviour(request, context):
                    yield reply

            return stream

        async def answer(request: Any, context: Any) -> Any:
            await self._accept(context)
            return await behaviour(request, context)

        return answer

    async def _accept(self, context: Any) -> None:
        generation = generation_of(context)
        if generation is None:  # a host
            return
        if generation < self._newest:
            await context.abort(
                grpc.StatusCode.FAILED_PRECONDITION,
                f"this request is from VRM generation {generation}, but generation {self._newest} "
                "has taken over",
            )
        if generation > self._newest:
            try:
                self._store(generation)
            except sqlite3.Error as error:
                await abort_if_disk_failed(context, error)
                raise
            self._newest = generation


def _write(connection: sqlite3.Connection, generation: int) -> None:
    with connection:
        connection.execute("DELETE FROM vrm")
        connection.execute("INSERT INTO vrm VALUES (?)", (generation,))
