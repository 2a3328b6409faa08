"""Faults that began so near the end of a run that its conditions could not see their effects."""

from __future__ import annotations

from fusion.availability.services.clients import OFTEN_S
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import ClientResult, ObservedFault, Run, TrafficResult
from fusion.chaos.experiment.figures import FIGURES, FigureScope
from fusion.chaos.experiment.formatting import format_seconds
from fusion.chaos.experiment.missing_requests import parties_of
from fusion.chaos.experiment.selection import NAMED
from fusion.chaos.experiment.spec import Condition, Experiment

#: Time after a request was due by which it has failed, or counts as overdue.
_OVERDUE_S = 3.0


def explain_late_fault(experiment: Experiment, run: Run) -> str:
    """Return a sentence on the first such planned fault, or on a lost quorum; else empty."""
    planned = {fault.name for fault in experiment.faults}
    conditions = (*(each.condition for each in experiment.hypotheses), *experiment.expectations)

    def needs_s(fault: ObservedFault) -> float:
        return max((_needs_s(each, fault, run) for each in conditions), default=0.0)

    def is_late(fault: ObservedFault) -> bool:
        return not run.looks or fault.began_s + needs_s(fault) > run.lasted_s

    for fault in run.faults:
        if fault.shows_after_s and fault.name in planned and is_late(fault):
            return (
                f"The fault {fault.name} began too late: its effect can take "
                f"{format_seconds(needs_s(fault))} to show; lengthen the duration."
            )
    late = [each for each in run.quorum_effects if is_late(each)]
    if hosts := [host for each in late for host in each.targets]:
        return (
            f"{format_names(hosts, NAMED)} lost the quorum, and the run ended before a reset or "
            "its effect could show; lengthen the duration."
        )
    return "The watchdogs could not be read, so a host may have lost its quorum." if late else ""


def _needs_s(condition: Condition, fault: ObservedFault, run: Run) -> float:
    """Return the time after which the figure of ``condition`` shows ``fault``.

    Clients need no heartbeats for that. But without storage, they may be answered until the lease
    ends: a guest may write to another volume, or to none.
    """
    for_clients_s = min(fault.shows_after_s, fault.acts_after_s + OFTEN_S + _OVERDUE_S)
    if FIGURES[condition.figure].by is FigureScope.SERVICE:
        return for_clients_s  # each VM of a service has a client that asks often

    def needed_by(party: ClientResult | TrafficResult) -> float:
        if isinstance(party, TrafficResult):  # hosts report it with their heartbeats
            return max(fault.shows_after_s, fault.acts_after_s + party.fails_after_s)
        if _is_known_after(party, fault.began_s + for_clients_s):
            return for_clients_s
        return for_clients_s + max(party.fails_after_s - OFTEN_S, 0.0)

    return max(map(needed_by, parties_of(condition, run)), default=fault.shows_after_s)


def _is_known_after(client: ClientResult, at_s: float) -> bool:
    """Return whether ``client`` had an answer or a gap after ``at_s``."""
    instants_s = (*(each for each, _ in client.latencies), *(to_s for _, to_s in client.gaps))
    return max(instants_s, default=0.0) >= at_s
