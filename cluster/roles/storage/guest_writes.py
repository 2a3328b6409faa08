"""Bytes that the disk loads of guests write to an array, in step with its clock and its store."""

from __future__ import annotations

from collections.abc import Collection

from cluster.roles.storage.controller import Controller
from cluster.roles.storage.store import ArrayStore
from cluster.runtime.clock import Clock
from cluster.runtime.quiet import Skip, SkipConditions
from fusion.storage.conditions import NEARLY_FULL
from fusion.storage.load_sharing import Wanted
from fusion.storage.load_writes import LoadWrites
from fusion.storage.volumes import Volume


class GuestWrites:
    """Counts at renewals and snapshots, so it needs no timer."""

    def __init__(
        self, controller: Controller, store: ArrayStore, clock: Clock, renewal_s: float
    ) -> None:
        self._model = LoadWrites(controller.volumes, renewal_s)
        self._store = store
        self._clock = clock
        self._renewal_s = renewal_s
        controller.history.snapshots.before_freeze = self._count_until_now

    def renew(self, served: Wanted) -> None:
        """Count what the guests of a renewal get."""
        if written := self._model.report(served, self._clock.now()):
            with self._store.transaction():
                self._store.layers.write_counts(written)

    def bytes_s(self, volume: Volume) -> float:
        return self._model.bytes_s(volume, self._clock.now())

    def growing_datastores(self) -> list[str]:
        return [each.name for each in self._model.growth_bytes_s(self._clock.now())]

    def time_until_s(self, shares: Collection[float]) -> float:
        """Return the least time in which loads can fill a datastore to one of ``shares``."""
        return self._model.time_until_s(shares, self._clock.now())

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        if self.growing_datastores():
            conditions.end_within(self.time_until_s((NEARLY_FULL, 1.0)))
            # A renewal has to store the skipped writes before a fault can affect the array.
            conditions.need_lead(2 * self._renewal_s)

    def skip(self, skip: Skip) -> None:
        self._model.skip(self._clock.now(), skip.lasting_s)

    def _count_until_now(self, volume: Volume) -> None:
        self._model.count_until(volume, self._clock.now())
