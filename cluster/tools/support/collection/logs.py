"""Logs and output of the processes, and the errors in them."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Collection, Iterator
from datetime import datetime
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

from cluster.live.run.log_files import OLDER
from cluster.programs.logs import read_log
from cluster.programs.places import ProgramPlaces
from cluster.tools.support.collection import included
from cluster.tools.support.collection.entries import Entry, Topic, without_clock
from cluster.tools.support.collection.folder import LOGS, Folder
from cluster.tools.support.collection.period import Period
from cluster.tools.support.collection.redaction import REMOVED, without_secret_keys
from cluster.tools.support.runs import Run
from fusion.units import format_count, format_size

#: Of a longer log, only the end is taken.
MOST_BYTES = 16 << 20

Line = dict[str, Any]

_COMMON = frozenset({"event", "timestamp", "level", "logger", "process", "exception", "stack"})
_TOPICS = {"warning": Topic.WARNING, "error": Topic.ERROR, "critical": Topic.ERROR}
_TRACEBACK = re.compile(
    r"^Traceback \(most recent call last\):\n(?:[ \t].*\n)*(.+)|^(Fatal Python error.*)", re.M
)


def collect_logs(run: Run, period: Period, folder: Folder, names: Collection[str]) -> list[Entry]:
    """Copy the logs of the processes with these ``names``, and of all that name themselves."""
    entries: list[Entry] = []
    for file in sorted((run.folder / LOGS).glob("*")):
        name = f"{LOGS}/{file.name}"
        if file.suffix == OLDER and file.with_suffix("").is_file():
            continue  # it is read with the newer part
        try:
            if any(fnmatchcase(file.name, pattern) for pattern in included.OUTPUTS):
                entries += _copy_output(file, name, period, folder)
            elif file.suffix == ".jsonl":
                entries += _copy_log(file, period, folder, known=file.stem in names)
            else:
                folder.miss(name, "not on the list of included files")
        except OSError as error:
            folder.miss(name, error)
    entries += _copy_supervisor_logs(ProgramPlaces(run.folder), period, folder)
    if run.state is not None and run.state.ray_folder:
        entries += _copy_ray_errors(Path(run.state.ray_folder), period, folder)
    return entries


def _copy_supervisor_logs(places: ProgramPlaces, period: Period, folder: Folder) -> list[Entry]:
    """Copy what happened to real programs, without their commands and their output."""
    if not places.folder.is_dir():
        return []
    why = "they may contain secrets or any other data; view them with 'fusion vm logs'"
    folder.miss("real program logs", why)
    with folder.attempt(f"{LOGS}/programs.jsonl"):
        events = (it for it in read_log(places.events) if it["at_s"] >= period.from_s)
        rows = ({key: it[key] for key in included.PROGRAM_EVENT_KEYS if key in it} for it in events)
        folder.write_rows(f"{LOGS}/programs.jsonl", rows)
    with folder.attempt(name := f"{LOGS}/{places.errors.name}"):
        return _copy_output(places.errors, name, period, folder)
    return []


def _copy_ray_errors(ray: Path, period: Period, folder: Folder) -> Iterator[Entry]:
    """Copy what crashed processes wrote past their logs."""
    folders = [*ray.glob("*/session_latest/logs"), ray / "session_latest" / "logs"]
    for pattern in included.RAY_OUTPUTS:
        for file in sorted(file for logs in folders for file in logs.glob(pattern)):
            name = f"{LOGS}/ray/{file.name}"
            try:
                # Ray begins each file with lines such as ":job_id:01000000".
                if re.search(r"^[^:\n]", _end_of(file, name, folder), re.M):
                    yield from _copy_output(file, name, period, folder)
            except OSError as error:
                folder.miss(name, error)


def _end_of(file: Path, name: str, folder: Folder) -> str:
    """Return the end of a log, also from the part before its last rotation."""
    raw, skipped = _last_bytes(file, MOST_BYTES)
    older = Path(f"{file}{OLDER}")
    if older.exists() and not skipped:
        before, skipped = _last_bytes(older, MOST_BYTES - len(raw))
        raw = before + raw
        if not skipped:
            folder.miss(name, "the log was rotated; its oldest lines may be gone")
    if skipped:
        folder.miss(name, f"only the last {format_size(MOST_BYTES)} are included")
        raw = raw.partition(b"\n")[2]
    return raw.decode(errors="replace")


def _last_bytes(file: Path, at_most: int) -> tuple[bytes, bool]:
    """Return the end of a file, and whether there is more before it."""
    if file.is_symlink() or not file.is_file():
        raise OSError("not a regular file")
    with file.open("rb") as opened:
        skipped = opened.seek(max(0, opened.seek(0, os.SEEK_END) - at_most))
        return opened.read(at_most), skipped > 0


def _copy_output(file: Path, name: str, period: Period, folder: Folder) -> list[Entry]:
    """Copy output whose lines have no times: all of it, if any is recent."""
    text, at_s = _end_of(file, name, folder), period.instant_s(file.stat().st_mtime)
    if not text or at_s < period.from_s:
        return []
    folder.write_text(name, text)
    errors = dict.fromkeys(found[1] or found[2] for found in _TRACEBACK.finditer(text))
    return [Entry(at_s, Topic.ERROR, f"{name}, by this time: {error}") for error in errors]


def _copy_log(file: Path, period: Period, folder: Folder, *, known: bool) -> list[Entry]:
    name = f"{LOGS}/{file.name}"
    lines, damaged = _parsed(_end_of(file, name, folder), period)
    if file.name == included.API_AUDIT:
        lines = [(at_s, _audited(line)) for at_s, line in lines]
    elif lines and not known and all(line.get("process") != file.stem for _, line in lines):
        folder.miss(name, "not a process log")
        return []
    if damaged:
        folder.miss(name, f"{format_count(damaged, 'damaged line')}, kept as text")
    folder.write_rows(name, (line for at_s, line in lines if at_s >= period.from_s))
    return list(_entries(file.stem, lines))


def _parsed(text: str, period: Period) -> tuple[list[tuple[float, Line]], int]:
    """Return the lines with their instants, and the number of damaged ones."""
    lines: list[tuple[float, Line]] = []
    at_s, damaged, broken = 0.0, 0, False
    for written in filter(None, text.split("\n")):
        try:
            line = without_secret_keys(json.loads(written))
            at_s = period.instant_s(datetime.fromisoformat(line["timestamp"]).timestamp())
            lines.append((at_s, line))
            broken = False
        except ValueError, TypeError, KeyError, RecursionError:
            if not broken:  # a key has several lines, by which it is recognised
                lines.append((at_s, {"damaged": []}))
            lines[-1][1]["damaged"].append(written.replace("\0", ""))
            damaged, broken = damaged + 1, True
    for _, line in lines if damaged else ():
        if "timestamp" not in line:
            line["damaged"] = "\n".join(line["damaged"])
    return lines, damaged


def _audited(line: Line) -> Line:
    kept = {key: line[key] for key in included.API_AUDIT_KEYS if key in line}
    if kept.get("user") and kept.get("status") not in (200, 403):
        kept["user"] = REMOVED  # people type their password in place of their name
    return kept


def _entries(process: str, lines: list[tuple[float, Line]]) -> Iterator[Entry]:
    starts = 0
    for at_s, line in lines:
        event = str(line.get("event", ""))
        if event == "starting":
            starts += 1
            if starts > 1:
                yield Entry(at_s, Topic.RESTART, f"the {process} process restarted")
        elif (topic := _TOPICS.get(str(line.get("level")))) and not event.startswith("fault "):
            details = " ".join(f"{key}={line[key]!r}" for key in line if key not in _COMMON)
            event = without_clock(event)
            parts = (event, details, _exception(line.get("exception")))
            text = f"{process}: {'; '.join(filter(None, parts))}"
            yield Entry(at_s, topic, text, event=event if "kind" in line else "")


def _exception(stacks: Any) -> str:
    """Return the type, text and place of a logged exception; of a group, those of the first."""
    try:
        stack = stacks[0]
        if stack.get("exceptions"):
            return _exception(stack["exceptions"][0])
        place = "".join(
            f" in {frame['name']} ({Path(frame['filename']).name}:{frame['lineno']})"
            for frame in stack["frames"][-1:]
        )
        return f"{stack['exc_type']}: {stack['exc_value']}{place}"
    except TypeError, LookupError, AttributeError:
        return stacks.strip().rpartition("\n")[2] if isinstance(stacks, str) else ""
