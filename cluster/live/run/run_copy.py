"""Copy of the folder of a running datacenter, which reads like that of one that has ended."""

from __future__ import annotations

import shutil
import sqlite3
from contextlib import closing, suppress
from pathlib import Path

from cluster.live.run.credentials import CREDENTIALS, PLAN
from cluster.live.run.ending import save_end
from cluster.live.run.permissions import create_private
from cluster.live.run.saved_datacenter import load_datacenter, update_datacenter
from cluster.programs.places import ProgramPlaces
from fusion.programs.notes import as_recorded

_SECRETS = (*CREDENTIALS, PLAN)
_STORE = ".sqlite"
_JOURNALS = (".sqlite-wal", ".sqlite-shm", ".sqlite-journal")


def copy_run(run: Path, target: Path, now_s: float) -> None:
    """Copy all files but keys and logins into the empty ``target``. Raises ``OSError``.

    Of real programs, it gets only the logs.
    """
    programs = ProgramPlaces(run)
    for file in sorted(run.rglob("*")):
        name = file.relative_to(run)
        if file.is_relative_to(programs.folder):
            continue
        if not file.is_file() or name.as_posix() in _SECRETS or file.suffix in _JOURNALS:
            continue
        (target / name).parent.mkdir(parents=True, exist_ok=True)
        with suppress(FileNotFoundError):  # a draft, or a log that has been rotated
            (copy_store if file.suffix == _STORE else shutil.copy2)(file, target / name)
    if programs.exist:
        programs.copy_logs(target)
        update_datacenter(as_recorded(load_datacenter(target)), target)
    save_end(target, now_s)


def copy_store(file: Path, target: Path) -> None:
    """Copy a store that its role may be writing to. Raises ``OSError``."""
    create_private(target)
    try:
        with (
            closing(sqlite3.connect(f"{file.absolute().as_uri()}?mode=ro", uri=True)) as store,
            closing(sqlite3.connect(target)) as copy,
        ):
            store.backup(copy)
    except sqlite3.Error as error:
        raise OSError(f"{file.name}: {error}") from error
