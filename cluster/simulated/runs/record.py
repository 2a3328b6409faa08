"""Runs on disk: a manifest, tables over time, and the state history."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from cluster.files.output_files import Unwritten
from cluster.simulated.runs.journal import Journal
from cluster.simulated.runs.manifest import write_manifest
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.provenance import Provenance
from cluster.simulated.runs.run import RunObserver, RunRequest, never, run
from cluster.simulated.runs.state_history import HistoryObserver
from cluster.simulated.runs.tables import Tables
from cluster.system.file_names import check_output_path
from fusion.errors import InvalidInput, Refused


def new_folder(folder: Path) -> None:
    """Create ``folder``. Raises ``Refused`` where it is not empty: nothing is overwritten."""
    check_output_path(folder)
    if folder.exists() and not folder.is_dir():
        raise InvalidInput(f"{folder}: not a folder; choose an empty or new folder")
    if folder.is_dir() and any(folder.iterdir()):
        raise Refused(f"{folder}: not empty, and won't be overwritten; choose another folder")
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise InvalidInput(
            f"{folder}: cannot be created: {error.strerror}; choose another folder"
        ) from error


def record(
    request: RunRequest,
    folder: Path,
    origin: Provenance,
    *,
    journal: Journal | None = None,
    observers: Sequence[RunObserver] = (),
    interrupted: Callable[[], bool] = never,
) -> RunOutcome:
    """Run ``request`` and write it to the new ``folder``; this does not affect the digest.

    If the record cannot be completed, the outcome has the reason.
    """
    new_folder(folder)
    journal = journal or Journal()
    recording = Recording(folder, request)
    journal.added.follow(recording.write_event)
    try:
        outcome = run(
            request,
            journal=journal,
            observers=[*recording.observers, *observers],
            interrupted=interrupted,
        )
    finally:
        recording.end()
    return recording.complete(request, outcome, origin)


class Recording:
    """Files of a run while it goes on."""

    def __init__(self, folder: Path, request: RunRequest) -> None:
        """Create the files. Raises ``Unwritten``."""
        self._folder = folder
        self._files = ExitStack()
        self._tables = self._files.enter_context(Tables(folder, request))
        self._pictures = self._files.enter_context(HistoryObserver(folder, request))
        self.observers: tuple[RunObserver, ...] = (self._tables, self._pictures)
        self.write_event = self._tables.write_event

    def pause(self) -> None:
        """Write what is buffered, and nothing more until ``go_on``."""
        self._tables.close()
        self._pictures.history_file.close()

    def go_on(self, folder: Path, request: RunRequest, facts: Mapping[str, str]) -> None:
        """Continue in the new ``folder`` with copies of the files, for another ``request``.

        The page gets ``facts``.
        """
        self._folder = folder
        self._tables.go_on(folder)
        self._pictures.go_on(folder, request, facts)

    def end(self) -> None:
        """Close the files; only the manifest is missing."""
        self._files.close()

    def complete(self, request: RunRequest, outcome: RunOutcome, origin: Provenance) -> RunOutcome:
        """Write the manifest after the other files; return ``outcome``, with the reason if the
        record is incomplete.
        """
        if problem := self._tables.problem or self._pictures.history_file.problem:
            return replace(outcome, unwritten=str(problem))
        try:
            write_manifest(request, outcome, self._tables.period_s, self._folder, origin)
        except Unwritten as problem:
            return replace(outcome, unwritten=str(problem))
        return outcome
