"""Hosts on standby for VMs that run: as destinations of migrations, and for their standbys."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.interfaces.standby_hosts import StandbyHosts
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.placement.ruled_vms import NO_MOVES, Moves
from cluster.roles.vrm.tasks.tasks import Task
from fusion.arrays import Bools, places, some


@dataclass(eq=False)
class StandbyDestinations:
    """Finds hosts on standby to which VMs could migrate if these were in use, and requests them.

    VMs get none if their own host is about to go on standby: it stays on instead.
    """

    core: Core
    planner: MigrationPlanner

    @property
    def hosts(self) -> StandbyHosts:
        return self.core.standby_hosts

    def choose(
        self,
        vm: Vm,
        named: Host | None = None,
        avoided: Collection[str] = (),
        moving: Moves = NO_MOVES,
    ) -> Host | None:
        """Return the host that ``request`` would bring, ``None`` if there is none for ``vm``."""
        return self._choose([vm], named, avoided, moving).get(vm.number)

    def choose_all(self, vms: Sequence[Vm], avoided: Collection[str] = ()) -> list[Host]:
        """Return the hosts that ``vms`` need, as few as possible. They leave theirs together."""
        chosen = self._choose(vms, None, avoided, dict.fromkeys(vms))
        return [*dict.fromkeys(chosen.values())]

    def _choose(
        self, vms: Sequence[Vm], named: Host | None, avoided: Collection[str], moving: Moves
    ) -> Mapping[int, Host]:
        suitable = self._suitable(vms, named, avoided, moving)
        if not suitable:
            return {}
        return self.hosts.choose([vm for vm in vms if vm.number in suitable], suitable)

    def request(
        self, vm: Vm, named: Host | None = None, avoided: Collection[str] = ()
    ) -> Task | None:
        """Request a host for ``vm``, the ``named`` one if any; return the task that brings it."""
        suitable = self._suitable([vm], named, avoided, NO_MOVES)
        if not suitable:
            return None
        return self.hosts.request([vm], suitable).get(vm.number)

    def request_for_all(self, vms: Sequence[Vm]) -> Task | None:
        """Request a host with room for all of ``vms``; return the task that brings it."""
        available = self.hosts.available()
        for row in places(available).tolist():
            alone = np.arange(len(available)) == row
            among = {vm.number: alone for vm in vms}
            if len(self.hosts.choose(vms, among)) == len(vms):
                return self.hosts.request(vms, among).get(vms[0].number)
        return None

    def _suitable(
        self, vms: Sequence[Vm], named: Host | None, avoided: Collection[str], moving: Moves
    ) -> dict[int, Bools]:
        """Return the masks ``[H]`` of suitable hosts for those of ``vms`` that have any."""
        available = self.hosts.available()
        if not some(available):
            return {}
        found = {}
        for vm in vms:
            if vm.host is None or available[vm.host.row]:
                continue
            hosts = [
                host
                for host in self.core.inventory.hosts_of(vm.spec.cluster)
                if available[host.row] and host.name not in avoided and named in (None, host)
            ]
            rows = [host.row for host in self.planner.suitable_once_on(vm, hosts, moving)]
            if rows:
                found[vm.number] = np.isin(np.arange(len(available)), rows)
        return found


def reason_to_wait(coming: Task) -> str:
    """Return the reason for which a VM waits until the task ``coming`` has ended."""
    return f"no active host can take it; waiting for host {coming.entity}"
