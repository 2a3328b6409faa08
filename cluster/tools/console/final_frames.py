"""Frames of a finished record, corrected by its accounts, which are backdated after a sample."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

import numpy as np

from cluster.telemetry.state_history.accounts.rows import vm_outages
from cluster.telemetry.state_history.frames import NO_HOST, Frame, unpacked
from cluster.telemetry.state_history.history import CHUNK, History
from cluster.telemetry.state_history.source import Document, end_of
from cluster.telemetry.state_history.states import NOT_ON_HOST, VmDisplayState
from cluster.telemetry.state_history.stopped_hosts import STOPPING
from fusion.arrays import Floats

_WITHOUT_HOST = *NOT_ON_HOST, VmDisplayState.ABANDONED


class FinalFrames:
    """A recording with final VM states and demand peaks. ``document`` has the current format."""

    def __init__(self, document: Document, chunk: Callable[[int], bytes | None]) -> None:
        about, tables = document["about"], document["tables"]
        hosts = len(about["hosts"]) - about.get("added_hosts", 0)
        row_of = {name: int(row) for row, (name, _) in tables.get("vms", {}).items()}
        outages = [
            (row_of[account["name"]], phase["began"], end_of(phase["ended"]))
            for account, phase in vm_outages(tables.get("accounts", {}).values())
            if account["name"] in row_of
        ]
        rows, from_s, to_s = np.array(outages).reshape(-1, 3).T
        accounted = np.unique(rows).astype(np.int64)
        host_row = {name: row for row, name in enumerate(about["hosts"])}
        stops = [
            (host_row[host], fault["began"], end_of(fault["ended"]))
            for fault in tables.get("faults", {}).values()
            for host in fault["targets"]
            if fault["kind"] in STOPPING and host in host_row
        ]
        # A record that has its peaks also has current frames, which only outages can change.
        is_current, peaks = "demand_peaks" in document["facts"], list[list[float]]()
        counts = list[list[float]]()
        self._recorded, self._corrected = chunk, dict[int, bytes | None]()
        # It also gets a frame wherever an outage begins or ends, to a tenth of a second.
        edges_s = np.unique(np.ceil(np.append(from_s, to_s) * 10) / 10 if is_current else [])
        chunks = document["chunks"]
        for index, (number, first_s, last_s, *_) in enumerate(chunks):
            own = document["counts"][index * CHUNK : (index + 1) * CHUNK]
            until_s = chunks[index + 1][1] if index + 1 < len(chunks) else last_s
            has_marks = any(row[1 + VmDisplayState.UNREACHABLE] for row in own)
            if is_current and not has_marks and not ((from_s <= until_s) & (first_s < to_s)).any():
                counts += own
                continue
            history = History(hosts)
            history.demand_peaks, history.chunk_frames = peaks, np.inf
            for frame in _repeated(
                list(unpacked(chunk(int(number)) or b"", hosts)), edges_s, until_s
            ):
                frame.vm_host[np.isin(frame.vm_state, _WITHOUT_HOST)] = NO_HOST
                down = rows[(from_s <= frame.time_s) & (frame.time_s < to_s)]
                stopped = [row for row, began, ended in stops if began <= frame.time_s < ended]
                # An outage may also have ended earlier than the recorder knew.
                marked = np.flatnonzero(frame.vm_state == VmDisplayState.UNREACHABLE)
                frame.vm_state[marked[np.isin(marked, accounted)]] = VmDisplayState.RUNS
                history.add(frame.with_down(down.astype(np.int64), stopped))
            self._corrected[int(number)] = history.chunk(0)
            counts += history.counts
        facts = {"demand_peaks": peaks} | document["facts"]
        self.document = {**document, "facts": facts, "counts": counts or document["counts"]}

    def chunk(self, number: int) -> bytes | None:
        return self._corrected.get(number) or self._recorded(number)


def _repeated(frames: list[Frame], instants_s: Floats, until_s: float) -> Iterator[Frame]:
    """Yield each frame, and again at each of ``instants_s`` before the next one or ``until_s``."""
    for frame, next_s in zip(frames, [*(it.time_s for it in frames[1:]), until_s], strict=False):
        between_s = instants_s[(frame.time_s + 0.001 < instants_s) & (instants_s < next_s - 0.001)]
        for at_s in (frame.time_s, *between_s.tolist()):
            yield replace(frame, time_s=at_s)
