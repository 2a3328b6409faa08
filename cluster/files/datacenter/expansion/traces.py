"""Search and cache of trace files."""

from __future__ import annotations

import math
import struct
from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np

from cluster.files.datacenter.expansion.trace_group import GroupTraces, from_set
from cluster.files.datacenter.reading.text import read_text
from cluster.files.datacenter.schema.workload_schema import TracesLoad
from cluster.files.text_encoding import WrongEncoding, codec_name
from cluster.files.traces.formats import Format, is_planetlab, read, recognised, trace_files
from cluster.files.traces.selection import Selection
from cluster.files.traces.whole_percents import read_whole_percents
from cluster.system import shell
from cluster.system.file_names import backslash_hint, check_accessible
from fusion.errors import InvalidInput
from fusion.spec import Trace
from fusion.units import format_count, format_duration
from fusion.vms.guest.trace import parse_trace

#: Enough for one sample per second for three months.
MAX_TRACE_BYTES = 32 << 20

#: Number of reported mistakes per folder. If more files are invalid, it is probably the wrong
#: folder.
MAX_MISTAKES_PER_FOLDER = 5


class TraceFinder:
    """Finds traces in the first of ``places`` that has them, and reads every file once.

    The traces that are ``held`` need no file.
    """

    def __init__(self, places: Sequence[Path], held: Mapping[str, Trace] | None = None) -> None:
        self._held = {} if held is None else held
        self._places = tuple(dict.fromkeys(places))
        self._read: dict[tuple[Path, str | None], Trace] = {}
        self._groups: dict[object, GroupTraces] = {}

    def trace(self, written: str, interval_s: float) -> Trace:
        """Return the trace in the file ``written``. Raises ``InvalidInput``."""
        if written in self._held:
            return self._held[written]
        path = self._find(
            written, "create one with 'fusion traces FOLDER --count 1', and specify its file here"
        )
        if path.is_dir():
            raise InvalidInput(f"{written!r} is a folder; use kind: traces, or specify a file")
        return self._trace(path, written, interval_s)

    def group(self, load: TracesLoad, count: int | None) -> GroupTraces:
        """Return the first ``count`` VMs of a set of traces of any format.

        Raises ``InvalidInput``.
        """
        keys = frozenset(vars(load).items())
        if (keys, count) not in self._groups:
            found = self._group(load, count)
            self._groups[keys, count] = self._groups[keys, len(found.workloads)] = found
        return self._groups[keys, count]

    def _group(self, load: TracesLoad, count: int | None) -> GroupTraces:
        encoding = load.encoding and codec_name(load.encoding, "encoding")
        path = self._find(load.folder, _way_out(load.folder, count))
        try:
            written = Format(load.format) if load.format else None
            traces = []
            if written in {None, Format.PLANETLAB}:  # no other format has such files
                traces = self._whole_percents(path, load, count)
            form = Format.PLANETLAB if traces else written or recognised(path, encoding)
            if form is Format.PLANETLAB:
                traces = traces or self.folder(load.folder, load.interval, count, encoding)
                return GroupTraces([_part_of(trace, load) for trace in traces])
            found = read(path, load.folder, form, _selection(load, count), encoding=encoding)
        except WrongEncoding as error:
            raise InvalidInput(f"{error}, or set the workload's encoding key") from None
        except OSError as error:
            raise InvalidInput(f"{path} cannot be read: {error.strerror}") from error
        if not found.vms:
            raise InvalidInput(f"{path} doesn't have any VMs, or none in the selected period")
        if count is not None and count > len(found.vms):
            raise InvalidInput(
                f"{path} has only {format_count(len(found.vms), 'VM')}, but count is {count}; use "
                f"at most {len(found.vms)}, or remove count"
            )
        return from_set(found, load.percent)

    def _whole_percents(self, path: Path, load: TracesLoad, count: int | None) -> list[Trace]:
        """Return the traces of a folder in the usual form, or none if the files need more care."""
        found = read_whole_percents(path, count) if path.is_dir() else None
        if found is None:
            return []
        folder = load.folder.rstrip("/")
        return [
            Trace(percents, load.interval, f"{folder}/{name}")
            for name, percents in zip(found.names, found.traces(), strict=True)
        ]

    def folder(
        self, written: str, interval_s: float, count: int | None, encoding: str | None
    ) -> list[Trace]:
        """Return the traces of the first ``count`` files of a folder, sorted by name.

        Raises ``InvalidInput`` if there is no such folder, or if it has fewer files. Invalid files
        are reported together, one per line.
        """
        way_out = _way_out(written, count)
        path = self._find(written, way_out)
        if path.is_file() and not is_planetlab(path):
            raise InvalidInput(
                f"{written!r} is not in a known format; a load table needs the columns time, vm, "
                "cpu"
            )
        if not path.is_dir():
            raise InvalidInput(f"{written!r} is a file; use kind: trace, or specify a folder")
        files = _files_in(path)
        if not files:
            raise InvalidInput(f"folder {path} doesn't contain any files; {way_out}")
        if count is not None and count > len(files):
            raise InvalidInput(
                f"folder {path} has only {format_count(len(files), 'trace')}, but count is "
                f"{count}; use at most {len(files)}, or remove count"
            )
        traces, mistakes = [], []
        for file in files[:count]:
            source = f"{written.rstrip('/')}/{file.name}"
            try:
                traces.append(self._trace(file, source, interval_s, encoding))
            except WrongEncoding:  # one key fixes all files
                raise
            except InvalidInput as error:
                mistakes.append(str(error))
            if len(mistakes) == MAX_MISTAKES_PER_FOLDER:
                break
        if mistakes:
            raise InvalidInput("\n".join(mistakes))
        return traces

    def _find(self, written: str, way_out: str) -> Path:
        for place in self._places:
            path = place / written
            if path.exists():
                return path
            check_accessible(path)
        searched = ", ".join(str(place) for place in self._places)
        usual = f"; set FUSION_DATASETS to the folder that contains it, or {way_out}"
        hint = backslash_hint(written) or usual
        raise InvalidInput(f"{written!r} was not found in {searched}{hint}")

    def _trace(
        self, path: Path, source: str, interval_s: float, encoding: str | None = None
    ) -> Trace:
        found = self._read.get((path, encoding))
        if found is None:
            try:
                text = read_text(path, MAX_TRACE_BYTES, encoding, source)
            except OSError as error:
                raise InvalidInput(f"{path} cannot be read: {error.strerror}") from error
            found = self._read[path, encoding] = _trace_of(parse_trace(text, source))
        return Trace(found.percents, interval_s, source, found.exact)


def _trace_of(samples: Sequence[float]) -> Trace:
    """Return a trace of ``samples``, in a third of the time of ``Trace.of``."""
    if isinstance(samples, bytes):
        return Trace(samples, 0.0)
    exact = struct.pack(f"<{len(samples)}d", *samples)
    return Trace(np.rint(np.frombuffer(exact, "<f8")).astype(np.uint8).tobytes(), 0.0, exact=exact)


def _selection(load: TracesLoad, count: int | None) -> Selection:
    """Return the part of a trace that a group has."""
    interval_s = load.interval if "interval" in load.given else None
    end_s = math.inf if load.length is None else load.skip + load.length
    return Selection(count, interval_s, load.skip, end_s)


def _part_of(trace: Trace, load: TracesLoad) -> Trace:
    """Return the samples of ``trace`` that ``load`` has. Raises ``InvalidInput`` if it has none."""
    if not load.skip and load.length is None:
        return trace
    first = round(load.skip / load.interval)
    end = None if load.length is None else first + max(1, round(load.length / load.interval))
    samples = trace.samples[first:end]
    if not samples:
        ends = format_duration(len(trace.samples) * load.interval)
        raise InvalidInput(f"{trace.source} ends after {ends}; use a shorter skip")
    return Trace.of(samples, load.interval, trace.source)


def _way_out(written: str, count: int | None) -> str:
    command = f"fusion traces {shell.quote(written)} --count {count or 1052}"
    return f"generate synthetic traces with: {command}"


def _files_in(folder: Path) -> list[Path]:
    """Return the files of ``folder``, or of the only folder in it, sorted by name."""
    try:
        return sorted(trace_files(folder), key=lambda file: file.name)
    except OSError as error:
        raise InvalidInput(f"{folder} cannot be read: {error.strerror}") from error
