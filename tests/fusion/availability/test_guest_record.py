"""Outages from the entries of hosts."""

import math
from itertools import pairwise

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.files.guest_record import record_from_text, record_to_text
from fusion.availability.guest_record import record as record_module
from fusion.availability.guest_record.entries import DownCause, GuestChange, ProcessChange
from fusion.availability.guest_record.record import GuestRecord


def guest(at_s, cause=None, host="h1", epoch=1, *, since_s=None, number=1):
    since_s = at_s if since_s is None else since_s
    return GuestChange(at_s, host, "db", number, host, epoch, since_s, cause and DownCause(cause))


def process(at_s, cause=None, host="h1"):
    return ProcessChange(at_s, host, cause and DownCause(cause))


def record_of(*entries):
    record = GuestRecord()
    for entry in (guest(0), *entries):
        record.add(entry)
    return record


def periods(record):
    return [(it.down_since_s, it.to_s) for it in record.outages.get("db", ()) if it.failures]


RESTART = [guest(20, "booting", "h2", 2), guest(25, None, "h2", 2)]
HANG = [process(5, "host-hang"), process(15)]
CASES = {
    "death": ([process(5, "host-dead"), *RESTART], [(5, 25)]),
    "death of another host": ([process(5, "host-dead", "h2")], []),
    "death after a stop": ([guest(2, "stopped"), process(5, "host-dead")], []),
    "death in a pause": ([guest(2, "paused"), process(5, "host-dead"), *RESTART], [(5, 25)]),
    "hang": (HANG, [(5, 15)]),
    "hang of a hung guest": ([guest(2, "guest-hang"), *HANG], [(2, math.inf)]),
    "lease ends in a hang": ([*HANG, guest(16, "lease-ended", since_s=14), *RESTART], [(5, 25)]),
    "lease ends after it": ([*HANG, guest(16, "lease-ended"), *RESTART], [(5, 15), (16, 25)]),
    "wait after it": (
        [*HANG, guest(18, "storage-wait", since_s=4), guest(19)],
        [(5, 15), (15, 19)],
    ),
    "stale copy": ([HANG[0], *RESTART, process(30), guest(30, "halted")], [(5, 25)]),
    "same name": ([guest(2, "halted", epoch=9), guest(7, "booting", number=2)], [(2, 7)]),
}


@pytest.mark.parametrize("name", CASES)
def test_an_outage_lasts_from_its_first_failure_until_the_guest_works(name):
    entries, expected = CASES[name]
    assert periods(record_of(*entries)) == expected


def test_a_migration_leaves_no_outage():
    record = record_of(guest(5, "paused"), guest(6, None, "h2", 2), guest(7, "left-host"))
    assert record.works("db")
    assert record.outages == {"db": []}


def test_a_resume_continues_an_open_outage():
    record = record_of(process(5, "host-dead"))
    record.resume_at(10)
    for entry in RESTART:
        record.add(entry)
    assert periods(record) == [(5, 25)]


def test_the_time_of_dropped_outages_is_a_gap(monkeypatch):
    monkeypatch.setattr(record_module, "KEPT_OUTAGES", 1)
    record = record_of(*HANG, guest(20, "guest-hang"))
    assert record.why_incomplete(15, 30)
    assert not record.why_incomplete(16, 30)


CHANGES = st.tuples(
    st.sampled_from([None, None, *DownCause]),
    st.sampled_from(["h1", "h2"]),
    st.integers(1, 3),
    st.integers(0, 5),
)


@given(st.lists(CHANGES))
def test_outages_are_in_order_and_are_read_back_unchanged(changes):
    record = record_of(
        *(
            guest(at_s, cause, host, epoch, since_s=at_s - late_s)
            for at_s, (cause, host, epoch, late_s) in enumerate(changes)
        )
    )
    outages = record.outages.get("db", ())
    instants_s = [at_s for it in outages for at_s in (*(s.from_s for s in it.steps), it.to_s)]
    assert all(earlier <= later for earlier, later in pairwise(instants_s))
    again = record_from_text(record_to_text(record), 99)
    assert (again.latest, again.gaps) == (record.latest, record.gaps)
    assert again.outages.get("db", []) == list(outages)
