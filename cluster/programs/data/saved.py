"""Folders of programs on their way into saved states, and into the runs that resume them."""

from __future__ import annotations

import shutil
from pathlib import Path

from cluster.files.folder_copies import copy_folder, pack, unpack
from cluster.files.saved_states.folder import PROGRAMS
from cluster.programs.client import SupervisorClient, SupervisorGone
from cluster.programs.places import ProgramPlaces


def kept_names(places: ProgramPlaces) -> list[str]:
    """Return the entries that outlast a run, relative to the folder of its programs."""
    owners = (*places.folder.glob("data/*"), *places.folder.glob("snapshots/*/*"))
    paths = (places.owners, places.clients, *sorted(owners))
    whole = (path for path in paths if path.exists() and not path.name.startswith("."))
    return [str(path.relative_to(places.folder)) for path in whole]


def save_data(run_folder: Path, state: Path) -> None:
    """Write the folders of a run, if it has any, to a ``state``; programs are stopped meanwhile.

    Raises ``OSError``, and ``FusionError``.
    """
    places = ProgramPlaces(run_folder.absolute())
    if places.folder.is_dir():
        try:
            SupervisorClient(run_folder).ask("save-data", archive=str(state.absolute() / PROGRAMS))
        except SupervisorGone:  # and all programs with it
            pack(places.folder, kept_names(places), state / PROGRAMS)


def resume_state(state: Path, run_folder: Path) -> None:
    """Give a new run the folders of a checked ``state``, if it has any. Raises ``OSError``."""
    if (state / PROGRAMS).exists():
        unpack(state / PROGRAMS, ProgramPlaces(run_folder).folder)


def resume_run(former: Path, run_folder: Path) -> None:
    """Give a new run the folders of one that has ended, if it has any. Raises ``OSError``."""
    old, new = ProgramPlaces(former), ProgramPlaces(run_folder)
    for name in kept_names(old):
        new.folder.mkdir(mode=0o700, exist_ok=True)
        source = old.folder / name
        (copy_folder if source.is_dir() else shutil.copyfile)(source, new.folder / name)
