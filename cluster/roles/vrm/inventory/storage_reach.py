"""Arrays that hosts do not reach at present."""

from __future__ import annotations

from collections.abc import Collection, Sequence

import numpy as np

from cluster.roles.vrm.inventory.records import Host
from fusion.arrays import Bools, some


class StorageReach:
    """Hosts that miss some arrays, by array. Those without any storage take no VM at all.

    ``revision`` rises with every change.
    """

    def __init__(self, hosts: Sequence[Host], arrays: Sequence[str]) -> None:
        self._hosts = hosts
        self.arrays = tuple(arrays)
        self._missing: dict[str, Bools] = {}  # only arrays that a host misses
        self.revision = 0

    def set_missed(self, host: Host, arrays: Collection[str]) -> None:
        """Record that ``host`` reaches all but these ``arrays``."""
        missed = tuple(array for array in self.arrays if array in arrays)
        if missed == host.missed:
            return
        host.missed = missed
        host.without_storage = len(missed) == len(self.arrays)
        self.count_again()

    def count_again(self) -> None:
        """Derive the columns from the hosts, of which there may be more."""
        self._missing = {}
        for array in self.arrays:
            missing = np.array(
                [array in each.missed and not each.without_storage for each in self._hosts],
                dtype=np.bool_,
            )
            if some(missing):
                self._missing[array] = missing
        self.revision += 1

    def missed(self, arrays: Collection[str]) -> list[str]:
        """Return the ``arrays`` that a host misses which reaches others."""
        return [array for array in arrays if array in self._missing] if self._missing else []

    def reaching(self, arrays: Collection[str]) -> Bools:
        """Return the hosts ``[H]`` that reach all of ``arrays``, or no array."""
        reached = np.ones(len(self._hosts), dtype=np.bool_)
        for array in self.missed(arrays):
            reached &= ~self._missing[array]
        return reached
