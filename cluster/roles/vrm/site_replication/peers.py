"""Peer at another datacenter, and the link to it, which all copies share."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any

import grpc

from cluster.rpc.errors import NO_ANSWER, describe_failure, error_of
from cluster.rpc.v1 import copies_pb2 as pb
from cluster.rpc.v1.copies_pb2_grpc import GroupCopiesStub
from cluster.runtime.clock import Clock
from fusion.errors import FusionError, InvalidInput, NotFound, Refused
from fusion.policy.site_line import SharedLine, transfer_s

#: Time limits of the attempts at a request, each with the pause after it. The first ones are brief,
#: so that a lost message does not make a copy late.
ATTEMPTS_S = ((2.0, 0.1), (4.0, 0.5), (8.0, 2.0), (16.0, 5.0), (60.0, 10.0))
LAST_S = 120.0

#: Time limit of a request for which an operator waits.
BRIEF_S = 4.0

#: Time between two checks of both ends of a long transfer.
CHECK_S = 1.0

#: Time for which a transfer goes on while a check has no answer.
WINDOW_S = 2.0

#: Rest of a transfer that is not waited for, since it may be too short for a clock.
_NEGLIGIBLE_S = 1e-6

#: Errors after which a request is not repeated.
_FINAL = (Refused, NotFound, InvalidInput)


class PeerSilent(FusionError):
    """The other datacenter did not answer; it may or may not have carried out the request."""


class SiteLink:
    """Bandwidth between two datacenters, for copies; 0 is no limit."""

    def __init__(self, clock: Clock, rate_bps: float = 0.0) -> None:
        self._clock = clock
        self.rate_bps = rate_bps
        self._free_s = 0.0  # instant at which all earlier transfers are over
        self.sent_bytes = 0
        self._streams = SharedLine()
        self._streamed_s = 0.0  # instant up to which they have got their shares

    async def transfer(self, size_bytes: int) -> None:
        """Return when the link has carried ``size_bytes``, after all earlier transfers."""
        self.sent_bytes += size_bytes
        if self.rate_bps:
            self._advance_streams()
            now_s = self._clock.now()
            self._free_s = max(self._free_s, now_s) + 8.0 * size_bytes / self.rate_bps
            await self._clock.sleep(self._free_s - now_s)

    async def stream(self, size_bytes: int, check_ends: Callable[[], Awaitable[None]]) -> None:
        """Return when the link has carried bytes that have no blocks, and so are in no message.

        Streams share what the transfers of blocks leave. One stalls while ``check_ends`` waits.
        """
        own = object()
        left_bytes = self._streams.left_bytes
        self._advance_streams()
        left_bytes[own] = size_bytes
        try:
            while self._left_s(own) > _NEGLIGIBLE_S:
                least_bytes = left_bytes[own] - WINDOW_S * self.rate_bps / 8.0
                await check_ends()
                self._advance_streams()
                left_bytes[own] = max(left_bytes[own], least_bytes)
                waits_s = max(self._free_s - self._clock.now(), 0.0)
                await self._clock.sleep(min(waits_s + self._left_s(own), CHECK_S))
                self._advance_streams()
        finally:
            self._advance_streams()
            del left_bytes[own]
        self.sent_bytes += size_bytes

    def _left_s(self, stream: object) -> float:
        left_bytes = self._streams.left_bytes
        return transfer_s(left_bytes[stream], left_bytes.values(), self.rate_bps)

    def _advance_streams(self) -> None:
        now_s = self._clock.now()
        unused_s = max(now_s - max(self._streamed_s, self._free_s), 0.0)
        self._streams.carry(unused_s * self.rate_bps / 8.0)
        self._streamed_s = now_s


@dataclass
class Peer:
    """VRM of the other datacenter. ``channel`` returns the present connection to it.

    ``places`` are the names to be used there. ``sent_bytes`` counts all that was sent to it,
    and ``streamed_s`` is the time that the changes of disk loads took.
    """

    datacenter: str
    channel: Callable[[], grpc.aio.Channel]
    link: SiteLink
    places: pb.CopyPlaces = field(default_factory=pb.CopyPlaces)
    sent_bytes: int = 0
    streamed_s: float = 0.0


async def ask(
    peer: Peer, clock: Clock, method: Callable[[GroupCopiesStub], Any], request: Any
) -> Any:
    """Return the answer of ``peer``, which is asked again while it is silent.

    Raises its own error if it refuses, and ``PeerSilent`` after the last attempt.
    """
    for limit_s, gap_s in ATTEMPTS_S:
        try:
            return await ask_once(peer, method, request, limit_s)
        except PeerSilent:
            await clock.sleep(gap_s)
    return await ask_once(peer, method, request, LAST_S)


async def ask_once(
    peer: Peer, method: Callable[[GroupCopiesStub], Any], request: Any, limit_s: float = BRIEF_S
) -> Any:
    """Return the answer of ``peer``. Raises its own error if it refuses, or ``PeerSilent``."""
    call: Awaitable[Any] = method(GroupCopiesStub(peer.channel()))(request, timeout=limit_s)
    try:
        return await call
    except grpc.aio.AioRpcError as failure:
        error = error_of(failure)
        why = describe_failure(failure, peer.datacenter)
        if isinstance(error, _FINAL):
            raise next(kind for kind in _FINAL if isinstance(error, kind))(why) from None
        if failure.code() in NO_ANSWER:
            raise PeerSilent(f"{peer.datacenter} is not responding") from None
        raise PeerSilent(why) from None
