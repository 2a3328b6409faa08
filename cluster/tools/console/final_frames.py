"""Frames of a finished record, corrected by its accounts, which are backdated after a sample."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from cluster.telemetry.state_history.accounts.rows import is_outage
from cluster.telemetry.state_history.frames import NO_HOST, unpacked
from cluster.telemetry.state_history.history import History
from cluster.telemetry.state_history.source import Document, end_of
from cluster.telemetry.state_history.states import NOT_ON_HOST, VmDisplayState
from cluster.telemetry.state_history.stopped_hosts import STOPPING
from fusion.health.accounts.outage_account import AccountKind


class FinalFrames:
    """A recording with final VM states and demand peaks. ``document`` has the current format."""

    def __init__(self, document: Document, chunk: Callable[[int], bytes | None]) -> None:
        about, tables = document["about"], document["tables"]
        hosts = len(about["hosts"]) - about.get("added_hosts", 0)
        row_of = {name: int(row) for row, (name, _) in tables.get("vms", {}).items()}
        outages = [
            (row_of[account["name"]], phase["began"], end_of(phase["ended"]))
            for account in tables.get("accounts", {}).values()
            if account["kind"] == AccountKind.VM and account["name"] in row_of
            for phase in filter(is_outage, account["phases"])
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
        history = History(hosts)
        for number, *_ in document["chunks"]:
            for frame in unpacked(chunk(int(number)) or b"", hosts):
                frame.vm_host[np.isin(frame.vm_state, (*NOT_ON_HOST, VmDisplayState.ABANDONED))] = (
                    NO_HOST
                )
                down = rows[(from_s <= frame.time_s) & (frame.time_s < to_s)]
                stopped = [row for row, began, ended in stops if began <= frame.time_s < ended]
                # An outage may also have ended earlier than the recorder knew.
                marked = np.flatnonzero(frame.vm_state == VmDisplayState.UNREACHABLE)
                frame.vm_state[marked[np.isin(marked, accounted)]] = VmDisplayState.RUNS
                history.add(frame.with_down(down.astype(np.int64), stopped))
        document = {
            **document,
            "facts": {**document["facts"], "demand_peaks": history.demand_peaks},
        }
        if history.counts:
            document["counts"] = list(history.counts)
            document["chunks"] = [[*each, 0] for each in history.index()]
        self.document, self._history = document, history

    def chunk(self, number: int) -> bytes | None:
        return self._history.chunk(number)
