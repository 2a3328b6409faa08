"""Clients and VMs without requests or answers: a figure of the others does not cover them."""

from __future__ import annotations

import math
from collections.abc import Sequence
from fnmatch import fnmatchcase

from fusion.availability.services.clients import own_clients
from fusion.base.names import format_names
from fusion.base.request_counts import RequestCounts
from fusion.chaos.experiment.evidence import ClientResult, Run, TrafficResult
from fusion.chaos.experiment.figures import FIGURES, LATENCY, READY_SHARE, FigureKind, FigureScope
from fusion.chaos.experiment.formatting import format_share
from fusion.chaos.experiment.spec import Condition

#: Figures that need the ledgers of all VMs concerned.
OF_LEDGERS = frozenset({"lost_entries", "lost_durable_entries", "rpo_s"})

#: Limit of the parties that a sentence names.
NAMED = 5

#: Figures that take failed guests from the guest record.
OF_RUNNING_VMS = frozenset({"vms_running", "vms_running_share"})

#: Figures of VMs that come from the VRM, not from requests.
_OF_STATES = OF_RUNNING_VMS | {"vms_hibernated", READY_SHARE}

#: Outcomes that need requests until the end.
_NEEDS_ALL_THE_TIME = frozenset(
    {
        *("availability", "errors"),
        *("traffic_availability", "traffic_errors", "traffic_longest_gap_s"),
    }
)

#: Figures that need answers.
OF_LATENCY = frozenset({"latency_p95_s", "traffic_latency_p95_s"})

#: Share of the requests that may be slower than their 95th percentile.
_ABOVE_P95 = 0.05


def missing_requests(condition: Condition, run: Run) -> str:
    """Return a clause on the parties whose requests the figure of ``condition`` needs, and that
    sent none, at least for a time; empty if there are none.
    """
    figure = FIGURES[condition.figure]
    if figure.by is FigureScope.SERVICE:
        # A gauge shows unmeasured time by itself, at the instants that a hypothesis covers.
        found = (
            it for it in run.services if figure.kind is FigureKind.OUTCOME or not it.unmeasured
        )
        pattern = condition.pattern or "*"
        return next(
            (it.unknown for it in found if it.unknown and fnmatchcase(it.name, pattern)), ""
        )
    ours = parties_of(condition, run)
    silent = [
        each.name
        for each in ours
        if each.exists and not each.requests and not _has_nothing_to_lose(condition, each)
    ]
    if silent:
        return f"no request from {format_names(silent, NAMED)} completed during the run"
    return _pauses_of(ours) if condition.figure in _NEEDS_ALL_THE_TIME else ""


def why_no_run_latency(condition: Condition, run: Run) -> str:
    """Return a clause if the answers do not show the latency of the whole run; otherwise empty."""
    if condition.figure != LATENCY:
        return ""
    ours = parties_of(condition, run)
    if why := unanswered(condition, run, at_end=False) or _pauses_of(ours):
        return why
    counts = RequestCounts.total(each.counts for each in ours)
    without_answer = counts.due - counts.answered
    if condition.holds(math.inf) or without_answer <= _ABOVE_P95 * counts.due:
        return ""
    share = format_share(without_answer / counts.due)
    return f"{share} of the requests got no response, more than the percentile excludes"


def _pauses_of(parties: Sequence[ClientResult | TrafficResult]) -> str:
    paused = [each.name for each in parties if not each.complete and _is_expected(each)]
    return f"{format_names(paused, NAMED)} stopped sending requests for a while" if paused else ""


def open_requests(condition: Condition, run: Run, value: float) -> str:
    """Return a clause on the requests that were open at the end, if ``condition`` holds for
    ``value`` but not once they fail; otherwise empty.
    """
    ours = parties_of(condition, run)
    if not (waiting := [each for each in ours if each.pending]):
        return ""
    worst = RequestCounts.total(each.counts for each in ours).at_worst
    waiting_share = sum(each.counts.at_worst.due for each in waiting) / worst.due
    at_worst = {
        "availability": worst.share or 0.0,
        "answered_share": value * (1 - waiting_share),
        "latency_p95_s": math.inf if waiting_share > _ABOVE_P95 else value,
        "errors": value + len(waiting),
        "longest_gap_s": math.inf,
    }.get(condition.figure.removeprefix("traffic_"), value)
    if condition.comparison.holds(at_worst, condition.bound):
        return ""
    names = format_names([each.name for each in waiting], NAMED)
    return f"the run ended with {names} still waiting for a response; extend the duration"


def without_pauses(condition: Condition, run: Run) -> str:
    """Return the end of a sentence on the time that a figure of traffic leaves out, if any."""
    pairs = (each for each in parties_of(condition, run) if isinstance(each, TrafficResult))
    senders = [*dict.fromkeys(each.sender for each in pairs if each.exists and each.paused)]
    names = format_names(senders, NAMED)
    return f", excluding the time when {names} sent no requests" if senders else ""


def without_errors(condition: Condition, run: Run) -> str:
    """Return a clause on the requests that a latency leaves out, if any."""
    ours = parties_of(condition, run) if condition.figure in OF_LATENCY else ()
    errors = sum(each.counts.due - each.answered for each in ours)
    return f" for answered requests ({errors:,} unanswered in the run)" if errors else ""


def _is_expected(party: ClientResult | TrafficResult) -> bool:
    return party.expected if isinstance(party, ClientResult) else party.exists


def _has_nothing_to_lose(condition: Condition, party: ClientResult | TrafficResult) -> bool:
    """Return whether a figure of losses does not need ``party``, whose VM never ran."""
    return condition.figure in OF_LEDGERS and isinstance(party, ClientResult) and not party.expected


def unanswered(condition: Condition, run: Run, *, at_end: bool) -> str:
    """Return a clause on the parties without any answer, or ``at_end`` without one since before the
    end, if the figure of ``condition`` is a latency, which they would lower by their absence; empty
    if there are none.
    """
    if condition.figure not in OF_LATENCY:
        return ""
    ours = [each for each in parties_of(condition, run) if each.exists]
    silent = [each.name for each in ours if not each.answered]
    if silent:
        return f"no request from {format_names(silent, NAMED)} was answered"
    away = [each.name for each in ours if at_end and run.ends_in_gap(each)]
    return f"at the end, {format_names(away, NAMED)} still had no response" if away else ""


def is_of_requests(condition: Condition) -> bool:
    """Return whether its figure comes from the requests of clients, or from those between VMs."""
    return FIGURES[condition.figure].by is FigureScope.VM and condition.figure not in _OF_STATES


def parties_of(condition: Condition, run: Run) -> Sequence[ClientResult | TrafficResult]:
    """Return the clients, or the VMs that send to others, behind the figure of ``condition``."""
    if not is_of_requests(condition):
        return ()
    pattern = condition.pattern or "*"
    if condition.figure.startswith("traffic_"):
        return [each for each in run.traffic if fnmatchcase(each.sender, pattern)]
    return own_clients([each for each in run.clients if fnmatchcase(each.vm, pattern)])
