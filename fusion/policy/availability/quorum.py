"""Votes of a cluster with a quorum: one for each host, on or off, and one for its arbiter."""

from __future__ import annotations

from fusion.spec import Quorum


def majority(quorum: Quorum, hosts: int) -> int:
    """Return the least number of votes that is more than half of all."""
    return (hosts + quorum.arbiter) // 2 + 1


def least_hosts(quorum: Quorum, hosts: int) -> int:
    """Return how many of ``hosts`` have the quorum if they reach each other, and the arbiter."""
    return majority(quorum, hosts) - quorum.arbiter
