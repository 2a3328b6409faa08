"""Hosts with their VMs, which high availability and balancing move, as far as decisions go."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import count

import numpy as np

from cluster.tools.survey.analysis.restarts import Restarts
from cluster.tools.survey.analysis.side_effects import stranded
from fusion.arrays import Ints
from fusion.policy.availability.restart_plan import vms_with_ha
from fusion.policy.balancing.balance import TOLERANCES
from fusion.policy.placement import possible
from fusion.settings.balancing import Automation
from fusion.spec import Datacenter, Placement


class Hosts:
    """Hosts with the VMs on them, which are restarted elsewhere."""

    def __init__(self, datacenter: Datacenter, placement: Mapping[str, str]) -> None:
        self._datacenter = datacenter
        self._strands = any(it.quorum for it in datacenter.clusters) or bool(datacenter.manager.vms)
        self._restarts = Restarts(datacenter)
        self._requests = self._restarts.requests
        self._now = self._restarts.hosts_with({})
        self._balanced = [
            (np.flatnonzero(self._now.cluster == self._now.clusters.index(each.name)), tolerance)
            for each in datacenter.clusters
            if each.balancing.automation is Automation.AUTOMATIC
            and each.placement is Placement.BALANCE
            and (tolerance := TOLERANCES.get(each.balancing.levels[0]))
            and each.name in self._now.clusters
        ]
        #: VMs that are not restarted elsewhere.
        self._bound = {vm.spec.name for vm in datacenter.vms} - vms_with_ha(datacenter)
        self._row = self._restarts.rows
        self._host_of: dict[str, str] = {}
        #: VMs of each host. Each has the number of its arrival, which orders their restarts.
        self._arrivals: dict[str, dict[str, int]] = {host: {} for host in self._row}
        self._arrival_numbers = count()
        self.move_to(placement)

    def placement(self) -> dict[str, str]:
        return dict(self._host_of)

    def move_to(self, placement: Mapping[str, str]) -> None:
        for vm in list(self._host_of):
            self._take(vm)
        for vm, host in placement.items():
            if vm in self._requests:
                self._put(vm, self._row[host])

    def hit(self, dead: frozenset[str]) -> tuple[list[str], list[str]]:
        """Return the VMs on hosts that die, and those among them that no other host can take."""
        waiting = self._stranded(dead)
        dead |= waiting
        before = self._rows_of_vms(dead)
        homeless = self._restart(dead, waiting)
        for vm, row in before.items():
            if vm in self._host_of:
                self._take(vm)
            self._put(vm, row)
        return list(before), [*homeless]

    def fail(self, dead: Sequence[str]) -> None:
        """Restart the VMs of ``dead`` elsewhere, or there after the repair; then balance loads."""
        waiting = self._stranded(frozenset(dead))
        homeless = self._restart(waiting.union(dead), waiting)
        for vm, row in homeless.items():
            if vm in self._bound:
                self._put(vm, row)
        movable = [vm for vm in homeless if vm not in self._bound]
        chosen = self._restarts.choose_rows(movable, self._now)
        for vm in movable:
            self._put(vm, chosen.get(vm, homeless[vm]))
        for rows, tolerance in self._balanced:
            self._balance(rows, tolerance)

    def _balance(self, rows: Ints, tolerance: float) -> None:
        """Move VMs from the fullest of the hosts ``rows`` to the emptiest, as DRS does roughly."""
        for _ in range(len(self._host_of)):
            loads = self._now.cpu_expected_mhz[rows] / self._now.cpu_mhz[rows]
            full, empty = rows[loads.argmax()], rows[loads.argmin()]
            if np.abs(loads - loads.mean()).max() <= tolerance:
                return
            gap_mhz = self._now.cpu_expected_mhz[full] - self._now.cpu_expected_mhz[empty]
            movable = [
                vm
                for vm in self._arrivals[self._now.names[full]]
                if 0.0 < self._requests[vm].expected_mhz < gap_mhz
                and possible(self._requests[vm], self._now)[empty]
            ]
            if not movable:
                return
            vm = min(movable, key=lambda vm: abs(self._requests[vm].expected_mhz - gap_mhz / 2))
            self._take(vm)
            self._put(vm, int(empty))

    def _stranded(self, dead: frozenset[str]) -> frozenset[str]:
        return frozenset(stranded(self._datacenter, self._host_of, dead) if self._strands else ())

    def _restart(self, dead: frozenset[str], waiting: frozenset[str]) -> dict[str, int]:
        """Restart the VMs of ``dead`` elsewhere. Return those that wait for the repair, and the row
        of their host. All those of the hosts ``waiting`` do.
        """
        hit = self._rows_of_vms(dead)
        for vm in hit:
            self._take(vm)
        names = self._now.names
        movable = [vm for vm in hit if vm not in self._bound and names[hit[vm]] not in waiting]
        chosen = self._restarts.choose_rows(movable, self._restarts.without(self._now, dead))
        for vm, row in chosen.items():
            self._put(vm, row)
        return {vm: row for vm, row in hit.items() if vm not in chosen}

    def _rows_of_vms(self, hosts: Iterable[str]) -> dict[str, int]:
        """Return the VMs of ``hosts`` in the order of their arrival, each with its host's row."""
        arrivals = sorted((it, vm) for host in hosts for vm, it in self._arrivals[host].items())
        return {vm: self._row[self._host_of[vm]] for _, vm in arrivals}

    def _put(self, vm: str, row: int) -> None:
        host = self._now.names[row]
        self._host_of[vm] = host
        self._arrivals[host][vm] = next(self._arrival_numbers)
        self._now.commit(row, self._requests[vm])

    def _take(self, vm: str) -> None:
        host = self._host_of.pop(vm)
        del self._arrivals[host][vm]
        self._now.commit(self._row[host], self._requests[vm], -1)
