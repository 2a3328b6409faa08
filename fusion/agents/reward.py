"""Rewards of agents, from what has happened since their last decision."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple


class Passed(NamedTuple):
    """Cost of ``seconds``: energy, seconds for which vCPUs waited for a core, those of
    VMs that had no host, and migrations that have begun.
    """

    seconds: float
    kwh: float
    waiting_s: float
    without_host_s: float
    migrations: int


#: Makes a number of what has passed, which the agent learns to make large.
type Reward = Callable[[Passed], float]


def energy_and_waiting(passed: Passed) -> float:
    """Return the negative sum of kWh and of hours for which vCPUs waited, or had no host."""
    return -(passed.kwh + (passed.waiting_s + passed.without_host_s) / 3600)
