"""Real side of one VM: a machine that is off, stopped or running, as its guest is."""

from __future__ import annotations

import asyncio
import math
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from cluster.programs.init import DATA
from cluster.programs.links import Link
from cluster.programs.machine import Machine
from cluster.programs.messages import GuestRow, VmSettings
from cluster.programs.output import Output
from cluster.programs.program import Program
from cluster.programs.system_files import needed_below_run
from fusion.errors import FusionError, Refused
from fusion.programs.facts import GuestState, GuestStatus, MergedFacts
from fusion.settings.programs import ProgramSpec

if TYPE_CHECKING:
    from cluster.programs.supervisor import Supervisor


class Guest:
    """Follows ``facts``. ``machine`` exists from the end of a boot until the guest is off."""

    def __init__(self, supervisor: Supervisor, spec: ProgramSpec, link: Link) -> None:
        self.name = spec.vm
        self.spec = spec
        self.link = link
        #: Number of its VM, or 0 while that is unknown.
        self.number = 0
        #: For a clone, a monotonic instant by which the VRM had created its VM.
        self.cloned_wall_s = math.inf
        #: Its folder as seen from outside, and the lock for copying or removing that.
        self.data, self.data_lock = supervisor.places.data(spec.vm), asyncio.Lock()
        self.output = Output(supervisor.places.log(spec.vm), supervisor.clock.now)
        self.facts = MergedFacts()
        #: State of the guest as its host has it.
        self.status = GuestStatus()
        self.machine: Machine | None = None
        #: Whether the processes of ``machine`` are stopped.
        self.is_paused = False
        self.program = Program(supervisor, self)
        self._supervisor = supervisor
        self._life = 0  # of ``machine``
        self._holds: list[str] = []
        self._last_machine: Machine | None = None
        self._working = asyncio.Lock()  # on the link
        self._is_booting = False
        self._changed = asyncio.Event()

    @property
    def address(self) -> str:
        """Its address; empty while its port has none yet."""
        return self._supervisor.addresses.by_vm.get(self.name, "")

    @property
    def executes(self) -> bool:
        return self.machine is not None and not self.is_paused

    def running_machine(self) -> Machine:
        """Return the machine, for a further process. Raises ``Refused`` unless it executes."""
        if self.machine is None:
            state = "off" if self.status.state is GuestState.OFF else "booting"
            raise Refused(f"VM {self.name} is {state}, so nothing can run in it")
        if self.is_paused:
            raise Refused(f"VM {self.name} is paused, because {self._pause_cause()}")
        return self.machine

    def describe(self) -> GuestRow:
        """Return its state as JSON."""
        return {
            "vm": self.name,
            "number": self.number,
            "restart": self.spec.restart.value,
            "guest": self.status.state.value,
            "cause": self.status.cause,
            "host": self.status.host,
            "address": self.address,
            "data": str(self.data),
            "run": [*self.spec.run],
            "intercept_syncs": self.spec.intercept_syncs,
            "state": self.program.state,
            "starts": self.program.starts,
            "exit_code": self.program.exit_code,
        }

    async def until(self, condition: Callable[[], object]) -> None:
        """Return once ``condition`` holds; it is tested after each change of this guest."""
        while not condition():
            await self._changed.wait()

    async def settle(self) -> None:
        """Return once all its processes have got the last change."""
        if self.machine is not None:
            await self.machine.settle()
        elif self._last_machine is not None:
            await self._last_machine.gone.wait()

    @asynccontextmanager
    async def held(self, cause: str) -> AsyncIterator[None]:
        """Keep all its processes stopped or gone within the block, whatever its guest does."""
        self._holds.append(cause)
        try:
            self.apply_facts()
            await self.settle()
            yield
        finally:
            self._holds.remove(cause)
            self.apply_facts()

    def keep_paused(self, cause: str) -> Callable[[], None]:
        """Let a present pause last until the returned function is called."""

        def release() -> None:
            self._holds.remove(cause)
            self.apply_facts()

        self._holds.append(cause)
        return release

    def prolong_pause(self, duration_s: float) -> None:
        """Keep its processes stopped for at least ``duration_s`` from now on."""
        cause = self._pause_cause()

        def release() -> None:
            self._holds.remove(cause)
            self.apply_facts()

        self._holds.append(cause)
        asyncio.get_running_loop().call_later(duration_s, release)

    def note(self, kind: str, text: str, **details: object) -> None:
        """Log an event of this guest, and call its followers."""
        self._supervisor.log_event(kind, self.name, text, **details)
        self._note_change()

    def apply_facts(self) -> None:
        """Bring the processes into the state that the facts demand."""
        before, status = self.status, self.facts.status
        self.status = status
        if self.machine and (status.life != self._life or not status.state.has_processes):
            self.power_off(status.cause or "its VM rebooted")
        if self.machine is not None:
            self._set_paused(self.machine, bool(self._pause_cause()))
            if status.state is GuestState.STOPPING and not self.is_paused:
                self.program.stop()
            if self.address != self.link.address:
                self._supervisor.spawn(self._change_address())
        elif self._may_boot() and not self._is_booting:
            self._is_booting = True
            self._supervisor.spawn(self._boot())
        if status != before:
            self._note_change()

    def power_off(self, cause: str) -> None:
        """Kill all processes. They begin anew at the next ``follow``, if the guest executes."""
        machine, self.machine, self.is_paused = self.machine, None, False
        if machine is not None:
            self.link.connect(False)  # first: a dead machine is silent, and sends no reset
            machine.kill()
            self.program.cut()
            self.note("off", f"is off, because {cause}", cause=cause)

    def _note_change(self) -> None:
        changed, self._changed = self._changed, asyncio.Event()
        changed.set()
        self._supervisor.guest_changed(self)

    def _pause_cause(self) -> str:
        if self.status.state is GuestState.PAUSED:
            return self.status.cause or "its guest is paused"
        if self._supervisor.clock.paused:
            return "the datacenter is paused"
        return next(iter(self._holds), "")

    def _may_boot(self) -> bool:
        executes = self.status.state is GuestState.EXECUTING
        return executes and not self._pause_cause() and not self._supervisor.is_ending

    def _set_paused(self, machine: Machine, paused: bool) -> None:
        if paused == self.is_paused:
            return
        self.is_paused = paused
        if paused:
            machine.set_paused(True)
            self.link.connect(False)  # its kernel would go on answering
            cause = self._pause_cause()
            self.note("paused", f"is paused, because {cause}", cause=cause)
        else:
            self.link.connect(True)
            machine.set_paused(False)
            self.note("continued", "resumed")

    async def _boot(self) -> None:
        supervisor, life = self._supervisor, self.status.life
        if self._last_machine is not None:
            await self._last_machine.gone.wait()
        values = {"VM": self.name, "DATA": DATA, "ADDRESS": self.address}
        values["FOLDER"] = self.spec.folder or supervisor.programs.folder
        machine = Machine(self.name, values, self.spec.environment)
        settings = VmSettings(
            data=str(self.data),
            mount_point=str(supervisor.places.mount_point),
            kept=needed_below_run(values["FOLDER"]),
            is_root=self.spec.root,
            delays_syncs=supervisor.delays_syncs and self.spec.intercept_syncs,
        )
        async with self.data_lock:  # a restore must not replace the folder that is being mounted
            self.data.mkdir(mode=0o700, parents=True, exist_ok=True)
            await machine.start(supervisor.files.settings(self.name, settings))
            async with self._working:
                for prepare in supervisor.before_start:
                    await prepare(self, machine)
        self._is_booting, self._last_machine = False, machine
        if self.status.life == life and self._may_boot():
            self.machine, self._life = machine, life
            self.link.connect(True)
            self.note("booted", f"booted on host {self.status.host}")
            self.program.start(machine)
            supervisor.spawn(self._watch(machine))
        else:
            machine.kill()
        self.apply_facts()

    async def _watch(self, machine: Machine) -> None:
        await machine.gone.wait()
        if self.machine is machine:
            self.power_off("its first process was killed")
            self.apply_facts()

    async def _change_address(self) -> None:
        async with self._working:
            if self.machine is not None and (address := self.address) != self.link.address:
                self.machine.values["ADDRESS"] = address
                try:
                    await self.link.change_address(address)
                except FusionError as error:
                    if not self.spec.root:  # else it may have renamed or deleted its card
                        raise
                    self.note("address", f"will get address {address} at its next boot: {error}")
                else:
                    self.note("address", f"has address {address}")
