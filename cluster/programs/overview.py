"""Programs and probes of a run, for commands, the library, the console and metrics."""

from __future__ import annotations

import select
from collections.abc import Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster.programs.client import SupervisorClient, SupervisorGone
from cluster.programs.messages import GuestRow, SupervisorStatus
from fusion.health.troubles import ProgramTroubles
from fusion.settings.programs import RunningProgram
from fusion.vms.states import vm_id

Row = dict[str, Any]

#: Time limit for the supervisor: the rest of a status must not wait for one that hangs.
ANSWER_S = 3.0


@dataclass(frozen=True, slots=True)
class Overview:
    """Rows of JSON. A datacenter without programs has none."""

    programs: Sequence[Row] = ()
    probes: Sequence[Row] = ()
    #: False if there are programs, and nothing is known about them.
    is_known: bool = True

    def program_of(self, name: str, identity: str) -> Row | None:
        """Return the program of a VM. A later VM with the name of a deleted one has none."""
        fitting = (row for row in self.programs if (row["id"] or row["vm"]) in (identity, name))
        return next(fitting, None)

    @property
    def troubles(self) -> ProgramTroubles:
        return ProgramTroubles(
            failing_probes=[row["name"] for row in self.probes if row["state"] == "failing"],
            ended=[row["vm"] for row in self.programs if is_missed(row)],
            starting=[row["vm"] for row in self.programs if row["state"] == "starting"],
            supervisor_answers=self.is_known,
        )


def read_overview(run_folder: Path) -> Overview:
    """Ask the supervisor of a run that has one. Raises ``SupervisorGone``."""
    client = SupervisorClient(run_folder)
    programs = [_program_row(guest) for guest in _ask(client, "status")["guests"]]
    probes = [row | {"failure": row["failure"] or None} for row in _ask(client, "probes")]
    return Overview(programs, probes)


def overview_or_unknown(run_folder: Path | None) -> Overview:
    """Return the programs and probes of a run; ``is_known`` is false without a supervisor."""
    try:
        return Overview() if run_folder is None else read_overview(run_folder)
    except SupervisorGone:
        return Overview(is_known=False)


def rows_for_metrics(run_folder: Path | None) -> tuple[Sequence[Row], Sequence[Row]]:
    """Return programs and probes, or none while no supervisor answers."""
    overview = overview_or_unknown(run_folder)
    return overview.programs, overview.probes


def programs_in(status: SupervisorStatus) -> list[RunningProgram]:
    """Return the programs of a supervisor, as faults need them."""
    kernel_holds_syncs = status.get("delays_syncs", False)
    return [
        RunningProgram(
            guest["vm"], guest["number"], guest.get("intercept_syncs", True), kernel_holds_syncs
        )
        for guest in status["guests"]
    ]


def is_missed(program: Mapping[str, Any]) -> bool:
    """Return whether a program has ended by itself, and is no job that has done its work."""
    is_done = program["restart"] == "never" and program["exit_code"] == 0
    return program["state"] == "ended" and not is_done


def _ask(client: SupervisorClient, request: str) -> Any:
    with closing(client.open(request)) as call:
        waiting = select.poll()
        waiting.register(call.connection, select.POLLIN)
        while not call.is_over:
            if not waiting.poll(1000 * ANSWER_S):
                raise SupervisorGone("the program supervisor is not responding")
            call.read()
        return call.result


def _program_row(guest: GuestRow) -> Row:
    is_stopped = guest["state"] == "ended" and guest["guest"] == "stopping"
    state = "stopping" if is_stopped else guest["state"]
    return {
        "vm": guest["vm"],
        "id": vm_id(guest["number"]) if guest["number"] else None,
        "state": state,
        "ready": state == "ready",
        "cause": guest["cause"] or None if state in ("off", "paused") else None,
        "starts": guest["starts"],
        "exit_code": guest["exit_code"],
        "restart": guest["restart"],
        "intercept_syncs": guest.get("intercept_syncs", True),
        "address": guest["address"] or None,
        "data": guest["data"],
        "command": guest["run"],
    }
