"""Live datacenters that can be repeated, by the words of a command."""

from __future__ import annotations

from pathlib import Path

from cluster.live.run.run_folder import runs_of
from cluster.live.run.run_state import home, running
from cluster.live.run.saved_datacenter import file_of
from cluster.live.timing.shared_clock import clock_of
from cluster.tools.live_replay.record import LiveRecord, read_live_record


def find_live_record(what: str) -> LiveRecord | None:
    """Return the record of a running datacenter called ``what``, or of its last run if there is
    neither one nor a folder of that name; ``None`` where a recorded simulated run is meant.

    The folder of a live run works as well. Raises ``FusionError`` where there is no usable record.
    """
    folder = Path(what)
    named = "/" not in what
    if not (named or file_of(folder).is_file()):
        return None
    for run in running():
        if (named and run.datacenter == what) or folder.absolute() == Path(run.folder):
            now_s = clock_of(run).now()
            return read_live_record(Path(run.folder), now_s)
    if folder.exists():
        return read_live_record(folder) if file_of(folder).is_file() else None
    ended = [run for run in runs_of(home() / what) if file_of(run).is_file()] if named else []
    return read_live_record(ended[-1]) if ended else None
