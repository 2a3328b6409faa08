"""Live datacenters that can be repeated, by the words of a command."""

from __future__ import annotations

import tempfile
from dataclasses import replace
from pathlib import Path

from cluster.live.network.run_files import gather, stores_of_vrm
from cluster.live.run.machines import machines_of
from cluster.live.run.run_folder import runs_of
from cluster.live.run.run_state import RunState, home, running
from cluster.live.run.saved_datacenter import file_of
from cluster.live.run.spare_machine import attach
from cluster.live.timing.shared_clock import clock_of
from cluster.system.file_names import has_separator
from cluster.tools.live_replay.record import LiveRecord, describe_missing_stores, read_live_record
from fusion.errors import Refused


def find_live_record(what: str) -> LiveRecord | None:
    """Return the record of a running datacenter called ``what``, or of its last run if there is
    neither one nor a folder of that name; ``None`` where a recorded simulated run is meant.

    The folder of a live run works as well. Raises ``FusionError`` where there is no usable record.
    """
    folder = Path(what)
    named = not has_separator(what)
    if not (named or file_of(folder).is_file()):
        return None
    if named and not folder.exists():
        attach(what)
    for run in running():
        if (named and run.datacenter == what) or folder.absolute() == Path(run.folder):
            return _record_of_running(run)
    if folder.exists():
        return read_live_record(folder) if file_of(folder).is_file() else None
    ended = [run for run in runs_of(home() / what) if file_of(run).is_file()] if named else []
    return read_live_record(ended[-1]) if ended else None


def _record_of_running(run: RunState) -> LiveRecord:
    folder, now_s = Path(run.folder), clock_of(run).now()
    if machines_of(folder) is None:
        return read_live_record(folder, now_s)
    with tempfile.TemporaryDirectory() as stores:
        absent = describe_missing_stores(gather(run, stores_of_vrm(run), Path(stores)))
        if absent and not any(Path(stores).iterdir()):
            raise Refused(f"{run.datacenter} cannot be replayed: {absent[0]}")
        record = read_live_record(folder, now_s, Path(stores))
    return replace(record, missing=[*absent, *record.missing])
