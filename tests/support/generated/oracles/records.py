"""Recorded runs, as ``fusion replay`` and the console read them."""

from __future__ import annotations

import json
import math
from pathlib import Path

from cluster.api.operations.rows import Row
from cluster.files.datacenter_json import to_json
from cluster.simulated.runs.manifest import read_manifest
from cluster.tools.console.catalog import read
from tests.support.generated.bounds import interval_s
from tests.support.generated.findings import Findings
from tests.support.generated.library_run import LibraryRun
from tests.support.generated.periods import Period, total_s, within
from tests.support.generated.truth import Truth


def check_record(run: LibraryRun) -> None:
    folder, reading = run.folder / "record", run.reading()
    lost = reading.lost_at(reading.at_s)
    run.dc.write_run(folder)  # repeats the run, and fails unless the digest is the same
    manifest = json.loads((folder / "manifest.json").read_text("utf-8"))
    if lost:
        recorded = {it["name"]: it["lost_s"] for it in manifest["services"]}
        holds = all(math.isclose(recorded[name], lost[name], abs_tol=1e-6) for name in lost)
        run.findings.expect("record.services", holds, f"record {recorded}, status {lost}")
    check_console(run.findings, run.truth, folder, lost, (0.0, reading.at_s))
    with run.findings.expecting_no_error("read-back"):
        written, again = run.dc._driver.request, read_manifest(folder).request
        holds = (again.changes, to_json(again.datacenter)) == (
            written.changes,
            to_json(written.datacenter),
        )
        run.findings.expect("read-back", holds, "the record has another file or other calls")


def check_console(
    findings: Findings, truth: Truth, folder: Path, lost: dict[str, float], span: Period
) -> None:
    """Compare the time that services have ``lost`` in ``span`` with the sums of the console."""
    tables = read(folder).document["tables"]
    downtimes = tables["downtimes"].values()
    for name, lost_s in lost.items():
        drawn_s = sum(
            total_s(within([(row["began"], row["ended"] or math.inf)], span)) * (1 - row["share"])
            for row in downtimes
            if row["name"] == name
        )
        rows = [row for row in tables["services"].values() if row["name"] == name]
        shown_s = _total_at(rows, span[1]) - _total_at(rows, span[0])
        if shown_s or drawn_s or lost_s:
            holds = max(abs(shown_s - lost_s), abs(drawn_s - lost_s)) <= interval_s(truth)
            message = f"{name}: console {shown_s}, its lanes {drawn_s}, status {lost_s}"
            findings.expect("console.lost", holds, message)


def _total_at(rows: list[Row], at_s: float) -> float:
    """Return the lost time of a service as ``totalsOf`` of the page does."""
    for row in rows:
        if row["began"] <= at_s < (row["ended"] or math.inf):
            return row["lost"] + row["rates"][0] * (at_s - row["began"])
    return 0.0
