"""Call of a primary to its standby: pages and checkpoints, until the pair ends."""

from __future__ import annotations

from contextlib import suppress

import grpc

from cluster.roles.agent.migration.framing import Receive, stream_over
from cluster.roles.agent.migration.stream import PageStream, StreamBroken
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.rpc.v1 import pairs_pb2

SERVICE, METHOD = pairs_pb2.DESCRIPTOR.services_by_name["Standby"].full_name, "Follow"


def follow_over(channel: grpc.aio.Channel) -> Receive:
    """Return a function that opens ``Standby.Follow`` over ``channel``."""
    return stream_over(channel, SERVICE, METHOD)


class CheckpointStream(PageStream):
    """Open ``Standby.Follow``. All methods raise ``StreamBroken``, unless they say otherwise."""

    async def send_checkpoint(self, number: int, state: pb.Final) -> None:
        """Return once the standby has acknowledged a checkpoint, whose pages were sent."""
        checkpoint = pb.Checkpoint(number=number, messages=self._sent, state=state)
        await self._write(pb.Outgoing(checkpoint=checkpoint))
        while True:
            answer = await self._read()
            if answer.HasField("taken"):
                self.checked_pages = answer.taken.checked_pages
            elif answer.checkpoint == number:
                self._acknowledged = self._sent
                return
            else:
                raise StreamBroken(
                    f"host {self._destination} sent an invalid response to a checkpoint"
                )

    async def request_take_over(self, request: pb.TakeOver) -> None:
        """Return once the standby runs the VM."""
        await self._write(pb.Outgoing(take_over=request))
        while not (await self._read()).HasField("resumed"):
            pass

    async def release(self) -> None:
        """Let the standby drop its copy, if it can be reached."""
        with suppress(StreamBroken):
            await self._write(pb.Outgoing(release=pb.Release()))
            await self._read()  # it ends the call
