"""Queue of migrations, limited by the slots of hosts and clusters."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.migration_log import KIND, Migration
from cluster.roles.vrm.inventory.records import Host, name_of
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.migration.procedure import MigrationProcedure
from cluster.roles.vrm.migration.standby_destinations import StandbyDestinations, reason_to_wait
from cluster.roles.vrm.placement.rule_store import RuleStore
from cluster.roles.vrm.placement.ruled_vms import NO_MOVES
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task
from fusion.base.reasons import about
from fusion.errors import Refused
from fusion.migration.slots import MigrationSlots


@dataclass(eq=False)
class MigrationQueue:
    """Starts migrations in the order of their requests, as soon as both hosts have a free slot.

    A migration that waits for a slot of one host, or for new settings of its VM, delays none that
    does not need them. A destination that the operator did not name is chosen at the start. If only
    hosts on standby can take the VM, one of them is requested.
    """

    core: Core
    _: KW_ONLY
    planner: MigrationPlanner
    standby: StandbyDestinations
    resync: HostResync
    procedure: MigrationProcedure
    rules: RuleStore

    def __post_init__(self) -> None:
        self._changed = Broadcast()
        self._awaited: set[Task] = set()

    def wake(self) -> None:
        """Check the queue again: its contents or the free slots have changed."""
        self._changed.notify()

    def wake_after(self, task: Task) -> None:
        """Check the queue again once ``task`` has ended."""
        if task not in self._awaited:
            self._awaited.add(task)
            self.core.spawn(self._wait_for(task))

    async def _wait_for(self, task: Task) -> None:
        await self.core.tasks.wait_until_ended(task)
        self._awaited.remove(task)
        self.wake()

    async def run(self) -> None:
        """Start migrations until cancelled."""
        await self.resync.wait()  # before, the hosts of VMs are not certain
        while True:
            self._check_all()
            await self._changed.wait()

    def _check_all(self) -> None:
        slots = MigrationSlots()
        for each in self.core.migrations.under_way():
            slots.take(each.vm.spec.cluster, each.source.name, each.target.name, each.vm.joins)
        with self.core.store.transaction():
            for migration in self.core.migrations.waiting():
                if migration.task.ended:
                    self.core.migrations.end_cancelled(migration)
                    continue
                with self.planner.taking_disks(
                    [migration.vm] if migration.settings.with_disks else ()
                ):
                    reason = self._start_or_wait(migration, slots)
                if reason:
                    self.core.tasks.set_wait_reason(migration.task, reason)

    def _start_or_wait(self, migration: Migration, slots: MigrationSlots) -> str:
        """Start ``migration`` or drop it, or else return what it waits for."""
        vm = migration.vm
        if vm.deleted or vm.host is not migration.source:
            title = vm.name if vm.deleted else vm.title
            self._drop(migration, f"VM {title} is no longer on {migration.source.name}")
            return ""
        change = vm.holds.holder(Hold.CHANGE)
        if change is not None:
            self.wake_after(change)
            return f"waiting for task {change.id} ({change.kind})"
        if vm.pair is not None:
            self.core.hooks.standby_in_the_way(vm)
            return "waiting for its standby to be released"
        cluster = self.core.inventory.cluster(vm.spec.cluster)
        named = migration.destination
        there = self.core.inventory.cluster(named.spec.cluster) if named else cluster
        full = slots.why_full(cluster, migration.source.name) or slots.why_full(
            there, name_of(named)
        )
        if full:
            return f"waiting for {full}"
        try:
            destination = self.planner.destination(vm, named, slots.full(cluster), any_cluster=True)
        except Refused as refusal:
            coming = self.standby.request(vm, named)
            if coming is None:
                self._drop(migration, str(refusal))
                return ""
            self.wake_after(coming)
            return reason_to_wait(coming)
        if destination is None:
            return "waiting for a migration slot on a host with room for it"
        self._start(migration, destination)
        slots.take(cluster.name, migration.source.name, destination.name, vm.joins)
        return ""

    def _start(self, migration: Migration, destination: Host) -> None:
        self.planner.announce(migration.vm, NO_MOVES)
        self.rules.report_yielding([(migration.vm, destination)])
        self.procedure.start(migration, destination)
        self.wake_after(migration.task)  # its slots are free then

    def _drop(self, migration: Migration, reason: str) -> None:
        """End a migration because its VM can no longer be moved."""
        vm, host, task = migration.vm, migration.source, migration.task
        self.planner.announce(vm, NO_MOVES)
        self.core.migrations.end_stayed(migration, reason)
        text = about(vm.name, reason, f"VM {vm.name} was not migrated", "not migrated")
        self.core.events.emit_about(vm, Severity.ERROR, KIND, text, host=host, task=task)
