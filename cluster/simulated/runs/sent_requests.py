"""Requests that changes of a run send to the VRM, and their outcomes."""

from __future__ import annotations

from dataclasses import replace

import grpc
from google.protobuf.message import Message

from cluster.rpc.methods import method_of
from cluster.rpc.operator_requests import SentOrder, call_until_answered, refused, with_outcome
from cluster.rpc.v1 import vrm_pb2, vrm_pb2_grpc
from cluster.runtime.parties import VRM
from cluster.simulated.network.direct import at_once
from cluster.simulated.runs.changes import GivenOrder, SentRequest
from cluster.simulated.runs.present_vrm import PresentVrm
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.experiment.evidence import OperatorRequest, OrderOutcome

#: Sender on the network. Its links are its own, so that its messages delay no others.
SENDER = "branch"


class SentRequests:
    """Sends requests as an operator does, until the VRM answers or the run ends at ``until_s``."""

    def __init__(self, world: SimulatedWorld, until_s: float) -> None:
        self._world = world
        self._until_s = until_s
        self._sent: list[SentOrder] = []
        self._open = 0
        self._last_s = 0.0

    @property
    def last_s(self) -> float:
        """Instant of the last answer; the present one while one is missing."""
        return self._world.loop.now_s if self._open else self._last_s

    def send(self, change: SentRequest | GivenOrder) -> None:
        """Send a request now. Its answer may arrive later."""
        arguments = " ".join(change.arguments) if isinstance(change, GivenOrder) else ""
        request = OperatorRequest(change.at_s, change.name, change.target, arguments=arguments)
        self._sent.append(SentOrder(replace(request, outcome=OrderOutcome.UNKNOWN)))
        self._open += 1
        self._world.spawn(self._follow(change, request, len(self._sent) - 1))

    def outcomes(self) -> tuple[OperatorRequest, ...]:
        """Return all requests with their outcomes at this instant."""
        sites = {sent.at_other_site for sent in self._sent if sent.task}
        tasks = {other: _tasks(self._world.sites[other]) for other in sites}
        return tuple(
            with_outcome(sent.request, tasks[sent.at_other_site].get(sent.task))
            if sent.task
            else sent.request
            for sent in self._sent
        )

    async def _follow(
        self, change: SentRequest | GivenOrder, request: OperatorRequest, row: int
    ) -> None:
        world = self._world
        if isinstance(change, GivenOrder):
            # The one import from a layer above: a record has orders as commands, and only the
            # library knows their operations.
            from cluster.api.worlds.given_orders import give

            sending = give(world, world.network(SENDER), change, request, self._until_s)
        else:
            sending = self._send(change, request)
        sent = await sending
        self._sent[row] = sent.answered_after(world.loop.now_s - request.at_s)
        self._open -= 1
        self._last_s = world.loop.now_s

    async def _send(self, change: SentRequest, request: OperatorRequest) -> SentOrder:
        world, method = self._world, method_of(change.method)
        call = (
            world.network(SENDER)
            .channel(VRM)
            .unary_unary(
                method.name,
                request_serializer=_serialised,
                response_deserializer=method.response.FromString,
            )
        )
        try:
            answer = await call_until_answered(
                lambda limit_s: call(change.message, timeout=limit_s),
                world.clock,
                until_s=self._until_s,
                heartbeat_s=world.datacenter.heartbeat_interval_s,
                awaits_management=True,  # it was up when the request was recorded
            )
        except grpc.aio.AioRpcError as failure:
            return SentOrder(refused(request, failure))
        return SentOrder(request, answer.id if isinstance(answer, vrm_pb2.Task) else "")


def _tasks(world: SimulatedWorld) -> dict[str, vrm_pb2.Task]:
    """Return the tasks of the VRM by id; none while it does not run."""
    channel = PresentVrm()
    channel.follow(world)
    vrm = vrm_pb2_grpc.VrmStub(channel)

    async def ask() -> vrm_pb2.ListTasksAnswer:
        return await vrm.ListTasks(vrm_pb2.ListTasksQuery())

    try:
        return {task.id: task for task in at_once(ask()).tasks}
    except grpc.aio.AioRpcError:
        return {}


def _serialised(message: Message) -> bytes:
    """Serialise ``message`` deterministically: the order of a map differs between processes."""
    return message.SerializeToString(deterministic=True)
