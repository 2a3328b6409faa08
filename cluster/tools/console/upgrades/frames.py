"""Frames of records before format 3, with the VM states and peaks that recorders now add."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from cluster.telemetry.state_history.accounts.rows import is_outage
from cluster.telemetry.state_history.frames import NO_HOST, unpacked
from cluster.telemetry.state_history.history import History
from cluster.telemetry.state_history.source import Document, end_of
from cluster.telemetry.state_history.states import NOT_ON_HOST, VmDisplayState
from fusion.health.accounts.outage_account import AccountKind

#: First format whose frames need no upgrade.
CURRENT_FRAMES = 3


class UpgradedFrames:
    """A recording whose ``document`` has been upgraded already."""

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
        history = History(hosts)
        for number, *_ in document["chunks"]:
            for frame in unpacked(chunk(int(number)) or b"", hosts):
                frame.vm_host[np.isin(frame.vm_state, (*NOT_ON_HOST, VmDisplayState.ABANDONED))] = (
                    NO_HOST
                )
                down = rows[(from_s <= frame.time_s) & (frame.time_s < to_s)]
                history.add(frame.with_down(down.astype(np.int64)))
        if history.counts:
            document["counts"] = list(history.counts)
            document["chunks"] = [[*each, 0] for each in history.index()]
        document["facts"]["demand_peaks"] = history.demand_peaks
        self.document, self._history = document, history

    def chunk(self, number: int) -> bytes | None:
        return self._history.chunk(number)
