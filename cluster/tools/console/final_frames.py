"""Frames of a finished record, corrected by its accounts, which are backdated after a sample."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace

import numpy as np

from cluster.telemetry.state_history.accounts.rows import vm_outages
from cluster.telemetry.state_history.frames import NO_HOST, Frame, unpacked
from cluster.telemetry.state_history.health.losses import together_s
from cluster.telemetry.state_history.history import CHUNK, History
from cluster.telemetry.state_history.source import Document, Source, end_of
from cluster.telemetry.state_history.states import NOT_ON_HOST, WORKING, VmDisplayState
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
        numbers, from_s, to_s = np.array(outages).reshape(-1, 3).T
        rows, lag_s = numbers.astype(np.int64), together_s(Source.of(document))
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
            if is_current and not ((from_s <= until_s) & (first_s < to_s + lag_s)).any():
                counts += own
                continue
            history = History(hosts)
            history.demand_peaks, history.chunk_frames = peaks, np.inf
            frames = list(unpacked(chunk(int(number)) or b"", hosts))
            later = frames[-1] if frames else Frame.empty(hosts)
            if last_s < until_s and ((last_s - lag_s < to_s) & (to_s <= until_s)).any():
                later = next(unpacked(chunk(int(number) + 1) or b"", hosts))
            shown = list(_repeated(frames, edges_s, until_s))
            for sampled_s, frame in reversed(shown):
                # A sample can show an outage that has just ended, if the VM then turns out to work.
                late = rows[(to_s <= frame.time_s) & (sampled_s < to_s + lag_s)]
                late = late[late < len(frame.vm_state)]
                late = late[frame.vm_state[late] == VmDisplayState.UNREACHABLE]
                late = late[np.isin(later.vm_state[late], WORKING)]
                frame.vm_state[late], later = later.vm_state[late], frame
            for _, frame in shown:
                frame.vm_host[np.isin(frame.vm_state, _WITHOUT_HOST)] = NO_HOST
                down = rows[(from_s <= frame.time_s) & (frame.time_s < to_s)]
                stopped = [row for row, began, ended in stops if began <= frame.time_s < ended]
                history.add(frame.with_down(down, stopped))
            self._corrected[int(number)] = history.chunk(0)
            counts += history.counts
        facts = {"demand_peaks": peaks} | document["facts"]
        self.document = {**document, "facts": facts, "counts": counts or document["counts"]}

    def chunk(self, number: int) -> bytes | None:
        return self._corrected.get(number) or self._recorded(number)


def _repeated(
    frames: list[Frame], instants_s: Floats, until_s: float
) -> Iterator[tuple[float, Frame]]:
    """Yield each frame, and again at each of ``instants_s`` before the next one or ``until_s``.

    Each copy follows the instant at which it was sampled.
    """
    for frame, next_s in zip(frames, [*(it.time_s for it in frames[1:]), until_s], strict=False):
        between_s = instants_s[(frame.time_s + 0.001 < instants_s) & (instants_s < next_s - 0.001)]
        for at_s in (frame.time_s, *between_s.tolist()):
            yield frame.time_s, replace(frame, time_s=at_s, vm_state=frame.vm_state.copy())
