"""Bounds of the logs of programs."""

import asyncio
import os
from types import SimpleNamespace

from cluster.programs import logs, output
from cluster.programs.logs import BoundedLog, read_log
from tests.support.launches.live_launch import becomes


def logged(file, data, lines):
    async def write():
        with os.fdopen(output.Output(file, lambda: 1.5).open(), "wb", buffering=0) as terminal:
            await asyncio.to_thread(terminal.write, data)
            await asyncio.to_thread(becomes, lambda: len([*read_log(file)]), lines)

    asyncio.run(write())
    return [entry["text"] for entry in read_log(file)]


def test_a_log_keeps_its_end(tmp_path, monkeypatch):
    monkeypatch.setattr(logs, "MOST_BYTES", 1000)
    log = BoundedLog(tmp_path / "log")
    for number in range(1000):
        log.write([{"number": number}])
    numbers = [entry["number"] for entry in read_log(log.file)]
    assert numbers == [*range(numbers[0], 1000)]
    assert 1000 <= sum(file.stat().st_size for file in tmp_path.iterdir()) < 2100


def test_long_lines_are_split_and_any_bytes_are_text(tmp_path):
    long = b"x" * (output.LONGEST_LINE + 1)
    texts = logged(tmp_path / "log", b"a\r\n\n\xff\n" + long + b"\n", 5)
    assert texts == ["a", "", "\ufffd", "x" * output.LONGEST_LINE, "x"]


def test_a_flood_is_cut_with_a_note(tmp_path, monkeypatch):
    monkeypatch.setattr(output, "time", SimpleNamespace(monotonic=float))
    *texts, note = logged(tmp_path / "log", b"y\n" * 20_000, output.MOST_LINES_S + 1)
    assert (len(texts), "were dropped" in note) == (output.MOST_LINES_S, True)


def test_a_line_without_an_end_is_logged_too(tmp_path, monkeypatch):
    monkeypatch.setattr(output, "_UNFINISHED_S", 0.01)
    assert logged(tmp_path / "log", b"waiting ...", 1) == ["waiting ..."]
