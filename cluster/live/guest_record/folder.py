"""The guest record in the folder of a run: what it began with, and the journals since."""

from __future__ import annotations

from operator import attrgetter
from pathlib import Path

from cluster.files.guest_record import (
    RECORD_FILE,
    read_record_text,
    record_from_text,
    record_to_text,
)
from cluster.live.guest_record.journal import JOURNALS, read_journal
from cluster.live.run.launch_record import launch_record
from cluster.live.run.permissions import write_private
from fusion.availability.guest_record.record import GuestRecord

#: Prefix of a copy of a journal, which counts while the machine with the original is lost.
COPY = "copy@"


def read_record(run: Path, gathered: Path | None = None) -> GuestRecord:
    """Return the record of a ``run``, whose files may have been ``gathered`` in another folder."""
    folder = gathered or run
    launch = launch_record(run)
    earlier = read_record_text(folder)
    has_past = bool(earlier or launch.resumed_from)
    record = record_from_text(earlier, launch.began_s) if has_past else GuestRecord()
    files = sorted(folder.glob(JOURNALS))
    needless = {COPY + file.name for file in files}
    entries = [entry for file in files if file.name not in needless for entry in read_journal(file)]
    for entry in sorted(entries, key=attrgetter("at_s")):
        record.add(entry)
    return record


def write_record(folder: Path, record: GuestRecord) -> None:
    """Write the record of a saved state, or that with which a run begins. Raises ``OSError``."""
    write_private(folder / RECORD_FILE, record_to_text(record))
