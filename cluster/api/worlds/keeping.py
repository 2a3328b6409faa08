"""Saved states of datacenters that other processes run."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

from cluster.live.run import processes
from cluster.live.run.machines import machines_of
from cluster.live.run.other_version import launched_by_other_version
from cluster.live.run.run_state import RunState
from cluster.live.time_control import TimeControl
from cluster.live.timing.page import TimePage
from fusion.errors import NothingRuns, Refused


def check_savable(run: RunState, *, ends: bool = False) -> None:
    """Raise ``FusionError`` unless ``run`` can be saved while it goes on, or when it ``ends``."""
    from cluster.live.resume.saving import check_single_site
    from cluster.live.run.saved_datacenter import file_of

    folder, lives = Path(run.folder), processes.alive(run.launcher)
    check_single_site(folder)
    if run.tls and machines_of(folder) is None:
        raise launched_by_other_version(run.datacenter)
    if run.supervisor and not ends:
        where = "several machines" if run.tls else "an existing Ray cluster, with a standby"
        raise Refused(
            f"datacenter {run.datacenter} is running on {where}, so it can only be saved at "
            "shutdown; use 'fusion down --keep'"
        )
    if lives and run.phase == "launching":
        raise NothingRuns(
            f"datacenter {run.datacenter} is still being launched; try again in a moment"
        )
    if not file_of(folder).exists():
        raise Refused(f"the launch of {run.datacenter} ended before there was anything to save")
    if lives and not run.tls and not TimePage.exists(folder):
        raise launched_by_other_version(run.datacenter)


def save_state(
    run: RunState,
    folder: Path,
    *,
    wait: Callable[[Coroutine[Any, Any, object]], object],
    ends: bool = False,
) -> None:
    """Save a datacenter that is savable as the state in ``folder``. Raises ``FusionError``.

    Time is held meanwhile. If the datacenter ``ends``, it stays paused afterwards. ``wait`` runs
    these changes, all in one event loop.
    """
    from cluster.live.resume.saving import save_run  # it imports the stores of all roles

    if not processes.alive(run.launcher):
        save_run(Path(run.folder), folder)
        return
    control, hold = TimeControl(run), AsyncExitStack()
    try:
        wait(hold.enter_async_context(control.held()))
    except Refused:  # a launcher of 0.6 has no holds, but an upgrade begins with this save
        if not ends:
            raise
        wait(control.pause())
    try:
        save_run(Path(run.folder), folder)
        if ends:
            wait(control.pause())
    finally:
        wait(hold.aclose())
