"""Commands of the user as their caller has them; ``execution`` is the side of the supervisor."""

from __future__ import annotations

import os
import select
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field
from tempfile import TemporaryFile

from cluster.programs.client import Call, SupervisorClient
from cluster.runtime import wall_clock
from cluster.runtime.children import users_variables

_CHUNK_BYTES = 1 << 16

#: More than any pipe holds. A process that a command has left behind may write without end.
_MOST_CHUNKS_LEFT = 32


@dataclass(frozen=True, slots=True)
class Command:
    """Command for a VM, or for the clients if ``vm`` is empty.

    It has the variables of this process, below those of its machine and ``environment``. Without a
    ``folder`` it begins in ``DATA`` of its VM, or among the clients in the current folder.
    """

    run: Sequence[str]
    vm: str = ""
    environment: Mapping[str, str] = field(default_factory=dict)
    folder: str = ""

    def start(
        self, client: SupervisorClient, streams: Sequence[int], *, terminal: bool = False
    ) -> Call:
        """Begin the request ``exec``. Raises ``SupervisorGone``."""
        folder = self.folder
        if not folder and not self.vm:
            with suppress(FileNotFoundError):  # the current folder was deleted
                folder = os.getcwd()  # noqa: PTH109
        return client.open(
            "exec",
            streams=streams,
            run=[*self.run],
            vm=self.vm,
            inherited=users_variables(),
            environment=dict(self.environment),
            folder=folder,
            terminal=terminal,
        )


@dataclass(frozen=True, slots=True)
class Captured:
    """Result of the request, which is ``None`` after a timeout, with all output."""

    result: Mapping[str, object] | None
    output: bytes
    errors: bytes


def capture(client: SupervisorClient, command: Command, given: bytes, timeout_s: float) -> Captured:
    """Run ``command`` with input ``given``, or kill it at the timeout. Raises ``FusionError``."""
    with ExitStack() as held:
        with ExitStack() as passed:
            source = passed.enter_context(TemporaryFile(buffering=0))
            source.write(given)
            source.seek(0)
            streams, read = [source.fileno()], dict[int, bytearray]()
            for reading, writing in (os.pipe(), os.pipe()):
                held.callback(os.close, reading)
                passed.callback(os.close, writing)
                os.set_blocking(reading, False)
                streams.append(writing)
                read[reading] = bytearray()
            call = held.enter_context(closing(command.start(client, streams)))
        _read_until_end(call, read, wall_clock.monotonic() + timeout_s)
        output, errors = (bytes(text) + rest_of(pipe) for pipe, text in read.items())
        return Captured(call.result, output, errors)


def rest_of(descriptor: int) -> bytes:
    """Return all that can be read at once from a descriptor that does not block."""
    chunks: list[bytes] = []
    with suppress(OSError):
        while len(chunks) < _MOST_CHUNKS_LEFT and (chunk := os.read(descriptor, _CHUNK_BYTES)):
            chunks.append(chunk)
    return b"".join(chunks)


def _read_until_end(call: Call, read: Mapping[int, bytearray], until_s: float) -> None:
    waiting = select.poll()
    for descriptor in (call.connection.fileno(), *read):
        waiting.register(descriptor, select.POLLIN)
    while not call.is_over and (left_s := until_s - wall_clock.monotonic()) > 0:
        for descriptor, _ in waiting.poll(1000 * min(left_s, 60.0)):
            if descriptor not in read:
                call.read()
            elif chunk := os.read(descriptor, _CHUNK_BYTES):
                read[descriptor].extend(chunk)
            else:
                waiting.unregister(descriptor)
