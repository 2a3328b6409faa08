"""Place of the database of Prometheus for a run. Two sites share that of one of them."""

from __future__ import annotations

import os
from pathlib import Path

from cluster.system import files
from cluster.telemetry.observe.places import PROMETHEUS_DATA

#: File with the path of the other site's database. Users of Windows may not create symbolic links.
_LINK = f"{PROMETHEUS_DATA}.link"


def database_of(run: Path) -> Path:
    """Return the database of the run in a folder, which need not exist."""
    try:
        return Path(os.fsdecode(files.read_bytes(run / _LINK)))
    except FileNotFoundError:
        return (run / PROMETHEUS_DATA).resolve()  # earlier versions have made a symbolic link


def is_linked(run: Path) -> bool:
    """Return whether a run uses the database of its other site."""
    return (run / _LINK).exists() or (run / PROMETHEUS_DATA).is_symlink()


def link_database(run: Path, database: Path) -> None:
    """Have a run use ``database``, unless it has one."""
    if not (is_linked(run) or (run / PROMETHEUS_DATA).exists()):
        files.write_atomically(run / _LINK, os.fsencode(database.resolve()))


def remove_link(run: Path) -> None:
    """Have a linked run use a database of its own; no samples are deleted."""
    files.remove(run / _LINK)
    files.remove(run / PROMETHEUS_DATA)
