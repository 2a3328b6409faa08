"""``exec``, ``vm exec``, ``vm logs`` and ``probe``: real programs, and commands beside them."""

from __future__ import annotations

import time
from json import dumps
from pathlib import Path
from typing import Annotated

import typer

from cluster.api.errors import Unreachable
from cluster.api.operations.programs import find_program, line_row, read_programs, required
from cluster.api.worlds.run_deployment import RunDeployment
from cluster.api.worlds.silence import find_living
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.program_rows import probe_columns
from cluster.live.run.run_state import find
from cluster.programs.client import SupervisorClient
from cluster.programs.logs import Entry
from cluster.programs.places import ProgramPlaces
from cluster.programs.tail import LogTail, printable
from fusion.errors import FusionError

#: Exit codes of shells: for a command that cannot start, and below the number of a signal.
CANNOT_START, SIGNALLED = 127, 128

#: Time between two looks at a log that is followed.
_LOOK_S = 0.1

vm_programs = typer.Typer()
probes = typer.Typer(help="Probes of real programs.", no_args_is_help=True)

Vm = Annotated[str, typer.Argument(metavar="VM", help="Name or id of a VM with a program.")]
Words = Annotated[
    list[str],
    typer.Argument(metavar="-- COMMAND...", help="Program and arguments; no shell reads them."),
]


def exec_among_clients(command: Words, datacenter: DatacenterName = None) -> int:
    """Run a command among the clients of real programs, where the names of VMs resolve.

    It has your folder, variables, input and output. Its exit code is that of this command.
    """
    return _execute(datacenter, None, command)


@vm_programs.command("exec")
def exec_in_vm(name: Vm, command: Words, datacenter: DatacenterName = None) -> int:
    """Run a command beside the real program of a VM; it is paused and killed as the VM is.

    It begins in the VM's folder DATA, with your input and output. Its exit code is that of this
    command.
    """
    return _execute(datacenter, name, command)


def _execute(datacenter: str | None, vm: str | None, words: list[str]) -> int:
    from cluster.cli.terminal.attached import run_attached  # other commands do without
    from cluster.programs.commands import Command

    run = find_living(datacenter)
    deployment = RunDeployment(run)
    client = SupervisorClient(required(deployment.programs_folder, run.datacenter))
    name = "" if vm is None else find_program(read_programs(deployment).programs, vm)["vm"]
    result = run_attached(client, Command(words, name))
    if result["failure"]:
        output.error(FusionError(result["failure"]))
    code: int | None = result["exit_code"]
    return CANNOT_START if code is None else code if code >= 0 else SIGNALLED - code


@vm_programs.command("logs")
def show_logs(
    name: Vm,
    follow: Annotated[
        bool,
        typer.Option(
            "--follow", "-f", help="Continue with new lines; with --json, one document a line."
        ),
    ] = False,
    last: Annotated[
        int, typer.Option(min=0, metavar="N", help="Number of past lines; 0 shows all.")
    ] = 0,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show what the real program of a VM has written, in all its boots, oldest first."""
    run = find(datacenter)
    deployment = RunDeployment(run)
    file = _log_of(deployment, required(deployment.programs_folder, run.datacenter), name)
    tail = LogTail(file)
    entries = tail.read()[-last:]
    if json and not follow:
        # Only ASCII: JSON leaves some characters as they are that control terminals.
        print(dumps({"vm": file.stem, "lines": [*map(line_row, entries)]}, indent=2))
        return
    _print(entries, json)
    while follow:
        follow = deployment.is_running
        time.sleep(_LOOK_S)
        _print(tail.read(), json)


def _log_of(deployment: RunDeployment, folder: Path, vm: str) -> Path:
    places = ProgramPlaces(folder)
    try:
        programs = read_programs(deployment).programs
    except Unreachable:  # the logs tell most after a crash
        programs = [{"vm": file.stem} for file in places.log("any").parent.glob("*.jsonl")]
    return places.log(find_program(programs, vm)["vm"])


def _print(entries: list[Entry], json: bool) -> None:
    for entry in entries:
        if json:
            print(dumps(line_row(entry)))
        else:
            print(f"{tables.clock(entry['at_s']):>9}  {printable(entry['text'])}")
    print(end="", flush=True)


@probes.command("list")
def list_probes(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List the probes with their figures since the launch; latencies are of 1,000 answers."""
    rows = read_programs(RunDeployment(find_living(datacenter))).probes
    if json:
        output.document({"probes": rows})
    else:
        tables.show(output.console(), probe_columns(rows), "There are no probes.")
