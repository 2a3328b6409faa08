"""Sentences on the work that the shortcuts of a simulated run have left out."""

from __future__ import annotations

import math
from collections.abc import Iterator

from fusion.base.skipped_time import NAMED, format_obstacles
from fusion.chaos.experiment.evidence import Evidence, Run
from fusion.chaos.experiment.formatting import FigureKey
from fusion.chaos.experiment.verdict import explain_too_many_samples
from fusion.units import format_count, format_duration


def notes_on_shortcuts(evidence: Evidence) -> Iterator[str]:
    """Yield sentences on exact repetitions, and on what the run and the control have left out."""
    run, control = evidence.run, evidence.control
    for name, each in (("run", run), ("control run", control)):
        if each.why_repeated:
            yield f"The {name} was repeated without shortcuts because {each.why_repeated}."
    if run.left_out is not None and (taken := _shortcuts_of(run)):
        yield f"Shortcuts: {taken}. Use --exact to disable shortcuts."
        if run.left_out.not_skipped:
            yield f"Time simulated in full: {format_obstacles(run.left_out.not_skipped[:NAMED])}."
    if taken := _shortcuts_of(control):
        yield f"Shortcuts in the control run: {taken}."


def _shortcuts_of(run: Run) -> str:
    """Return clauses on the time and the requests that were left out; empty if none were."""
    left_out = run.left_out
    if left_out is None:
        return ""
    clauses = []
    if left_out.skips:
        clauses.append(f"{format_duration(round(left_out.skipped_s))} of quiet time was skipped")
    if left_out.spared_requests:
        requests = format_count(left_out.spared_requests, "request")
        verb = "was" if left_out.spared_requests == 1 else "were"
        clauses.append(f"{requests} with a known outcome {verb} not sent")
    return ", and ".join(clauses)


def lasting_doubts(evidence: Evidence) -> Iterator[str]:
    """Yield a clause on each close call that concerns no condition, in a run too long to repeat."""
    left_out = evidence.run.left_out
    calls = (call for call in (left_out.close_calls if left_out else ()) if call.of is None)
    remedy = explain_too_many_samples(evidence.experiment)
    return (f"{call.why}, and {remedy}" for call in calls if call.why not in evidence.verdict.why)


def approximation_of(key: FigureKey, run: Run) -> str:
    """Return words on the error of a figure, such as ``within 2 s``; empty if it is exact."""
    error = run.left_out.errors.get(str(key), 0.0) if run.left_out else 0.0
    if not error:
        return ""
    return "approximate" if math.isinf(error) else f"approximate, error up to {key.shown(error)}"
