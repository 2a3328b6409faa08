"""Real programs in VMs, their logs, probes, and commands beside them."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from os import PathLike

from cluster.api import values
from cluster.api.connection import Connection, only
from cluster.api.handles.execution import CommandLine, execute, programs_folder
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.handles.program_records import CommandResult, LogLine, ProbeFields, ProgramFields
from cluster.api.handles.records import Records
from cluster.api.handles.vm_life_cycle import VmHandle
from cluster.api.handles.waiting import wait_until
from cluster.api.operations.programs import find_program, line_row, read_programs
from cluster.api.operations.rows import Row
from cluster.api.operations.vms import vm_state
from cluster.api.values import Duration
from cluster.programs.overview import is_missed
from cluster.programs.places import ProgramPlaces
from cluster.programs.tail import LogTail
from fusion.errors import Refused
from fusion.vms.states import VmState

__all__ = ["Probe", "Probes", "Program", "Programs"]

#: States of VMs whose programs nobody expects to be ready.
_AT_REST = (VmState.STOPPED, VmState.HIBERNATED, VmState.PAUSED)


class Program(ProgramFields, Handle):
    """A VM's real program, named after the VM. You can read it while the VRM is down."""

    _identity = "vm"

    async def _read(self, connection: Connection) -> Row:
        return find_program(read_programs(connection.deployment).programs, self._key)

    def wait_until_ready(self, *, timeout: Duration = "2m") -> float:
        """Let time pass until it is serving; return the seconds. Raises ``WaitTimeout``."""
        return wait_until(self._driver, lambda: self.state == "ready", timeout)


class Programs(Collection[Program]):
    """A datacenter's real programs, by VM name."""

    _handle, _noun = Program, "program of a VM"

    async def _read(self, connection: Connection) -> list[Row]:
        return [*read_programs(connection.deployment).programs]

    def wait_until_ready(self, *, timeout: Duration = "2m") -> float:
        """Let time pass until all are serving; return the seconds. Raises ``WaitTimeout``.

        This includes VMs that are restarting after a failure. It ignores VMs that are stopped,
        hibernated or paused, and programs with ``restart: never`` that exited with 0.
        """
        programs_folder(self._driver)
        return wait_until(self._driver, self._are_ready, timeout)

    def _are_ready(self) -> bool:
        unready = self._driver.read(_unready)
        for row in unready:
            self._driver.note_read(f"{row['vm']}.program.state", row["state"])
        return not unready


async def _unready(connection: Connection) -> list[Row]:
    vms = [vm for vm in await connection.vms() if vm_state(vm) not in _AT_REST or vm.held]
    overview = read_programs(connection.deployment)
    rows = filter(None, (overview.program_of(vm.spec.name, vm.id) for vm in vms))
    return [row for row in rows if row["state"] not in ("ready", "ended") or is_missed(row)]


class Probe(ProbeFields, Handle):
    """A probe defined in the datacenter file. You can read it while the VRM is down."""

    async def _read(self, connection: Connection) -> Row:
        rows = read_programs(connection.deployment).probes
        return only([row for row in rows if row["name"] == self._key], "probe", self._name)


class Probes(Collection[Probe]):
    """A datacenter's probes, by name."""

    _handle, _noun = Probe, "probe"

    async def _read(self, connection: Connection) -> list[Row]:
        return [*read_programs(connection.deployment).probes]


class VmWithProgram(VmHandle):
    """Part of ``Vm``."""

    @property
    def program(self) -> Program | None:
        """Its real program, if it has one."""

        async def read(connection: Connection) -> Row | None:
            return read_programs(connection.deployment).program_of(self._name, self._key)

        row = self._driver.read(read)
        return None if row is None else Program(self._driver, row)

    def exec(
        self,
        command: CommandLine,
        *,
        input: str | bytes = "",
        env: Mapping[str, str] | None = None,
        cwd: str | PathLike[str] | None = None,
        timeout: Duration = "10m",
        check: bool = False,
    ) -> CommandResult:
        """Run a command alongside the VM's program; it is paused and killed with the VM.

        The command starts in ``DATA``, and otherwise works like ``Datacenter.exec``. Raises
        ``Refused`` while the VM is off or paused.
        """
        return execute(
            self._driver,
            self._name_of_program(),
            command,
            given=input,
            env=env,
            cwd=cwd,
            timeout=timeout,
            check=check,
        )

    def logs(self, *, last: int | None = None) -> Records[LogLine]:
        """Return its program's retained log lines from all boots, or only the ``last`` ones."""
        count = sys.maxsize if last is None else values.whole(last, "last", 1, sys.maxsize)
        file = ProgramPlaces(programs_folder(self._driver)).log(self._name_of_program())
        return Records(LogLine(line_row(entry)) for entry in LogTail(file).read()[-count:])

    def _name_of_program(self) -> str:
        programs_folder(self._driver)
        if (program := self.program) is None:
            raise Refused(f"VM {self._name} has no program, so it doesn't have any processes")
        return program.name


class WithPrograms(Driven):
    """Part of ``Datacenter``."""

    @property
    def programs(self) -> Programs:
        """The real programs of its VMs."""
        return Programs(self._driver)

    @property
    def probes(self) -> Probes:
        """Its probes: the users' view of the real programs."""
        return Probes(self._driver)

    def exec(
        self,
        command: CommandLine,
        *,
        input: str | bytes = "",
        env: Mapping[str, str] | None = None,
        cwd: str | PathLike[str] | None = None,
        timeout: Duration = "10m",
        check: bool = False,
    ) -> CommandResult:
        """Run a command on the client network, where VM names resolve, and wait for it to exit.

        It inherits this process's working directory and environment; ``env`` adds more variables.
        After ``timeout``, it is killed and ``WaitTimeout`` is raised. With ``check``, a non-zero
        exit code raises ``CommandFailed``. A command that can't be started raises ``NotFound``.
        """
        return execute(
            self._driver, "", command, given=input, env=env, cwd=cwd, timeout=timeout, check=check
        )


COMMANDS = {
    "exec": "Datacenter.exec",
    "vm exec": "Vm.exec",
    "vm logs": "Vm.logs",
    "probe list": "Datacenter.probes",
}
