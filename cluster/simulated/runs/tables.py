"""Tables of a run over time in CSV, written during the run: hosts, VMs, tasks, events, digests."""

from __future__ import annotations

import json
import math
import shutil
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Any

from cluster.files.output_files import Unwritten, reported
from cluster.files.tables.writer import TableWriter
from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.simulated.runs.journal import JournalEntry
from cluster.simulated.runs.run import RunRequest
from cluster.simulated.world.world import SimulatedWorld
from fusion.fleet.view import FleetView
from fusion.hosts.chassis import chassis_of
from fusion.hosts.states import HostState
from fusion.vms.states import vm_id

#: Samples are taken at every heartbeat, up to this number in all.
MOST_SAMPLES = 1440

COLUMNS = {
    "hosts": (
        *("time_s", "host", "cluster", "state", "on", "vms"),
        *("cpu_capacity_mhz", "cpu_demand_mhz", "cpu_used_mhz"),
        *("memory_bytes", "memory_used_bytes"),
    ),
    "vms": (
        *("time_s", "vm", "name", "cluster", "state", "host"),
        *("cpu_demand_mhz", "cpu_used_mhz", "cpu_ready_s", "health"),
    ),
    "tasks": ("time_s", "task", "kind", "entity", "status", "reason", "started_s"),
    "events": (
        "time_s",
        "party",
        "level",
        "kind",
        "text",
        "cluster",
        "host",
        "vm",
        "task",
        "facts",
    ),
    "digests": ("time_s", "digest"),
}

#: Facts of an entry that have a column of their own; ``facts`` has the others, as JSON.
_NAMES = ("cluster", "host", "vm", "task")


class Tables:
    """Writes ``hosts.csv``, ``vms.csv`` and the other tables during a run.

    States, and the host of each VM, are those in the VRM's records. Figures, and the power of
    hosts, are those of their agents. A task has a row whenever a sample finds it changed. There is
    a digest for every heartbeat, by which a repetition detects where it differs. Names of a second
    site end with that of the site.
    """

    def __init__(self, folder: Path, request: RunRequest) -> None:
        datacenter = request.datacenter
        self._folder = folder
        least_s = max(datacenter.heartbeat_interval_s, request.for_s / MOST_SAMPLES)
        self.period_s = math.ceil(least_s / datacenter.tick_s) * datacenter.tick_s
        self._due_s = 0.0
        self._heartbeat_s = datacenter.heartbeat_interval_s
        self._digest_due_s = 0.0
        self._end_s = request.for_s
        self._written_tasks: dict[str, dict[str, tuple[str, str]]] = {}  # by site and task
        self._files = ExitStack()
        self._writers: dict[str, TableWriter] = {}
        #: Set once a table cannot be written; from then on, none is.
        self.problem: Unwritten | None = None

    def __enter__(self) -> Tables:
        for table, columns in COLUMNS.items():
            with reported(self._path(table)):
                self._open(table)
            self._write(table, [columns])
        return self

    def _open(self, table: str) -> None:
        file = self._path(table).open("a", encoding="utf-8", newline="")
        self._writers[table] = TableWriter(self._files.enter_context(file))

    def close(self) -> None:
        """Write what is buffered, and nothing more until ``go_on``."""
        self._try(self._folder, self._files.close)

    def go_on(self, folder: Path) -> None:
        """Continue in ``folder`` with copies of the closed tables."""
        before, self._folder = self._folder, folder
        for table in COLUMNS if self.problem is None else ():
            path = self._path(table)
            self._try(path, partial(shutil.copyfile, before / path.name, path))
            self._try(path, partial(self._open, table))

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()
        if self.problem is not None:
            for table in COLUMNS:
                self._path(table).unlink(missing_ok=True)

    def _path(self, table: str) -> Path:
        return self._folder / f"{table}.csv"

    def _write(self, table: str, rows: Iterable[Sequence[Any]]) -> None:
        """Write ``rows``. The run must not notice a failure, for example of a full disk."""
        if self.problem is None:
            self._try(self._path(table), lambda: self._writers[table].write_rows(rows))

    def _try(self, path: Path, write: Callable[[], object]) -> None:
        try:
            with reported(path):
                write()
        except Unwritten as problem:
            self.problem = self.problem or problem

    def write_event(self, entry: JournalEntry) -> None:
        """Write an entry of the journal as an event."""
        facts = dict(entry.facts)
        kind = facts.pop("kind", "")
        names = [facts.pop(column, "") for column in _NAMES]
        rest = json.dumps(facts, default=str, ensure_ascii=False) if facts else ""
        moment = f"{entry.time_s:.6f}"
        self._write("events", [[moment, entry.party, entry.level, kind, entry.what, *names, rest]])

    def observe(self, world: SimulatedWorld) -> None:
        """Write a sample and a digest if they are due."""
        now_s = world.loop.now_s
        if now_s >= self._digest_due_s:
            self._digest_due_s = now_s + self._heartbeat_s * 0.999
            self._write("digests", [(now_s, world.trace.digest)])
        if now_s < self._due_s and now_s < self._end_s:
            return
        self._due_s += max(1, math.ceil((now_s - self._due_s) / self.period_s)) * self.period_s
        for site in world.sites:
            facts, full_name = site.vrm_facts, site.fabric.full_name
            views = list(_views(site, chassis_of(site.datacenter)))
            self._write("hosts", self._hosts(now_s, views, facts, site))
            if facts is not None:
                self._write("vms", self._vms(now_s, views, facts, full_name))
                self._write("tasks", self._tasks(now_s, facts, full_name))

    def _hosts(
        self,
        now_s: float,
        views: Sequence[FleetView],
        facts: VrmInspection | None,
        world: SimulatedWorld,
    ) -> Iterator[list[Any]]:
        states = {host.name: host.state.value for host in facts.hosts()} if facts else {}
        measured = {}
        for view in views:
            columns = view.hosts
            for row, name in enumerate(columns.names):
                measured[name] = [
                    int(columns.on[row]),
                    int(columns.vms[row]),
                    _figure(columns.cpu_capacity_mhz[row]),
                    _figure(columns.cpu_demand_mhz[row]),
                    _figure(columns.cpu_used_mhz[row]),
                    int(columns.memory_bytes[row]),
                    int(columns.memory_used_bytes[row]),
                ]
        for host in world.datacenter.hosts:
            state = states.get(host.name, HostState.POWERED_OFF.value)
            figures = measured.get(host.name, [0, 0, *[""] * 5])
            yield [now_s, world.fabric.full_name(host.name), host.cluster, state, *figures]

    def _vms(
        self,
        now_s: float,
        views: Sequence[FleetView],
        facts: VrmInspection,
        full_name: Callable[[str], str],
    ) -> Iterator[list[Any]]:
        measured: dict[tuple[str, int], list[str]] = {}
        for view in views:
            names, vms = view.hosts.names, view.vms
            for row, number in enumerate(vms.number.tolist()):
                measured[names[vms.host_row[row]], number] = [
                    _figure(vms.cpu_demand_mhz[row]),
                    _figure(vms.cpu_used_mhz[row]),
                    _figure(vms.cpu_ready_s[row]),
                ]
        for vm, health in zip(facts.vms(), facts.vm_healths(), strict=True):
            figures = measured.get((vm.host, vm.number), ["", "", ""])
            names = full_name(vm_id(vm.number)), full_name(vm.spec.name), vm.spec.cluster
            host = full_name(vm.host) if vm.host else ""
            yield [now_s, *names, vm.state.value, host, *figures, health]

    def _tasks(
        self, now_s: float, facts: VrmInspection, full_name: Callable[[str], str]
    ) -> Iterator[list[Any]]:
        site = full_name("vrm")
        before, written = self._written_tasks.get(site, {}), {}
        for task in facts.tasks():
            now = written[task.id] = (task.status, task.reason)
            if before.get(task.id) != now:
                name = full_name(task.id)
                yield [now_s, name, task.kind, task.entity, *now, task.started_s]
        self._written_tasks[site] = written


def _views(world: SimulatedWorld, chassis: Sequence[Any]) -> Iterator[FleetView]:
    """Yield the view of every living agent."""
    for each in chassis:
        agent = world.agent(each.hosts[0].name)
        if agent is not None:
            yield agent.view


def _figure(value: Any) -> str:
    return f"{float(value):.3f}".rstrip("0").rstrip(".")
