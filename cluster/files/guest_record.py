"""The guest record as text: single entries as lines of a journal, and a whole record as a file."""

from __future__ import annotations

import json
import math
from pathlib import Path
from typing import Any

from fusion.availability.guest_record.entries import (
    DownCause,
    Entry,
    GuestChange,
    ProcessChange,
    RecordGap,
)
from fusion.availability.guest_record.outages import GuestOutage, OutageStep
from fusion.availability.guest_record.record import GuestRecord

#: File with the record of a saved state. In a run, it has the time before the run's journals.
RECORD_FILE = "guest-record.json"

_KINDS = {GuestChange: "guest", ProcessChange: "process", RecordGap: "gap"}


def entry_to_line(entry: Entry) -> bytes:
    return json.dumps(_tree_of(entry)).encode() + b"\n"


def entry_from_line(line: bytes) -> Entry:
    """Return the entry in a line of a journal. Raises ``ValueError``."""
    return _entry_of(json.loads(line))


def record_to_text(record: GuestRecord) -> str:
    outages = [
        [outage.vm, outage.to_s, [[step.from_s, step.cause, step.host] for step in outage.steps]]
        for own in record.outages.values()
        for outage in own
    ]
    entries = [*map(_tree_of, record.latest.values()), *map(_tree_of, record.gaps.values())]
    return json.dumps({"outages": outages, "entries": entries, "hosts_of": record.hosts_of})


def record_from_text(text: str, until_s: float) -> GuestRecord:
    """Return the record that was written at ``until_s``.

    If ``text`` is empty or damaged, that time is a gap: a datacenter runs without its history.
    """
    try:
        return _record_of(json.loads(text))
    except ValueError, KeyError, TypeError:
        record = GuestRecord()
        record.add(RecordGap(-math.inf, until_s, "the saved state doesn't have a guest record"))
        return record


def resumed_record(text: str, at_s: float) -> GuestRecord:
    """Return the record with which a saved state continues at ``at_s``."""
    record = record_from_text(text, at_s)
    record.resume_at(at_s)
    return record


def read_record_text(folder: Path) -> str:
    """Return the text of the record in the folder of a state or a run; empty if it has none."""
    try:
        return (folder / RECORD_FILE).read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ""


def _tree_of(entry: Entry) -> list[Any]:
    return [_KINDS[type(entry)], *entry]


def _entry_of(tree: Any) -> Entry:
    match tree:
        case ["guest", at_s, source, vm, number, host, epoch, since_s, cause, *more]:
            change = GuestChange(at_s, source, vm, number, host, epoch, since_s, _cause_of(cause))
            return change._replace(obstacle=more[0]) if more else change  # older ones have none
        case ["process", at_s, source, cause]:
            return ProcessChange(at_s, source, _cause_of(cause))
        case ["gap", at_s, until_s, why]:
            return RecordGap(at_s, until_s, why)
    raise ValueError("not a guest record entry")


def _cause_of(value: str | None) -> DownCause | None:
    return None if value is None else DownCause(value)


def _record_of(tree: Any) -> GuestRecord:
    record = GuestRecord(hosts_of=dict(tree["hosts_of"]))
    for vm, to_s, rows in tree["outages"]:
        steps = tuple(OutageStep(from_s, DownCause(cause), host) for from_s, cause, host in rows)
        record.outages.setdefault(vm, []).append(GuestOutage(vm, steps, to_s))
    for entry in map(_entry_of, tree["entries"]):
        if isinstance(entry, GuestChange):
            record.latest[entry.vm] = entry
        else:
            record.add(entry)
    return record
