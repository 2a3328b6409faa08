"""Saving and restoring the data of real programs.

Programs write to folders of the run, and not to the emulated volumes. A saved state therefore has
an archive of these folders, and a resumed run gets a copy of them.
"""

from __future__ import annotations

import shutil
from pathlib import Path

from cluster.files.saved_states.folder import PROGRAMS
from cluster.programs.client import SupervisorClient, SupervisorGone
from cluster.programs.data.folder_copies import copy_folder, pack, unpack
from cluster.programs.places import ProgramPlaces


def kept_names(places: ProgramPlaces) -> list[str]:
    """Return the paths that a resume needs, relative to the folder of the programs.

    These are the data of VMs, snapshots and clients, and the record of the VMs that have programs.
    """
    folders = (*places.folder.glob("data/*"), *places.folder.glob("snapshots/*/*"))
    paths = (places.owners, places.clients, *sorted(folders))
    # Names with a leading dot are temporary, such as a copy that is under way.
    whole = (path for path in paths if path.exists() and not path.name.startswith("."))
    return [str(path.relative_to(places.folder)) for path in whole]


def save_data(run_folder: Path, state: Path) -> None:
    """Add the data of a run's programs, if it has any, to the saved state in ``state``.

    The supervisor pauses the programs while it packs their data, so that the copy is consistent.

    Raises ``OSError``, and ``FusionError``.
    """
    places = ProgramPlaces(run_folder.absolute())
    if places.folder.is_dir():
        try:
            SupervisorClient(run_folder).ask("save-data", archive=str(state.absolute() / PROGRAMS))
        except SupervisorGone:  # its programs have ended too, so nothing writes any more
            pack(places.folder, kept_names(places), state / PROGRAMS)


def resume_state(state: Path, run_folder: Path) -> None:
    """Unpack the data of programs from a verified ``state`` into a run. Raises ``OSError``."""
    if (state / PROGRAMS).exists():
        unpack(state / PROGRAMS, ProgramPlaces(run_folder).folder)


def resume_run(former: Path, run_folder: Path) -> None:
    """Copy the data of programs from an ended run to a new one. Raises ``OSError``."""
    old, new = ProgramPlaces(former), ProgramPlaces(run_folder)
    for name in kept_names(old):
        new.folder.mkdir(mode=0o700, exist_ok=True)
        source = old.folder / name
        (copy_folder if source.is_dir() else shutil.copyfile)(source, new.folder / name)
