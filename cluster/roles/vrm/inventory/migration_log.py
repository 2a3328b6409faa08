"""Records of migrations: the VM, both hosts, the settings and the outcome."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field

from cluster.roles.vrm.inventory.history import NOT_YET, UNDER_WAY, WAITING, History, VmRecord
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.tasks import Tasks
from cluster.rpc.v1 import agent_pb2, common_pb2, vrm_pb2

MOVED = "moved"
STAYED = "stayed"
CANCELLED = "cancelled"

#: Kind of the tasks of migrations.
KIND = "vm.migrate"

#: Reason of a task whose migration the VRM itself cancels.
GIVES_WAY = "failure recovery takes priority"


@dataclass(slots=True, eq=False)
class Migration(VmRecord):
    """One migration. Instants are those of the VRM's clock, ``NOT_YET`` until they come.

    While it waits, it has no epochs, and a destination only where the operator ``named`` one. From
    its start on, the source has the VM at ``epoch``. ``epoch_there`` and ``epoch_back`` are above
    all earlier ones: the destination gets the VM at the first, and a source that takes it back
    after the hand-over has it at the second.
    """

    source: Host
    destination: Host | None
    settings: common_pb2.MigrationSettings
    queued_s: float
    evacuates: bool = False  # it was requested to empty its source
    named: bool = False
    source_incarnation: int = 0
    destination_incarnation: int = 0
    epoch: int = 0
    epoch_there: int = 0
    epoch_back: int = 0
    forecast: vrm_pb2.MigrationForecast = field(default_factory=vrm_pb2.MigrationForecast)
    started_s: float = NOT_YET
    ended_s: float = NOT_YET
    progress: agent_pb2.MigrationProgress = field(default_factory=agent_pb2.MigrationProgress)
    gives_way: bool = False  # the VRM cancels it for the sake of restarts
    datastores: str = ""  # for its local volumes at the destination, separated by spaces

    @property
    def id(self) -> str:
        """Its name in requests to agents."""
        return f"m-{self.number}"

    @property
    def with_disks(self) -> bool:
        return self.settings.with_disks or self.settings.to_copy

    @property
    def target(self) -> Host:
        """Destination of a migration that has started, which always has one."""
        assert self.destination is not None
        return self.destination

    @property
    def local_destination(self) -> Host | None:
        """Destination, or None if it isn't chosen yet or is in another cluster."""
        host = self.destination
        return host if host is not None and host.spec.cluster == self.vm.spec.cluster else None


class MigrationLog(History[Migration, str]):
    """All migrations; ``totals`` counts them by state."""

    record_class = Migration
    table = "migrations"
    counter = "migration"
    kind = KIND
    hosts = ("source", "destination")

    def __init__(self, store: VrmStore, inventory: Inventory, tasks: Tasks) -> None:
        super().__init__(store, inventory, tasks, (MOVED, STAYED, CANCELLED))
        self._hooks = inventory.hooks

    def queue(
        self,
        vm: Vm,
        destination: Host | None,
        settings: common_pb2.MigrationSettings,
        request_id: str,
        *,
        evacuates: bool,
        datastores: Sequence[str] = (),
    ) -> Migration:
        """Add a migration of ``vm`` from its present host, which waits for its turn."""
        assert vm.host is not None
        migration = Migration(
            number=self._store.raise_counter(self.counter),
            vm=vm,
            task=self._tasks.open(
                KIND, vm.id, vm.name, request_id, waits_for="waiting for its turn"
            ),
            outcome=WAITING,
            source=vm.host,
            destination=destination,
            settings=settings,
            queued_s=self._clock.now(),
            evacuates=evacuates,
            named=destination is not None,
            datastores=" ".join(datastores),
        )
        self._add(migration)
        return migration

    def start(
        self,
        migration: Migration,
        destination: Host,
        epochs: tuple[int, int],
        forecast: vrm_pb2.MigrationForecast,
    ) -> None:
        """Record the start, with the ``epochs`` for the destination and for a return."""
        migration.destination = destination
        migration.source_incarnation = migration.source.incarnation
        migration.destination_incarnation = destination.incarnation
        migration.epoch = migration.vm.epoch
        migration.epoch_there, migration.epoch_back = epochs
        migration.forecast = forecast
        migration.started_s = self._clock.now()
        migration.outcome = UNDER_WAY
        self._tasks.begin(migration.task, cancellable=True)
        self._table.put(migration)

    def update_forecast(self, migration: Migration, forecast: vrm_pb2.MigrationForecast) -> None:
        migration.forecast = forecast
        self._table.put(migration)

    def end_moved(self, migration: Migration, warning: str = "") -> None:
        """Record that the destination has the VM."""
        self._end_with(migration, MOVED)
        self._tasks.succeed(migration.task, warning)

    def end_stayed(self, migration: Migration, reason: str) -> None:
        """Record that the VM did not move, and why."""
        self._end_with(migration, STAYED, reason)
        self._tasks.fail(migration.task, reason)

    def mark_giving_way(self, migration: Migration) -> None:
        """Record that the VRM is about to cancel it for the sake of restarts."""
        migration.gives_way = True
        self._table.put(migration)
        self._tasks.set_wait_reason(migration.task, GIVES_WAY)

    def end_cancelled(self, migration: Migration) -> None:
        """Record that the VM did not move, because its migration was cancelled."""
        self._end_with(migration, CANCELLED)
        if migration.gives_way:
            self._tasks.end_cancelled(migration.task, GIVES_WAY, by="high availability")
        elif not migration.task.ended:
            self._tasks.end_cancelled(migration.task)

    def _end_with(self, migration: Migration, state: str, reason: str = "") -> None:
        migration.ended_s = self._clock.now()
        self._end(migration, f"{state}: {reason}" if reason else state, state)
        self._hooks.migration_ended(migration.vm)

    def active(self, vm: Vm) -> Migration | None:
        """Return the migration of ``vm`` that is under way, if there is one.

        Until it ends, the array of the VM decides which of two hosts has it.
        """
        migration = self.open_for(vm)
        return migration if migration is not None and migration.outcome == UNDER_WAY else None

    def arrivals(self, cluster: str) -> list[Migration]:
        """Return the migrations under way that bring a VM from another cluster."""
        return [each for each in self.under_way() if each.vm.joins == cluster]

    def waiting(self) -> list[Migration]:
        return [migration for migration in self._open.values() if migration.outcome == WAITING]
