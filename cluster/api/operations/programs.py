"""Real programs and probes. Their supervisor answers, so the VRM is not needed."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from cluster.api.connection import Connection
from cluster.api.deployment import Deployment
from cluster.api.errors import Unreachable
from cluster.api.operations.rows import Row
from cluster.programs import overview
from cluster.programs.client import SupervisorGone
from cluster.programs.logs import Entry
from cluster.programs.overview import Overview
from cluster.rpc.v1 import vrm_pb2
from fusion.base.names import suggestion
from fusion.errors import NotFound, Refused


def required(folder: Path | None, datacenter: str) -> Path:
    """Return the folder of a run with programs. Raises ``Refused`` if there is none."""
    if folder is None:
        raise Refused(
            f"datacenter {datacenter} isn't running any real programs; give a VM a 'program' in "
            "the datacenter file and launch with --run-programs"
        )
    return folder


def read_programs(deployment: Deployment) -> Overview:
    """Return all programs and probes, if there are any. Raises ``Unreachable``."""
    try:
        folder = deployment.programs_folder
        return Overview() if folder is None else overview.read_overview(folder)
    except SupervisorGone as silence:
        raise Unreachable(str(silence)) from None


def programs_or_unknown(connection: Connection) -> Overview:
    """Return all programs and probes, or an unknown overview if the supervisor is silent."""
    return overview.overview_or_unknown(connection.deployment.programs_folder)


def program_row(connection: Connection, vm: vrm_pb2.Vm) -> Row | None:
    return programs_or_unknown(connection).program_of(vm.spec.name, vm.id)


def find_program(programs: Sequence[Row], vm: str) -> Row:
    """Return the program of a VM by its name or id. Raises ``NotFound``."""
    for row in programs:
        if vm in (row["vm"], row.get("id")):
            return row
    raise no_program(vm, [row["vm"] for row in programs])


def no_program(vm: str, others: Sequence[str]) -> NotFound:
    hint = suggestion(vm, others, "'fusion status' lists the VMs that have one")
    return NotFound(f"VM {vm!r} not found among those with a program; {hint}")


def line_row(entry: Entry) -> Row:
    return {"time_s": entry["at_s"], "text": entry["text"]}
