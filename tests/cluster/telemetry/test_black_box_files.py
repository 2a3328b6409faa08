"""Files of black boxes: torn writes, growth, damage, and the choice among copies."""

from __future__ import annotations

import asyncio
import sqlite3
from contextlib import closing

import pytest

from cluster.live.actors.black_box_files import LiveBoxFiles
from cluster.live.timing.clock import LiveClock
from cluster.rpc.v1.black_boxes_pb2 import BlackBoxCopy
from cluster.telemetry.black_boxes import choice
from cluster.telemetry.black_boxes.journal import INCARNATIONS, Journal
from cluster.telemetry.black_boxes.mapped_file import MappedFile, read_journal
from cluster.telemetry.black_boxes.rows import document
from cluster.telemetry.black_boxes.run_folder import FOLDER, read_files, read_stored
from cluster.telemetry.black_boxes.text import text


def journal(from_s, until_s, incarnation=1):
    entry = Journal.Host(name="cna-01", incarnation=incarnation)
    return Journal(from_s=from_s, until_s=until_s, step_s=1.0, hosts=[entry])


def written(file, *journals):
    file.parent.mkdir(exist_ok=True)
    with closing(MappedFile(file)) as mapped:
        for each in journals:
            mapped.write(each)
    return file


def test_a_write_that_is_torn_at_any_byte_leaves_the_one_before(tmp_path):
    before = written(tmp_path / "a.box", b"first one", b"second").read_bytes()
    after = written(tmp_path / "b.box", b"first one", b"second", b"the third").read_bytes()
    differing = [place for place in range(len(after)) if before[place] != after[place]]
    for place in differing[1:]:
        (tmp_path / "torn.box").write_bytes(after[:place] + before[place:])
        assert read_journal(tmp_path / "torn.box") == (b"second", True)
    assert len(differing) > 9 and read_journal(tmp_path / "b.box") == (b"the third", False)


def test_a_file_grows_with_its_journal_and_is_private(tmp_path):
    file = written(tmp_path / "a.box", b"small", b"x" * 100_000)
    assert read_journal(file) == (b"x" * 100_000, False)
    assert ([*tmp_path.iterdir()], file.stat().st_mode & 0o777) == ([file], 0o600)


def test_damaged_files_are_named_and_hide_no_others(tmp_path):
    written(tmp_path / FOLDER / "good.box", journal(0, 5).SerializeToString())
    written(tmp_path / FOLDER / "no-journal.box", b"\xff" * 30)
    (tmp_path / FOLDER / "empty.box").touch()
    (tmp_path / FOLDER / "folder.box").mkdir()
    found = read_files(tmp_path)
    assert [copy.origin for copy in found.copies] == [f"{FOLDER}/good.box"]
    assert [line.split()[0] for line in found.missing] == [
        f"{FOLDER}/{name}.box" for name in ("empty", "folder", "no-journal")
    ]


def test_a_database_of_an_older_version_has_no_boxes_and_a_missing_one_is_named(tmp_path):
    with closing(sqlite3.connect(tmp_path / "vrm.sqlite")) as database:
        database.execute("CREATE TABLE meta (key, value)")
    assert read_stored(tmp_path / "vrm.sqlite").ByteSize() == 0
    assert "other.sqlite cannot be read" in read_stored(tmp_path / "other.sqlite").missing[0]
    assert not (tmp_path / "other.sqlite").exists()


class Recording:
    def __init__(self, incarnation):
        self.pauses, self._incarnation = [], incarnation

    def journal(self, until_s):
        return journal(0, until_s, self._incarnation).SerializeToString()

    def note_pause(self, from_s, until_s):
        self.pauses.append((from_s, until_s))


class SetClock(LiveClock):
    now_s = 0.0

    def now(self):
        return self.now_s


def test_each_start_has_its_own_file_and_notices_that_it_did_not_run(tmp_path):
    async def start(incarnation):
        clock, recording = SetClock(0.0, 1.0), Recording(incarnation)
        files = LiveBoxFiles(tmp_path, "cna-01", clock)
        files.follow(recording)
        for clock.now_s in (0.5, 1.2, 7.0, 7.5):
            files.write(at_once=True)
        return recording.pauses, len(files.former("cna-01"))

    found = [asyncio.run(start(incarnation)) for incarnation in range(1, 6)]
    assert found[-1] == ([(1.2, 7.0)], INCARNATIONS - 1)
    assert [copy.incarnation for copy in read_files(tmp_path).copies] == [3, 4, 5]


def test_a_host_goes_on_if_its_file_cannot_be_written(tmp_path):
    async def start():
        files = LiveBoxFiles(tmp_path, "cna-01", SetClock(0.0, 1.0))
        files.follow(Recording(1))
        files.keep("cna-01", 1, b"")
        return files.former("cna-01")

    (tmp_path / FOLDER).touch()
    assert asyncio.run(start()) == []


def copy(source, from_s, until_s, incarnation=1, found_s=None):
    return BlackBoxCopy(
        source=source,
        incarnation=incarnation,
        journal=journal(from_s, until_s) if until_s else None,
        loss=None if found_s is None else BlackBoxCopy.Loss(cause="dead", found_s=found_s),
    )


STORED = copy("vrm", 88, 98, found_s=107)


@pytest.mark.parametrize(
    ("copies", "shown"),
    [
        ([STORED, copy("array", 88, 98), copy("file", 40, 100)], ["file lost"]),
        ([copy("array", 88, 98), STORED], ["array lost"]),
        ([STORED, copy("array", 88, 98)], ["vrm lost"]),
        ([copy("vrm", 0, 0, found_s=107), copy("file", 40, 100)], ["file lost"]),
        ([copy("vrm", 0, 0, found_s=107)], ["vrm lost"]),
        ([STORED, copy("host", 500, 560), copy("array", 548, 558)], ["vrm lost", "host"]),
        ([copy("host", 110, 120, 2), copy("file", 40, 100)], ["file", "host"]),
        ([STORED, copy("vrm", 190, 200, 2, found_s=209)], ["vrm lost"]),
    ],
)
def test_the_newest_copy_is_shown_with_the_last_loss(copies, shown):
    found = choice.latest(copies)
    assert [one.source + " lost" * one.HasField("loss") for one in found] == shown
    assert all(text(document(one)) for one in found)


def test_texts_of_errors_cannot_control_a_terminal():
    box = copy("file", 0, 2)
    box.journal.events.add(at_s=1.5, kind="error", message="a\x1b[2J\nb", traceback="c\x07\nd")
    assert "  > 1.50 s error: a\\x1b[2J\\nb\n    c\\x07\n    d\n" in text(document(box))
