"""Reasons why a party of a launched datacenter does not answer."""

from __future__ import annotations

from pathlib import Path

from cluster.live.run import processes
from cluster.live.run.disk import has_room
from cluster.live.run.run_state import RunState
from cluster.live.run.spare_machine import find_in_cluster
from cluster.live.timing.shared_clock import clock_of
from cluster.live.timing.status import status_of
from fusion.errors import NothingRuns


def why_time_waits(run: RunState) -> str:
    """Return a sentence if the time of ``run`` is paused or slow, and else nothing."""
    status = status_of(clock_of(run))
    if status.paused and not status.waits_for_disk:
        if status.waits_for:
            return "time is paused because an experiment's command is suspended"
        return f"time is paused; resume it with 'fusion time resume -d {run.datacenter}'"
    return status.hindrance


def killed(run: RunState) -> NothingRuns:
    """Return the error for a datacenter whose launcher was killed and could not clean up."""
    if run.supervisor:
        return NothingRuns(
            f"datacenter {run.datacenter} has no relay on this machine; one starts within seconds "
            f"once a node of its Ray cluster ({run.ray_address}) is running here; if that cluster "
            f"has stopped, clean up with 'fusion down -d {run.datacenter}'"
        )
    full = "" if has_room(Path(run.folder)) else f", and the disk holding {run.folder} is full"
    cause = f"its launcher (pid {run.launcher.pid}) was killed"
    cause = "the machine has restarted" if run.earlier_boot else cause
    return NothingRuns(
        f"datacenter {run.datacenter} is not running: {cause}{full}; clean up with 'fusion down "
        f"-d {run.datacenter}', or resume it with 'fusion up {run.datacenter} --resume'"
    )


def find_living(datacenter: str | None) -> RunState:
    """Return the datacenter of that name, or the only one. Raises ``NothingRuns``."""
    run = find_in_cluster(datacenter)
    if not processes.alive(run.launcher):
        raise killed(run)
    return run


def remedy_of_silence(run: RunState, log: str) -> str:
    """Return why a party of ``run`` does not answer, as far as time shows it, or else its log."""
    status = status_of(clock_of(run))
    if status.is_behind:
        return f"{status.hindrance}; try again"
    return why_time_waits(run) or f"see {run.folder}/logs/{log}.jsonl"
