"""Faults that fill the datastores of one array with ballast."""

from __future__ import annotations

from collections.abc import Callable, Container, Sequence

from cluster.live.network.fault_totals import FaultTotals
from cluster.live.run.fault_registry import WrittenFault
from fusion.chaos.faults.guests import StruckTargets
from fusion.chaos.faults.parameters import DatastoreFill

#: Fills a datastore up to a percentage of its capacity.
Fill = Callable[[str, float], None]


class DatastoreFaults:
    """Applies recorded faults to ``datastores`` through ``fill``; without faults it gets 0.

    Percentages are of the capacity at the beginning of a fault, so that later growth stays free:
    ``former_share`` returns the share of its capacity that a datastore had at a time.
    """

    def __init__(
        self,
        datastores: Container[str],
        fill: Fill,
        marks: StruckTargets,
        former_share: Callable[[str, float], float] = lambda _, __: 1.0,
    ) -> None:
        self._datastores = datastores
        self._former_share = former_share
        self._marks = marks
        self._percents = FaultTotals(fill)

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Apply the active faults that target datastores of this array, and return them."""
        ours: dict[str, WrittenFault] = {}
        wanted: dict[str, float] = {}
        for each in in_force:
            filled = each.fault.parameters
            if not isinstance(filled, DatastoreFill):
                continue
            for name in each.fault.targets:
                if name in self._datastores:
                    percent = filled.percent * self._former_share(name, each.fault.at_s)
                    wanted[name] = max(wanted.get(name, 0.0), percent)
                    ours[each.name] = each
        self._percents.update(wanted)
        for each in ours.values():
            for name in sorted({*each.fault.targets}):
                if name in self._datastores and name not in self._marks.struck(each.name):
                    self._marks.strike(each.name, name)
        return list(ours.values())
