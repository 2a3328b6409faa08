"""Interfaces that a world gives to its roles, and helpers of all roles.

The same roles run live and in a deterministic simulation because they never read a clock, open a
socket or open a file themselves. They get these through interfaces, the seams, which
``cluster.live`` and ``cluster.simulated`` implement. Start with ``role``, then read ``clock``,
``network``, ``power`` and ``stores``.
"""
