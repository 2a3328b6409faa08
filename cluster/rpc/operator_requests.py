"""Requests of operators to the VRM: their repetition, and their outcomes."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace

import grpc

from cluster.rpc.errors import NO_ANSWER, management_refusal, reason_of
from cluster.rpc.v1 import vrm_pb2
from cluster.runtime.clock import Clock
from fusion.base.reasons import with_obstacle
from fusion.chaos.experiment.evidence import OperatorRequest, OrderOutcome

#: Time limit of a call; requests that reach the VRM are accepted or refused at once.
CALL_S = 15.0
RETRY_S = 1.0

#: Heartbeats until a restarted VRM has the reports of its hosts.
SETTLING = 5

_OPEN = (vrm_pb2.TASK_STATUS_PENDING, vrm_pb2.TASK_STATUS_RUNNING)


#: Order whose task is that of another order, which it ends.
_CANCEL = "task cancel"


@dataclass(frozen=True, slots=True)
class SentOrder:
    """A request with its outcome so far, and the task that a VRM has started for it, if any."""

    request: OperatorRequest
    task: str = ""
    at_other_site: bool = False

    def answered_after(self, lasted_s: float) -> SentOrder:
        """Return this order with its end, unless it goes on after its answer."""
        if self.task or self.request.outcome is OrderOutcome.UNDER_WAY:
            return self
        return replace(self, request=replace(self.request, ended_s=self.request.at_s + lasted_s))


async def call_until_answered[R](
    call: Callable[[float], Awaitable[R]],
    clock: Clock,
    *,
    until_s: float,
    heartbeat_s: float,
    awaits_management: bool = False,
) -> R:
    """Return the response to ``call``, whose argument is its time limit.

    It is repeated while the VRM does not answer, at the latest until ``until_s``. A VRM that has
    just been restarted refuses what its hosts have not reported yet, so refusals count only after
    some heartbeats. Management that is down is a refusal, unless the call ``awaits_management``.
    Raises the last ``AioRpcError``.
    """
    settled_s = -math.inf
    while True:
        try:
            return await call(max(RETRY_S, min(CALL_S, until_s - clock.now())))
        except grpc.aio.AioRpcError as failure:
            now_s = clock.now()
            if failure.code() in NO_ANSWER and (
                awaits_management or not management_refusal(failure)
            ):
                settled_s = now_s + SETTLING * heartbeat_s
            if now_s >= settled_s or now_s + RETRY_S >= until_s:
                raise
        await clock.sleep(RETRY_S)


def refused(request: OperatorRequest, failure: grpc.aio.AioRpcError) -> OperatorRequest:
    """Return ``request`` with the reason for which the VRM did not accept it."""
    return request.ended_by(
        reason_of(failure, "the VRM") or failure.code().name, OrderOutcome.REFUSED
    )


def with_outcome(
    request: OperatorRequest, task: vrm_pb2.Task | None, zero_s: float = 0.0
) -> OperatorRequest:
    """Return ``request`` with the outcome of its ``task``; ``None`` if that is not known.

    The instants of ``request`` count from ``zero_s`` by the clock of the VRM.
    """
    if task is None:
        return replace(request, outcome=OrderOutcome.UNKNOWN)
    if task.status in _OPEN:
        return replace(request, outcome=OrderOutcome.UNDER_WAY, waits=task.reason)
    request = replace(request, ended_s=max(task.ended_s - zero_s, request.at_s))
    if task.status == vrm_pb2.TASK_STATUS_SUCCEEDED:
        return replace(request, warning=task.reason)
    cancelled = task.status == vrm_pb2.TASK_STATUS_CANCELLED
    if cancelled and request.action == _CANCEL:
        return request
    why = task.reason or ("it was cancelled" if cancelled else "the VRM gave no reason")
    return request.ended_by(with_obstacle(why, task.obstacle), OrderOutcome.FAILED)
