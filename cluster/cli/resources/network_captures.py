"""``net capture``: frames at a port, written to a file."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Annotated, BinaryIO

import grpc
import typer

from cluster.api import values
from cluster.api.connection import STREAM_PATIENCE_S
from cluster.api.worlds.remote import RemoteConnection, connect
from cluster.cli.terminal import output
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.writable_places import check_file
from cluster.live.timing.shared_clock import clock_of
from cluster.rpc.v1 import capture_pb2 as pb
from cluster.rpc.v1.capture_pb2_grpc import PortTrafficStub
from fusion.base.calendar import DEFAULT_START
from fusion.errors import InvalidInput, NotFound
from fusion.networks.switching.config import Direction
from fusion.networks.switching.pcapng import Captured, beginning, packet_block

#: Pause before the VRM is called again.
_RETRY_S = 0.2


def add_to(net: typer.Typer) -> None:
    """Add the commands to ``net``."""
    net.command("capture")(capture)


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


def capture(
    port: Annotated[
        str, typer.Argument(metavar="PORT", help="Name of the port, or of a VM with one port.")
    ],
    *,
    write: Annotated[
        Path, typer.Option("--write", "-w", metavar="FILE", help="File in the format pcapng.")
    ],
    duration: Annotated[
        str | None, typer.Option("--for", metavar="30s", help="End after this emulated time.")
    ] = None,
    count: Annotated[int, typer.Option(metavar="N", help="End after this number of frames.")] = 0,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Write the frames at a port to a file for Wireshark, until Ctrl-C.

    The capture follows the port when its VM migrates or is restarted elsewhere. Requests and their
    answers have frames, bulk transfers do not.

    Example:

    fusion net capture web-01 --write web.pcapng --for 30s
    """
    if count < 0:
        raise InvalidInput(f"--count: {count} is below 0")
    limit_s = None if duration is None else values.duration(duration, "--for")
    check_file(write, "--write")
    written = asyncio.run(_capture(datacenter, port, write, limit_s, count))
    if written.missed:
        output.warning(
            f"the frames of {written.missed} requests are missing: they came faster than this "
            "command received them"
        )
    if json:
        output.document(
            {
                "port": written.port,
                "file": str(write),
                "frames": written.frames,
                "missed_requests": written.missed,
                "hosts": written.hosts,
            }
        )
    else:
        print(f"{written.frames} frames of port {written.port} are in {write}")


async def _capture(
    datacenter: str | None, port: str, write: Path, limit_s: float | None, count: int
) -> _Written:
    """Write frames until a limit, Ctrl-C or the end of the VM. Each part of the file is whole."""
    async with connect(datacenter) as client:
        messages = _messages(client, port)
        first = await anext(messages)  # before a file is replaced
        where = f" on {first.host}" if first.host else ", whose VM is off"
        output.note(f"capturing at port {first.port}{where}; Ctrl-C ends it")
        with write.open("wb") as file:
            written = _Written(file)
            written.add(first, count)
            try:
                async with clock_of(client.run).timeout(limit_s):
                    while not count or written.frames < count:
                        written.add(await anext(messages), count)
            except TimeoutError:
                pass
            except NotFound as gone:
                output.note(str(gone))
            except asyncio.CancelledError:  # Ctrl-C
                pass
            return written


async def _messages(client: RemoteConnection, port: str) -> AsyncIterator[pb.CapturedFrames]:
    """Yield the messages of a capture, which continues when a VRM that ended is back."""
    stub = PortTrafficStub(client.channel)
    while True:
        try:
            async for message in stub.CapturePort(pb.CapturePortRequest(port=port)):
                yield message
        except grpc.aio.AioRpcError as failure:
            if failure.code() is not grpc.StatusCode.UNAVAILABLE:
                raise client.error_of(failure) from failure
        await asyncio.sleep(_RETRY_S)
        await client.wait_until_ready(STREAM_PATIENCE_S)
