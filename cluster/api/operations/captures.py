"""Frames at a port, written to a file."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import BinaryIO

import grpc

from cluster.api import values
from cluster.api.connection import STREAM_PATIENCE_S, Connection
from cluster.api.operations import arguments
from cluster.api.operations.arguments import MOST_64
from cluster.api.operations.rows import Row
from cluster.api.writable_places import check_file
from cluster.files.output_files import claim_file, growing_output
from cluster.rpc.streams import closing_call
from cluster.rpc.v1 import capture_pb2 as pb
from cluster.rpc.v1.capture_pb2_grpc import PortTrafficStub
from fusion.base.calendar import DEFAULT_START
from fusion.errors import NotFound
from fusion.networks.switching.config import Direction
from fusion.networks.switching.pcapng import Captured, beginning, packet_block

#: Pause before the VRM is called again.
_RETRY_S = 0.2


async def capture(
    connection: Connection,
    port: str,
    write: Path,
    *,
    duration: values.Duration | None = None,
    count: int = 0,
    note: Callable[[str], None] = lambda _: None,
) -> Row:
    """Write frames until a limit, a cancellation or the end of the VM, and return their figures.

    The file is whole at any time.
    """
    arguments.count(count, "--count", MOST_64)
    limit_s = None if duration is None else values.duration(duration, "--for")
    check_file(write, "--write")
    claim_file(write, note)
    async with aclosing(_messages(connection, port)) as messages:
        first = await anext(messages)  # before a file is replaced
        where = f" on {first.host}" if first.host else " (its VM is off)"
        note(f"capturing on port {first.port}{where}; press Ctrl-C to stop")
        with growing_output(write) as file:
            written = _Written(file)
            written.add(first, count)
            try:
                async with connection.deployment.time.timeout(limit_s):
                    while not count or written.frames < count:
                        written.add(await anext(messages), count)
            except NotFound as gone:
                note(str(gone))
            except TimeoutError, asyncio.CancelledError:
                pass
    return {
        "port": written.port,
        "file": str(write),
        "frames": written.frames,
        "missed_requests": written.missed,
        "hosts": written.hosts,
    }


@dataclass(slots=True)
class _Written:
    """Content of a file so far."""

    file: BinaryIO
    port: str = ""
    starts_at: datetime = DEFAULT_START
    frames: int = 0
    missed: int = 0
    hosts: list[str] = field(default_factory=list)  # from which frames came, in this order

    def add(self, message: pb.CapturedFrames, most: int) -> None:
        """Append frames, up to ``most`` in the whole file; 0 is no limit."""
        if not self.port:
            self.port, self.starts_at = message.port, datetime.fromisoformat(message.starts_at)
            self.file.write(beginning([self.port]))
        if message.frames and self.hosts[-1:] != [message.host]:
            self.hosts.append(message.host)
        self.missed += message.missed
        for frame in message.frames[: most - self.frames if most else None]:
            direction = Direction.OUT if frame.sent else Direction.IN
            captured = Captured(frame.at_s, frame.content, direction)
            self.file.write(packet_block(captured, self.starts_at))
            self.frames += 1
        self.file.flush()  # so that others can read it already


async def _messages(connection: Connection, port: str) -> AsyncGenerator[pb.CapturedFrames]:
    """Yield the messages of a capture, which continues when a VRM that ended is back."""
    stub = PortTrafficStub(connection.channel)
    while True:
        try:
            call = stub.CapturePort(pb.CapturePortRequest(port=port))
            async with closing_call(call):
                async for message in call:
                    yield message
        except grpc.aio.AioRpcError as failure:
            if failure.code() is not grpc.StatusCode.UNAVAILABLE:
                raise connection.error_of(failure) from None
        await connection.clock.sleep(_RETRY_S)
        await connection.wait_until_ready(STREAM_PATIENCE_S)
