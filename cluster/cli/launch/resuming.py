"""Options of ``up`` for a resume, and its messages about former runs."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from cluster.cli.terminal import output
from cluster.live.run.ending import end_of
from cluster.live.run.launch_record import launch_record
from cluster.live.run.run_folder import last_launched
from cluster.live.run.run_state import SIMULATED, RunState
from cluster.live.run.site_record import other_site
from cluster.system import shell
from fusion.errors import InvalidInput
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
        return {"resumed_from": None, "resumed_at_s": None}
    output.note(f"resumed from {record.resumed_from} at {format_duration(record.began_s)}")
    for warning in record.warnings:
        output.warning(warning)
    return {"resumed_from": record.resumed_from, "resumed_at_s": record.began_s}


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
