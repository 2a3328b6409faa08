"""Logs stay within their bounds, and keep their latest lines."""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest

from cluster.live.run import log_files
from cluster.live.servers.audit import NAME, AuditFile


@pytest.fixture(autouse=True)
def _small_logs(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_files, "MOST_BYTES", 1000)
    monkeypatch.setattr(log_files, "KEPT_OF_ENDED", 3)


def test_a_log_keeps_its_latest_lines_in_two_files(tmp_path: Path) -> None:
    for first in (0, 100):  # a process that starts again continues the log
        audit = AuditFile(tmp_path)
        for number in range(first, first + 100):
            audit.add({"number": number, "path": "%s"})
    newer, older = sorted(tmp_path.iterdir())
    assert (newer.name, older.name) == (NAME, f"{NAME}.1")
    assert newer.stat().st_size < 1100 > older.stat().st_size >= 1000
    lines = (older.read_text() + newer.read_text()).splitlines()
    assert [json.loads(line)["number"] for line in lines] == list(range(200 - len(lines), 200))


def test_a_program_goes_on_writing_to_its_rotated_output(tmp_path: Path) -> None:
    with (tmp_path / "grafana.log").open("ab", buffering=0) as output:
        for letter in (b"a", b"b"):
            output.write(letter * 1000)
            log_files.shorten_outputs(tmp_path, None)
        output.write(b"c")
        log_files.shorten_outputs(tmp_path, None)
    found = {file.name: file.read_bytes() for file in tmp_path.iterdir()}
    assert found == {"grafana.log": b"c", "grafana.log.1": b"b" * 1000}


def test_only_the_latest_logs_of_ended_workers_of_ray_stay(tmp_path: Path) -> None:
    lasting = ["raylet.out", f"worker-3f-01000000-{os.getpid()}.err"]
    ended = [f"python-core-worker-3f_{(1 << 23) + number}.log" for number in range(6)]
    for age, name in enumerate([*lasting, *ended]):
        (tmp_path / name).touch()
        os.utime(tmp_path / name, (age, age))
    log_files.shorten_outputs(tmp_path / "logs", tmp_path)
    assert {file.name for file in tmp_path.iterdir()} == {*lasting, *ended[-3:]}
