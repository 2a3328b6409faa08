"""Saving the state of a datacenter, for ``state save`` and ``down --keep``."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster.live.run import processes
from cluster.live.run.run_state import RunState, launched_by_other_version
from cluster.live.time_control import TimeControl
from cluster.live.timing.page import TimePage
from fusion.errors import NothingRuns, Refused


def check_savable(run: RunState) -> None:
    """Raise ``FusionError`` unless all stores of ``run`` are here, and its time can be paused."""
    from cluster.live.resume.saving import check_single_site
    from cluster.live.run.saved_datacenter import file_of

    folder, lives = Path(run.folder), processes.alive(run.launcher)
    check_single_site(folder)
    if run.tls or run.supervisor:
        where = "several machines" if run.tls else "an existing Ray cluster, with a standby"
        raise Refused(
            f"datacenter {run.datacenter} runs on {where}; such a datacenter cannot be saved or "
            "resumed"
        )
    if lives and run.phase == "launching":
        raise NothingRuns(
            f"datacenter {run.datacenter} is still being launched; try again in a moment"
        )
    if not file_of(folder).exists():
        raise Refused(f"the launch of {run.datacenter} has ended before there was anything to keep")
    if lives and not TimePage.exists(folder):
        raise launched_by_other_version(run.datacenter)


def save_state(run: RunState, folder: Path, *, stay_paused: bool = False) -> None:
    """Save a datacenter that is savable as the state in ``folder``. Raises ``FusionError``.

    Time is paused meanwhile, and then goes on as before, unless it is to ``stay_paused``.
    """
    from cluster.live.resume.saving import save_run  # it imports the stores of all roles

    if not processes.alive(run.launcher):
        save_run(Path(run.folder), folder)
        return
    control = TimeControl(run)
    goes_on = not control.status().paused
    with _interrupted_by_signals():
        try:
            asyncio.run(control.pause())
            save_run(Path(run.folder), folder)
            goes_on = goes_on and not stay_paused
        finally:
            if goes_on:
                asyncio.run(control.resume())


@contextmanager
def _interrupted_by_signals() -> Iterator[None]:
    """Treat SIGTERM and a closed terminal as Ctrl-C, so that they leave no datacenter paused."""
    numbers = (signal.SIGTERM, signal.SIGHUP)
    before = [signal.signal(number, signal.default_int_handler) for number in numbers]
    try:
        yield
    finally:
        for number, handler in zip(numbers, before, strict=True):
            signal.signal(number, handler)
