"""Faults in the simulated world.

A schedule from ``fusion.chaos.faults`` is only data. This package gives each fault its effect on
simulated processes, links and guests, and undoes it at its end; several faults on one target add
up. Start with ``chaos``. The counterpart for real processes is ``cluster.live.chaos``.
"""

from cluster.simulated.chaos.chaos import FaultRunner

__all__ = ["FaultRunner"]
