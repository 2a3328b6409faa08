"""Orders of an operator during a run: repeated until they are answered, with their outcomes."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from typing import Any

import grpc

from cluster.api.connection import Connection, SiteDirectory
from cluster.api.deployment import Deployment
from cluster.api.errors import TaskFailed
from cluster.api.orders.command import Operation
from cluster.api.orders.composed import AtOtherSite
from cluster.rpc.operator_requests import CALL_S, SentOrder, call_until_answered, refused
from cluster.rpc.v1.vrm_pb2 import Task
from cluster.runtime.clock import Clock
from fusion.chaos.experiment.evidence import OperatorRequest, OrderOutcome
from fusion.errors import FusionError


@dataclass(frozen=True, slots=True)
class Operator:
    """Gives orders over ``connection`` in a run whose time is that of ``clock``."""

    connection: Connection
    clock: Clock
    heartbeat_s: float

    async def give(
        self, operation: Operation, request: OperatorRequest, request_id: str, until_s: float
    ) -> SentOrder:
        """Repeat ``operation`` while the VRM does not answer, at the latest until ``until_s``.

        Its ``request_id`` stays the same, so that the VRM carries it out once.
        """
        try:
            # Only an operation that waits for its own end is still under way after its last call.
            async with self.clock.timeout(until_s + CALL_S - self.clock.now()):
                answer = await call_until_answered(
                    lambda limit_s: operation(_Attempt(self.connection, request_id, limit_s)),
                    self.clock,
                    until_s=until_s,
                    heartbeat_s=self.heartbeat_s,
                )
        except TimeoutError:
            return SentOrder(replace(request, outcome=OrderOutcome.UNDER_WAY))
        except grpc.aio.AioRpcError as failure:
            return SentOrder(refused(request, failure))
        except FusionError as error:
            outcome = OrderOutcome.FAILED if isinstance(error, TaskFailed) else OrderOutcome.REFUSED
            return SentOrder(request.ended_by(str(error), outcome))
        if isinstance(answer, AtOtherSite):
            return SentOrder(request, answer.task.id, at_other_site=True)
        return SentOrder(request, answer.id if isinstance(answer, Task) else "")


class _Attempt(Connection):
    """One attempt of an operation. A call without an answer ends it, and it begins anew."""

    def __init__(self, of: Connection, request_id: str, limit_s: float) -> None:
        super().__init__(of.name, of.network, of.clock, request_id, vrm_name=of.vrm_name)
        self._of, self._request_id, self._limit_s = of, request_id, limit_s

    @property
    def deployment(self) -> Deployment:
        return self._of.deployment

    @property
    def sites(self) -> SiteDirectory:
        return self._of.sites

    def request_id(self) -> str:
        return self._request_id

    async def call[Result](
        self, method: Callable[..., Awaitable[Result]], request: Any, limit_s: float = 0.0
    ) -> Result:
        return await method(request, timeout=max(limit_s, self._limit_s))
