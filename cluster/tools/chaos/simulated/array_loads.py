"""Peak loads on the arrays of a world, which show whether guests have made an array busy."""

from __future__ import annotations

from cluster.simulated.world.world import SimulatedWorld


class ArrayLoads:
    """A ``RunObserver`` that keeps the most that guests have wanted of each array."""

    def __init__(self) -> None:
        #: Operations per second, by array. Idle arrays are missing.
        self.peaks: dict[str, float] = {}

    def observe(self, world: SimulatedWorld) -> None:
        for name, array in world.arrays.items():
            if array.facts is not None and (wanted := array.facts.wanted_operations_s()):
                self.peaks[name] = max(wanted, self.peaks.get(name, 0.0))
