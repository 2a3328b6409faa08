"""Result of a plan: whether a cluster needs moves, and whether any helps."""

from __future__ import annotations

from enum import StrEnum

from fusion.arrays import some
from fusion.policy.balancing.balance import TOLERANCES, distances
from fusion.policy.balancing.draft import Draft
from fusion.policy.balancing.search import ROUNDING
from fusion.policy.balancing.state import ClusterState, Plan
from fusion.settings.balancing import Automation


class PlanResult(StrEnum):
    """Result of a plan."""

    RECOMMENDS = "recommends"  # moves, or hosts to switch on or off
    BALANCED = "balanced"
    IGNORES_LOADS = "ignores-loads"  # settings do not demand balance at this hour
    NO_MOVE_HELPS = "no-move-helps"  # although a host is too far from the mean load


def result_of(state: ClusterState, plan: Plan) -> PlanResult:
    """Return the result of ``plan``, which was made for ``state``."""
    if plan.moves or plan.switches:
        return PlanResult.RECOMMENDS
    tolerance = TOLERANCES.get(state.level)
    if tolerance is None or state.packs or state.balancing.automation is Automation.OFF:
        return PlanResult.IGNORES_LOADS
    draft = Draft(state)
    if some(draft.open) and some(distances(draft)[draft.open] > tolerance + ROUNDING):
        return PlanResult.NO_MOVE_HELPS
    return PlanResult.BALANCED
