"""Trials of HA's restarts for an arrangement of units.

A search only shows that the VMs of a lost host could be packed onto the others. HA places them one
by one in its own order, so each arrangement that an answer calls safe has passed these trials.
They judge memory and CPU as ``Tolerance`` does, for arrangements that are no datacenter yet.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import combinations

import numpy as np

from fusion.arrays import Ints
from fusion.policy.availability.failover_room import FailoverRoom
from fusion.policy.availability.restarts import Waiting
from fusion.policy.snapshot import NORMAL
from fusion.spec import RestartPriority
from fusion.studies.capacity.table import Table
from fusion.studies.capacity.units import NOWHERE
from fusion.studies.cpu_shortage import cpu_shortage, lacks_cpu


class Restarts:
    """The units of a table, each on its ``host``. Only the hosts ``kept`` are on, by default all.

    Hosts are given by their places in the table.
    """

    def __init__(self, known: Table, host: Ints, kept: Ints | None = None) -> None:
        self._rows = known.rows
        self._kept = np.arange(len(known.rows)) if kept is None else kept
        is_off = np.ones(len(known.hosts.names), dtype=np.bool_)
        is_off[known.rows[self._kept]] = False
        hosts = replace(known.hosts.working_copy(), kept_back=is_off)
        placed = [
            (member, int(known.rows[place]))
            for member, place in zip(known.members, host.tolist(), strict=True)
            if place != NOWHERE
        ]
        with_standby = {member.vms[0].request.vm for member, _ in placed if member.is_standby}
        restarting = []
        periods = max((len(member.vms[0].demand_mhz) for member, _ in placed), default=1)
        self._load_mhz = np.zeros((len(known.hosts.names), periods))
        for member, row in placed:
            for vm in member.vms:
                hosts.commit(
                    row, replace(vm.request, rules=()) if member.is_standby else vm.request
                )
                self._load_mhz[row] += vm.demand_mhz
                if vm.request.vm not in with_standby:
                    restarting.append((vm, row))
        # An operator starts the VMs without HA after all others.
        restarting.sort(key=lambda each: (each[0].priority is None, each[0].number))
        waiting: dict[int, list[Waiting]] = {}
        for number, (vm, row) in enumerate(restarting):
            priority = vm.priority or RestartPriority.LOW
            waiting.setdefault(row, []).append(
                Waiting(number, priority, vm.request, boot_s=vm.boot_s)
            )
        self._demand_mhz = [vm.demand_mhz for vm, _ in restarting]
        self._hosts = hosts
        self._room = FailoverRoom(hosts, waiting, known.cluster, known.policy)

    def succeed_without(self, lost: Sequence[int]) -> bool:
        """Return whether all VMs of the ``lost`` hosts get another one, with enough CPU."""
        rows = self._rows[list(lost)].tolist()
        left = np.setdiff1d(self._rows[self._kept], rows)
        left = left[self._hosts.state[left] == NORMAL]
        capacity_mhz = self._hosts.cpu_mhz[left]
        with_all_mhz = self._load_mhz[left] + self._load_mhz[rows].sum(axis=0)
        if not cpu_shortage(with_all_mhz, capacity_mhz):  # whichever host gets them
            return self._room.survives(rows)
        load_mhz = self._load_mhz.copy()
        for turn in self._room.turns_after(rows):
            if turn.host is None:
                return False
            load_mhz[self._hosts.names.index(turn.host)] += self._demand_mhz[turn.waiting.vm_number]
        return not lacks_cpu(load_mhz[left], capacity_mhz)

    def succeed(self, losses: int = 1) -> bool:
        """Return whether they do whichever ``losses`` hosts fail at once."""
        return all(map(self.succeed_without, combinations(self._kept.tolist(), losses)))
