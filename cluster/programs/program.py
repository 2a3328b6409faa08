"""Program of a VM within one boot: its starts, its readiness, its end and its safe stop."""

from __future__ import annotations

import asyncio
import os
import signal
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from cluster.programs.contacts import attempt
from cluster.programs.init import DATA
from cluster.programs.machine import Machine, Process
from fusion.errors import Refused
from fusion.units import format_duration

if TYPE_CHECKING:
    from cluster.programs.guest import Guest
    from cluster.programs.supervisor import Supervisor

#: Exit code of a program that cannot start, as in shells.
CANNOT_START = 127

#: Time between two attempts of ``ready``, and the limit of each.
_READY_EVERY_S, _READY_TIMEOUT_S = 0.1, 5.0

#: Time in which a program without the key ``ready`` shows that it fails at its start.
_TRIAL_S = 0.5

#: Starts after which a launch no longer waits for a program that keeps ending.
_TRIES = 3

#: Its output is a terminal, but nobody is there to see colours or to turn pages.
_PLAIN_OUTPUT = {"TERM": "dumb", "NO_COLOR": "1", "PAGER": "cat"}

#: Least time between two starts.
_LEAST_DELAY_S = 0.1


class Program:
    """Runs the program in each machine of its ``guest``."""

    def __init__(self, supervisor: Supervisor, guest: Guest) -> None:
        self.starts = 0
        self.is_ready = self.was_ready = False
        #: Exit code of its last end; negative: the signal that ended it.
        self.exit_code: int | None = None
        self._supervisor = supervisor
        self._guest = guest
        self._process: Process | None = None
        self._tasks: list[asyncio.Task[None]] = []
        self._has_ended = self._stops = False

    @property
    def state(self) -> str:
        """One of off, starting, ready, paused, stopping and ended."""
        if self._guest.machine is None:
            return "off"
        if self._guest.is_paused:
            return "paused"
        if self._has_ended:
            return "ended"
        return "stopping" if self._stops else "ready" if self.is_ready else "starting"

    @property
    def is_hopeless(self) -> bool:
        """Whether it has ended for good, or again and again."""
        again = self._guest.spec.restart.follows(self.exit_code or 0)
        return self._has_ended and (self.starts >= _TRIES or not again)

    @property
    def is_done(self) -> bool:
        """Whether it has ended with success, and owes no answer to ``ready``."""
        owes_answer = self._guest.spec.ready is not None and not self.was_ready
        return self._has_ended and self.exit_code == 0 and not owes_answer

    def start(self, machine: Machine) -> None:
        self._tasks.append(self._supervisor.spawn(self._keep_running(machine)))

    def stop(self) -> None:
        """Send SIGTERM to all processes, and SIGKILL later; no effect if that has begun."""
        if not self._stops:
            self._stops, self.is_ready = True, False
            self._tasks.append(self._supervisor.spawn(self._stop(self._guest.running_machine())))

    def cut(self) -> None:
        """Forget the processes, whose machine is off."""
        while self._tasks:
            self._tasks.pop().cancel()
        self._process = None
        self.is_ready = self._has_ended = self._stops = False

    async def _keep_running(self, machine: Machine) -> None:
        guest, spec = self._guest, self._guest.spec
        while True:
            await guest.until(lambda: guest.executes)
            if self._stops:
                return
            code, outcome = await self._run_once(machine)
            self._process, self.exit_code = None, code
            self.is_ready, self._has_ended = False, True
            if self._stops:
                guest.note("stopped", f"has a program that {outcome}", exit_code=code)
                return
            again = spec.restart.follows(code)
            text = f"has a program that {outcome}; it {'is restarting' if again else 'stays off'}"
            guest.note("ended", text, exit_code=code)
            self._supervisor.report(guest, "program.ended", text, severe=code != 0)
            if not again:
                return
            await self._execute_for(max(spec.restart_delay_s, _LEAST_DELAY_S))

    async def _run_once(self, machine: Machine) -> tuple[int, str]:
        """Return the exit code, and a clause on it."""
        guest = self._guest
        self.starts += 1
        self._has_ended = False
        try:
            process = self._process = await self._spawn(machine)
        except (Refused, OSError) as error:
            guest.note("failed", f"cannot start its program: {error}")
            guest.output.add([f"[{error}]".encode(errors="replace")])
            return CANNOT_START, "cannot start"
        guest.note("started", "started its program")
        self._supervisor.report(guest, "program.started", "started its program")
        waiting = self._supervisor.spawn(self._wait_until_ready(machine))
        try:
            code = await process.wait()
        finally:
            waiting.cancel()
        if not self._stops:
            process.signal(signal.SIGKILL)  # its children would keep its ports
        return code, f"exited with code {code}" if code >= 0 else f"was killed by {_name(-code)}"

    async def _spawn(self, machine: Machine) -> Process:
        guest = self._guest
        for name, text in guest.spec.files:
            _write_if_missing(guest.data, name, machine.expand(text))
        output = guest.output.open()
        with open(os.devnull) as nothing, open(output, "wb"):  # noqa: ASYNC230, PTH123
            streams = nothing.fileno(), output, output
            own = dict(guest.spec.environment)
            plain = {name: value for name, value in _PLAIN_OUTPUT.items() if name not in own}
            return await machine.spawn(machine.command(guest.spec.run), streams, environment=plain)

    async def _wait_until_ready(self, machine: Machine) -> None:
        guest, addresses = self._guest, self._supervisor.addresses.by_vm
        if (contact := guest.spec.ready) is not None:
            await guest.until(lambda: guest.executes)
            while await attempt(contact, machine, addresses, _READY_TIMEOUT_S):
                await self._execute_for(_READY_EVERY_S)
        else:
            await self._execute_for(_TRIAL_S)
        if not self._stops:
            self.is_ready = self.was_ready = True
            guest.note("ready", "has a program that is ready")
            if contact is not None:
                self._supervisor.report(guest, "program.ready", "has a program that is ready")

    async def _stop(self, machine: Machine) -> None:
        timeout_s = self._guest.spec.stop_timeout_s
        machine.signal(signal.SIGTERM)
        self._guest.note("terminated", "is shutting down and sent SIGTERM to its processes")
        await self._execute_for(timeout_s)
        machine.signal(signal.SIGKILL)
        if self._process is not None:
            text = f"killed its program {format_duration(timeout_s)} after SIGTERM"
            self._guest.note("killed", text)

    async def _execute_for(self, duration_s: float) -> None:
        """Return once the guest has executed for ``duration_s``, at an instant when it does."""
        guest, clock = self._guest, asyncio.get_running_loop().time
        while True:
            await guest.until(lambda: guest.executes)
            if duration_s <= 0:
                return
            began_s = clock()
            with suppress(TimeoutError):
                async with asyncio.timeout(duration_s):
                    await guest.until(lambda: not guest.executes)
            duration_s -= clock() - began_s


def _write_if_missing(data: Path, name: str, text: str) -> None:
    file = (data / name).resolve()
    if file.is_relative_to(DATA):  # through a link that the program has made
        file = data / file.relative_to(DATA)
    if not (file.exists() or (data / name).is_symlink()):
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")


def _name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}"
