"""Live migration as the VRM controls it, from the request to the source until the outcome.

Messages, in their order (``docs/internals/protocols.md`` has the failures at each):

    VRM          -> source       Agent.MigrateVm: settings, and two epochs reserved for it
    source       -> destination  Migration.Receive, one call: Begin, Pages, RoundEnd, Final
    destination  -> home array   StorageArray.HandOver: the VM's epoch becomes ``epoch_there``
    destination  -> source       Resumed, the end of that call
    source       -> VRM          Agent.WatchMigration: progress, ended by MOVED or STAYED

Decisions:

- The VRM decides on the start, the destination and the epochs.
- The source decides on rounds and on the pause, and can give up until it has sent ``Final``.
- The home array decides on the owner. If the destination fails after ``Final``, the source calls
  ``HandOver`` for itself, with ``epoch_back``. The array accepts the first of both calls only.
- The VRM never decides on the owner. It reads the outcome from the source or, if that is lost or
  silent, from the epoch at the array.
"""

from __future__ import annotations

from contextlib import aclosing
from dataclasses import KW_ONLY, dataclass, replace
from enum import Enum, auto

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.agents.client import PATIENCE, AgentError, AgentUnavailable
from cluster.roles.vrm.agents.owners import Owners
from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import FailoverCause, Loss
from cluster.roles.vrm.inventory.history import UNDER_WAY
from cluster.roles.vrm.inventory.migration_log import GIVES_WAY, Migration
from cluster.roles.vrm.inventory.records import Host, Vm, VmOperation
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.migration.settings import use_copy
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import CANCELLING
from cluster.rpc.migration_results import result_of
from cluster.rpc.pauses import paused_s
from cluster.rpc.v1 import agent_pb2
from fusion.base.reasons import about, typed_reason, with_obstacle
from fusion.errors import FusionError, NotFound, Refused
from fusion.migration.result import timing_phrase, transfer_phrases
from fusion.units import format_percent, format_size
from fusion.vms.states import VmAction, VmState

#: Highest share of progress of a migration that is under way.
MOST = 0.99


class _End(Enum):
    """Owner of the VM in the end."""

    MOVED = auto()  # the destination
    STAYED = auto()  # the source
    LOST = auto()  # the source was lost, and the destination does not have the VM


@dataclass(frozen=True, slots=True)
class _Outcome:
    """``epoch`` is that of the VM from now on, unless it was lost."""

    end: _End
    epoch: int
    reason: str = ""


@dataclass(eq=False)
class MigrationProcedure:
    """Carries out migrations that have left the queue.

    Until the outcome is certain, the VM counts as the source's at its old epoch, its resources stay
    reserved on the destination, and the VM's state in reports is ignored.
    """

    core: Core
    agents: Agents
    _: KW_ONLY
    planner: MigrationPlanner
    availability: HighAvailability

    def __post_init__(self) -> None:
        self._owners = Owners(self.core, self.agents.arrays, self.agents.client)
        self._losses: dict[Migration, Loss] = {}  # of their sources

    # Start, cancellation and losses

    def start(self, migration: Migration, destination: Host) -> None:
        """Start a migration that passed every check; durable before any request is sent."""
        vm, source, forecasts = migration.vm, migration.source, self.planner.forecasts
        use_copy(migration.settings, vm, destination)
        forecast = forecasts.of(vm, source, destination, forecasts.settings(vm, migration.settings))
        if migration.with_disks:
            datastores = self.planner.disks.confirm_datastores(migration, destination)
            migration.datastores = " ".join(datastores)
        with self.core.store.transaction():
            operation = self.core.operations.begin(vm, VmAction.MIGRATE, migration.task)
            epochs = self.core.inventory.epochs.reserve_epochs(vm)
            self.core.migrations.start(migration, destination, epochs, forecast)
            self._emit(
                migration,
                Severity.INFO,
                "vm.migrate.began",
                f"VM {vm.title} is migrating from {source.name} to {destination.name}",
            )
            forecasts.update_recent(migration)
            self._reserve(migration)
            if warning := self._rules_left(vm):
                self._emit(migration, Severity.WARNING, "vm.rule-yielded", warning)
        self.core.spawn(self._carry_out(migration, operation))

    def resume(self, migration: Migration) -> None:
        """Find the outcome of a migration that was under way before a restart of the VRM."""
        migration.task.cancellable = True
        operation = self.core.operations.resume(migration.vm, VmAction.MIGRATE, migration.task)
        self._reserve(migration)
        self.core.spawn(self._find_out(migration, operation))

    async def cancel(self, migration: Migration) -> None:
        """Request the source to end a migration that is under way; its task gets the outcome.

        Raises ``Refused`` if it is too late, and ``AgentUnavailable``.
        """
        self.core.tasks.check_cancellable(migration.task)
        self.core.tasks.set_mode(migration.task, CANCELLING)
        while migration.outcome == UNDER_WAY:
            try:
                await self.agents.client.cancel_migration(migration.source, migration)
                return
            except NotFound:  # the request to start has yet to arrive, or the migration has ended
                await self._pause()
            except Refused:
                self.core.tasks.set_mode(migration.task, "")
                raise

    def source_lost(self, vm: Vm, cause: FailoverCause, last_seen_s: float) -> None:
        """Have the array decide on the owner of ``vm``, because its source was lost."""
        migration = self.core.migrations.active(vm)
        assert migration is not None
        self._losses.setdefault(migration, Loss(cause, last_seen_s))

    def handle_host_restart(self, host: Host) -> None:
        """Record the loss of ``host`` as a source: a new incarnation holds no VMs of the last."""
        last_seen_s = self.core.inventory.last_seen_s(host)
        for migration in self.core.migrations.under_way():
            if migration.source is host:
                self.source_lost(migration.vm, FailoverCause.HALTED, last_seen_s)
                self.core.operations.observe(migration.vm, VmState.UNKNOWN)

    def _reserve(self, migration: Migration) -> None:
        """Count the VM on its destination, and in the cluster of that host."""
        vm, host = migration.vm, migration.target
        there = self.planner.cluster_changes.spec_on(vm.spec, host)
        vm.joins = "" if there.cluster == vm.spec.cluster else there.cluster
        self.core.inventory.assignments.expect(vm, host, there)

    def _release(self, migration: Migration) -> None:
        vm, host = migration.vm, migration.target
        vm.joins = ""
        there = self.planner.cluster_changes.spec_on(vm.spec, host)
        self.core.inventory.assignments.drop_expected(vm, host, there)

    def _rules_left(self, vm: Vm) -> str:
        """Return a warning if ``vm`` is leaving rules behind with its cluster."""
        return vm.joins and self.planner.cluster_changes.check_rules(vm, vm.joins).reason

    # The procedure

    async def _carry_out(self, migration: Migration, operation: VmOperation) -> None:
        if operation.previous is not None:
            await operation.previous.wait()
        try:
            vm, there = migration.vm, None
            if vm.joins and (failures := await self.core.swap_files.allocate([vm])):
                raise failures[vm.number]
            if migration.with_disks:
                await self.planner.disks.reserve(migration)
                there = self.planner.disks.spec_after(migration)
            if vm.joins:
                there = self.planner.cluster_changes.spec_on(there or vm.spec, migration.target)
            await self.agents.client.migrate(migration.source, migration, there)
        except AgentUnavailable:
            pass  # it may have started: the next session of the source shows that, or the array
        except FusionError as refusal:
            if not self._is_source_lost(migration):
                stayed = _Outcome(_End.STAYED, migration.epoch, str(refusal))
                await self._end(migration, operation, stayed)
                return
        await self._find_out(migration, operation)

    async def _find_out(self, migration: Migration, operation: VmOperation) -> None:
        """Wait for the outcome of a migration that its source may have started, and apply it."""
        if migration.with_disks:
            self.core.spawn(self._watch_disks(migration))
        await self._end(migration, operation, await self._outcome(migration))

    async def _watch_disks(self, migration: Migration) -> None:
        """End a migration whose hand-over would be refused, since its copy may take hours."""
        while migration.outcome == UNDER_WAY:
            why = await self.planner.disks.failure(migration)
            if why and migration.outcome == UNDER_WAY and migration.source.reachable:
                await self._cancel_at(migration.source, migration)
            await self._pause()

    async def _settle_disks(self, migration: Migration, outcome: _Outcome) -> _Outcome:
        """Return the outcome once the volumes cannot move any more."""
        disks = await self.planner.disks.end(migration)
        if outcome.end is _End.MOVED:
            return outcome
        if disks.host == migration.target.name or self._is_source_lost(migration):
            return self._outcome_at(migration, await self._owners.epoch(migration.vm))
        failure = typed_reason(disks.failure, disks.lacks_room)
        return replace(outcome, reason=failure or outcome.reason)

    async def _end(self, migration: Migration, operation: VmOperation, outcome: _Outcome) -> None:
        if migration.with_disks:
            outcome = await self._settle_disks(migration, outcome)
        match outcome.end:
            case _End.MOVED:
                await self._end_moved(migration, operation)
            case _End.STAYED:
                await self._end_stayed(migration, operation, outcome.epoch, outcome.reason)
            case _End.LOST:
                self._fail_over(migration, operation, outcome)

    async def _outcome(self, migration: Migration) -> _Outcome:
        """Return the outcome as soon as the source or the array has reported it."""
        source = migration.source
        forgotten = False  # by the source, though the destination may have yet to decide
        failures = 0  # of attempts to follow the source, in a row
        while not self._is_source_lost(migration):
            if source.reachable:
                if migration.task.mode == CANCELLING:  # the request may not have arrived
                    await self._cancel_at(source, migration)
                try:
                    outcome = await self._follow(migration)
                except NotFound:  # it never started, or its host has just lost its power
                    if await self._end_at_destination(migration):
                        break
                    forgotten = True
                except AgentUnavailable as error:
                    failures += 1
                    broken = isinstance(error, AgentError) and failures >= PATIENCE
                    if broken and await self._give_up(migration):
                        kept = self._outcome_at(migration, await self._owners.epoch(migration.vm))
                        return replace(kept, reason=f"{error}, and the migration was aborted")
                else:
                    failures = 0
                    if outcome is not None:
                        return outcome
            # It may finish without reporting to the VRM.
            if forgotten or failures > 1 or not source.reachable:
                epoch = await self._owners.try_epoch(migration.vm)
                if epoch in (migration.epoch_there, migration.epoch_back):
                    return self._outcome_at(migration, epoch)
            await self._pause()
        return self._outcome_at(migration, await self._owners.epoch(migration.vm))

    async def _follow(self, migration: Migration) -> _Outcome | None:
        """Apply the progress that the source reports; return the outcome, ``None`` if it stops
        before that.

        Raises ``NotFound`` and ``AgentUnavailable``.
        """
        async with aclosing(
            self.agents.client.watch_migration(migration.source, migration)
        ) as reports:
            async for progress in reports:
                if self._is_source_lost(migration):
                    return None
                self._apply_progress(migration, progress)
                if progress.phase == agent_pb2.MIGRATION_PHASE_MOVED:
                    return _Outcome(_End.MOVED, migration.epoch_there)
                if progress.phase == agent_pb2.MIGRATION_PHASE_STAYED:
                    reason = await self._why_stayed(migration, progress)
                    is_lost = self._is_source_lost(migration)
                    return None if is_lost else _Outcome(_End.STAYED, progress.epoch, reason)
        return None

    async def _why_stayed(self, migration: Migration, progress: agent_pb2.MigrationProgress) -> str:
        """Return the reason of the source, which can't tell a dead destination from a dead link."""
        if not progress.obstacle and migration.task.mode != CANCELLING:
            try:
                await self.agents.client.cancel_migration(migration.target, migration)
            except AgentUnavailable:
                return f"host {migration.target.name} isn't responding"
            except FusionError:
                pass  # a refusal is a response too
        return with_obstacle(progress.reason, progress.obstacle)

    def _apply_progress(self, migration: Migration, progress: agent_pb2.MigrationProgress) -> None:
        migration.progress = progress
        if progress.phase >= agent_pb2.MIGRATION_PHASE_HAND_OVER:
            self.core.tasks.lock(migration.task)
        left_s = progress.left_s
        if left_s < 0:
            left_s = max(migration.forecast.duration_s - progress.elapsed_s, 0.0)
        whole_s = progress.elapsed_s + left_s
        share = min(progress.elapsed_s / whole_s, MOST) if whole_s > 0 else 0.0
        self.core.tasks.progress_migration(migration.task, share, progress)
        if migration.vm.state is VmState.UNKNOWN:  # its source was silent, or the VRM restarted
            self.core.operations.observe(migration.vm, VmState.MIGRATING)

    async def _give_up(self, migration: Migration) -> bool:
        """Have either side end the migration; return whether the owner can no longer change.

        A source that has ended it sends no further request to the array. Without its destination a
        migration cannot succeed: a source that had sent everything takes the VM back at once.
        """
        if await self._cancel_at(migration.source, migration):
            return True
        if not await self._end_at_destination(migration):
            return False
        await self._pause()
        return True

    async def _end_at_destination(self, migration: Migration) -> bool:
        """Return whether the destination can no longer request the VM from its array."""
        destination = migration.target
        gone = destination.has_lost(migration.destination_incarnation)
        return gone or await self._cancel_at(destination, migration)

    async def _cancel_at(self, host: Host, migration: Migration) -> bool:
        """Return whether the migration has ended at ``host``."""
        try:
            await self.agents.client.cancel_migration(host, migration)
        except NotFound:
            return True
        except FusionError:  # it has reached the hand-over there, or the host does not answer
            return False
        return True

    def _is_source_lost(self, migration: Migration) -> bool:
        """Return whether the incarnation in which the source had the VM has ended."""
        source = migration.source
        return (
            migration in self._losses
            or source.incarnation != migration.source_incarnation
            or source.incarnation <= source.ended
        )

    def _outcome_at(self, migration: Migration, epoch: int) -> _Outcome:
        """Return the outcome that the ``epoch`` of the VM at its array stands for."""
        if epoch == migration.epoch_there:
            return _Outcome(_End.MOVED, epoch)
        source = migration.source.name
        if migration.vm.awaits_resume:
            return _Outcome(_End.LOST, epoch, "the datacenter stopped before the handover")
        if self._is_source_lost(migration):
            return _Outcome(_End.LOST, epoch, f"host {source} was lost before the handover")
        if epoch == migration.epoch_back:
            reason = f"the handover failed, and {source} took the VM back"
        else:
            reason = f"host {source} did not hand it over"
        return _Outcome(_End.STAYED, epoch, reason)

    async def _pause(self) -> None:
        await self.core.clock.sleep(self.core.interval_s)

    # The outcome

    async def _end_moved(self, migration: Migration, operation: VmOperation) -> None:
        """Give the VM to the destination, with all consequences in one transaction."""
        vm, source, destination = migration.vm, migration.source, migration.target
        self._losses.pop(migration, None)
        joins, warning = vm.joins, self._rules_left(vm)
        with self.core.store.transaction():
            self._release(migration)
            if joins:
                spec = self.planner.cluster_changes.spec_on(vm.spec, destination)
                self.core.inventory.catalog.configure(vm, spec, unsure=vm.cpu_unsure)
                self.planner.rules.reindex()
            self.core.inventory.assignments.hand_over(vm, destination, migration.epoch_there)
            self.core.migrations.end_moved(migration, warning)
            if migration.evacuates:
                self.core.evacuated.add(vm, source)
            else:
                self.core.evacuated.drop(vm)
            self.agents.copies.mark(source, vm)
            self._emit(migration, Severity.INFO, "vm.migrate", _summary(migration))
            if destination.has_lost(migration.destination_incarnation):
                self.core.operations.end(operation)
                last_seen_s = self.core.inventory.last_seen_s(destination)
                self.availability.fail_over(destination, FailoverCause.DEAD, last_seen_s, [vm])
            else:
                self.core.operations.observe(vm, _state_on(destination, reboots=vm.spec.container))
        self.agents.copies.discard(source)
        if paused_s(migration.progress) is None:  # the destination has not confirmed it
            await self._wait_for_arrival(migration, operation)
        await self._owners.accept_reports(destination, operation)

    async def _wait_for_arrival(self, migration: Migration, operation: VmOperation) -> None:
        """Wait until the destination has resumed the VM, which the array has given to it.

        It may still wait for the answer of the array, and its reports lack the VM until then.
        """
        destination = migration.target
        while operation.unanswered and not destination.has_lost(migration.destination_incarnation):
            if destination.reachable and await self._cancel_at(destination, migration):
                return  # nothing was left to cancel
            await self._pause()

    async def _end_stayed(
        self, migration: Migration, operation: VmOperation, epoch: int, reason: str
    ) -> None:
        """Leave the VM with the source, at its old epoch or at that of its return."""
        vm, source, destination = migration.vm, migration.source, migration.target
        has_stopped = vm.spec.container and bool(migration.progress.downtime_s)
        with self.core.store.transaction():
            self._release(migration)
            if epoch == migration.epoch_back:
                self.core.inventory.assignments.hand_over(vm, source, epoch)
            if migration.task.mode == CANCELLING:
                self.core.migrations.end_cancelled(migration)
                message = f"the migration of VM {vm.title} to {destination.name} was cancelled"
                if migration.gives_way:
                    message += f": {GIVES_WAY}"
                self._emit(migration, Severity.INFO, "vm.migrate", message)
            else:
                self._fail(migration, reason)
            self.core.operations.observe(vm, _state_on(source, reboots=has_stopped))
        await self._owners.accept_reports(source, operation)

    def _fail_over(self, migration: Migration, operation: VmOperation, outcome: _Outcome) -> None:
        """Fence and restart a VM that was lost, with the incomplete copy at the destination."""
        vm, source = migration.vm, migration.source
        loss = self._losses.pop(
            migration, Loss(FailoverCause.HALTED, self.core.inventory.last_seen_s(source))
        )
        with self.core.store.transaction():
            self._release(migration)
            self._fail(migration, outcome.reason)
            self.core.operations.end(operation)
            self.availability.fail_over(source, loss.cause, loss.last_seen_s, [vm])

    def _fail(self, migration: Migration, reason: str) -> None:
        self.core.migrations.end_stayed(migration, reason)
        vm, failed = migration.vm, f"failed to migrate to {migration.target.name}"
        message = about(vm.name, reason, f"VM {vm.title} {failed}", failed)
        if share := migration.progress.throttle_share:
            message += f"; the guest was throttled by up to {format_percent(share)}"
        self._emit(migration, Severity.ERROR, "vm.migrate", message)

    def _emit(self, migration: Migration, severity: Severity, kind: str, message: str) -> None:
        vm = migration.vm
        host = vm.host or migration.source
        self.core.events.emit_about(vm, severity, kind, message, host=host, task=migration.task)


def _state_on(host: Host, *, reboots: bool) -> VmState:
    if not host.reachable:
        return VmState.UNKNOWN
    return VmState.REBOOTING if reboots else VmState.RUNNING


def _summary(migration: Migration) -> str:
    """Return the result of a migration that moved its VM."""
    source = migration.source.name
    moved = f"VM {migration.vm.title} moved from {source} to {migration.target.name}"
    if migration.source.spec.cluster != migration.target.spec.cluster:
        moved += f" in cluster {migration.target.spec.cluster}"
    result = result_of(migration.progress, migration.settings)
    if result is None:
        if disk_bytes := migration.forecast.disk_bytes:
            moved += f" with {format_size(disk_bytes)} of local volumes"
        return f"{moved}, according to its array: {source} did not report the outcome"
    timing = timing_phrase(result.duration_s, result.downtime_s)
    return f"{moved} {timing}; {', '.join(transfer_phrases(result))}"
