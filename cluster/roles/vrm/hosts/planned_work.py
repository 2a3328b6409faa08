"""Planned work gives way to restarts: evacuations and migrations that hold the room of lost VMs."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import KW_ONLY, dataclass

import numpy as np

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.operations import HostOperations
from cluster.roles.vrm.inventory.migration_log import Migration
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.migration.service import MigrationService
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.tasks.tasks import CANCELLING
from fusion.base.names import some_of
from fusion.policy.availability.restarts import Waiting, next_turns
from fusion.policy.evacuation import BEST_FIT

#: The evacuation of a host with all its migrations, or a single migration.
type _Work = Host | Migration


@dataclass(eq=False)
class PlannedWork:
    """Ends as little work as possible, and none for VMs that would have no host anyway."""

    core: Core
    _: KW_ONLY
    placer: Placer
    hosts: HostOperations
    migration: MigrationService
    resync: HostResync

    def give_way(self, vms: Sequence[Vm]) -> None:
        """End the work that keeps ``vms`` from a restart."""
        if not self.resync.over:  # hosts that have yet to register may have room
            return
        names = some_of([vm.name for vm in vms])
        for work in self._in_the_way(vms):
            if isinstance(work, Migration):
                self.migration.give_way(work)
            elif task := self.hosts.task_of(work):
                self.hosts.abort(task, f"VMs waiting for a restart need the capacity ({names})")

    def _in_the_way(self, vms: Sequence[Vm]) -> list[_Work]:
        """Return the work to end. Evacuations are kept first, then the oldest migrations."""
        clusters = {vm.spec.cluster for vm in vms}
        emptied = [host for host in self.hosts.emptied() if host.spec.cluster in clusters]
        ours = [each for each in self._cancellable() if each.target.spec.cluster in clusters]
        single = [it for it in ours if not (it.evacuates and it.source in emptied)]
        ended: list[_Work] = [*emptied, *single]
        if not ended or (most := self._restarted(vms, ended)) <= self._restarted(vms, ()):
            return []
        for work in list(ended):
            fewer = [each for each in ended if each is not work]
            if self._restarted(vms, fewer) >= most:
                ended = fewer
        return ended

    def _cancellable(self) -> list[Migration]:
        return [each for each in self.core.migrations.under_way() if each.task.cancellable]

    def _restarted(self, vms: Sequence[Vm], ended: Collection[_Work]) -> int:
        """Return how many of ``vms`` would have room without the work that has ``ended``."""
        placer, kept_back = self.placer, self.placer.kept_back(but_spares=True)
        for host in (each for each in ended if isinstance(each, Host)):
            kept_back[host.row] = host.without_storage
        hosts = placer.snapshot(kept_back).working_copy()
        for it in self._cancellable():
            if it in ended or (it.evacuates and it.source in ended) or it.task.mode == CANCELLING:
                hosts.commit(it.target.row, placer.request_of(it.vm.spec), times=-1)
        turns = next_turns(
            [
                Waiting(it.number, it.spec.restart_priority, placer.request_of(it.spec))
                for it in vms
            ],
            hosts,
            np.zeros(len(kept_back), dtype=np.int64),
            policy=BEST_FIT,
            restarts_per_host=len(vms) + 1,
            now_s=self.core.clock.now(),
        )
        return sum(turn.host is not None for turn in turns)
