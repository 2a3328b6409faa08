"""Retries of requests to parties that may be restarting."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

import grpc

from cluster.rpc.errors import describe_failure
from cluster.rpc.operator_requests import RETRY_S
from cluster.runtime.clock import Clock
from fusion.errors import FusionError

PATIENCE_S = 60.0


async def retry_until_answered[R](call: Callable[[], Awaitable[R]], clock: Clock) -> R:
    """Return the response to ``call``, which is repeated while the party does not respond.

    Raises ``FusionError`` after ``PATIENCE_S``.
    """
    began_s = clock.now()
    while True:
        try:
            return await call()
        except grpc.aio.AioRpcError as failure:
            if clock.now() - began_s > PATIENCE_S:
                raise FusionError(describe_failure(failure, "the datacenter")) from failure
        await clock.sleep(RETRY_S)
