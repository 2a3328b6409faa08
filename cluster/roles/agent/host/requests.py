"""Admission of requests of the VRM, each of which is carried out once."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Protocol

from cluster.roles.agent.host.commands import CommandKey, Commands
from cluster.roles.agent.host.host_group import HostGroup, PoweredOff
from cluster.roles.agent.host.membership import Membership
from cluster.rpc.errors import unary
from cluster.rpc.numbered_replies import NumberedReply
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.runtime.log import Logger
from cluster.telemetry.metrics.agent import AgentCounters, CallOutcome
from fusion.errors import FusionError, InvalidInput, Refused

log = Logger(__name__)


class _Command(Protocol):
    @property
    def command(self) -> pb.Command: ...


class _Service(Protocol):
    @property
    def requests(self) -> Requests: ...


def once[Service: _Service, Request: _Command, Reply: NumberedReply](
    kind: str,
) -> Callable[
    [Callable[[Service, Request], Awaitable[Reply]]],
    Callable[[Service, Request, Any], Awaitable[Reply]],
]:
    """Make a method of a service, like ``unary``, whose ``requests`` carry out each command once.

    Metrics count such requests as ``kind``.
    """

    def method(
        handler: Callable[[Service, Request], Awaitable[Reply]],
    ) -> Callable[[Service, Request, Any], Awaitable[Reply]]:
        @unary
        async def answer(service: Service, request: Request) -> Reply:
            work = partial(handler, service, request)
            return await service.requests.run_once(kind, request.command, work)

        return answer

    return method


class Requests:
    """Refuses late and misdirected requests, and repeats the answers of known ones."""

    def __init__(self, host_group: HostGroup, counters: AgentCounters) -> None:
        self._host_group = host_group
        self._counters = counters
        self.commands = Commands()
        self.membership = Membership()

    async def run_once[Reply: NumberedReply](
        self, kind: str, command: pb.Command, work: Callable[[], Awaitable[Reply]]
    ) -> Reply:
        """Carry out ``work`` once for all calls with this command."""
        try:
            key = self.admit(command)
        except FusionError as refusal:
            self._note_refusal(kind, command, refusal)
            raise
        return await self.commands.run_once(key, partial(self._counted, kind, command, work))

    def admit(self, command: pb.Command) -> CommandKey:
        """Return the identity of a valid request; refuse late and misdirected ones."""
        incarnation = self._host_group.incarnation(command.host)
        if not incarnation:
            raise PoweredOff(command.host)
        if command.incarnation != incarnation:
            raise Refused(
                f"host {command.host} is now at incarnation {incarnation}; the request was for "
                f"{command.incarnation}"
            )
        if not command.request_id:
            raise InvalidInput("command.request_id: empty; each request needs a unique ID")
        self.membership.accept_generation(command.vrm_generation)
        key = CommandKey(command.host, incarnation, command.request_id)
        if not self.commands.has(key):
            self.membership.accept_session(command.host, incarnation, command.session)
        return key

    def count(self, kind: str, command: pb.Command, outcome: NumberedReply | FusionError) -> None:
        """Count the outcome of a request, and number its answer."""
        if isinstance(outcome, FusionError):
            self._note_refusal(kind, command, outcome)
        else:
            self._counters.orders[kind, CallOutcome.DONE] += 1
            outcome.sequence = self._host_group.next_sequence()

    async def _counted[Reply: NumberedReply](
        self, kind: str, command: pb.Command, work: Callable[[], Awaitable[Reply]]
    ) -> Reply:
        try:
            reply = await work()
        except FusionError as refusal:
            self.count(kind, command, refusal)
            raise
        self.count(kind, command, reply)
        return reply

    def _note_refusal(self, kind: str, command: pb.Command, refusal: FusionError) -> None:
        self._counters.orders[kind, CallOutcome.REFUSED] += 1
        log.warning("request refused", request=kind, host=command.host, reason=str(refusal))
