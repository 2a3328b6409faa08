"""The space that the entries of clients would take, had shortcuts not left them out."""

from __future__ import annotations

import math

import numpy as np

from cluster.simulated.world.skipping import skipped_writes
from cluster.simulated.world.world import SimulatedWorld
from fusion.arrays import Floats, Ints
from fusion.storage.conditions import NEARLY_FULL
from fusion.storage.datastores import DatastoreUse


class UnwrittenEntries:
    """Bounds the unwritten entries of each datastore by all that its clients write in a time."""

    def __init__(self, world: SimulatedWorld, *, judges_alarms: bool = True) -> None:
        self._judges_alarms = judges_alarms
        self._world = world
        datacenter = world.datacenter
        specs = {planned.spec.name: planned.spec for planned in datacenter.vms}
        #: Rows of the clients whose entries take new space, by datastore.
        self._writers: dict[str, list[int]] = {}
        for row, client in enumerate(datacenter.clients):
            volumes = (it for vm in client.vms for it in datacenter.volumes_of(specs[vm]))
            growing = {it.datastore for it in volumes if it.thin and not client.overwrites}
            for datastore in sorted(growing):
                self._writers.setdefault(datastore, []).append(row)
        rates: Floats = np.array([each.size_bytes / each.every_s for each in datacenter.clients])
        self._bytes_per_s = {name: float(rates[rows].sum()) for name, rows in self._writers.items()}

    def short_datastores(self, written_for_s: float) -> list[str]:
        """Return the datastores that the entries of ``written_for_s`` make nearly full, or full."""
        return [
            name
            for name, (spare_bytes, _) in self._space().items()
            if spare_bytes < self._bytes_per_s[name] * written_for_s
        ]

    def time_until_short_s(self, answered: Ints) -> float:
        """Return the time whose entries make a datastore that is written to nearly full or full."""
        times_s = (
            spare_bytes / self._bytes_per_s[name]
            for name, (spare_bytes, _) in self._space().items()
            if self.is_written_to(name, answered)
        )
        return min(times_s, default=math.inf)

    def is_written_to(self, datastore: str, answered: Ints) -> bool:
        """Return whether any client of ``datastore`` is among those that are ``answered``."""
        return bool(answered[self._writers[datastore]].any())

    def largest_share(self, written_for_s: float) -> float:
        """Return the largest share of a datastore that the entries of ``written_for_s`` take."""
        shares = (
            self._bytes_per_s[name] * written_for_s / capacity_bytes
            for name, (_, capacity_bytes) in self._space().items()
            if capacity_bytes
        )
        return max(shares, default=0.0)

    def _space(self) -> dict[str, tuple[float, int]]:
        """Return the bytes up to its next threshold, and the capacity, of each with writers."""
        arrays = (array.facts for array in self._world.arrays.values() if array.facts is not None)
        # A growing snapshot raises the alarm anyway, and entries only change its instant a little.
        writes = () if self._judges_alarms else skipped_writes(self._world)
        growing = {name for each in writes for name in each.growing_datastores()}
        return {
            use.name: (_spare_bytes(use, until_full=use.name in growing), use.capacity_bytes)
            for facts in arrays
            for use in facts.datastores()
            if use.name in self._writers
        }


def _spare_bytes(use: DatastoreUse, *, until_full: bool) -> float:
    alarm_bytes = NEARLY_FULL * use.capacity_bytes
    if until_full or use.allocated_bytes > alarm_bytes:
        return use.capacity_bytes - use.allocated_bytes
    return alarm_bytes - use.allocated_bytes
