"""The result of a case for a whole datacenter, from its trials in the cells that it reaches."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from cluster.tools.survey.analysis.harm import STUCK_LEAD_S, Case, TrialMethod, TrialResult
from cluster.tools.survey.analysis.retiming import Retiming
from fusion.chaos.experiment.quorum_losses import QuorumLosses
from fusion.health.vm_fates.finding import in_order


class CellResult(NamedTuple):
    """Result in one cell, whose failures began ``delay_s`` earlier than in the whole case."""

    result: TrialResult
    delay_s: float = 0.0


def merged(
    case: Case, method: TrialMethod, cells: Sequence[CellResult], services: Iterable[str]
) -> TrialResult:
    """Return the result of ``case`` with a harm for all ``services``; most have none."""
    for result, _ in cells:
        if result.problem and not result.observed_s:  # nothing was measured
            return replace(result, case=case)
    observed_s = max([case.last_s, *(result.observed_s + delay_s for result, delay_s in cells)])
    case = _as_tried(case, cells, observed_s)
    parts = [_retimed(each, case, observed_s) for each in cells]
    quorum = QuorumLosses(
        _union(it.quorum.without_quorum for it in parts), _union(it.quorum.reset for it in parts)
    )
    result = TrialResult(
        case=case,
        recoveries=tuple(each for it in parts for each in it.recoveries),
        silent=_union(it.silent for it in parts),
        waits=_joined(it.waits for it in parts),
        lost_entries=sum((it.lost_entries for it in parts), 0.0),
        problem=_first(it.problem for it in parts),
        rearranged=any(it.rearranged for it in parts),
        method=max((it.method for it in parts), default=method),
        quorum=quorum,
        lost=_joined(it.lost for it in parts),
        accounts=_joined(it.accounts for it in parts),
        overfilled=tuple(host for it in parts for host in it.overfilled),
        awaiting_storage=_joined(it.awaiting_storage for it in parts),
        timed_out=_union(it.timed_out for it in parts),
        timed_out_s=_joined(it.timed_out_s for it in parts),
        helped_s=_joined(it.helped_s for it in parts),
        fates=in_order(fate for it in parts for fate in it.fates),
        unfinished=_first(it.unfinished for it in parts),
        from_copies=_union(it.from_copies for it in parts),
        has_other_losses=any(it.has_other_losses for it in parts),
        why_extrapolated=_first(it.why_extrapolated for it in parts),
        observed_s=observed_s,
        lost_writes_s=max((it.lost_writes_s for it in parts), default=0.0),
        unprotected_s=max((it.unprotected_s for it in parts), default=0.0),
    )
    harms = _joined(it.harms for it in parts)
    if quorum.reset:
        harms = {service: replace(harm, resets=True) for service, harm in harms.items()}
    return replace(result, harms=dict.fromkeys(services, result.no_harm) | harms)


def _as_tried(case: Case, cells: Sequence[CellResult], observed_s: float) -> Case:
    """Return ``case`` with the times that it has if the repair waits for all cells to be stable."""
    tried = [(result.case, delay_s) for result, delay_s in cells]
    if watched_s := max((own.watched_s for own, _ in tried), default=0.0):
        repair_s = observed_s + STUCK_LEAD_S
        return replace(case, lasted_s=repair_s - case.last_s, watched_s=watched_s)
    ends_s = [own.repair_s + delay_s for own, delay_s in tried if own.lasted_s]
    last_s = max(ends_s, default=0.0)
    return replace(case, lasted_s=last_s - case.last_s) if last_s > case.repair_s else case


def _retimed(cell: CellResult, case: Case, observed_s: float) -> TrialResult:
    result, delay_s = cell
    return Retiming(
        delay_s=delay_s,
        stable_s=result.observed_s,
        pause_s=observed_s - delay_s - result.observed_s,
        lead_s=case.last_s - delay_s - result.case.last_s,
    ).result(result)


def _joined[V](mappings: Iterable[Mapping[str, V]]) -> dict[str, V]:
    return {key: value for mapping in mappings for key, value in mapping.items()}


def _union(sets: Iterable[frozenset[str]]) -> frozenset[str]:
    return frozenset[str]().union(*sets)


def _first(texts: Iterable[str]) -> str:
    return next(filter(None, texts), "")
