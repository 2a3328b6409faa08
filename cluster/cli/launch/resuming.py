"""Options of ``up`` for a resume, and its messages about former runs."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any

from cluster.cli.terminal import output
from cluster.files.saved_states.folder import read_manifest
from cluster.live.resume.places import is_kept, states_of
from cluster.live.run.ending import end_of
from cluster.live.run.launch_record import LaunchRecord, launch_record
from cluster.live.run.run_folder import last_launched
from cluster.live.run.run_state import SIMULATED, RunState
from cluster.live.run.site_record import other_site
from cluster.system import shell
from fusion.errors import InvalidInput, Refused
from fusion.units import format_duration


def resume_arguments(*, resume: bool, state: str | None) -> list[str]:
    """Return the launcher's arguments for these options. Raises ``InvalidInput``."""
    if state is not None and not resume:
        raise InvalidInput("--state requires --resume")
    if state == "":
        raise InvalidInput("--state: specify a state from 'fusion state list', or its folder")
    return [f"--resume={state or ''}"] if resume else []


def resume_command(run: RunState) -> str:
    """Return the command that continues the datacenter of ``run`` in the same world."""
    world = " --world simulated" if run.world == SIMULATED else ""
    return f"fusion up {run.datacenter} --resume{world}"


def report_origin(run: RunState) -> dict[str, Any]:
    """Print what a launch has continued, or could have; return that as keys of its document."""
    folder = Path(run.folder)
    record = launch_record(folder)
    if not record.resumed_from:
        _name_crashed_run(run)
        _name_kept_state(run, record)
        return {"resumed_from": None, "resumed_at_s": None}
    output.note(f"resumed from {record.resumed_from} at {format_duration(record.began_s)}")
    for warning in record.warnings:
        output.warning(warning)
    return {"resumed_from": record.resumed_from, "resumed_at_s": record.began_s}


def _name_kept_state(run: RunState, record: LaunchRecord) -> None:
    """Name the last state that ``down --keep`` has saved, if possible one of the launched file."""

    def rank(state: Path) -> tuple[bool, float]:
        files: Iterable[str] = ()
        with suppress(Refused):
            files = read_manifest(state).launch.source
        return [*files][:1] == [*record.inputs.source][:1], state.stat().st_mtime

    if state := max(filter(is_kept, states_of(run.datacenter)), key=rank, default=None):
        output.note(
            f"this launch starts from the file; to resume the saved state instead: fusion down -d "
            f"{run.datacenter}; {resume_command(run)} --state {state.name}"
        )


def _name_crashed_run(run: RunState) -> None:
    folder = Path(run.folder)
    former = last_launched(folder.parent, before=folder)
    if (
        former is None
        or (run.tls and run.nodes)
        or other_site(former)
        or end_of(former) is not None
    ):
        return
    command = shell.join(["fusion", "up", run.datacenter, "--resume", "--state", str(former)])
    output.warning(
        f"the last run of {run.datacenter} wasn't shut down cleanly, and this launch starts "
        f"over from the file; to resume that run instead: fusion down -d {run.datacenter}; "
        f"{command}"
    )
