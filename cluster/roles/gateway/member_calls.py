"""Calls to guest clusters: each is sent to the member that answered last, and then to all."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable, Sequence

import grpc

from cluster.roles.gateway.guest_client import GuestClient, GuestUnavailable
from cluster.roles.vm_locations import VmLocation
from cluster.rpc.v1 import service_pb2 as pb
from cluster.runtime.clock import Clock
from fusion.spec import ClientSpec

#: Time without an answer after which all members are called, and between two calls to one.
AGAIN_S = 0.25
#: Time between two searches for all members, so that they are known when the VRM is away.
LOCATE_S = 5.0
#: Time for which a member that did not answer is not the first to be called, in mode together.
AVOID_S = 5.0


class MemberCalls:
    """Calls of one client. Members write an entry once, however many of them receive it."""

    def __init__(self, client: ClientSpec, guests: GuestClient, clock: Clock) -> None:
        self._client = client
        self._guests = guests
        self._clock = clock
        self._last = client.members[-1 if client.together else 0]  # that answered
        self._avoided_until_s = dict.fromkeys(client.members, -math.inf)
        self._locate_s = -math.inf

    async def append(
        self, request: pb.AppendRequest, time_limit_s: float
    ) -> tuple[VmLocation, pb.AppendReply]:
        """Append an entry at a member that serves. Raises ``GuestUnavailable``."""

        def call(vm: str, left_s: float) -> Awaitable[tuple[VmLocation, pb.AppendReply]]:
            own = pb.AppendRequest()
            own.MergeFrom(request)
            own.vm = vm
            return self._guests.append_to_member(own, left_s)

        return await self._first_answer(call, time_limit_s)

    async def read_ledger(
        self, request: pb.ReadLedgerRequest, time_limit_s: float
    ) -> tuple[VmLocation, pb.ReadLedgerReply]:
        """Have any member read the entries on the volume. Raises ``GuestUnavailable``."""

        def call(vm: str, left_s: float) -> Awaitable[tuple[VmLocation, pb.ReadLedgerReply]]:
            own = pb.ReadLedgerRequest()
            own.MergeFrom(request)
            own.vm = vm
            return self._guests.read_ledger(own, left_s)

        return await self._first_answer(call, time_limit_s)

    async def _first_answer[R](
        self, call: Callable[[str, float], Awaitable[R]], time_limit_s: float
    ) -> R:
        now_s, members = self._clock.now(), self._client.members
        if now_s >= self._locate_s:
            self._locate_s = now_s + LOCATE_S
            for vm in members:
                self._guests.locations.request_location(vm)
        first = self._first(now_s)
        race = _Race(call, self._clock, now_s + time_limit_s)
        try:
            self._last, answer = await race.run(first, members)
        finally:
            if self._last != first:
                self._avoided_until_s[first] = self._clock.now() + AVOID_S
        return answer

    def _first(self, now_s: float) -> str:
        """Return the member that answered last; in mode together, the next one after it."""
        members = self._client.members
        after = members.index(self._last) + 1
        others = (*members[after:], *members[:after]) if self._client.together else ()
        return next((vm for vm in others if now_s >= self._avoided_until_s[vm]), self._last)


class _Race[R]:
    """Calls to members until one answers, or until ``until_s``."""

    def __init__(self, call: Callable[[str, float], Awaitable[R]], clock: Clock, until_s: float):
        self._call = call
        self._clock = clock
        self._until_s = until_s
        self._ended = asyncio.Event()  # a call
        self._answer: tuple[str, R] | None = None
        self._failure = GuestUnavailable(grpc.StatusCode.DEADLINE_EXCEEDED, "no member responded")

    async def run(self, first: str, members: Sequence[str]) -> tuple[str, R]:
        """Return the member that answered first, and its answer. Raises ``GuestUnavailable``."""
        calls = {first: asyncio.create_task(self._attempt(first))}
        try:
            await self._wait(lambda: calls[first].done() or self._answer is not None)
            while self._answer is None and self._clock.now() < self._until_s:
                for vm in members:
                    if vm not in calls or calls[vm].done():
                        calls[vm] = asyncio.create_task(self._attempt(vm))
                await self._wait(lambda: self._answer is not None)
        finally:
            for task in calls.values():
                task.cancel()
        if self._answer is None:
            raise self._failure
        return self._answer

    async def _wait(self, condition: Callable[[], bool]) -> None:
        """Wait until ``condition`` holds, or it is time to call again."""
        try:
            async with self._clock.timeout(min(AGAIN_S, self._until_s - self._clock.now())):
                while not condition():
                    await self._ended.wait()
                    self._ended.clear()
        except TimeoutError:
            pass

    async def _attempt(self, vm: str) -> None:
        try:
            answer = await self._call(vm, self._until_s - self._clock.now())
        except GuestUnavailable as failure:
            if failure.code is not grpc.StatusCode.ABORTED:  # the refusal of a standby
                self._failure = failure
        else:
            self._answer = self._answer or (vm, answer)
        self._ended.set()
