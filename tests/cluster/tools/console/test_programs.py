"""Logs and tables of real programs, as commands and the console read them."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.programs import logs
from cluster.programs.logs import BoundedLog
from cluster.programs.overview import Overview
from cluster.programs.places import ProgramPlaces
from cluster.programs.tail import LogTail
from cluster.telemetry.state_history.sections.section import Patch
from cluster.tools.console.programs import MOST_LINES, ProgramTables
from cluster.tools.console.recorded_programs import with_programs
from fusion.health.verdict import Observations, assess

PROGRAM = {"vm": "db", "id": "i-00000001", "state": "ready", "cause": None, "starts": 1}
PROGRAM |= {"exit_code": None, "restart": "on-failure"}
PROBE = {"name": "writes", "state": "failing", "attempts": 2, "answered": 0, "unsent": 3}
PROBE |= {"longest_gap_s": 1.0, "latency_p50_s": None}


def lines(*numbers: int) -> list[dict[str, object]]:
    return [{"at_s": float(number), "text": str(number)} for number in numbers]


def test_a_tail_has_each_line_once_while_the_log_is_rotated(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(logs, "MOST_BYTES", 200)
    log, tail = BoundedLog(tmp_path / "db.jsonl"), LogTail(tmp_path / "db.jsonl")
    assert tail.read() == []
    seen = []
    for number in range(100):
        log.write(lines(number))
        seen += tail.read() if number % 5 in (0, 4) else []
    assert seen == lines(*range(100))
    with log.file.open("a") as file:
        file.write('{"at_s": 100.0, ')
        file.flush()
        assert tail.read() == []
        file.write('"text": "100"}\n')
    assert tail.read() == lines(100)


def test_the_console_marks_the_lines_that_it_leaves_out(tmp_path: Path) -> None:
    BoundedLog(ProgramPlaces(tmp_path).log("db")).write(lines(*range(5000)))
    tables = ProgramTables(tmp_path)
    for now_s in (6000.0, 6001.0):
        tables.add(Overview([PROGRAM]), now_s, patch := Patch())
    assert {sampled_s for sampled_s, *_ in patch.logs["program_lines"]} == {6001.0}
    texts = [text for *_, text in patch.logs["program_lines"]]
    assert texts == [None, *map(str, range(5000 - MOST_LINES, 5000))]


@pytest.mark.parametrize(
    "failure", ["exit code 1: etcdctl: no leader", "'etcdctl' cannot start in clients: gone"]
)
def test_the_console_names_no_command(tmp_path: Path, failure: str) -> None:
    ProgramTables(tmp_path).add(Overview([], [PROBE | {"failure": failure}]), 1.0, patch := Patch())
    assert "writes" in str(patch)
    assert "etcdctl" not in str(patch)


@pytest.mark.parametrize(
    ("changes", "level", "summary"),
    [
        ({}, "ok", "All is well"),
        ({"state": "off"}, "ok", "All is well"),
        ({"state": "starting"}, "ok", "The program on db is starting"),
        ({"state": "ended", "exit_code": 0}, "degraded", "The program on db has exited"),
        ({"state": "ended", "exit_code": 0, "restart": "never"}, "ok", "All is well"),
    ],
)
def test_health_follows_programs(changes: dict[str, object], level: str, summary: str) -> None:
    health = assess(Observations(programs=Overview([PROGRAM | changes]).troubles))
    assert (health.level, health.summary) == (level, summary)


@pytest.mark.parametrize(
    ("paused", "failed"),
    [
        (
            {"text": "", "cause": "its host is hung"},
            {"text": "", "failure": "exit code 1: etcdctl"},
        ),
        (
            {"text": "db is paused, because its host is hung"},
            {"text": "probe p fails: exit code 1: etcdctl"},
        ),
    ],
    ids=["typed", "older"],
)
def test_a_record_has_the_states_and_lines_of_its_logs(
    tmp_path: Path, paused: dict[str, str], failed: dict[str, str]
) -> None:
    places, document = ProgramPlaces(tmp_path), {"tables": {}, "logs": {}}
    assert with_programs(document, tmp_path) == document
    events = [
        {"kind": "started", "text": "db started its program"},
        {"kind": "ready", "text": "db has a program that is ready"},
        {"kind": "paused", **paused},
        {"kind": "probe-failed", "probe": "p", **failed},
        {"kind": "continued", "text": "db goes on"},
        {"kind": "failed", "text": "db cannot start its program: 'etcd'"},
        {"kind": "ended", "text": "db has a program that cannot start", "exit_code": 127},
    ]
    BoundedLog(places.events).write([{"at_s": at, "vm": "db"} | it for at, it in enumerate(events)])
    BoundedLog(places.log("db")).write(lines(1))
    found = with_programs(document, tmp_path)
    assert [
        (it["began"], it["state"], it["cause"]) for it in found["tables"]["programs"].values()
    ] == [
        *((0, "starting", None), (1, "ready", None), (2, "paused", "its host is hung")),
        *((4, "ready", None), (6, "ended", None)),
    ]
    assert found["tables"]["probes"]["1"]["failure"] == "exit code 1"
    assert found["logs"] == {"program_lines": [(1.0, 1.0, "db", "1")]}
    assert "etcd" not in str(found)


def test_health_is_unknown_without_the_supervisor() -> None:
    assert assess(Observations(programs=Overview(is_known=False).troubles)).level == "unknown"
