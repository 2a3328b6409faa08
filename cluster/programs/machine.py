"""Machines: the namespaces of the clients, or of one VM from a boot to its end."""

from __future__ import annotations

import asyncio
import json
import os
import signal
import socket
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from itertools import count
from typing import Any

from cluster.programs import kernel
from cluster.programs.init import MOST_BYTES
from cluster.programs.messages import FromMachine, MachineSettings, SpawnOrder, ToMachine
from cluster.runtime.children import python_command, users_variables
from cluster.runtime.hooks import Event
from fusion.errors import Refused
from fusion.programs import words

#: Exit code of processes that were killed with their machine.
KILLED = -signal.SIGKILL

#: End of its output that ``run`` returns.
KEPT_OUTPUT_BYTES = 16_384

#: Time after which a first process that does not end is killed.
_END_S = 5.0

#: Longest wait for stopped processes to stop.
_STOP_S = 2.0


class Process:
    """Process in a machine, and leader of a process group there."""

    def __init__(self, machine: Machine, pid: int) -> None:
        #: Its id within the machine.
        self.pid = pid
        #: Exit code once it has ended; negative: the signal that ended it.
        self.code: int | None = None
        self._machine = machine
        self._ended = asyncio.Event()

    async def wait(self) -> int:
        await self._ended.wait()
        assert self.code is not None
        return self.code

    def signal(self, number: int) -> None:
        """Send a signal to its group."""
        self._machine.signal(number, -self.pid)

    def end(self, code: int) -> None:
        self.code = code
        self._ended.set()


@dataclass(frozen=True, slots=True)
class Finished:
    """Outcome of a command: its exit code, ``None`` after a timeout, and the end of its output."""

    code: int | None
    output: str


class Machine:
    """Namespaces for network, processes, mounts and host name, with a first process in them.

    ``values`` are those of the words of commands. Processes have them as variables, and begin in
    the folder ``DATA``.
    """

    def __init__(
        self, name: str, values: Mapping[str, str], environment: Sequence[tuple[str, str]] = ()
    ) -> None:
        self.name = name
        self.values = dict(values)
        #: Descriptor of its network namespace, from ``start`` to ``close``.
        self.network = -1
        #: Set once all its processes are gone.
        self.gone = asyncio.Event()
        #: Numbers of the writes for which its syncs wait, and the call after each new one.
        self.writes, self.write_wanted = set[int](), Event[[]]()
        self._environment = environment
        self._loop = asyncio.get_running_loop()
        self._numbers = count(1)
        self._answers: dict[int, asyncio.Future[Any]] = {}
        self._processes: dict[int, Process] = {}
        self._channel, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with theirs:
            command = python_command("cluster.programs.init")
            self._parent = subprocess.Popen(
                command, stdin=theirs.fileno(), stdout=subprocess.DEVNULL
            )
        self._exit = kernel.open_process(self._parent.pid)
        self._loop.add_reader(self._exit, self._note_end)
        self._loop.add_reader(self._channel, self._receive)

    @property
    def is_on(self) -> bool:
        return self._channel.fileno() >= 0

    async def start(self, settings: MachineSettings) -> None:
        """Make the namespaces, whose network has no links yet. Raises ``Refused``."""
        await self._ask(settings)
        self.network = os.open(f"/proc/{self._parent.pid}/ns/net", os.O_RDONLY)

    def expand(self, text: str) -> str:
        """Return ``text`` of a file with the values of its words."""
        return words.expand(text, self.values)

    def command(self, written: Sequence[str]) -> list[str]:
        """Return a command of a file, for ``spawn`` or ``run``."""
        program, *arguments = map(self.expand, written)
        if "/" in program:
            program = os.path.join(self.values["FOLDER"], program)  # noqa: PTH118 - keeps it as it is
        return [program, *arguments]

    async def spawn(
        self,
        command: Sequence[str],
        streams: Sequence[int],
        *,
        environment: Mapping[str, str] | None = None,
        folder: str = "",
        terminal: bool = False,
    ) -> Process:
        """Start ``command`` as it is, with descriptors for input, output and errors.

        The caller closes these. With ``terminal``, the input is its controlling terminal. Raises
        ``Refused`` if it cannot start.
        """
        inherited = {
            name: value
            for name, value in users_variables().items()
            if not name.lower().endswith("_proxy")
        }
        folder = folder or self.values["DATA"]
        own = {name: self.expand(value) for name, value in self._environment}
        variables = inherited | self.values | {"PWD": folder} | own | dict(environment or {})
        order = SpawnOrder(
            kind="spawn", run=[*command], environment=variables, folder=folder, terminal=terminal
        )
        try:
            process: Process = await self._ask(order, streams)
        except Refused as error:
            raise Refused(f"{command[0]!r} cannot start in {self.name}: {error}") from None
        return process

    async def run(self, command: Sequence[str], timeout_s: float | None) -> Finished:
        """Run ``command`` to its end, or kill its group after the timeout. Raises ``Refused``."""
        output = bytearray()
        with ExitStack() as held:
            reading, writing = os.pipe()
            held.callback(os.close, reading)
            os.set_blocking(reading, False)

            def read() -> None:
                with suppress(BlockingIOError):
                    if not (chunk := os.read(reading, 1 << 16)):
                        self._loop.remove_reader(reading)
                    output[:] = (output + chunk)[-KEPT_OUTPUT_BYTES:]

            with open(os.devnull) as nothing, open(writing, "wb"):  # noqa: ASYNC230, PTH123
                process = await self.spawn(command, (nothing.fileno(), writing, writing))
            held.callback(process.signal, signal.SIGKILL)
            self._loop.add_reader(reading, read)
            held.callback(self._loop.remove_reader, reading)
            with suppress(TimeoutError):
                await asyncio.wait_for(process.wait(), timeout_s)
            read()
        return Finished(process.code, output.decode(errors="replace"))

    @contextmanager
    def in_network(self) -> Iterator[None]:
        """Let sockets and subprocesses that the block makes belong to the machine's network.

        The block must not await anything. Raises ``Refused`` if the machine is closed.
        """
        if self.network < 0:
            raise Refused(f"{self.name} is off")
        own = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
        try:
            kernel.enter_network(self.network)
            yield
        finally:
            kernel.enter_network(own)
            os.close(own)

    async def connect(
        self, address: str, port: int
    ) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Open a TCP connection from here to an IPv4 address. Raises ``OSError``, ``Refused``."""
        with self.in_network():
            opened = socket.socket()
        try:
            opened.setblocking(False)
            await self._loop.sock_connect(opened, (address, port))
        except BaseException:
            opened.close()
            raise
        return await asyncio.open_connection(sock=opened)

    def signal(self, number: int, pid: int = -1) -> None:
        """Send a signal as kill(2) does; by default to all processes. No effect if it is off."""
        self._send_order({"kind": "signal", "signal": number, "pid": pid})

    def set_paused(self, paused: bool) -> None:
        self._send_order({"kind": "pause" if paused else "continue"})

    def measure_disk(self) -> None:
        """Let each sync wait for a write, until one shows that the disk is healthy."""
        self._send_order({"kind": "measure-disk"})

    def end_write(self, write: int, took_s: float, *, is_healthy: bool) -> None:
        self.writes.remove(write)
        self._send_order(
            {"kind": "written", "write": write, "took_s": took_s, "is_healthy": is_healthy}
        )

    async def settle(self) -> None:
        """Return once all earlier orders are carried out, or the machine is off."""
        with suppress(Refused):
            await self._ask({"kind": "nothing"})

    async def wait_until_stopped(self) -> None:
        """Return once SIGSTOP has reached all threads, which may take a while on a busy machine."""
        until_s = self._loop.time() + _STOP_S  # the parent in a vfork never stops
        with suppress(Refused):
            while await self._ask({"kind": "is-executing"}) and self._loop.time() < until_s:  # noqa: ASYNC110
                await asyncio.sleep(0.001)

    def kill(self) -> None:
        """Kill all processes; ``gone`` is set afterwards."""
        if self.is_on:
            self._loop.remove_reader(self._channel)
            self._channel.close()
            self._loop.call_later(_END_S, self._parent.kill)

    def close(self) -> None:
        """Kill all processes, and release the network namespace with the links in it."""
        self.kill()
        if self.network >= 0:
            os.close(self.network)
            self.network = -1

    def _send_order(self, order: ToMachine) -> None:
        """Send an order that has no answer. No effect if the machine is off."""
        with suppress(OSError):
            self._channel.send(json.dumps([0, order]).encode())

    async def _ask(self, order: ToMachine, streams: Sequence[int] = ()) -> Any:
        number = next(self._numbers)
        packet = json.dumps([number, order]).encode()
        if len(packet) > MOST_BYTES:
            raise Refused(f"the command and environment exceed {MOST_BYTES:,} bytes")
        try:
            socket.send_fds(self._channel, [packet], streams)
        except OSError as error:
            raise Refused(str(error.strerror) if self.is_on else "it is off") from None
        answer = self._answers[number] = self._loop.create_future()
        return await answer

    def _receive(self) -> None:
        try:
            message: FromMachine = json.loads(self._channel.recv(MOST_BYTES))
        except OSError, ValueError:
            self.kill()
            return
        if "ended" in message:
            pid, code = message["ended"]
            if (ended := self._processes.pop(pid, None)) is not None:
                ended.end(code)
            return
        if "write" in message:
            self.writes.add(message["write"])
            self.write_wanted()
            return
        answer, process = self._answers.pop(message["id"], None), None
        if "pid" in message:
            process = self._processes[message["pid"]] = Process(self, message["pid"])
        if answer is None or answer.cancelled():
            if process is not None:
                process.signal(signal.SIGKILL)
        elif "error" in message:
            answer.set_exception(Refused(message["error"]))
        else:
            answer.set_result(message.get("executes", process))

    def _note_end(self) -> None:
        while self.is_on:
            self._receive()
        self._loop.remove_reader(self._exit)
        os.close(self._exit)
        self._parent.wait()
        for answer in self._answers.values():
            if not answer.done():
                answer.set_exception(Refused("it is off"))
        for process in self._processes.values():
            process.end(KILLED)
        self.gone.set()
