"""The guest record of a run on any number of machines, whose relays serve the journals."""

from __future__ import annotations

import math
import secrets
from collections.abc import Callable, Iterable
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster.live.guest_record.folder import COPY, read_record
from cluster.live.guest_record.journal import ENDING, FOLDER, JOURNALS, read_journal, sealed
from cluster.live.network.run_files import GUEST_RECORD, gather
from cluster.live.run.machines import machines_of
from cluster.live.run.run_state import RunState
from cluster.system.files import write_atomically
from fusion.availability.guest_record.entries import DownCause, Entry, ProcessChange, RecordGap
from fusion.availability.guest_record.record import GuestRecord


def record_of_run(run: RunState) -> GuestRecord:
    """Return the record up to now, with a gap for each part that cannot be read."""
    folder = Path(run.folder)
    if machines_of(folder) is None:
        return read_record(folder)
    try:
        with TemporaryDirectory() as gathered:
            gather_record(run, Path(gathered))
            return read_record(folder, Path(gathered))
    except OSError as error:
        record = GuestRecord()
        record.add(RecordGap(-math.inf, math.inf, f"the journals cannot be copied ({error})"))
        return record


def gather_record(run: RunState, target: Path) -> None:
    """Copy the files of the record from all machines to ``target``. Raises ``OSError``."""
    machines = machines_of(Path(run.folder))
    if machines is None:
        gather(run, {"": GUEST_RECORD}, target)
        return
    failures = gather(run, dict.fromkeys(machines.answering, GUEST_RECORD), target)
    for machine in (*failures, *machines.silent):
        _write_gap(target, machine, math.inf)
    # A machine that a fault has ended has no silence, and ``keep_journals`` has copied its files.
    for silence in machines.silences:
        if silence.machine in machines.lost:
            _write_gap(target, silence.machine, silence.until_s or math.inf)


def keep_journals(run: RunState, machines: Iterable[str], now_s: Callable[[], float]) -> None:
    """Copy the journals of ``machines`` that a fault is about to end. Raises ``OSError``."""
    folder = Path(run.folder)
    with TemporaryDirectory() as gathered:
        failures = gather(run, dict.fromkeys(machines, (JOURNALS,)), Path(gathered))
        lost_s = now_s()
        for machine in failures:
            _write_gap(folder, machine, lost_s)
        for file in Path(gathered).glob(JOURNALS):
            source = file.stem.removeprefix(COPY)
            death = ProcessChange(lost_s, source, DownCause.HOST_DEAD)
            _write_journal(folder, COPY + source, [*read_journal(file), death])


def _write_gap(run: Path, machine: str, until_s: float) -> None:
    gap = RecordGap(-math.inf, until_s, f"the journals on machine {machine} cannot be read")
    _write_journal(run, f"gap.{secrets.token_hex(4)}", [gap])


def _write_journal(run: Path, name: str, entries: list[Entry]) -> None:
    (run / FOLDER).mkdir(mode=0o700, exist_ok=True)
    write_atomically(run / FOLDER / f"{name}{ENDING}", sealed(entries))
