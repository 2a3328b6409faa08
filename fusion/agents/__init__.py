"""Interface of trained agents: their observations, and their choices.

An agent that was trained in an environment of ``fusion_gym`` is only useful if it can run unchanged
as a policy. Its observations and choices are therefore defined once, for environments, studies,
simulations and live datacenters. The agent of a host is unrelated: that is ``cluster.roles.agent``.
Authors of agents start with the base classes in ``policies``.
"""

from fusion.agents.policies import ConsolidationAgent, PlacementAgent, PowerManagementAgent

__all__ = ["ConsolidationAgent", "PlacementAgent", "PowerManagementAgent"]
