"""Environments for Gymnasium, in which agents decide about the datacenter of a study.

Libraries for reinforcement learning expect the interface of Gymnasium. This package adapts studies
to it, and is separate so that the rest of the emulator does not depend on Gymnasium. Start with
``environment``, on which the three environments are built. Observations and rewards come from
``fusion.agents``.
"""

import gymnasium

for _name, _entry in (
    ("Placement", "fusion_gym.placement:Placement"),
    ("Consolidation", "fusion_gym.consolidation:Consolidation"),
    ("PowerManagement", "fusion_gym.power_management:PowerManagement"),
):
    gymnasium.register(f"fusion/{_name}-v0", _entry)
    gymnasium.register(f"fusion/{_name}-v1", _entry, kwargs={"truncates": True})
