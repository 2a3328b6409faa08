"""Recorded runs that one page shows: those that were named, and others in the same folder."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Protocol

from cluster.system.file_names import check_accessible
from cluster.telemetry.state_history.frames import DamagedChunk
from cluster.telemetry.state_history.health.tables import with_health
from cluster.telemetry.state_history.history_file import FRAMES, TABLES, HistoryFile, summary_of
from cluster.tools.console.final_frames import FinalFrames
from cluster.tools.console.older_runs import TableRun, has_tables
from cluster.tools.console.recorded_programs import with_programs
from cluster.tools.console.upgrades.steps import upgrade
from fusion.errors import InvalidInput

#: Most runs that a page offers, and those that stay in memory.
MOST, KEPT = 500, 4

_ADVICE = "record one with 'fusion sim FILE --for 10m --out DIR'"


class Recording(Protocol):
    """A run that is over."""

    document: dict[str, Any]

    def chunk(self, number: int) -> bytes | None:
        """Return a chunk of frames, deflated."""


def read(folder: Path) -> Recording:
    """Return the run in ``folder``, in the current format. All readers of records call this.

    A run without a history file, such as one that is still going on, is shown from its CSV tables.
    Raises ``InvalidInput`` if there is no run, or it is damaged or has a newer format.
    """
    run = _as_recorded(folder)
    try:
        upgrade(run.document)
        run = FinalFrames(run.document, run.chunk)
        run.document = with_health(with_programs(run.document, folder))
    except DamagedChunk:
        raise InvalidInput(f"{folder / FRAMES} is damaged: some frames can't be read") from None
    except AttributeError, LookupError, TypeError, ValueError:
        raise InvalidInput(f"{folder / TABLES} is damaged: a table has incomplete rows") from None
    return run


def _as_recorded(folder: Path) -> Recording:
    if (folder / TABLES).exists():
        return HistoryFile(folder)
    if has_tables(folder):
        return TableRun(folder)
    if (folder / FRAMES).exists():
        raise InvalidInput(
            f"{folder}: this run is still in progress, or was interrupted; you can open it once "
            "it has finished"
        )
    check_accessible(folder / TABLES)
    raise InvalidInput(f"{folder}: not a recorded run; {_ADVICE}")


def is_run(folder: Path) -> bool:
    return (folder / TABLES).is_file() or has_tables(folder)


class RunCatalog:
    """Runs by their keys, which are their names in the address of the page."""

    def __init__(self, folders: Sequence[Path]) -> None:
        """Open ``folders``, or the first run of one that has many.

        Raises ``InvalidInput`` if one of them has no run.
        """
        chosen = [_checked(folder) for folder in folders]
        chosen = [run for each in chosen for run in (_runs_in(each)[:1] or [each])]
        chosen = list(dict.fromkeys(chosen))
        parents = dict.fromkeys(each.parent for each in chosen)
        others = [run for parent in parents for run in _runs_in(parent) if run not in chosen]
        self._folders: dict[str, Path] = {}
        for folder in [*chosen, *others][:MOST]:
            self._folders[self._key(folder)] = folder
        #: Keys of the runs that the page shows at first: one or two.
        self.shown = list(self._folders)[: min(2, len(chosen))]
        self._open = {key: read(self._folders[key]) for key in self.shown}

    def _key(self, folder: Path) -> str:
        key, parts = folder.name, folder.parts
        for longer in range(2, len(parts) + 1):
            if key not in self._folders:
                break
            key = "/".join(parts[-longer:])
        return key

    def list(self) -> list[dict[str, Any]]:
        """Return what the page's list of runs shows."""
        older = {"what": "recorded without state history"}
        return [
            {"key": key, **(summary_of(folder) or older)} for key, folder in self._folders.items()
        ]

    def open_runs(self) -> dict[str, Recording]:
        """Return the runs that the page shows at first."""
        return {key: self.run(key) for key in self.shown}

    def run(self, key: str) -> Recording:
        """Return a run of the list. Raises ``InvalidInput`` as ``read`` does."""
        found = self._open.pop(key, None) or read(self._folders[key])
        self._open[key] = found  # the last one that was used
        while len(self._open) > KEPT:
            del self._open[next(iter(self._open))]
        return found


def _checked(folder: Path) -> Path:
    if folder.is_file():
        raise InvalidInput(
            f"{folder} is a file; specify a recorded run's folder, or open a saved page in a "
            "browser"
        )
    if not folder.is_dir():
        check_accessible(folder)
        raise InvalidInput(f"{folder}: no such folder; {_ADVICE}")
    return folder.resolve()


def _runs_in(folder: Path) -> list[Path]:
    """Return ``folder``, if it is a run, or else the runs in it, with numbers in their order."""
    if is_run(folder):
        return [folder]
    try:
        found = [each for each in folder.iterdir() if each.is_dir() and is_run(each)]
    except OSError:  # the user may not see it
        return []
    return sorted(found, key=_natural)


def _natural(folder: Path) -> list[tuple[int, str]]:
    parts = re.findall(r"\d+|\D+", folder.name)
    return [(int(part), "") if part.isdecimal() else (0, part) for part in parts]
