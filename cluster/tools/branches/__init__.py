"""Branches of recorded runs: the same past, and other futures.

A branch shows what would have happened if somebody had acted differently at one instant. Simulated
runs are deterministic, so every difference from the original is an effect of that change. The past
is repeated once, and its process is copied for each branch. Start with ``plan``, then read
``branching`` and ``comparison``.
"""
