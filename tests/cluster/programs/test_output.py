"""Bounds of the logs of programs."""

import asyncio
import os

from cluster.programs import logs, output
from cluster.programs.logs import BoundedLog, read_log


def logged(file, data):
    async def write():
        kept, written = output.Output(file, lambda: 1.5), asyncio.Event()
        kept.written.follow(lambda _: written.set())
        with os.fdopen(kept.open(), "wb") as pipe:
            pipe.write(data)
        await written.wait()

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
    texts = logged(tmp_path / "log", b"a\r\n\n\xff\n" + long + b"\n")
    assert texts == ["a", "", "\ufffd", "x" * output.LONGEST_LINE, "x"]


def test_a_flood_is_cut_with_a_note(tmp_path):
    *texts, note = logged(tmp_path / "log", b"y\n" * 20_000)
    assert (len(texts), "left out" in note) == (output.MOST_LINES_S, True)
