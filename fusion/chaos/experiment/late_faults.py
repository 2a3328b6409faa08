"""Faults that began so near the end of a run that its conditions could not see their effects."""

from __future__ import annotations

from fusion.chaos.experiment.evidence import ClientResult, ObservedFault, Run
from fusion.chaos.experiment.figures import FIGURES, FigureScope
from fusion.chaos.experiment.formatting import format_seconds
from fusion.chaos.experiment.missing_requests import parties_of
from fusion.chaos.experiment.spec import Condition, Experiment
from fusion.chaos.faults.kinds import FaultKind

#: Time after a request was due by which it has failed, or counts as overdue.
_OVERDUE_S = 3.0


def explain_late_fault(experiment: Experiment, run: Run) -> str:
    """Return a sentence on the first such fault that was planned; empty without one."""
    planned = {fault.name for fault in experiment.faults}
    conditions = (*(each.condition for each in experiment.hypotheses), *experiment.expectations)
    for fault in run.faults:
        if fault.is_late and fault.name in planned:
            needs_s = max((_needs_s(each, fault, run) for each in conditions), default=0.0)
            if not run.looks or fault.began_s + needs_s > run.looks[-1].at_s:
                return (
                    f"The fault {fault.name} began too late: its effect can take "
                    f"{format_seconds(needs_s)} to show; lengthen the duration."
                )
    return ""


def _needs_s(condition: Condition, fault: ObservedFault, run: Run) -> float:
    """Return the time after which the figure of ``condition`` shows ``fault``.

    Clients need no heartbeats for that. But one that does not write to disk is answered without
    storage, until the lease ends.
    """
    is_of_services = FIGURES[condition.figure].by is FigureScope.SERVICE
    parties = run.clients if is_of_services else parties_of(condition, run)
    stops_vms = FaultKind(fault.kind).spec.stops_vms
    own_s = (
        each.fails_after_s + _OVERDUE_S
        if isinstance(each, ClientResult) and (each.durable or stops_vms)
        else fault.shows_after_s
        for each in parties
    )
    return min(max(own_s, default=fault.shows_after_s), fault.shows_after_s)
