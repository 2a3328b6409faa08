"""Turns in which members write, in mode together.

A member has the turn once all other registered members have given it up, as in the algorithm of
Ricart and Agrawala. It keeps the turn until another one asks. No token can be lost: a guest that
boots or arrives has no turn, and asks.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Mapping

import grpc

from cluster.roles.agent.guest_clusters.guest import Guest
from cluster.rpc.v1.guest_clusters_pb2 import TurnRequest
from fusion.availability.guest_clusters.roles import Ticket
from fusion.availability.guest_clusters.signs import Sign
from fusion.errors import NotFound

#: Time limit of a call to another member.
ANSWER_S = 1.0
#: Pause before a member asks again: after another one went first, and after no answer.
REFUSED_S, UNANSWERED_S = 0.005, 0.1

#: Other members by the numbers of their VMs, with their last signs if they have written any.
Others = Mapping[int, Sign | None]


class Turns:
    """Turn of one member. ``changed`` is called at the end of each request for it."""

    def __init__(self, guest: Guest, changed: Callable[[], None]) -> None:
        self._guest = guest
        self._context = guest.context
        self._changed = changed
        #: Members that have given up the turn; ``None`` unless this one has it.
        self.granted_by: Collection[int] | None = None
        #: Members that have not answered for as long as a takeover takes.
        self.silent: Collection[int] = ()
        #: Whether a member did not answer the last request; it may be on another host.
        self.missed = False
        self._ticket: Ticket | None = None
        self._drops = 0
        self._asking: asyncio.Task[None] | None = None
        self._asked: dict[int, str] = {}  # hosts of those that it asks
        self._unanswered_s: dict[int, float] = {}  # first request without an answer

    def request(self, others: Others, offset: int) -> None:
        """Begin to ask ``others`` for the turn, unless that is under way."""
        self._ticket = self._ticket or Ticket(offset, self._guest.copy.vm)
        hosts = {vm: sign.host if sign else "" for vm, sign in others.items()}
        if self._asking is not None and not self._asking.done():
            if hosts == self._asked:
                return
            self._asking.cancel()  # it may wait for a member that was evicted, or has moved
        self._asked, asking = hosts, self._ask_all(others, self._ticket, self._drops)
        host = self._guest.copy.host
        self._asking = self._context.background.start("asking for a turn", asking, host=host)

    def note_served(self) -> None:
        """Note that no entry waits for the turn any longer."""
        self._ticket = None

    def grant(self, ticket: Ticket) -> bool:
        """Give up the turn and any request for it, unless this member goes first."""
        if self._ticket is not None and self._ticket < ticket:
            return False
        self.drop()
        return True

    def drop(self) -> None:
        """Give up the turn; answers that are on their way no longer count."""
        self.granted_by = None
        self._drops += 1

    def forget_silence(self) -> None:
        self.silent, self._unanswered_s = (), {}

    async def reaches(self, others: Others) -> bool:
        """Return whether all ``others`` answer."""
        return None not in await self._call_all(others, TurnRequest())

    async def _ask_all(self, others: Others, ticket: Ticket, drops: int) -> None:
        clock = self._context.clock
        sent_s = clock.now()
        try:
            request = TurnRequest(asker=ticket.vm, offset=ticket.offset)
            answers = await self._call_all(others, request)
            self._unanswered_s = {
                vm: self._unanswered_s.get(vm, sent_s)
                for vm, answer in zip(others, answers, strict=True)
                if answer is None
            }
            since_s = clock.now() - self._guest.cluster.silence_s
            self.silent = [vm for vm, at_s in self._unanswered_s.items() if at_s <= since_s]
            self.missed = bool(self._unanswered_s)
            if all(answers) and drops == self._drops:
                self.granted_by = tuple(others)
            else:
                await clock.sleep(UNANSWERED_S if self.missed else REFUSED_S)
        finally:
            self._changed()

    async def _call_all(self, others: Others, request: TurnRequest) -> list[bool | None]:
        return await asyncio.gather(*(self._call(sign, request) for sign in others.values()))

    async def _call(self, sign: Sign | None, request: TurnRequest) -> bool | None:
        if sign is None or not self._guest.works():
            return None
        request = TurnRequest(vm_number=sign.vm, asker=request.asker, offset=request.offset)
        try:
            reply = await self._context.hosts[sign.host].RequestTurn(request, timeout=ANSWER_S)
        except grpc.aio.AioRpcError, NotFound:
            return None
        return bool(reply.granted)
