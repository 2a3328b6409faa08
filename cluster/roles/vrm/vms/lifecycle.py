"""Operations on single VMs, each carried out as a task."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.agents.client import AgentClient, AgentUnavailable
from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.availability.kept_vms import KeptVms
from cluster.roles.vrm.availability.pending_losses import why_not_restarted
from cluster.roles.vrm.availability.restart_plans import forget_shutdown, is_shut_down_with_host
from cluster.roles.vrm.availability.restart_queue import RestartQueue
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.definitions import check_definition
from cluster.roles.vrm.inventory.failover_log import Failover
from cluster.roles.vrm.inventory.operations import desired_after
from cluster.roles.vrm.inventory.records import Desired, Host, Vm, VmOperation, name_of
from cluster.roles.vrm.networks.build import CheckCards
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.migration_check import check_not_migrating
from cluster.roles.vrm.vms.needs_check import check_needs
from cluster.roles.vrm.vms.starter import START, StartFailure, VmStarter, describe_started
from cluster.roles.vrm.vms.volumes import VmVolumes
from cluster.rpc.v1 import common_pb2
from fusion.base.reasons import about, caused_by
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.spec import VmSpec
from fusion.storage.local_volumes import unbound
from fusion.vms.shutdown_limits import explain_overdue, limit_in_state_s
from fusion.vms.states import TRANSIENT, VmAction, VmState, next_state
from fusion.vms.validation import complete_spec

type Mode = common_pb2.StopMode.ValueType
FORCE = common_pb2.STOP_MODE_FORCE

#: Modes of tasks: start after the creation, and stop or reboot by force. That of a start is the
#: name of the only host on which it may happen, if there is one.
STARTED, FORCED = "started", "forced"

#: Actions that hosts carry out by force.
_BY_FORCE = (VmAction.FORCE_STOP, VmAction.FORCE_REBOOT)

#: States to which the actions lead that hosts carry out on single VMs.
_GOALS = {
    VmAction.STOP: VmState.STOPPED,
    VmAction.FORCE_STOP: VmState.STOPPED,
    VmAction.REBOOT: VmState.RUNNING,
    VmAction.FORCE_REBOOT: VmState.RUNNING,
    VmAction.PAUSE: VmState.PAUSED,
    VmAction.RESUME: VmState.RUNNING,
}


def _ignore(_: StartFailure) -> None:
    pass


@dataclass(eq=False)
class VmLifecycle:
    """Creation, start, stop, reboot, pause, resumption and deletion of a VM.

    Each method checks the request, opens a task and returns it while the work continues. Raises
    ``Refused`` without any effect if the VM's state does not allow the operation.
    """

    core: Core
    _: KW_ONLY
    starter: VmStarter
    agents: AgentClient
    volumes: VmVolumes
    admission: AdmissionControl
    resync: HostResync
    restarts: RestartQueue
    kept: KeptVms
    check_cards: CheckCards

    def create(
        self,
        spec: VmSpec,
        start: bool,
        request_id: str,
        *,
        without_volumes: bool = False,
        definition: str = "",
    ) -> Task:
        """Create a VM with its volumes, and start it if ``start``.

        A VM without any gets a default one, unless it is to be ``without_volumes``. Raises
        ``InvalidInput`` and ``NotFound``.
        """
        check_definition(definition)
        spec = spec.in_cluster(self.core.inventory.cluster(spec.cluster))
        hosts = [host.spec for host in self.core.inventory.hosts_of(spec.cluster)]
        spec = complete_spec(unbound(spec), hosts)
        if spec.volumes or not without_volumes:
            spec = self.volumes.with_volumes(spec, is_empty=True)
        elif start:
            self.volumes.check_any(spec)
        self.check_cards(spec, None)
        check_needs(self.core, spec)
        existing = self.core.inventory.vm_named(spec.name)
        if existing is not None:
            raise InvalidInput(f"vm.name: VM {existing.title} already exists; choose another name")
        if start and self.resync.over:
            self.admission.check(spec)
        with self.core.store.transaction():
            (vm,) = self.core.inventory.catalog.create([(spec, "")])
            self.core.inventory.definitions.save(vm.number, definition)
            mode = STARTED if start else ""
            task = self.core.tasks.open("vm.create", vm.id, vm.name, request_id, mode=mode)
            if vm.spec.volumes:
                self.core.spawn(self._create(vm, task, start=start))
                return task
            operation = self._created(vm, task, start=start)
        if operation is not None:
            self.core.spawn(self._start(operation))
        return task

    async def resume_creation(self, vm: Vm, task: Task) -> None:
        """Continue the creation of ``vm`` that a restart of the VRM interrupted."""
        await self._create(vm, task, start=task.mode == STARTED)

    async def _create(self, vm: Vm, task: Task, *, start: bool) -> None:
        """Create the volumes of ``vm``; if that fails, the VM is deleted."""
        refused = await self.volumes.create([vm])
        if refused:
            reason = caused_by(
                f"VM {vm.title} was not created: {refused[vm.number]}", refused[vm.number]
            )
            self.core.outcomes.fail(task, reason, vm)
            return
        with self.core.store.transaction():
            operation = self._created(vm, task, start=start)
        if operation is not None:
            await self._start(operation)

    def _created(self, vm: Vm, task: Task, *, start: bool) -> VmOperation | None:
        """End ``task`` after the creation of ``vm``, or begin to start the VM."""
        self.core.events.emit_about(
            vm, Severity.INFO, "vm.create", f"VM {vm.title} was created", task=task
        )
        if start:
            return self.core.operations.begin(vm, VmAction.START, task)
        self.core.tasks.succeed(task)
        return None

    def start(
        self,
        vm: Vm,
        request_id: str,
        only_on: Host | None = None,
        *,
        after_failure: Desired = Desired.STOPPED,
        failed: Callable[[StartFailure], None] = _ignore,
    ) -> Task:
        """Start a VM, on any host that can take it or ``only_on`` one.

        If the start fails, the VM's desired state is that ``after_failure``, and ``failed`` is
        called.
        """
        if vm.spec.belongs_to_host:
            self._check_own_host(vm)
            after_failure = vm.desired
        if self.kept.is_kept(vm) or self._takes_over_failover(vm):
            return self._start_after_fencing(vm, request_id, only_on)
        check_not_migrating(vm, self.core.migrations)
        _check_awake(vm)
        next_state(vm.title, vm.state, VmAction.START)
        self._check_not_restarting(vm)
        self.volumes.check_any(vm.spec)
        self.core.hooks.check_startable(vm)
        if self.resync.over:
            if not self.core.management.restores_vrm(vm):
                self.admission.check(vm.spec)
            why = self.starter.placer.why_not_on(vm, only_on) if only_on is not None else ""
            if why:
                raise Refused(caused_by(f"VM {vm.title} can't start: {why}", why))
        operation = self._begin("vm.start", vm, VmAction.START, request_id, name_of(only_on))
        operation.only_on = only_on
        operation.desired_before = after_failure
        self.core.spawn(self._start(operation, failed))
        return operation.task

    def _check_own_host(self, vm: Vm) -> None:
        """Raise ``Refused`` unless the host to which ``vm`` belongs can start it now."""
        host = self.core.inventory.host(vm.spec.pinned_to)
        if not host.in_use:
            raise Refused(
                f"VM {vm.title} belongs to host {host.name}; put that host back in service first"
            )
        if vm.host is None and (why := self.starter.placer.why_not_on(vm, host)):
            raise Refused(caused_by(f"VM {vm.title} can't start: {why}", why))

    def _takes_over_failover(self, vm: Vm) -> bool:
        """Return whether ``vm`` has a failover that will not start it without an operator."""
        if self._waiting_failover(vm) is None:
            return False
        return bool(vm.given_up_for) or self.core.management.is_needed_by_vrm(vm)

    def _start_after_fencing(self, vm: Vm, request_id: str, only_on: Host | None) -> Task:
        """Start a VM that may have a copy on a lost host, as soon as that is fenced."""
        self.core.hooks.check_startable(vm)
        is_placed_by_ha = not why_not_restarted(self.core.inventory, vm)
        if only_on is not None and is_placed_by_ha and self._takes_over_failover(vm):
            raise Refused(
                f"VM {vm.title} is still failing over, so HA chooses its host; start it without "
                "specifying a host"
            )
        with self.core.store.transaction():
            if self.kept.is_kept(vm):
                self.kept.take(vm)
            self.core.inventory.vm_states.set_given_up(vm, "")
            vm.started_by_hand = True
            task = self.core.tasks.open(START, vm.id, vm.name, request_id, mode=name_of(only_on))
        self.restarts.wake()
        self.core.spawn(self._start_fenced(vm, task))
        return task

    async def _start_fenced(self, vm: Vm, task: Task) -> None:
        if (failover := self.core.failovers.open_for(vm)) is not None:
            await self.core.tasks.wait_until_ended(failover.task)
        vm.started_by_hand = False
        if vm.abandoned and not vm.deleted:
            self.repeat(vm, VmAction.START, task)
        elif vm.works:  # HA has started it
            self.core.outcomes.succeed(task, describe_started(vm), vm)
        else:
            self.core.tasks.fail(task, f"VM {vm.title} is {vm.state} because of a later request")

    async def _start(
        self, operation: VmOperation, failed: Callable[[StartFailure], None] = _ignore
    ) -> None:
        vm = operation.vm
        failures = await self.starter.start([operation], lambda _: None)
        # The event is about the start, also where the task is about the creation.
        if failures:
            failed(failures[0])
            opening = f"VM {vm.title} did not start"
            reason = about(vm.name, failures[0].reason, opening, "did not start")
            self.core.outcomes.fail(operation.task, reason, vm, START)
        else:
            self.core.outcomes.succeed(operation.task, describe_started(vm), vm, START)

    def stop(self, vm: Vm, mode: Mode, request_id: str) -> Task:
        """Stop a VM; if it waits for a restart after the loss of its host, cancel that."""
        if self.kept.is_kept(vm):
            self.kept.take(vm)
        failover = self._waiting_failover(vm)
        if failover is not None:
            return self._cancel_failover(vm, failover, request_id)
        returns_with_host = vm.awaits_host or is_shut_down_with_host(self.core, vm)
        if returns_with_host and vm.state is VmState.STOPPED:
            return self._keep_off(vm, request_id)
        action = VmAction.FORCE_STOP if mode == FORCE else VmAction.STOP
        return self._order("vm.stop", vm, action, request_id)

    def stop_by_force(self, vm: Vm, why: str) -> Task:
        """Stop a VM whose guest was to shut down, and report ``why`` it does not."""
        has_guest = vm.host is not None and self._waiting_failover(vm) is None
        task = self.stop(vm, FORCE, "")
        if has_guest:
            self._report_force(vm, task, why)
        return task

    def _report_force(self, vm: Vm, task: Task, why: str) -> None:
        text = f"VM {vm.title} was force-stopped because {why}"
        with self.core.store.transaction():
            self.core.tasks.note_forced_stops(task, [f"{vm.name} ({why})"])
            self.core.events.emit_about(vm, Severity.WARNING, "vm.stop.forced", text, task=task)

    def _keep_off(self, vm: Vm, request_id: str) -> Task:
        """Keep a VM that is off with its host from returning with it."""
        with self.core.store.transaction():
            task = self.core.tasks.open("vm.stop", vm.id, vm.name, request_id)
            self.core.inventory.vm_states.set_desired(vm, Desired.STOPPED)
            forget_shutdown(self.core, vm)
            self.core.outcomes.succeed(task, f"VM {vm.title} is stopped", vm)
        return task

    async def stop_for(self, vm: Vm, task: Task) -> None:
        """Stop a VM as a part of ``task``, and leave its desired state as it is.

        It is stopped by force if its guest does not shut down in time.
        """
        begin = self.core.operations.begin
        why = f"it was {vm.state}"
        if vm.state is VmState.RUNNING:
            shutdown = begin(vm, VmAction.STOP, task)
            self.core.spawn(self._stop_with_host(shutdown))
            with suppress(TimeoutError):
                async with self.core.clock.timeout(limit_in_state_s(vm.spec, VmState.STOPPING)):
                    await asyncio.shield(shutdown.arrival)
            if vm.operation not in (None, shutdown):  # a later request has taken over
                return
            why = explain_overdue(vm.spec, vm.state) if vm.operation else "its shutdown failed"
        if vm.host is not None:
            forced = begin(vm, VmAction.FORCE_STOP, task)
            self._report_force(vm, task, why)
            await self._stop_with_host(forced)

    async def _stop_with_host(self, operation: VmOperation) -> None:
        vm = operation.vm
        if not await self._carry_out(operation):
            text = f"VM {vm.title} was stopped along with its host, {vm.last_host}"
            self.core.events.emit_about(vm, Severity.INFO, "vm.stop", text, task=operation.task)

    def repeat(self, vm: Vm, action: VmAction, task: Task) -> None:
        """Repeat the start, stop or reboot of ``vm`` for ``task`` after a restart of the VRM."""
        _check_awake(vm)
        operation = self._begin_for(vm, action, task)
        if action is VmAction.START:
            if not vm.stops_with_host:
                operation.desired_before = Desired.STOPPED
            if task.kind == "vm.start":
                operation.only_on = self.core.inventory.known_host(task.mode)
            self.core.spawn(self._start(operation))
            return
        if action in (VmAction.STOP, VmAction.FORCE_STOP):
            operation.desired_before = Desired.RUNNING
        self.core.spawn(self._execute(operation))

    def _cancel_failover(self, vm: Vm, failover: Failover, request_id: str) -> Task:
        with self.core.store.transaction():
            task = self.core.tasks.open("vm.stop", vm.id, vm.name, request_id)
            self.core.inventory.vm_states.set_desired(vm, Desired.STOPPED)
        self.restarts.wake()
        self.core.spawn(self._await_cancellation(vm, failover, task))
        return task

    async def _await_cancellation(self, vm: Vm, failover: Failover, task: Task) -> None:
        await self.core.tasks.wait_until_ended(failover.task)  # the VM is fenced by then
        if vm.state is VmState.STOPPED:
            self.core.outcomes.succeed(task, f"VM {vm.title} is stopped", vm)
        else:
            self.core.tasks.fail(task, f"VM {vm.title} is {vm.state}")

    def reboot(self, vm: Vm, mode: Mode, request_id: str) -> Task:
        action = VmAction.FORCE_REBOOT if mode == FORCE else VmAction.REBOOT
        return self._order("vm.reboot", vm, action, request_id)

    def pause(self, vm: Vm, request_id: str) -> Task:
        return self._order("vm.pause", vm, VmAction.PAUSE, request_id)

    async def pause_for(self, vm: Vm, task: Task) -> None:
        """Pause a running VM as a part of ``task``, which goes on."""
        reason = await self._carry_out(self._begin_for(vm, VmAction.PAUSE, task))
        if reason:
            self.core.events.emit_about(vm, Severity.ERROR, "vm.pause", reason, task=task)

    def resume(self, vm: Vm, request_id: str) -> Task:
        return self._order("vm.resume", vm, VmAction.RESUME, request_id)

    def delete(self, vm: Vm, request_id: str) -> Task:
        """Delete a stopped VM; the returned task has ended."""
        check_not_migrating(vm, self.core.migrations)
        next_state(vm.title, vm.state, VmAction.DELETE)
        self._check_not_restarting(vm)
        self.core.hooks.check_deletable(vm)
        with self.core.store.transaction():
            operation = self._begin("vm.delete", vm, VmAction.DELETE, request_id)
            self.volumes.delete(vm)
            self.core.operations.end(operation)  # a change under way may wait for that
            self.core.outcomes.succeed(operation.task, f"VM {vm.title} was deleted", vm)
        return operation.task

    def _waiting_failover(self, vm: Vm) -> Failover | None:
        """Return the failover of ``vm`` if it has not assigned a new host yet."""
        failover = self.core.failovers.open_for(vm) if vm.failing_over else None
        return failover if vm.being_fenced or vm.host is None else None

    def _check_not_restarting(self, vm: Vm) -> None:
        """Raise ``Refused`` while ``vm`` waits for its restart after the loss of its host."""
        failover = self._waiting_failover(vm)
        if failover is not None:
            raise Refused(
                f"VM {vm.title} is due to be restarted after the loss of "
                f"{failover.from_host.name} (task {failover.task.id}); wait for that, or stop the "
                "VM"
            )

    def _order(self, kind: str, vm: Vm, action: VmAction, request_id: str) -> Task:
        """Begin ``action``, which the host of ``vm`` carries out, and return its task."""
        operation = self._begin(kind, vm, action, request_id)
        self.core.spawn(self._execute(operation))
        return operation.task

    def _begin(
        self, kind: str, vm: Vm, action: VmAction, request_id: str, mode: str = ""
    ) -> VmOperation:
        check_not_migrating(vm, self.core.migrations)
        next_state(vm.title, vm.state, action)
        with self.core.store.transaction():
            mode = FORCED if action in _BY_FORCE else mode
            task = self.core.tasks.open(kind, vm.id, vm.name, request_id, mode=mode)
            return self._begin_for(vm, action, task)

    def _begin_for(self, vm: Vm, action: VmAction, task: Task) -> VmOperation:
        # An exception within the transaction would end the VRM.
        next_state(vm.title, vm.state, action)
        with self.core.store.transaction():
            operation = self.core.operations.begin(vm, action, task)
            vm.recovering = False  # this supersedes tasks from before a restart of the VRM
            desired = desired_after(action)
            if desired is not None:
                self.core.inventory.vm_states.set_desired(vm, desired)
            if action is VmAction.PAUSE:
                self.core.inventory.vm_states.set_paused(vm, paused=True)
        return operation

    async def _execute(self, operation: VmOperation) -> None:
        """Carry out ``operation``, and end its task."""
        vm = operation.vm
        reason = await self._carry_out(operation)
        if reason:
            self.core.outcomes.fail(operation.task, reason, vm)
        else:
            goal = _GOALS[operation.action]
            self.core.outcomes.succeed(operation.task, f"VM {vm.title} is {goal}", vm)

    async def _carry_out(self, operation: VmOperation) -> str:
        """Send the request to the VM's host, and wait until the VM has reached a lasting state.

        Returns the reason of a failure.
        """
        vm = operation.vm
        if operation.previous is not None:
            await operation.previous.wait()
        host = vm.host
        if host is not None and not operation.arrival.done():
            try:
                state = await self._request(host, operation)
            except AgentUnavailable as error:
                self.core.operations.abandon(operation)
                return str(error)
            except FusionError as error:
                self.core.operations.undo(operation)
                return str(error)
            self.core.operations.confirm(operation, state)
        arrived = await operation.arrival
        self.core.operations.end(operation)
        reached = arrived is _GOALS[operation.action]
        return "" if reached else _failure_reason(operation, arrived, host)

    async def _request(self, host: Host, operation: VmOperation) -> VmState:
        """Have ``host`` carry out ``operation``; return the state of its VM after the answer."""
        vm = operation.vm
        action = operation.action
        match action:
            case VmAction.PAUSE:
                return await self.agents.pause(host, vm)
            case VmAction.RESUME:
                return await self.agents.resume(host, vm)
            case VmAction.STOP | VmAction.FORCE_STOP:
                answer = await self.agents.stop(host, vm, _mode(action))
            case _:
                answer = await self.agents.reboot(host, vm, _mode(action))
                self.core.hooks.settings_due(vm)
        if answer.was_faulty and action not in _BY_FORCE:
            self._report_force(vm, operation.task, "its guest wasn't working")
        return answer.state


def _check_awake(vm: Vm) -> None:
    """Raise ``Refused`` if ``vm`` is hibernated: a boot would lose its memory."""
    if vm.state is VmState.HIBERNATED:
        raise Refused(f"VM {vm.title} is hibernated; wake it")


def _mode(action: VmAction) -> Mode:
    return FORCE if action in _BY_FORCE else common_pb2.STOP_MODE_SAFE


def _failure_reason(operation: VmOperation, arrived: VmState, host: Host | None) -> str:
    title = operation.vm.title
    if arrived is VmState.UNKNOWN and host is not None:
        return (
            f"host {host.name} stopped responding before the {operation.action} operation on VM "
            f"{title} finished"
        )
    if arrived in TRANSIENT:
        return f"VM {title} is {arrived} because of a later request"
    if arrived is operation.before:
        return f"VM {title} is still {arrived}: {operation.action} failed"
    return f"VM {title} is now {arrived} instead: {operation.action} failed"
