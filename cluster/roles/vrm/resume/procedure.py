"""Start of the VMs that ran when the datacenter ended, each on its former host."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, field

from cluster.roles.vrm.availability.build import AvailabilityParts
from cluster.roles.vrm.availability.host_power import RETURN_INTERVALS
from cluster.roles.vrm.availability.pending_losses import awaits_volume
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.interfaces.resume import Resume
from cluster.roles.vrm.inventory.records import Desired, Host, Vm, VmOperation
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.build import VmParts
from cluster.roles.vrm.vms.group_start import summary
from cluster.roles.vrm.vms.starter import START, StartFailure
from fusion.vms.states import VmAction, VmState

#: Kinds of the task, and of the event.
KIND, RESUMED = "datacenter.resume", "datacenter.resumed"


@dataclass(slots=True, eq=False)
class _Entry:
    """VM that was on a host. It is ``started`` once it was given to a host of this run."""

    vm: Vm
    paused: bool
    started: bool
    #: Set when its former host has started it, or cannot.
    tried: asyncio.Event = field(default_factory=asyncio.Event)
    done: asyncio.Event = field(default_factory=asyncio.Event)


@dataclass(eq=False)
class DatacenterResume(Resume):
    """Carries out the resume that the store has on record, if any, as one task.

    Each VM stays assigned to its host meanwhile, so that no other takes its room. A migration, a
    hibernation or a pair that was under way first reads its outcome from the array, as after any
    loss of its hosts. After a restart of the VRM the resume continues.
    """

    core: Core
    datacenter: str
    _: KW_ONLY
    vms: VmParts
    availability: AvailabilityParts

    def __post_init__(self) -> None:
        core = self.core
        self._events = core.store.read("SELECT severity, message FROM resume_events ORDER BY rowid")
        self._task = next((task for task in core.tasks.under_way() if task.kind == KIND), None)
        self._entries = {
            vm: _Entry(vm, bool(paused), bool(started))
            for number, paused, started in core.store.read(
                "SELECT vm_number, paused, started FROM resumed_vms ORDER BY vm_number"
            )
            if (vm := core.inventory.vms.get(number)) is not None
        }
        self._total = len(self._entries)
        self._failures: list[StartFailure] = []
        ends_s = (task.ended_s for task in core.tasks.all() if task.kind == KIND and task.ended)
        self._ended_s = max(ends_s, default=0.0)
        for vm, entry in self._entries.items():
            vm.awaits_resume, vm.recovering = not entry.started, entry.started
        core.kinds.register(KIND, lambda _: None)  # the launch continues it

    @property
    def is_new(self) -> bool:
        """Whether this is the first start of the VRM since the datacenter ended."""
        return bool(self._events)

    @property
    def under_way(self) -> bool:
        return self._task is not None

    def begin(self) -> None:
        """Open the task of a new resume, and emit its event."""
        with self.core.store.transaction():
            task = self._task or self.core.tasks.open(KIND, self.datacenter, self.datacenter)
            for severity, message in self._events:
                self.core.events.emit(Severity(severity), RESUMED, message, task=task.id)
            self.core.store.write("DELETE FROM resume_events")
        self._task = task

    async def return_vms(self) -> None:
        """Begin to start all VMs, and wait until their former hosts have started them, or cannot.

        The wait is limited: an array that does not answer must not hold up VMs of other arrays.
        """
        task, entries = self._task, list(self._entries.values())
        if task is None:
            return
        self.core.spawn(self._carry_out(task, entries))
        with suppress(TimeoutError):
            async with self.core.clock.timeout(RETURN_INTERVALS * self.core.interval_s):
                for entry in entries:
                    await entry.tried.wait()

    def is_resuming(self, vm: Vm) -> bool:
        return vm in self._entries

    async def wait_for(self, vm: Vm) -> None:
        if vm in self._entries:
            await self._entries[vm].done.wait()

    def last_active_s(self) -> float:
        return self.core.clock.now() if self.under_way else self._ended_s

    # The procedure

    async def _carry_out(self, task: Task, entries: list[_Entry]) -> None:
        async with asyncio.TaskGroup() as work:
            for entry in entries:
                work.create_task(self._resume(entry, task))
        with self.core.store.transaction():
            self.core.store.write("DELETE FROM resumed_vms")  # also of VMs that were deleted
            if self._failures:
                reason = summary(self._failures, self._total)
                self.core.tasks.fail(task, reason)
                self.core.events.emit(Severity.ERROR, KIND, reason, task=task.id)
            else:
                self.core.tasks.succeed(task)
        self._task, self._ended_s = None, self.core.clock.now()

    async def _resume(self, entry: _Entry, task: Task) -> None:
        vm = entry.vm
        if entry.started:  # before a restart of the VRM; the request may not have arrived
            await self.availability.resolver.reported_state(vm)
            vm.recovering = False
        else:
            await self._return(entry, task)
        entry.tried.set()
        if self._is_left(vm) and not vm.awaits_host:
            await self._start_anywhere(entry, task)
        if vm.state is VmState.RUNNING:
            self.core.hooks.vm_resumed(vm)
            if entry.paused and self._is_to_pause(vm, task):
                await self.vms.lifecycle.pause_for(vm, task)
            else:
                await self.core.guest_clusters.wait_until_active(vm)
        self.core.store.write("DELETE FROM resumed_vms WHERE vm_number = ?", (vm.number,))
        del self._entries[vm]
        entry.done.set()
        self.core.tasks.progress(task, 1 - len(self._entries) / self._total)

    async def _return(self, entry: _Entry, task: Task) -> None:
        """Bar the old epochs of a VM, and start it on its host if that is in use."""
        vm = entry.vm
        while self.availability.failover.may_have_moved(vm):
            await self.core.clock.sleep(self.core.interval_s)
        host = vm.host
        if host is not None:
            await self._take(vm, host)
        await self._wait_for_pools(vm)
        with self.core.store.transaction():
            vm.awaits_resume = False
            operation = self._begin_on(host, entry, task) if host is not None else None
        if operation is not None and await self.vms.starter.start_assigned(operation):
            await self.availability.resolver.reported_state(vm)

    async def _take(self, vm: Vm, host: Host) -> None:
        """Raise the epoch of ``vm`` on its arrays. No holder of a lease is left to wait for."""
        self.core.inventory.epochs.raise_epoch(vm)
        vm.being_fenced = True
        if vm.spec.volumes:
            await self.availability.failover.fencing.bar(vm)
        if host.incarnation > host.ended:
            await self.availability.host_power.wait_until_ready(host)
        vm.being_fenced = False

    async def _wait_for_pools(self, vm: Vm) -> None:
        """Give the hosts of the pools that block ``vm`` the time to return as well."""
        core, power = self.core, self.availability.host_power
        await core.pools.refresh(vm.spec.arrays)
        if not self._is_blocked(vm):
            return
        for host in [each for each in core.inventory.hosts if each.incarnation > each.ended]:
            await power.wait_until_ready(host)
        until_s = core.clock.now() + 2 * (core.inventory.datacenter.renewal_s + core.interval_s)
        while self._is_blocked(vm) and core.clock.now() < until_s:
            await core.clock.sleep(core.interval_s)

    def _is_blocked(self, vm: Vm) -> bool:
        return vm.is_blocked and awaits_volume(self.core.inventory, vm)

    def _begin_on(self, host: Host, entry: _Entry, task: Task) -> VmOperation | None:
        """Stop the VM, and begin its start on ``host`` if that still has its room."""
        vm, spec = entry.vm, entry.vm.spec
        if vm.host is not host:
            return None  # it was returned to a snapshot meanwhile
        self.core.inventory.vm_states.set_state(vm, VmState.STOPPED)
        # A host that is being emptied still has to run the VMs whose disks are on it.
        leaves_with_disks = bool(spec.local_host) and not spec.belongs_to_host
        may_return = not host.withdrawn or (host.maintenance and leaves_with_disks)
        # Settings that waited for a restart may need more room.
        has_room = host.reachable and may_return and vm.spec is spec
        if vm.is_blocked or not (has_room and self._is_left(vm)):
            return None
        operation = self._begin_start(entry, task)
        self.core.inventory.assignments.assign(vm, host)
        operation.epoch = vm.epoch
        return operation

    async def _start_anywhere(self, entry: _Entry, task: Task) -> None:
        """Have a VM placed. If it does not start, it waits as after the loss of its host."""
        vm, former = entry.vm, entry.vm.last_host
        if self._is_blocked(vm):  # a resume that waited for it would hide the outage
            failures = [StartFailure(vm, str(vm.unserved))]
        else:
            with self.core.store.transaction():
                operation = self._begin_start(entry, task)
            failures = await self.vms.starter.start([operation], lambda _: None, {vm.name: former})
        for failure in failures:
            if failure.superseded:
                continue
            self._failures.append(failure)
            text = f"VM {vm.title} did not start: {failure.reason}"
            self.core.events.emit_about(vm, Severity.ERROR, START, text, task=task)
            host = self.core.inventory.known_host(former)
            if host is not None and self._is_left(vm):
                self.availability.failover.restart_halted(host, vm, task.started_s)

    def _begin_start(self, entry: _Entry, task: Task) -> VmOperation:
        entry.started = True
        self.core.store.update("resumed_vms", "vm_number", entry.vm.number, {"started": True})
        operation = self.core.operations.begin(entry.vm, VmAction.START, task)
        operation.skips_boot = True
        return operation

    def _is_left(self, vm: Vm) -> bool:
        """Return whether ``vm`` is to run, and nobody else starts it."""
        stopped = vm.state is VmState.STOPPED and vm.desired is Desired.RUNNING and not vm.deleted
        return stopped and not (vm.failing_over or vm.given_up_for) and vm.operation is None

    def _is_to_pause(self, vm: Vm, task: Task) -> bool:
        """Return whether no request to let ``vm`` go on is open, or has come since."""
        tasks = self.core.tasks
        goes_on = (each.kind == "vm.resume" and each.entity == vm.id for each in tasks.under_way())
        return not (any(goes_on) or tasks.superseded(task, vm.id) or vm.operation is not None)
