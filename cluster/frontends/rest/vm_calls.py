"""Queries for VMs over calls that stay open: a new call costs more than most of their answers."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable

import grpc

from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub

#: Open calls that wait for a query. More queries at once get a call of their own.
MOST_CALLS = 4
#: Time limit of an open call, and the time for which it gets queries, in seconds. A VRM that hangs
#: has at least the difference to answer, and then the whole time limit of a new call.
LIMIT_S, USED_S = 20.0, 10.0

type _Call = grpc.aio.StreamStreamCall[vrm_pb2.ListVmsQuery, vrm_pb2.ListVmsAnswer]


class VmQueries:
    """Sends queries for VMs, one at a time over each open call."""

    def __init__(
        self, channel: grpc.aio.Channel, elapsed_s: Callable[[], float], *, keeps_calls: bool = True
    ) -> None:
        self._vrm = VrmStub(channel)
        self._elapsed_s = elapsed_s
        self._keeps_calls = keeps_calls
        self._idle = deque[tuple[float, _Call]]()  # with the end of their use

    async def ask(
        self, query: vrm_pb2.ListVmsQuery, timeout: float, wait_for_ready: bool
    ) -> vrm_pb2.ListVmsAnswer:
        """Return the answer to ``query``. The limits are those of a new call."""
        while self._idle:
            end_s, call = self._idle.popleft()
            if self._elapsed_s() >= end_s:
                call.cancel()
                continue
            answer = await _answer(call, query)
            if answer is not None:
                self._idle.append((end_s, call))
                return answer
            while self._idle:  # over the same connection
                self._idle.pop()[1].cancel()
        found = await self._vrm.ListVms(query, timeout=timeout, wait_for_ready=wait_for_ready)
        if self._keeps_calls and len(self._idle) < MOST_CALLS:
            self._idle.append((self._elapsed_s() + USED_S, self._vrm.QueryVms(timeout=LIMIT_S)))
        return found


async def _answer(call: _Call, query: vrm_pb2.ListVmsQuery) -> vrm_pb2.ListVmsAnswer | None:
    """Return the answer over an open call; ``None`` if that has ended."""
    try:
        await call.write(query)
        answer = await call.read()
    except grpc.aio.AioRpcError, asyncio.InvalidStateError:
        return None
    except BaseException:
        call.cancel()  # the next query would get this answer
        raise
    return answer if isinstance(answer, vrm_pb2.ListVmsAnswer) else None
