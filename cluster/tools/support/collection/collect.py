"""Procedure of a collection: files first, then all parties at once."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from cluster.live.run.credentials import fingerprints_of, secrets_of
from cluster.runtime.parties import PARTIES
from cluster.tools.support.collection.black_boxes import read_black_boxes, write_black_boxes
from cluster.tools.support.collection.datacenter import (
    NAME,
    read_datacenter,
    urls_in,
    write_datacenter,
)
from cluster.tools.support.collection.entries import Entry, without_clock
from cluster.tools.support.collection.environment import environment_of
from cluster.tools.support.collection.faults import collect_faults
from cluster.tools.support.collection.folder import BLACK_BOXES, PARTS, Folder, archive_of, packed
from cluster.tools.support.collection.gaps import gap_entries
from cluster.tools.support.collection.history import history_entries
from cluster.tools.support.collection.logs import collect_logs
from cluster.tools.support.collection.parties import Answers, ask_parties
from cluster.tools.support.collection.period import Period, period_of
from cluster.tools.support.collection.places import note_absent_files, with_all_machines
from cluster.tools.support.collection.redaction import (
    Redaction,
    secrets_in_url,
    secrets_in_variables,
)
from cluster.tools.support.collection.state import Records, collect_state
from cluster.tools.support.collection.summary import missing_text, summary_text
from cluster.tools.support.runs import Run


@dataclass(frozen=True, slots=True)
class Collection:
    """A written collection. ``missing`` has parties and files with reasons; of them, the
    ``silent`` parties did not answer.
    """

    folder: Path
    archive: Path
    missing: Sequence[tuple[str, str]]
    silent: Sequence[str]


def collect(
    run: Run, target: Path, *, last_s: float | None = None, parts: Sequence[str] = PARTS
) -> Collection:
    """Write the folder ``target`` and its archive, or neither. Raises ``FusionError`` only where
    they cannot be written.
    """
    datacenter, absence = read_datacenter(run.folder)
    period = period_of(run, datacenter, last_s)
    with packed(target) as path, ExitStack() as drafts:
        folder = Folder(path, _redaction(run), parts)
        if absence:
            folder.miss(NAME, absence)
        else:
            write_datacenter(datacenter, folder)
        whole = drafts.enter_context(with_all_machines(run, folder))
        records = collect_state(whole, period, folder)
        entries = collect_faults(run, period, folder)
        entries += _read_history(whole, period, folder, datacenter, records)
        boxes = read_black_boxes(whole.folder, records.vrm_file, folder)
        arrays = [array["name"] for array in datacenter.get("arrays", ())] or records.arrays
        note_absent_files(run, whole, arrays, records.roles, folder)

        answers = _ask(run, arrays, _removed_hosts(datacenter), folder)

        hosts = [host["name"] for host in datacenter.get("hosts", ())]
        with folder.attempt(f"{BLACK_BOXES}/"):
            entries += write_black_boxes(boxes, hosts, period, folder)
        _note_empty_parts(folder)
        environment = environment_of(run, period, folder.parts) | {"state_from": records.nodes}
        folder.write_document("environment.json", environment)
        folder.write_text("summary.md", summary_text(run, period, entries, answers, folder.clean))
        folder.write_text("missing.md", missing_text(folder.missing, folder.clean))
    missing = [(folder.clean(what), folder.clean(why)) for what, why in folder.missing]
    return Collection(target, archive_of(target), [*dict.fromkeys(missing)], [*answers.silent])


def _read_history(
    run: Run, period: Period, folder: Folder, datacenter: dict[str, Any], records: Records
) -> list[Entry]:
    """Write the logs; return their entries with those of the ``records``."""
    entries = [*history_entries(records.vrm)]
    events = records.vrm.get("events", ())
    stored = {without_clock(str(row.get("message"))) for row in events} - {""}
    logged = collect_logs(run, period, folder, _names(run))
    entries += [entry for entry in logged if entry.event not in stored]
    if records.attempts is not None:
        with folder.attempt("client gaps"):
            entries += gap_entries(records.attempts, datacenter)
    return entries


def _removed_hosts(datacenter: dict[str, Any]) -> set[str]:
    changes = (datacenter.get("host_history") or {}).get("changes", ())
    is_removed = {change["name"]: change["removed"] for change in changes}
    return {name for name in is_removed if is_removed[name]}


def _ask(run: Run, arrays: Sequence[str], removed: set[str], folder: Folder) -> Answers:
    what = "component responses"
    if run.state is not None and run.running:
        with folder.attempt(what):
            present = {it: at for it, at in run.state.addresses.items() if it not in removed}
            return ask_parties(replace(run.state, addresses=present), arrays, folder)
    elif run.damage:
        folder.miss(what, f"their addresses are unknown: {run.damage}")
    else:  # their ports may belong to another datacenter by now
        folder.miss(what, "none of the run's recorded processes are still running on this machine")
    return Answers()


def _redaction(run: Run) -> Redaction:
    secrets = {*secrets_of(run.folder), *secrets_in_variables(os.environ)}
    for url in urls_in(run.folder):
        secrets |= secrets_in_url(url)
    return Redaction(secrets, fingerprints_of(run.folder))


def _names(run: Run) -> set[str]:
    return {*PARTIES, *(run.state.addresses if run.state else ())}


def _note_empty_parts(folder: Folder) -> None:
    for part in PARTS:
        if part not in folder.parts:
            folder.miss(f"{part}/", "excluded by --only")
        elif not (folder.path / part).exists():
            folder.miss(f"{part}/", "the run has no such data on this machine for this period")
