"""Journals of the guest record: hangs, deaths, and parts that are lost."""

import math
import os
from types import SimpleNamespace

import pytest

from cluster.live.guest_record.folder import read_record
from cluster.live.guest_record.journal import JOURNALS, note_injection
from cluster.live.guest_record.writer import JournalWriter
from cluster.live.network import guest_journals
from cluster.live.run import process_table
from cluster.live.run.machines import RELAY, Machines, Silence
from fusion.availability.guest_record.entries import DownCause, GuestChange


class Host:
    """This process as a host, whose VM works from second 10 on."""

    speed = 1.0

    def __init__(self, run):
        self.run = run
        self.now_s = 10.0
        self.journal = JournalWriter(run, "h1", self)
        self.write(None)

    def now(self):
        return self.now_s

    def write(self, cause):
        source = self.journal.source
        self.journal.append(GuestChange(self.now_s, source, "db", 1, "h1", 1, self.now_s, cause))
        self.journal.note_alive()

    def live_at(self, now_s):
        self.now_s = now_s
        self.journal.note_alive()

    def outages(self):
        found = read_record(self.run).outages.get("db", ())
        return [(it.steps[0].cause, it.from_s, it.to_s) for it in found]


@pytest.fixture
def host(tmp_path):
    return Host(tmp_path)


@pytest.mark.parametrize(("now_s", "expected"), [(10.9, []), (11.1, [("host-hang", 10, 11.1)])])
def test_a_process_finds_that_it_has_hung(host, now_s, expected):
    host.live_at(now_s)
    assert host.outages() == expected


def test_a_fault_dates_a_short_hang(host):
    note_injection(host.run, process_table.myself("h1"), DownCause.HOST_HANG, 10.1)
    assert host.outages() == [("host-hang", 10.1, math.inf)]
    host.live_at(10.3)
    host.live_at(10.4)
    assert host.outages() == [("host-hang", 10.1, 10.3)]


@pytest.mark.parametrize(
    ("question", "answer", "cause"), [("alive", False, "host-dead"), ("stopped", True, "host-hang")]
)
def test_the_last_sign_of_life_dates_any_other_end(host, monkeypatch, question, answer, cause):
    host.live_at(10.5)
    monkeypatch.setattr(process_table, question, lambda _: answer)
    assert host.outages() == [(cause, 10.5, math.inf)]


@pytest.mark.parametrize(
    "damage",
    [lambda it: it[:-5], lambda it: it[:-5] + b"????\n", lambda it: b"", lambda it: b"?" + it],
    ids=["cut-short", "garbled", "empty", "without-header"],
)
def test_a_damaged_journal_leaves_a_gap(host, damage):
    host.write(DownCause.GUEST_HANG)
    (file,) = host.run.glob(JOURNALS)
    assert not read_record(host.run).gaps
    file.write_bytes(damage(file.read_bytes()))
    assert read_record(host.run).why_incomplete(20, 30)


def test_a_full_disk_leaves_a_gap_until_it_has_room(host, monkeypatch):
    def refuse(*_):
        raise OSError("No space left on device")

    with monkeypatch.context() as patches:
        patches.setattr(os, "write", refuse)
        host.write(DownCause.GUEST_HANG)
    assert read_record(host.run).gaps
    host.live_at(10.1)
    assert not read_record(host.run).gaps
    assert host.outages() == [("guest-hang", 10, math.inf)]


@pytest.mark.parametrize(
    ("other", "until_s"),
    [
        ({"silent": ("b",)}, [math.inf]),
        ({"lost": ("b",), "silences": (Silence("b", 20, 30),)}, [30]),
        ({"lost": ("b",)}, []),
    ],
    ids=["silent", "lost", "ended-by-a-fault"],
)
def test_a_machine_that_cannot_be_read_leaves_a_gap(host, other, until_s):
    Machines("a", answering=("a",), **other).save(host.run)
    run = SimpleNamespace(folder=str(host.run), launcher=SimpleNamespace(what=f"{RELAY}a"))
    record = guest_journals.record_of_run(run)
    assert record.works("db")
    assert [gap.until_s for gap in record.gaps.values()] == until_s


def test_the_copy_of_a_journal_counts_once_the_original_is_lost(host):
    run = SimpleNamespace(folder=str(host.run), launcher=SimpleNamespace(what=f"{RELAY}a"))
    (original,) = host.run.glob(JOURNALS)
    guest_journals.keep_journals(run, ["a"], lambda: 12.0)
    assert host.outages() == []
    original.unlink()
    assert host.outages() == [("host-dead", 12, math.inf)]
