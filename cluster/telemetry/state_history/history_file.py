"""History file of a run: its tables in ``picture.json``, frames in chunks in ``picture.bin``."""

from __future__ import annotations

import json
import shutil
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Any, BinaryIO

from cluster.files.output_files import Unwritten, reported, write_text
from cluster.telemetry.state_history.history import CurrentTables, History
from cluster.telemetry.state_history.recorder import StateSample
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.states import VmDisplayState
from fusion.errors import InvalidInput

TABLES, FRAMES = "picture.json", "picture.bin"
#: Rises when readers come to rely on a new key; see ``cluster.tools.console.upgrades``.
FORMAT = 3


class HistoryFileWriter:
    """Writes a history file while a run goes on. A failure, for example of a full disk, ends it."""

    def __init__(self, folder: Path, about: dict[str, Any]) -> None:
        self._folder = folder
        self.about = about
        self._tables = CurrentTables(most_rows=1_000_000)
        self._history = History(len(about["hosts"]))
        self._chunks: list[list[float]] = []
        self._file: BinaryIO | None = None
        #: Set once it cannot be written; from then on, nothing is.
        self.problem: Unwritten | None = None

    def __enter__(self) -> HistoryFileWriter:
        with reported(self._folder / FRAMES):
            self._file = (self._folder / FRAMES).open("wb")
        return self

    def close(self) -> None:
        """Write what is buffered, and nothing more until ``go_on``."""
        if self._file is not None:
            self._try(self._file.close)

    def go_on(self, folder: Path) -> None:
        """Continue in ``folder`` with a copy of the closed file."""
        before, self._folder = self._folder / FRAMES, folder

        def copy() -> None:
            shutil.copyfile(before, folder / FRAMES)
            self._file = (folder / FRAMES).open("ab")

        if self.problem is None:
            self._try(copy)

    def _try(self, write: Callable[[], object]) -> None:
        try:
            with reported(self._folder / FRAMES):
                write()
        except Unwritten as problem:
            self.problem = self.problem or problem

    def add(self, sample: StateSample) -> None:
        self.about |= sample.hosts or {}
        self._tables.apply(sample.patch)
        self._history.add(sample.frame)
        self._flush(len(self._history.index()) - 1)

    def amend(self, patch: Patch) -> None:
        """Add changes of tables to the last sample."""
        self._tables.apply(patch)

    def _flush(self, until: int) -> None:
        """Write the chunks that are complete."""
        if self.problem is not None or self._file is None:
            return
        for number, first_s, last_s in self._history.index()[len(self._chunks) : until]:
            data = self._history.chunk(int(number)) or b""
            self._try(partial(self._file.write, data))
            if self.problem is not None:
                return
            self._chunks.append([number, first_s, last_s, len(data)])
            self._history.release(int(number))

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if self._history.counts:
            self._flush(len(self._history.index()))
        self.close()
        self._tables.facts["demand_peaks"] = self._history.demand_peaks
        document = {
            "format": FORMAT,
            "summary": {},  # comes first, so that lists of runs read only this
            "about": self.about,
            **self._tables.document(),
            "counts": list(self._history.counts),
            "chunks": self._chunks,
        }
        document["summary"] = summary(document)
        text = json.dumps(document, ensure_ascii=False, separators=(",", ":"), allow_nan=False)
        try:
            if self.problem is None:
                write_text(self._folder / TABLES, text)
        except Unwritten as problem:
            self.problem = problem
        if self.problem is not None:
            for name in (TABLES, FRAMES):
                (self._folder / name).unlink(missing_ok=True)


def summary(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return what lists of runs show of a history file."""
    about, counts = document["about"], document["counts"]
    return {
        "datacenter": about["datacenter"],
        "hosts": len(about["hosts"]),
        "vms": sum(counts[-1][1:-1]) - counts[-1][1 + VmDisplayState.GONE] if counts else 0,
        "seconds": round(counts[-1][0] - counts[0][0]) if counts else 0,
        "what": about.get("what", ""),
    }


class HistoryFile:
    """A history file on disk, in the format in which it was written."""

    def __init__(self, folder: Path) -> None:
        path = folder / TABLES
        try:
            found = json.loads(path.read_text("utf-8"))
        except FileNotFoundError:
            raise InvalidInput(
                f"{folder}: no state history found; record a run with 'fusion sim --out'"
            ) from None
        except OSError as error:
            raise InvalidInput(f"{path} cannot be read: {error.strerror}") from None
        except ValueError as error:
            raise InvalidInput(f"{path} is damaged: not valid JSON ({error})") from None
        self._frames = folder / FRAMES
        self.document = self._checked(path, found)

    def _checked(self, path: Path, found: Any) -> dict[str, Any]:
        """Return ``found`` if it is complete, and so are the frames."""
        if not isinstance(found, dict) or not isinstance(found.get("format"), int):
            raise InvalidInput(f"{path} is damaged: not a state history")
        if found["format"] > FORMAT:
            raise InvalidInput(
                f"{path} was written by a newer version of fusion (format {found['format']}; this "
                f"version reads up to {FORMAT}); upgrade fusion to open it"
            )
        try:
            expected = sum(int(size) for *_, size in found["chunks"])
            missing = {"about", "tables", "logs", "facts", "counts"} - found.keys()
            there = self._frames.stat().st_size
        except KeyError, TypeError, ValueError:
            raise InvalidInput(f"{path} is damaged: its frame list is incomplete") from None
        except OSError as error:
            raise InvalidInput(f"{self._frames} cannot be read: {error.strerror}") from None
        if missing:
            raise InvalidInput(f"{path} is damaged: {sorted(missing)[0]!r} is missing")
        if there != expected:
            raise InvalidInput(
                f"{self._frames} is damaged: it has {there:,} of {expected:,} bytes; record the "
                "run again with fusion sim --out"
            )
        return found

    def chunk(self, number: int) -> bytes | None:
        """Return a chunk, deflated."""
        sizes = [int(size) for *_, size in self.document["chunks"]]
        if not 0 <= number < len(sizes):
            return None
        with self._frames.open("rb") as file:
            file.seek(sum(sizes[:number]))
            return file.read(sizes[number])


def summary_of(folder: Path) -> dict[str, Any] | None:
    """Return the summary of the history file in ``folder``, without reading the rest; ``None``:
    none.
    """
    try:
        with (folder / TABLES).open(encoding="utf-8") as file:
            begin = file.read(4096)
        found, _ = json.JSONDecoder().raw_decode(begin, begin.index('"summary":') + 10)
    except OSError, ValueError:
        return None
    return found if isinstance(found, dict) else None
