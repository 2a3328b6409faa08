"""Recorded faults that take management down, applied by the process of the VRM."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.runtime.clock import Clock
from fusion.chaos.faults.management import leaves_node_up, why_down
from fusion.errors import FusionError

if TYPE_CHECKING:
    from cluster.roles.vrm.management.switch import ManagementFaults


class RecordedManagementFaults:
    """Supplies ``faults`` with those in ``book``, from the start of the VRM on ``node``."""

    def __init__(
        self, faults: ManagementFaults, book: FaultRegistry, clock: Clock, node: str
    ) -> None:
        self._node = node
        self._faults = faults
        self._book = book
        self._clock = clock
        self._active: list[WrittenFault] = []
        faults.sources.append(self._reasons)
        self._read()

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Apply the active faults of management, and return them."""
        ours = [each for each in in_force if each.of_management]
        if ours != self._active:
            self._active = ours
            self._faults.changed.notify()
        return ours

    def _reasons(self) -> list[str]:
        if self._active:  # an order that follows the healing comes before the next regular poll
            self._read()
        faults = (each.fault for each in self._active)
        return [why_down(fault) for fault in faults if not leaves_node_up(fault, self._node)]

    def _read(self) -> None:
        with suppress(FusionError):  # the regular poll logs a damaged record
            self.apply(self._book.active(self._clock.now()))
