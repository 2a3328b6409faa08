"""Faults of the guests in one process; a fault follows its VM from host to host."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.live.run.fault_registry import WrittenFault
from fusion.chaos.faults import guests
from fusion.chaos.faults.guests import AffectedTargets, GuestControl, NetworkLoad


class LiveGuestFaults:
    """``fusion.chaos.faults.guests.GuestFaults`` for recorded faults."""

    def __init__(
        self,
        controller: GuestControl,
        marks: AffectedTargets,
        hog_network: NetworkLoad = lambda vm, rate_bps: None,
    ) -> None:
        self._faults = guests.GuestFaults(controller, marks, hog_network)

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Apply the active faults that target guests of this process, and return them."""
        by_name = {each.name: each for each in in_force}
        applied = self._faults.apply({name: each.fault for name, each in by_name.items()})
        return [by_name[name] for name in applied]
