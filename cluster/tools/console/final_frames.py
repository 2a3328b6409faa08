"""Frames of a finished record, corrected by its accounts, which are backdated after a sample."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from cluster.telemetry.state_history.accounts.rows import vm_outages
from cluster.telemetry.state_history.frames import NO_HOST, unpacked
from cluster.telemetry.state_history.history import CHUNK, History
from cluster.telemetry.state_history.source import Document, end_of
from cluster.telemetry.state_history.states import NOT_ON_HOST, VmDisplayState
from cluster.telemetry.state_history.stopped_hosts import STOPPING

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
        for number, first_s, last_s, *_ in document["chunks"]:
            own = document["counts"][len(counts) : len(counts) + CHUNK]
            has_marks = any(row[1 + VmDisplayState.UNREACHABLE] for row in own)
            if is_current and not has_marks and not ((from_s <= last_s) & (first_s < to_s)).any():
                counts += own
                continue
            history = History(hosts)
            history.demand_peaks = peaks
            for frame in unpacked(chunk(int(number)) or b"", hosts):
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
