"""Tables of the databases as files of JSON."""

from __future__ import annotations

import sqlite3
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from cluster.runtime.parties import ARBITER, GATEWAY, VRM
from cluster.tools.support.collection import included
from cluster.tools.support.collection.folder import STATE, Folder
from cluster.tools.support.collection.gaps import MOST_ATTEMPTS, ClientAttempts, read_attempts
from cluster.tools.support.collection.messages import decoded
from cluster.tools.support.collection.period import Period
from cluster.tools.support.databases import by_rank, node_state_of, snapshot, tables_of
from cluster.tools.support.runs import Run
from fusion.availability.alarms import Level
from fusion.vms.guest.client_log import RequestOutcome

Row = dict[str, Any]

#: Tables of the VRM that the summary needs.
_KEPT = frozenset({"events", "failovers", "alarms", "tasks", "requests"})

#: Conditions on the rows of tables that grow with time; the parameter is the begin of the period.
_RECENT = {
    "events": "time_s >= ?",
    "requests": "at_s >= ?",
    "tasks": "(ended_s >= ? OR status IN ('pending', 'running'))",
    "attempts": f"ended_s >= ? AND outcome != {RequestOutcome.ANSWERED.value} "
    f"AND rowid > (SELECT max(rowid) FROM attempts) - {MOST_ATTEMPTS}",
}

#: Words for the numbers in a column of a table.
_WORDS: Mapping[tuple[str, str], Mapping[int, str]] = {
    ("alarms", "level"): {level.value: level.name.lower() for level in Level},
    ("attempts", "outcome"): {outcome.value: outcome.name.lower() for outcome in RequestOutcome},
}


@dataclass
class Records:
    """Rows of the VRM by table, requests of the clients, and the nodes that were read by role."""

    vrm: dict[str, list[Row]] = field(default_factory=dict)
    vrm_file: Path | None = None
    attempts: ClientAttempts | None = None
    nodes: dict[str, str] = field(default_factory=dict)
    roles: set[str] = field(default_factory=set)  # those with a database on this machine
    arrays: list[str] = field(default_factory=list)


def collect_state(run: Run, period: Period, folder: Folder) -> Records:
    """Write the tables of all databases; of a pair, those of the node with the latest records."""
    reader = _Reader(run, period, folder)
    for file in sorted(run.folder.glob("*.sqlite")):
        reader.copy(file, VRM if file.stem == "requests" else file.stem)
    pairs: dict[str, list[Path]] = defaultdict(list)
    for node in sorted({file.parent for file in run.folder.glob("*/*.sqlite")}):
        if any((node / f"{name}.sqlite").exists() for name in ("seat", VRM, "array")):
            pairs[_role_of(run, node.name)].append(node)
    for role, nodes in pairs.items():
        reader.copy_pair(role, nodes)
    return reader.records


def _role_of(run: Run, node: str) -> str:
    pairs = run.state.nodes if run.state else {}
    named = (role for role, nodes in pairs.items() if node in nodes)
    return next(named, node.rpartition("-")[0] or node)


class _Reader:
    """Writes databases to a folder, and keeps the ``records`` that others need."""

    def __init__(self, run: Run, period: Period, folder: Folder) -> None:
        self._run, self._period, self._folder = run, period, folder
        self.records = Records()

    def copy_pair(self, role: str, nodes: list[Path]) -> None:
        for node in nodes:
            self.copy(node / "seat.sqlite", node.name)
        for node in by_rank(nodes):
            if self.copy(node / f"{VRM if role == VRM else 'array'}.sqlite", role):
                self.records.nodes[role] = node.name
                if not node_state_of(node)[1]:
                    why = (
                        f"from {node.name}, which was not active: the latest changes may be missing"
                    )
                    self._folder.miss(f"{STATE}/{role}", why)
                return

    def copy(self, file: Path, party: str) -> bool:
        """Write the tables of a database; return whether it has any."""
        name = file.relative_to(self._run.folder).as_posix()
        try:
            with snapshot(file) as store:
                tables = tables_of(store)
                if not (kind := _kind_of(file, tables)):
                    why = "not on the list of included databases" if tables else "it is empty"
                    self._folder.miss(name, why)
                    return False
                self.records.roles.add(party)
                if kind == VRM:
                    self.records.vrm_file = file
                self.records.arrays += [party] if kind == "array" else []
                for table in tables:
                    self._copy_table(store, kind, table, name, party)
                return True
        except (sqlite3.Error, OSError) as error:
            self.records.roles.add(party)
            self._folder.miss(name, error)
            return False

    def _copy_table(
        self, store: sqlite3.Connection, kind: str, table: str, file: str, party: str
    ) -> None:
        place = f"{file}, table {table}"
        if table not in included.TABLES[kind]:
            if table not in included.LEFT_OUT_TABLES and not table.startswith("sqlite_"):
                self._folder.miss(place, "not on the list of included tables")
            return
        with self._folder.attempt(place):
            self._write_rows(self._rows(store, kind, table, place), table, party)
        if table == "attempts":
            self.records.attempts = read_attempts(store, self._folder)

    def _write_rows(self, rows: Iterator[Row], table: str, party: str) -> None:
        if party == VRM and table in _KEPT:
            kept = list(rows)
            self.records.vrm.setdefault(table, []).extend(kept)
            rows = iter(kept)
        name = "unanswered" if table == "attempts" else table
        self._folder.write_rows(f"{STATE}/{party}/{name}.jsonl", rows)

    def _rows(self, store: sqlite3.Connection, kind: str, table: str, place: str) -> Iterator[Row]:
        """Yield the rows up to the first damage, with the included columns that this store has."""
        types = dict(column.partition(":")[::2] for column in included.TABLES[kind][table].split())
        try:
            present = [str(row[1]) for row in store.execute(f"PRAGMA table_info({table})")]
            for column in present:
                if column not in types and f"{table}.{column}" not in included.LEFT_OUT_TABLES:
                    self._folder.miss(f"{place}.{column}", "not on the list of included columns")
            columns = [column for column in types if column in present]
            quoted = ", ".join(f'"{column}"' for column in columns)
            select = f"SELECT {quoted} FROM {table} WHERE {_RECENT.get(table, '? IS NOT NULL')}"
            words = [(it, _WORDS[table, it]) for it in columns if (table, it) in _WORDS]
            for values in store.execute(select, (self._period.from_s,)):
                row = dict(zip(columns, values, strict=True))
                for column, value in row.items():
                    if isinstance(value, bytes):
                        row[column] = decoded(value, types[column], row)
                for column, word_of in words:
                    row[column] = word_of.get(row[column], row[column])
                yield row
        except (sqlite3.Error, UnicodeDecodeError) as error:
            self._folder.miss(place, f"some rows can't be read: {error}")


def _kind_of(file: Path, tables: list[str]) -> str:
    """Return the key of a database in the list of tables; empty if it has none."""
    if "locks" in tables:  # arrays have the names that their operator chose
        return "array"
    if tables == ["vrm"]:
        return "generation"
    known = (VRM, GATEWAY, ARBITER, "requests", "seat", "power", "placement")
    return file.stem if tables and file.stem in known else ""
