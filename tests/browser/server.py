"""The console's application in a thread, on a free port of this machine."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import Future
from typing import Any

import uvicorn
from starlette.applications import Starlette

from cluster.frontends.accounts.rights import Right
from cluster.tools.console.access import Access, Visitor
from cluster.tools.console.listener import listener

TOKEN = "a-token-of-tests"
_PATIENCE_S = 60.0

#: Cookie of a user who may only look.
VIEWER = {"value": "session-of-a-viewer", "httpOnly": True, "sameSite": "Lax"}


class _Users:
    """One user, who is logged in."""

    async def visitor(self, session: str, *, now: bool = False) -> Visitor | None:
        return Visitor("guest", frozenset({Right.VIEW})) if session == VIEWER["value"] else None


class Server:
    """A server that can be stopped, and started again at the same address.

    Its thread and event loop stay.
    """

    def __init__(self, build: Callable[[Access], Starlette]) -> None:
        self._build = build
        self.port = 0
        self.loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self._thread.start()
        self.start()

    @property
    def url(self) -> str:
        """Address with the token, as commands print it."""
        return f"http://127.0.0.1:{self.port}/?token={TOKEN}"

    @property
    def cookie(self) -> dict[str, str]:
        """Name and place of the cookie of this server."""
        return {"name": f"fusion-{self.port}", "url": f"http://127.0.0.1:{self.port}/"}

    def start(self) -> None:
        listening = listener("127.0.0.1", self.port)
        self.port = listening.getsockname()[1]
        config = uvicorn.Config(
            self._build(Access(TOKEN, self.port, users=_Users())),
            ws="none",
            lifespan="off",
            log_config=None,
            timeout_graceful_shutdown=0,  # streams have no end of their own
        )
        self._server = uvicorn.Server(config)
        self._serving = asyncio.run_coroutine_threadsafe(
            self._server.serve(sockets=[listening]), self.loop
        )

    def stop(self) -> None:
        """End all connections, and refuse new ones."""
        self._server.should_exit = True
        self._serving.result(_PATIENCE_S)

    def close(self) -> None:
        """End the thread."""
        self.stop()
        self.loop.call_soon_threadsafe(self.loop.stop)
        self._thread.join(_PATIENCE_S)
        assert not self._thread.is_alive()
        self.loop.close()

    def run[T](self, work: Coroutine[Any, Any, T]) -> T:
        """Return the result of ``work`` in the loop of the server."""
        return asyncio.run_coroutine_threadsafe(work, self.loop).result(_PATIENCE_S)

    def call[T](self, function: Callable[[], T]) -> Future[T]:
        """Call ``function`` in the thread of the server, as no task of its loop."""
        answer: Future[T] = Future()

        def called() -> None:
            try:
                answer.set_result(function())
            except BaseException as error:
                answer.set_exception(error)

        self.loop.call_soon_threadsafe(called)
        return answer
