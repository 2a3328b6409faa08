"""Call to the destination of a migration, from the side of its source."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterable
from types import TracebackType
from typing import Any, Self

import grpc

from cluster.roles.agent.migration.framing import Data, Receive, unframed
from cluster.roles.agent.migration.timeouts import PACKING_S, SharedTimeout
from cluster.rpc.errors import NO_ANSWER, describe_failure
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from fusion.errors import FusionError

log = Logger(__name__)

#: Most messages with pages that may be unacknowledged.
WINDOW = 8
#: A destination acknowledges this number of messages at once, because an answer costs as much as a
#: message. It acknowledges fewer if they arrive slowly, and the rest at the end of a round.
ACKNOWLEDGED = WINDOW // 2
#: Pages whose data goes with them in one message, as that of most checkpoints.
FEW_PAGES = 16


class StreamBroken(FusionError):
    """The call was refused, failed, ended early, or was silent for too long."""


class PageStream:
    """Open ``Migration.Receive``; leaving its block ends the call in any case.

    Every step is limited to ``silence_s``, or to the limit of ``allow``. All methods raise
    ``StreamBroken``.
    """

    def __init__(self, receive: Receive, destination: str, silence_s: float, clock: Clock) -> None:
        self._receive = receive
        self._destination = destination
        self._silence_s = self._time_limit_s = silence_s
        self.timeout = SharedTimeout(clock)
        self._clock = clock
        self._written_s = clock.now()
        self._call: Any = None
        self._sent = 0
        self._acknowledged = 0
        self.checked_pages = 0  # compared at the destination

    async def __aenter__(self) -> Self:
        self._call = self._receive()
        return self

    async def __aexit__(
        self, _: type[BaseException] | None, __: BaseException | None, ___: TracebackType | None
    ) -> None:
        self.timeout.close()
        self._call.cancel()

    async def offer(self, begin: pb.Begin) -> float:
        """Return the capacity of the destination's network, once it has reserved room."""
        await self._write(pb.Outgoing(begin=begin))
        answer = await self._read()
        if not answer.HasField("accepted"):
            raise StreamBroken(f"host {self._destination} sent an unexpected response to an offer")
        return answer.accepted.bytes_s or math.inf

    def allow_silence(self, limit_s: float) -> None:
        """Set the time for which the destination may be silent until the hand-over."""
        self._time_limit_s = limit_s

    async def send(self, pages: pb.Pages, data: Iterable[bytes]) -> None:
        """Send pages and their data, once few enough messages are unacknowledged."""
        while self._sent - self._acknowledged >= WINDOW:
            await self._read_acknowledgement()
        if 0 < sum(pages.data_pages) <= FEW_PAGES:  # each message costs more than these copies
            (content,) = map(unframed, data)
            assert isinstance(content, Data), "data was framed as such"
            pages.data, data = bytes(content.view), ()
        await self._write(pb.Outgoing(pages=pages))
        for each in data:
            await self._write(each)
            del each  # so that the next one reuses its memory, which is still cached
        self._sent += 1

    async def end_round(self, number: int) -> None:
        """Return once all sent pages are acknowledged."""
        await self._write(pb.Outgoing(round_end=pb.RoundEnd(round=number)))
        while self._acknowledged < self._sent:
            await self._read_acknowledgement()

    async def keep_alive(self, number: int) -> None:
        """Send a message without pages if the last one was long ago: processors can be so busy
        that the destination would give the source up.
        """
        if self._clock.now() - self._written_s >= PACKING_S / 2:
            await self._write(pb.Outgoing(round_end=pb.RoundEnd(round=number)))

    async def hand_over(self, final: pb.Final) -> float:
        """Return the time from the receipt of ``final`` until the destination resumed the VM."""
        self._time_limit_s = self._silence_s
        await self._write(pb.Outgoing(final=final))
        answer = await self._read()
        if not answer.HasField("resumed"):
            raise StreamBroken(
                f"host {self._destination} sent an unexpected response to a handover"
            )
        return answer.resumed.after_final_s

    async def _read_acknowledgement(self) -> None:
        answer = await self._read()
        if not answer.HasField("taken"):
            raise StreamBroken(
                f"host {self._destination} sent an unexpected response to memory pages"
            )
        self._acknowledged = answer.taken.messages
        self.checked_pages = answer.taken.checked_pages

    async def _write(self, message: pb.Outgoing | bytes) -> None:
        self._written_s = self._clock.now()
        try:
            with self.timeout.limit(self._time_limit_s):
                await self._call.write(message)
        except TimeoutError:
            raise self._timed_out() from None
        except grpc.aio.AioRpcError, asyncio.InvalidStateError:
            raise await self._broken() from None

    async def _read(self) -> pb.Incoming:
        try:
            with self.timeout.limit(self._time_limit_s):
                answer = await self._call.read()
        except TimeoutError:
            raise self._timed_out() from None
        except grpc.aio.AioRpcError, asyncio.InvalidStateError:
            raise await self._broken() from None
        if answer is grpc.aio.EOF:
            raise StreamBroken(f"host {self._destination} aborted the migration")
        message: pb.Incoming = answer
        return message

    def _timed_out(self) -> StreamBroken:
        return StreamBroken(
            f"the migration network carried no response from {self._destination} for "
            f"{self._time_limit_s:g} s"
        )

    async def _broken(self) -> StreamBroken:
        """Return the error with which the call ended."""
        code, details = await self._call.code(), await self._call.details()
        log.info("a stream ended", destination=self._destination, code=code.name, details=details)
        if code in NO_ANSWER:  # only the VRM can tell whether the host itself is healthy
            return StreamBroken(f"the migration network has no connection to {self._destination}")
        failure = grpc.aio.AioRpcError(code, grpc.aio.Metadata(), grpc.aio.Metadata(), details)
        return StreamBroken(describe_failure(failure, f"host {self._destination}"))
