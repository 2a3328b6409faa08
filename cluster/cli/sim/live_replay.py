"""Repetition of a live datacenter in the simulated world, compared by the hosts of its VMs."""

from __future__ import annotations

from collections import Counter
from dataclasses import asdict
from pathlib import Path
from typing import Any

from cluster.cli.sim.single_run import check_record, exit_code, sentence
from cluster.cli.terminal import output
from cluster.cli.terminal.interrupts import first_interrupt
from cluster.cli.terminal.result_files import deliver
from cluster.cli.terminal.short_names import show_hosts_of
from cluster.cli.terminal.sim_progress import watched
from cluster.cli.terminal.text import paragraph
from cluster.simulated.runs.changes import AddedFault, SentRequest
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.record import record as write_record
from cluster.simulated.runs.run import run
from cluster.simulated.runs.summary import document_of
from cluster.tools.live_replay.comparison import FinalPlaces, LiveComparison, compare
from cluster.tools.live_replay.record import LiveRecord
from fusion.programs.notes import NOT_REPEATABLE
from fusion.units import format_count, format_duration


def repeat_live(record: LiveRecord, *, out: Path | None, json: bool) -> int:
    """Run ``record``, print how it differs from the live datacenter, and return the exit code."""
    request, final = record.request, FinalPlaces(record.request.for_s)
    show_hosts_of(request.datacenter)
    if NOT_REPEATABLE in request.datacenter.notes:
        output.warning(NOT_REPEATABLE)
    with first_interrupt() as interrupted, watched(request) as bars:
        observers = [final, *bars]
        if out is None:
            outcome = run(request, observers=observers, interrupted=interrupted)
        else:
            outcome = write_record(
                request, out, record.manifest.origin, observers=observers, interrupted=interrupted
            )
    comparison = compare(record, outcome, final.places) if final.places else None

    def show() -> None:
        if json:
            output.document(_document(outcome, comparison))
            return
        for line in _lines(record, outcome, comparison):
            print(line)

    return deliver(exit_code(outcome), show, (out, lambda _: check_record([outcome])))


def _lines(record: LiveRecord, outcome: RunOutcome, comparison: LiveComparison | None) -> list[str]:
    kinds = Counter(map(type, record.request.changes))
    requests, faults = kinds[SentRequest], kinds[AddedFault]
    counted = f"{format_count(requests, 'request')}, {format_count(faults, 'fault')}"
    name, lasted = record.request.datacenter.name, format_duration(outcome.simulated_s)
    lines = [f"{name}: replayed {lasted}, with {counted}", f"digest {outcome.digest}"]
    lines += [f"violation of {sentence(finding)}" for finding in outcome.violations]
    if outcome.failure is not None:
        lines.append(f"the run failed at {outcome.failure.at_s:.3f} s: {outcome.failure.text}")
    if comparison is None:
        return lines
    lines.append(comparison.verdict)
    for text in (*map(str, comparison.others), *comparison.causes):
        lines += paragraph(text, indent=2)
    return lines


def _document(outcome: RunOutcome, comparison: LiveComparison | None) -> dict[str, Any]:
    found = None
    if comparison is not None:
        found = {
            "vms": comparison.vms,
            "elsewhere": [
                asdict(other) | {"last_task": other.last_task and other.last_task._asdict()}
                for other in comparison.others
            ],
            "causes": list(comparison.causes),
        }
    return {"live": found, **document_of(outcome)}
