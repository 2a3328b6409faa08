"""Requests of operators about migrations: plans, orders and cancellations."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import KW_ONLY, asdict, dataclass

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.history import UNDER_WAY
from cluster.roles.vrm.inventory.migration_log import KIND, Migration
from cluster.roles.vrm.inventory.records import Host, Vm, name_of
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.migration.procedure import MigrationProcedure
from cluster.roles.vrm.migration.queue import MigrationQueue
from cluster.roles.vrm.migration.settings import settings_of, use_copy
from cluster.roles.vrm.migration.standby_destinations import StandbyDestinations
from cluster.roles.vrm.placement.rule_store import RuleStore
from cluster.roles.vrm.placement.ruled_vms import NO_MOVES, Moves
from cluster.roles.vrm.tasks.tasks import CANCELLING, Task
from cluster.rpc import convert
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.errors import FusionError, Refused
from fusion.policy.migration_checks import Check
from fusion.vms.rules import migrating

#: No settings of its own: those of the cluster apply.
OF_CLUSTER = common_pb2.MigrationSettings()


@dataclass(frozen=True, slots=True)
class MigrationPlan:
    """A migration as it would start now; it has no ``destination`` if no host can take the VM."""

    vm: Vm
    destination: Host | None
    checks: tuple[Check, ...]
    forecast: vrm_pb2.MigrationForecast | None
    settings: common_pb2.MigrationSettings

    @property
    def message(self) -> vrm_pb2.MigrationPlan:
        return vrm_pb2.MigrationPlan(
            vm=self.vm.id,
            vm_name=self.vm.name,
            source=name_of(self.vm.host),
            destination=name_of(self.destination),
            checks=[vrm_pb2.MigrationCheck(**asdict(check)) for check in self.checks],
            forecast=self.forecast,
            settings=self.settings,
        )


@dataclass(eq=False)
class MigrationService:
    """Plans, queues and cancels migrations."""

    core: Core
    _: KW_ONLY
    planner: MigrationPlanner
    standby: StandbyDestinations
    procedure: MigrationProcedure
    resync: HostResync
    rules: RuleStore

    def __post_init__(self) -> None:
        self.queue = MigrationQueue(
            self.core,
            planner=self.planner,
            standby=self.standby,
            resync=self.resync,
            procedure=self.procedure,
            rules=self.rules,
        )
        self.core.kinds.register(KIND, self._resume)

    def migrate(
        self,
        vm: Vm,
        destination: Host | None,
        settings: common_pb2.MigrationSettings = OF_CLUSTER,
        request_id: str = "",
        *,
        evacuates: bool = False,
        moving: Moves = NO_MOVES,
        any_cluster: bool = False,
    ) -> Task:
        """Queue a migration of ``vm``, to the best host if no ``destination`` is given.

        If it needs a host on standby, it waits for that.

        ``evacuates`` marks a migration that empties its source. Rules count VMs that are ``moving``
        at the same time at their destinations. Only operators name a host in ``any_cluster``.
        Raises ``InvalidInput``, and ``Refused`` with every check that failed.
        """
        complete = self._complete(vm, settings, destination)
        conflict = self._conflict(vm)
        if conflict is not None:
            raise conflict
        with self.planner.taking_disks([vm] if complete.with_disks else ()):
            try:
                self.planner.destination(vm, destination, moving=moving, any_cluster=any_cluster)
            except Refused:
                if self.standby.choose(vm, destination, moving=moving) is None:
                    raise
        self.planner.announce(vm, moving)  # also for the decision in the queue
        datastores: list[str] = []
        if complete.with_disks and destination is not None:
            datastores = self.planner.disks.plan_datastores(vm, destination)
        with self.core.store.transaction():
            migration = self.core.migrations.queue(
                vm, destination, complete, request_id, evacuates=evacuates, datastores=datastores
            )
        self.queue.wake()
        return migration.task

    def plan(
        self,
        vm: Vm,
        destination: Host | None,
        settings: common_pb2.MigrationSettings,
        moving: Moves = NO_MOVES,
    ) -> MigrationPlan:
        """Return the plan that ``migrate`` would follow. Raises ``InvalidInput``."""
        with self.planner.taking_disks([vm] if settings.with_disks else ()):
            return self._plan(vm, destination, self._complete(vm, settings, destination), moving)

    def _plan(
        self,
        vm: Vm,
        destination: Host | None,
        complete: common_pb2.MigrationSettings,
        moving: Moves,
    ) -> MigrationPlan:
        named = destination
        if destination is None:
            with suppress(Refused):
                destination = self.planner.best(vm, moving=moving)
        conflict = self._conflict(vm)
        free = Check("queue", passed=conflict is None, reason=str(conflict or ""))
        checks = (free, *self.planner.checks(vm, destination, moving, any_cluster=True))
        if not all(check.passed for check in checks):
            coming = self.standby.choose(vm, named, moving=moving)
            if coming is not None:
                destination = coming
                checks = (free, *self.planner.checks(vm, coming, moving, [coming]))
        forecast = None
        if vm.host is not None and destination is not None:
            forecasts = self.planner.forecasts
            use_copy(complete, vm, destination)
            forecast = forecasts.of(vm, vm.host, destination, forecasts.settings(vm, complete))
        return MigrationPlan(vm, destination, checks, forecast, complete)

    async def cancel(self, task: Task) -> None:
        """Cancel any ``task`` of a VM. Raises ``Refused`` if it is too late."""
        migration = self.core.migrations.of_task(task)
        if migration is not None and migration.outcome == UNDER_WAY:
            await self.procedure.cancel(migration)
        else:
            self.core.tasks.cancel(task)
            if migration is not None:
                self.planner.announce(migration.vm, NO_MOVES)
            self.queue.wake()

    def give_way(self, migration: Migration) -> None:
        """Cancel ``migration`` for the sake of restarts, unless it has reached the hand-over."""
        if not migration.task.cancellable:
            return
        with self.core.store.transaction():
            self.core.migrations.mark_giving_way(migration)
            if migration.outcome == UNDER_WAY:
                self.core.tasks.set_mode(migration.task, CANCELLING)
                self.core.spawn(self._cancel_if_possible(migration))
            else:
                self.planner.announce(migration.vm, NO_MOVES)
                self.core.migrations.end_cancelled(migration)

    async def _cancel_if_possible(self, migration: Migration) -> None:
        with suppress(FusionError):  # too late, or the source is silent: it ends without this
            await self.procedure.cancel(migration)

    async def run_queue(self) -> None:
        """Start queued migrations until cancelled."""
        await self.queue.run()

    def _resume(self, task: Task) -> None:
        """Follow a migration that was under way; those that wait stay in the queue."""
        migration = self.core.migrations.of_task(task)
        if migration is not None and migration.outcome == UNDER_WAY:
            self.procedure.resume(migration)
            self.queue.wake_after(task)

    def _complete(
        self, vm: Vm, settings: common_pb2.MigrationSettings, destination: Host | None
    ) -> common_pb2.MigrationSettings:
        cluster = self.core.inventory.cluster(vm.spec.cluster)
        complete = convert.migration_to_message(settings_of(settings, cluster.migration))
        complete.with_disks = settings.with_disks
        complete.to_copy = bool(vm.disk_copies) and not settings.with_disks
        use_copy(complete, vm, destination)
        return complete

    def _conflict(self, vm: Vm) -> Refused | None:
        """Return the refusal of another migration of ``vm`` if it has one already."""
        migration = self.core.migrations.open_for(vm)
        if migration is None:
            return None
        return migrating(
            vm.title,
            destination=name_of(migration.destination),
            task=migration.task.id,
            queued=migration.outcome != UNDER_WAY,
        )
