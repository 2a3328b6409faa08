"""Environments for Gymnasium, in which agents decide about the datacenter of a study.

Libraries for reinforcement learning expect the interface of Gymnasium. This package adapts studies
to it, and is separate so that the rest of the emulator does not depend on Gymnasium. Start with
``environment``, on which the three environments are built. Observations and rewards come from
``fusion.agents``.
"""

import gymnasium

gymnasium.register("fusion/Placement-v0", "fusion_gym.placement:Placement")
gymnasium.register("fusion/Consolidation-v0", "fusion_gym.consolidation:Consolidation")
gymnasium.register("fusion/PowerManagement-v0", "fusion_gym.power_management:PowerManagement")
