"""Instants at which the processes of hosts begin to send heartbeats."""

from __future__ import annotations

from fusion.arrays import Floats
from fusion.base.seeds import generator

#: From power-on to an agent that serves; live, the time that a Ray actor takes to start.
POWER_ON_S = 1.0


def delays_s(seed: int, interval_s: float, processes: int) -> Floats:
    """Return a delay of the heartbeats of each of ``processes``, shorter than their interval.

    Heartbeats of hosts that were switched on together then fall at any time between two checks of
    the VRM, as they do live.
    """
    return generator(seed, "power-on").uniform(0.0, interval_s, processes)
