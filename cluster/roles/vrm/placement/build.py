"""Construction of placement."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.placement.policy_watch import PolicyWatch
from cluster.roles.vrm.placement.service import PlacementRulesService
from cluster.runtime.policies.interface import CustomPolicies


def build(core: Core, policies: CustomPolicies) -> Placer:
    """Return the part that chooses hosts; ``policies`` replaces packaged ones."""
    watch = PolicyWatch(core)
    policies.follow(watch.note)
    placer, published = Placer(core, policies=policies), core.published
    published.serve(PlacementRulesService(placer.rules))
    text = "VMs placed"
    published.counter("fusion_vrm_placements", text, lambda: placer.placed_total)
    text = "Time spent placing VMs (seconds)"
    published.counter("fusion_vrm_placement_seconds", text, lambda: placer.spent_s)
    text = "Decisions that custom policies failed to make"
    published.counter("fusion_vrm_policy_failures", text, lambda: watch.failures, "cluster")
    return placer
