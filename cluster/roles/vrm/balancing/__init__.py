"""Balancing (DRS) and power management of clusters.

The planner in ``fusion.policy.balancing`` is a pure function. This package supplies it with loads
from the inventory, stores its recommendations, and carries them out through the same operations
that operators use, so that the same checks apply. Start with ``balancer``, and then read
``execution``.
"""
