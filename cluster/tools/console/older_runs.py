"""Runs without pictures, such as those of released versions: shown from their tables in CSV.

People open such tables in a spreadsheet and save them again. So separators, line ends and marks of
the encoding may be other ones, and rows may be missing.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import replace
from itertools import zip_longest
from pathlib import Path
from typing import Any

import numpy as np

from cluster.files.tables import all_rows, open_lines
from cluster.files.tables.writer import original_text
from cluster.rpc.v1 import common_pb2 as pb
from cluster.telemetry.state_history.frames import NO_HOST, Frame
from cluster.telemetry.state_history.history import History
from cluster.telemetry.state_history.history_file import FRAMES
from cluster.telemetry.state_history.recorder import host_changes
from cluster.telemetry.state_history.settings import settings
from cluster.telemetry.state_history.states import (
    HOST_DISPLAY_STATES,
    REPORTING,
    VM_DISPLAY_STATES,
    HostDisplayState,
    VmDisplayState,
)
from fusion.errors import InvalidInput

#: Tables that a picture needs, with the columns that are read.
NEEDED = {
    "hosts": ("time_s", "host", "state"),
    "vms": ("time_s", "vm", "state", "host"),
}

#: What the tables lack, by view.
LACKS = {
    "failures": "failover phases",
    "moves": "migration progress",
    "balance": "DRS decisions",
    "network": "the network",
    "storage": "datastores and volumes",
}

Row = dict[str, str]


def has_tables(folder: Path) -> bool:
    return all((folder / f"{name}.csv").is_file() for name in NEEDED)


class TableRun:
    """A run that is shown from ``hosts.csv``, ``vms.csv``, ``tasks.csv`` and ``events.csv``."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._growing = (folder / FRAMES).exists()
        configuration = _configuration(folder)
        hosts, vms = self._by_time("hosts"), self._by_time("vms")
        if not hosts:
            raise InvalidInput(f"{folder / 'hosts.csv'} has no rows; record the run again")
        host_rows = (row for rows in hosts.values() for row in rows)
        self._cluster = {row["host"]: row.get("cluster", "") for row in host_rows}
        self._racks = {host["name"]: str(host["rack"]) for host in configuration.get("hosts", ())}
        self._hosts = {name: row for row, name in enumerate(self._cluster)}
        self._vms: dict[str, int] = {}
        self._names: list[str] = []
        self._cpu_mhz = _sizes(configuration, vms)
        #: Last instant with a row of each VM.
        self._until_s = {row["vm"]: time_s for time_s, rows in vms.items() for row in rows}
        self._history = History(len(self._hosts))
        self._last = Frame.empty(len(self._hosts))
        self._host_changes: list[list[float]] = []
        for time_s in sorted(hosts):
            frame = self._frame(time_s, hosts[time_s], vms.get(time_s, []))
            self._host_changes += host_changes(frame, self._last)
            self._last = frame
            self._history.add(self._last)
        self.document = self._document(configuration)

    def chunk(self, number: int) -> bytes | None:
        """Return a chunk of frames, deflated."""
        return self._history.chunk(number)

    def _frame(self, time_s: float, hosts: list[Row], vms: list[Row]) -> Frame:
        """Return the frame of one instant. Hosts and VMs without a row are as they were."""
        last = self._last
        away = not vms and all(row["state"] == "powered-off" for row in hosts)
        if away and any(row.get("on") == "1" for row in hosts):  # the VRM had no records
            return replace(last, time_s=time_s, gap=True)
        host_state, host_load = last.host_state.copy(), last.host_load.copy()
        demand = last.host_demand.copy()
        for row in hosts:
            at = self._hosts[row["host"]]
            host_state[at] = _display_state(
                HOST_DISPLAY_STATES, pb.HostState, "HOST_STATE_", row["state"]
            )
            full = self._figure("hosts", row, "cpu_capacity_mhz")
            if host_state[at] not in REPORTING or not full:
                host_load[at] = demand[at] = 0
                continue
            host_load[at] = min(255, round(255 * self._figure("hosts", row, "cpu_used_mhz") / full))
            wanted = self._figure("hosts", row, "cpu_demand_mhz") / full
            demand[at] = min(255, round(100 * wanted))
        for row in vms:
            if row["vm"] not in self._vms:
                self._vms[row["vm"]] = len(self._names)
                self._names.append(row.get("name") or row["vm"])
        count = len(self._names)
        vm_host = np.full(count, NO_HOST, np.uint16)
        vm_host[: len(last.vm_host)] = last.vm_host
        vm_state, vm_load = np.full(count, VmDisplayState.GONE, np.uint8), np.zeros(count, np.uint8)
        for missing in self._vms.keys() - {row["vm"] for row in vms}:
            if self._until_s[missing] > time_s:  # else it was deleted
                at = self._vms[missing]
                vm_state[at], vm_load[at] = last.vm_state[at], last.vm_load[at]
        for row in vms:
            at, host = self._vms[row["vm"]], self._hosts.get(row["host"])
            if host is not None:
                vm_host[at] = host
            there = None if host is None else HostDisplayState(int(host_state[host]))
            shown = _vm_display_state(row["state"], there)
            vm_state[at] = shown
            if shown in (VmDisplayState.RUNS, VmDisplayState.MOVES):
                used = self._figure("vms", row, "cpu_used_mhz") / self._cpu_mhz[row["vm"]]
                vm_load[at] = round(255 * min(1.0, used))
        return Frame(time_s, host_state, host_load, vm_host, vm_state, vm_load, demand)

    def _document(self, configuration: Mapping[str, Any]) -> dict[str, Any]:
        racks = sorted(set(self._racks.values())) or ["all hosts"]
        clusters = sorted(set(self._cluster.values()))
        index = self._history.index()
        numbers = enumerate(self._names)
        return {
            "format": 1,  # so that the upgrade steps derive what the tables don't have
            "about": {
                "datacenter": configuration.get("name") or self._folder.name,
                "source": "not finished" if self._growing else "recorded without state history",
                "starts": 0,
                "interval": configuration.get("heartbeat_interval_s", 1.0),
                "speed": 1.0,
                "racks": racks,
                "rack": [racks.index(self._racks.get(name, racks[0])) for name in self._hosts],
                "hosts": list(self._hosts),
                "clusters": clusters,
                "cluster": [clusters.index(name) for name in self._cluster.values()],
                "settings": settings(configuration) if configuration else {},
                "lacks": LACKS,
            },
            "tables": {
                "vms": {str(row): [name, row] for row, name in numbers},
                "tasks": dict(self._tasks()),
            },
            "logs": {"events": list(self._events()), "host_looks": self._host_changes},
            "facts": {},
            "counts": list(self._history.counts),
            "chunks": [[*each, 0] for each in index],
        }

    def _events(self) -> Iterator[list[Any]]:
        for time_s, rows in self._by_time("events").items():
            for row in rows:
                if row.get("kind"):
                    vm = row.get("vm", "")
                    name = self._names[self._vms[vm]] if vm in self._vms else vm
                    about = name or row.get("host") or row.get("cluster") or ""
                    level, text = row.get("level", "info"), row.get("text", "")
                    yield [round(time_s, 3), level, row["kind"], about, text, row.get("host", "")]

    def _tasks(self) -> Iterator[tuple[str, dict[str, Any]]]:
        for time_s, rows in self._by_time("tasks").items():
            for row in rows:
                over = row.get("status") not in ("pending", "running")
                yield (
                    row.get("task", ""),
                    {
                        "kind": row.get("kind", ""),
                        "about": row.get("entity", ""),
                        "status": row.get("status", ""),
                        "percent": 100 if over else 0,
                        "reason": row.get("reason", ""),
                        "cancellable": False,
                        "started": self._figure("tasks", row, "started_s"),
                        "ended": time_s if over else None,
                    },
                )

    def _by_time(self, table: str) -> dict[float, list[Row]]:
        """Return the rows of ``table`` by their instants. A table that nobody needs may be gone."""
        path, found = self._folder / f"{table}.csv", defaultdict[float, list[Row]](list)
        if table in NEEDED or path.is_file():
            for row in _rows(path, NEEDED.get(table, ("time_s",)), growing=self._growing):
                found[self._figure(table, row, "time_s")].append(row)
        return dict(sorted(found.items()))

    def _figure(self, table: str, row: Row, column: str) -> float:
        """Return a number; spreadsheets write commas in some languages."""
        text = row.get(column) or "0"
        try:
            return float(text.replace(",", "."))
        except ValueError:
            raise InvalidInput(
                f"{self._folder / table}.csv: {column} must be a number, but one row has "
                f"{text!r}; a spreadsheet may have changed it"
            ) from None


def _display_state(table: Any, states: Any, prefix: str, state: str) -> int:
    """Return the display state for a state's name. An unknown name counts as the number 0."""
    name = prefix + state.strip().upper().replace("-", "_")
    return int(table[states.Value(name) if name in states.keys() else 0])  # noqa: SIM118


def _vm_display_state(state: str, host: HostDisplayState | None) -> VmDisplayState:
    shown = VmDisplayState(_display_state(VM_DISPLAY_STATES, pb.VmState, "VM_STATE_", state))
    if shown in (VmDisplayState.RUNS, VmDisplayState.MOVES) and host == HostDisplayState.SILENT:
        return VmDisplayState.SILENT
    if shown == VmDisplayState.WAITS and host == HostDisplayState.IN_USE:
        return VmDisplayState.BOOTS
    return VmDisplayState.WAITS if shown == VmDisplayState.BOOTS and host is None else shown


def _sizes(
    configuration: Mapping[str, Any], vms: Mapping[float, list[Row]]
) -> defaultdict[str, float]:
    """Return the processor speed of VMs by their identities; a usual one without a manifest."""
    of_name = {}
    for vm in configuration.get("vms", ()):
        spec = vm.get("spec", vm)
        of_name[spec["name"]] = float(spec["vcpus"]) * float(spec["vcpu_mhz"])
    found = defaultdict[str, float](lambda: 4000.0)
    for rows in vms.values():
        for row in rows:
            if (size := of_name.get(row.get("name", ""))) is not None:
                found[row["vm"]] = size
    return found


def _configuration(folder: Path) -> dict[str, Any]:
    """Return the datacenter of the manifest; without a usable one, the tables must do."""
    try:
        found = json.loads((folder / "manifest.json").read_text("utf-8-sig"))["configuration"]
        found["hosts"][0]["rack"], found["vms"]
    except OSError, ValueError, LookupError, TypeError:
        return {}
    return dict(found)


def _marks_formulas(folder: Path) -> bool:
    """Return whether texts have an added apostrophe: not in records without a hash of the code."""
    try:
        return "code" in json.loads((folder / "manifest.json").read_bytes())
    except OSError, ValueError, TypeError:  # the run goes on
        return True


def _rows(path: Path, needed: tuple[str, ...], *, growing: bool) -> Iterator[Row]:
    """Yield the rows of a table. Raises ``InvalidInput`` if it has no column of ``needed``.

    The last line of a table that is ``growing`` may be half of one.
    """
    try:
        with open_lines(path) as file:
            lines = (line for line in file if not growing or line.endswith("\n"))
            rows = filter(None, all_rows(lines, str(path)))
            columns = [name.strip() for name in next(rows, ())]
            for name in needed:
                if name not in columns:
                    raise InvalidInput(
                        f"{path}: column {name!r} is missing from the header; record the run again"
                    )
            marked = _marks_formulas(path.parent)
            for written in rows:
                cells = [original_text(cell) for cell in written] if marked else written
                row = dict(zip_longest(columns, cells[: len(columns)], fillvalue=""))
                if all(row[name] for name in needed[:2]):
                    yield row
    except OSError as error:
        raise InvalidInput(f"{path} cannot be read: {error.strerror}") from None
