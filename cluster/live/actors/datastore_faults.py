"""Faults that the role of an array applies: ballast in datastores, and lost disks of hosts."""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Sequence

from cluster.live.network.fault_totals import FaultTotals
from cluster.live.run.fault_registry import WrittenFault
from fusion.chaos.faults.guests import AffectedTargets
from fusion.chaos.faults.parameters import DatastoreFill
from fusion.spec import ArraySpec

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
        marks: AffectedTargets,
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
                if name in self._datastores and name not in self._marks.affected(each.name):
                    self._marks.mark_affected(each.name, name)
        return list(ours.values())


class DiskLosses:
    """Passes the hosts of ``spec`` whose disks recorded faults have destroyed to ``destroy``."""

    def __init__(
        self, spec: ArraySpec, destroy: Callable[[Collection[str]], None], marks: AffectedTargets
    ) -> None:
        self._hosts = {host for each in spec.datastores if each.pool for host in each.pool.hosts}
        self._destroy = destroy
        self._marks = marks

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Apply the active faults that target hosts of this role, and return them."""
        ours = [
            (each, hosts)
            for each in in_force
            if each.fault.kind.spec.destroys_host_disks
            and (hosts := self._hosts.intersection(each.fault.targets))
        ]
        self._destroy({host for _, hosts in ours for host in hosts})
        for each, hosts in ours:
            for host in sorted(hosts.difference(self._marks.affected(each.name))):
                self._marks.mark_affected(each.name, host)
        return [each for each, _ in ours]
