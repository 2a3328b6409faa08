"""Connection over which the library's operations send one request of the page."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Callable
from functools import cached_property
from typing import Any

import grpc

from cluster.api.connection import Connection
from cluster.api.deployment import Deployment
from cluster.rpc.errors import NO_ANSWER, error_of, management_refusal
from cluster.runtime.faults import FaultControl
from fusion.errors import FusionError

#: Time for which an order waits for a VRM that does not answer. One that died is back by then.
PATIENCE_S = 15.0
#: Time between two attempts.
PAUSE_S = 0.3

#: Hint at the end of a message that helps in a terminal only.
_COMMAND = re.compile(r"; 'fusion [^']*' [^;]*$")


class Away(FusionError):
    """The VRM does not answer."""


class PageConnection(Connection):
    """Sends the ``request`` of ``user``, with patience for a VRM that restarts.

    A call that is not ``repeatable`` could be refused for what a lost one has done.
    """

    def __init__(
        self,
        of: Connection,
        request: str = "",
        *,
        user: str = "",
        repeatable: bool = True,
        title: str = "the VRM",
    ) -> None:
        super().__init__(of.name, of.network, of.clock, request)
        self.user = user
        self._of = of
        self._request, self._repeatable, self._title = request, repeatable, title

    @property
    def deployment(self) -> Deployment:
        return self._of.deployment

    @cached_property
    def faults(self) -> FaultControl:
        return self._of.faults

    def request_id(self) -> str:
        """Return the page's own mark, so that an order is carried out once if it comes again."""
        return self._request

    async def call[Result](
        self, method: Callable[..., Awaitable[Result]], request: Any, limit_s: float = 0.0
    ) -> Result:
        """Return the answer to ``request``. Raises ``Away`` if there is none in time."""
        until_s = self.clock.now() + max(limit_s, PATIENCE_S)
        while True:
            left_s = max(until_s - self.clock.now(), PAUSE_S)
            try:
                return await method(request, timeout=left_s, wait_for_ready=True)
            except grpc.aio.AioRpcError as failure:
                if refusal := management_refusal(failure):
                    raise FusionError(refusal) from failure
                if failure.code() not in NO_ANSWER:
                    error = error_of(failure, "the VRM")
                    raise type(error)(_COMMAND.sub("", str(error))) from failure
                if not self._repeatable:
                    remedy = "check whether the request took effect before you try again"
                    raise Away(f"{self._title} didn't respond; {remedy}") from failure
                if self.clock.now() + PAUSE_S >= until_s:
                    raise self.unreachable() from failure
            await self.clock.sleep(PAUSE_S)

    def unreachable(self) -> FusionError:
        return Away(f"{self._title} is not responding; it is safe to try again")
