"""The run that the argument of ``fusion observe`` means: a live one, or a simulated one."""

from __future__ import annotations

from pathlib import Path

from cluster.live.run.run_folder import runs_of
from cluster.live.run.run_state import home, running
from cluster.live.run.saved_datacenter import file_of
from cluster.simulated.runs.manifest import MANIFEST
from cluster.system.file_names import check_accessible, has_separator
from cluster.telemetry.state_history.history_file import FRAMES, TABLES
from cluster.tools.observe.recorded_runs import is_recorded_run
from cluster.tools.support.runs import Run, find_run, run_in
from fusion.errors import InvalidInput, NothingRuns

_REPORT = "report.json"


def find_subject(what: str | None) -> Run | Path:
    """Return a live run, which may have ended, or the folder of a record.

    A name means a running datacenter, or else a folder, or else the last run of a datacenter.
    Raises ``FusionError`` with the remedy.
    """
    if what is None:
        try:
            return find_run(None, None)
        except NothingRuns as error:
            text = str(error).replace("--datacenter NAME", "'fusion observe NAME'")
            raise NothingRuns(text) from None
    if not what:
        raise InvalidInput(
            "NAME|DIR: empty; specify a datacenter or a folder, or omit the argument"
        )
    folder, is_name = Path(what), not has_separator(what)
    if is_name and what in {run.datacenter for run in running()}:
        return find_run(what, None)
    if is_recorded_run(folder):
        return folder
    if (folder / "logs").is_dir() and file_of(folder).is_file():
        return run_in(folder.resolve())
    if is_name and (runs_of(home() / what) or not folder.exists()):
        try:
            return find_run(what, None)
        except NothingRuns as error:
            raise NothingRuns(f"{error}; there is no folder {what} either") from None
    check_accessible(folder / MANIFEST)
    raise InvalidInput(f"{folder}: {_why_no_record(folder)}")


def _why_no_record(folder: Path) -> str:
    remedy = "'fusion sim FILE --for 10m --out DIR' records a run"
    if not folder.exists():
        return f"no such folder; {remedy}"
    if not folder.is_dir():
        return f"this is a file, not a run folder; {remedy}"
    if records := sorted(file.parent for file in folder.glob(f"*/{MANIFEST}")):
        return (
            f"this folder contains several runs; choose one, such as 'fusion observe {records[0]}'"
        )
    if (folder / _REPORT).exists() or (folder / TABLES).exists():
        return (
            "this is a report, not a recorded run; only the report of a single simulated run can "
            "be shown ('fusion chaos run FILE --report DIR'); for a live run, use --observe"
        )
    if (folder / FRAMES).exists():
        return (
            "this run is still in progress, or was interrupted; it can be shown once 'fusion sim' "
            "has finished"
        )
    return f"no simulated run is recorded here (studies have no metrics); {remedy}"
