"""Runs on this machine, as far as their files can be read."""

from __future__ import annotations

import os
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from cluster.live.run.process_table import alive
from cluster.live.run.run_folder import runs_of
from cluster.live.run.run_state import LAST_STATE, RunState, home, read
from cluster.live.run.site_record import first_site
from cluster.live.run.spare_machine import attach
from cluster.system.file_names import check_accessible
from fusion.base.names import format_names, suggestion
from fusion.errors import FusionError, InvalidInput, NotFound, NothingRuns

#: Names the run before the last one, whose own name few know.
PREVIOUS = "previous"


@dataclass(frozen=True)
class Run:
    """The folder of a run. ``recorded`` means that it was not shut down, and ``state`` is then the
    present one. ``damage`` is the reason why there is none.
    """

    folder: Path
    state: RunState | None = None
    recorded: bool = False
    damage: str = ""

    @property
    def datacenter(self) -> str:
        return self.state.datacenter if self.state else self.folder.parent.name

    @cached_property
    def running(self) -> bool:
        """Return whether any of its processes is left."""
        if self.state is None or not self.recorded:
            return False
        return any(map(alive, (self.state.launcher, *self.state.processes)))


def run_in(folder: Path) -> Run:
    """Return the run in ``folder``."""
    damage = ""
    for file, recorded in ((folder.parent / "run.json", True), (folder / LAST_STATE, False)):
        try:
            state = read(file)
        except FileNotFoundError:
            continue
        except (OSError, FusionError, AttributeError) as error:
            damage = damage or str(error).removesuffix("; remove it manually")
            continue
        if not recorded or Path(state.folder).name == folder.name:
            return Run(folder, state, recorded)
    return Run(folder, damage=damage)


def datacenters(name: str | None = None) -> list[Path]:
    """Return the folders of all datacenters with runs, or that of ``name``.

    Raises ``NothingRuns`` where there is none.
    """
    attach(name)
    found = [folder for folder in sorted(home().glob("*/")) if _runs(folder)]
    if not found:
        raise NothingRuns(f"no runs found in {home()}; launch a datacenter with 'fusion up'")
    if name is None:
        return found
    names = [folder.name for folder in found]
    if name not in names:
        hint = suggestion(name, names, f"available: {format_names(names, 5)}")
        raise NothingRuns(f"datacenter {name} has no run on this machine; {hint}")
    return [home() / name]


def current_run(datacenter: Path) -> Run:
    """Return the run that goes on in the folder of a datacenter, or else its last one."""
    runs = [run_in(folder) for folder in _runs(datacenter)]
    return next((run for run in runs if run.recorded), runs[-1])


def find_run(datacenter: str | None, wanted: str | None) -> Run:
    """Return the run with the name or folder ``wanted``; by default, the one that goes on, or else
    the last one. Raises ``FusionError`` with the remedy.
    """
    if wanted is not None and os.sep in wanted:
        return _run_at(Path(wanted).resolve(), datacenter)
    folders = datacenters(datacenter)
    if wanted not in (None, PREVIOUS):
        known = {run.name: run for folder in folders for run in _runs(folder)}
        if wanted not in known:
            names = sorted(known, reverse=True)
            raise NotFound(f"--run: run {wanted!r} not found; available: {format_names(names, 5)}")
        return run_in(known[wanted])
    run = _usual([current_run(folder) for folder in folders])
    if wanted is None:
        return run
    earlier = [folder for folder in _runs(run.folder.parent) if folder.name < run.folder.name]
    if not earlier:
        raise NotFound(f"--run: {run.datacenter} has no run before {run.folder.name}")
    return run_in(earlier[-1])


def _run_at(folder: Path, datacenter: str | None) -> Run:
    if not ((folder / "logs").is_dir() or any(folder.glob("*.sqlite"))):
        check_accessible(folder / "logs")
        raise InvalidInput(f"--run: {folder} is not a live run's folder; see {home()}")
    run = run_in(folder)
    if datacenter not in (None, run.datacenter):
        raise InvalidInput(f"--run: {folder} belongs to {run.datacenter}, not {datacenter}")
    return run


def _usual(runs: list[Run]) -> Run:
    """Return the run that commands mean without a name; of two sites, that is the first."""
    candidates = [run for run in runs if run.recorded] or runs
    names = {run.datacenter for run in candidates}
    candidates = [run for run in candidates if first_site(run.folder) not in names] or candidates
    if len(candidates) > 1 and candidates[0].recorded:
        listed = ", ".join(run.datacenter for run in candidates)
        raise NothingRuns(
            f"several datacenters are running ({listed}); choose one with --datacenter NAME"
        )
    return max(candidates, key=lambda run: run.folder.name)


def _runs(datacenter: Path) -> list[Path]:
    return [folder for folder in runs_of(datacenter) if folder.is_dir()]
