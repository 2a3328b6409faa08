"""Start of VMs, from one to ten thousand: placement in batches, and one request per host."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass
from functools import partial
from typing import Any, NamedTuple

from cluster.roles.vrm.agents.client import AgentClient, AgentUnavailable, Refusal
from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.availability.pending_losses import awaits_volume
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Desired, Host, Vm, VmOperation, name_of
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.joint_calls import JointCalls
from cluster.roles.vrm.tasks.tasks import Task
from fusion.errors import FusionError
from fusion.policy.launch import PLACED_AT_ONCE
from fusion.policy.placement import Decision
from fusion.vms.states import VmState

#: Kind of the events about VMs that did not start, whatever order was to start them.
START = "vm.start"


def describe_started(vm: Vm) -> str:
    """Return the text of the event about a VM that has started."""
    return f"VM {vm.title} is running on {name_of(vm.host) or 'no host'}"


class StartFailure(NamedTuple):
    """A VM that did not start, with the reason.

    It is ``superseded`` if somebody wanted another state meanwhile, and ``interrupted`` if its
    host or an array failed during the start.
    """

    vm: Vm
    reason: str
    superseded: bool = False
    interrupted: bool = False
    silent_array: str = ""  # that did not answer its host


@dataclass(eq=False)
class VmStarter:
    """Places VMs and starts them."""

    core: Core
    _: KW_ONLY
    placer: Placer
    admission: AdmissionControl
    agents: AgentClient
    resync: HostResync

    def __post_init__(self) -> None:
        self._calls = asyncio.Semaphore(self.agents.starts_at_once)
        # VM groups of a launch proceed at the same instants: one request has all VMs of a host.
        self._requests = JointCalls(self._request, at_most=PLACED_AT_ONCE, spawn=self.core.spawn)

    async def start(
        self,
        operations: Sequence[VmOperation],
        running: Callable[[int], None],
        initial: Mapping[str, str] = {},
    ) -> list[StartFailure]:
        """Carry out ``operations``, each the start of a VM, and return the failures.

        One that is only possible on a certain host fails if that cannot take the VM.

        ``running`` is called with the number of running VMs whenever it rises. VMs start on their
        ``initial`` hosts, by name, where these can take them.
        """
        failures: list[StartFailure] = []
        count = 0

        def arrived(operation: VmOperation, arrival: asyncio.Future[VmState]) -> None:
            nonlocal count
            if not arrival.cancelled() and arrival.result() is VmState.RUNNING:
                self.core.operations.end(operation)
                count += 1
                running(count)

        async def carry_out(operations: Sequence[VmOperation]) -> None:
            by_host, lacking = await self._place(operations, initial)
            async with asyncio.TaskGroup() as calls:
                for host, group in by_host.items():
                    for operation in group:
                        operation.arrival.add_done_callback(partial(arrived, operation))
                    calls.create_task(self._start_on(host, group, failures))
                for operation, coming in self._request_hosts(lacking, failures):
                    calls.create_task(start_later(operation, coming))

        async def start_later(operation: VmOperation, coming: Task) -> None:
            if await self._wait_for_host(operation, coming, failures):
                await carry_out([operation])

        with self.core.store.transaction():
            for operation in operations:  # before any await: a later request may change it
                if operation.vm.stops_with_host:
                    operation.only_on = self.core.inventory.host(operation.vm.spec.pinned_to)
                self.core.inventory.vm_states.set_desired(operation.vm, Desired.RUNNING)
        await self.resync.wait()
        await self.core.pools.refresh(it for each in operations for it in each.vm.spec.arrays)
        if any(operation.vm.unserved for operation in operations):
            async with asyncio.TaskGroup() as starts:
                async for served in self._when_served(operations, failures):
                    starts.create_task(carry_out(self._without_barred(served, failures)))
        else:
            await carry_out(self._without_barred(operations, failures))
        return failures

    async def _when_served(
        self, operations: Sequence[VmOperation], failures: list[StartFailure]
    ) -> AsyncIterator[list[VmOperation]]:
        """Yield the starts of VMs as soon as their pools serve them; undo those that cannot be."""
        while operations:
            served, waiting = list[VmOperation](), list[VmOperation]()
            for operation in operations:
                vm, superseded = operation.vm, operation.arrival.done()
                if superseded or vm.has_lost_volume:
                    self.core.operations.undo(operation)
                    why = (
                        f"it is {vm.state} because of a later request"
                        if superseded
                        else str(vm.unserved)
                    )
                    failures.append(StartFailure(vm, why, superseded))
                else:
                    (waiting if awaits_volume(self.core.inventory, vm) else served).append(
                        operation
                    )
            reasons = {it.task: f"VM {it.vm.name} is waiting: {it.vm.unserved}" for it in waiting}
            for task in dict.fromkeys(operation.task for operation in operations):
                self.core.tasks.set_wait_reason(task, reasons.get(task, ""))
            if served:
                yield served
            if operations := waiting:
                await self.core.clock.sleep(self.core.interval_s)

    async def start_assigned(self, operation: VmOperation) -> list[StartFailure]:
        """Start a VM as it was, on the host to which it is assigned; return the failure, if any."""
        assert operation.vm.host is not None
        failures: list[StartFailure] = []
        await self._send(operation.vm.host, [operation], failures)
        return failures

    def _without_barred(
        self, operations: Sequence[VmOperation], failures: list[StartFailure]
    ) -> Sequence[VmOperation]:
        """Undo the starts of VMs that another datacenter may run; return the others."""
        barred = [operation for operation in operations if operation.vm.holds.barred]
        if not barred:
            return operations
        with self.core.store.transaction():
            for operation in barred:
                self.core.operations.undo(operation)
                failures.append(StartFailure(operation.vm, f"it {operation.vm.holds.barred}"))
        return [operation for operation in operations if not operation.vm.holds.barred]

    async def _place(
        self, operations: Sequence[VmOperation], initial: Mapping[str, str]
    ) -> tuple[dict[Host, list[VmOperation]], dict[VmOperation, str]]:
        """Assign a host to each VM; return the operations by host, and the reasons for those that
        no host in use can take.
        """
        vms = (it.vm for it in operations if not self.placer.has_run_before_launch(it.vm))
        checked = [vm for vm in vms if not self.core.management.restores_vrm(vm)]
        refused = self.admission.refuse(checked)
        lacking = {
            operation: refused[operation.vm.number]
            for operation in operations
            if operation.vm.number in refused
        }
        operations = [operation for operation in operations if operation not in lacking]
        by_host: dict[Host, list[VmOperation]] = {}
        for first in range(0, len(operations), PLACED_AT_ONCE):
            if first:
                await self.core.clock.sleep(0.0)
            batch = operations[first : first + PLACED_AT_ONCE]
            async with self.placer.turn(operation.vm for operation in batch):
                for operation, host in await self._place_batch(batch, initial, lacking):
                    by_host.setdefault(host, []).append(operation)
        without_host = {operation.vm.number for operation in lacking}
        placed = [vm for vm in checked if vm.number not in without_host]
        for vm, reserve in self.admission.hosts_for_starts(placed):
            self.core.hooks.reserve_needed(vm, reserve)
        return by_host, lacking

    async def _place_batch(
        self,
        operations: Sequence[VmOperation],
        initial: Mapping[str, str],
        lacking: dict[VmOperation, str],
    ) -> list[tuple[VmOperation, Host]]:
        placed = []
        vms = [operation.vm for operation in operations if operation.only_on is None]
        decisions = iter(await self.placer.place(vms, initial))
        with self.core.store.transaction():
            for operation in operations:
                decision = self._decision_on(operation) or next(decisions)
                # Alone, since the decisions for other VMs do not count with it.
                is_alone = vms == [operation.vm]
                if decision.host is None and is_alone and self.core.management.restores_vrm(vms[0]):
                    decision = self.placer.place_as_failover(operation.vm)
                if decision.host is None:
                    lacking[operation] = decision.why
                    continue
                host = self.core.inventory.host(decision.host)
                self.core.inventory.assignments.assign(operation.vm, host)
                operation.epoch = operation.vm.epoch
                placed.append((operation, host))
                if decision.why and operation.vm.name in initial:
                    self.core.events.emit_about(
                        operation.vm,
                        Severity.INFO,
                        "vm.initial-host",
                        f"VM {operation.vm.title} is starting on {host.name}: {decision.why}",
                        task=operation.task,
                    )
            self.placer.rules.report_yielding((operation.vm, host) for operation, host in placed)
        return placed

    def _decision_on(self, operation: VmOperation) -> Decision | None:
        """Return the decision for a VM that may start on one host only; ``None`` for others."""
        host = operation.only_on
        if host is None:
            return None
        why = self.placer.why_not_on(operation.vm, host)
        return Decision(None, why) if why else Decision(host.name)

    # Hosts on standby

    def _request_hosts(
        self, lacking: Mapping[VmOperation, str], failures: list[StartFailure]
    ) -> list[tuple[VmOperation, Task]]:
        """Request hosts for VMs that no host in use can take; return the tasks that bring them.

        The starts of those that no host on standby could take fail, with their reasons.
        """
        if not lacking:
            return []
        vms = [operation.vm for operation in lacking if operation.only_on is None]
        refused = self.admission.refuse(vms, with_standby=True)
        found = self.core.standby_hosts.make_room([vm for vm in vms if vm.number not in refused])
        with self.core.store.transaction():
            for operation, why in lacking.items():
                if operation.vm.number not in found:
                    self.core.operations.undo(operation)
                    failures.append(StartFailure(operation.vm, why))
        return [(each, found[each.vm.number]) for each in lacking if each.vm.number in found]

    async def _wait_for_host(
        self, operation: VmOperation, coming: Task, failures: list[StartFailure]
    ) -> bool:
        """Wait until the task ``coming`` has brought a host; return False if a later request for
        the VM came first.
        """
        self.core.tasks.set_wait_reason(operation.task, waits_for(coming))
        ended = asyncio.ensure_future(self.core.tasks.wait_until_ended(coming))
        either: list[asyncio.Future[Any]] = [ended, operation.arrival]
        try:
            await asyncio.wait(either, return_when=asyncio.FIRST_COMPLETED)
        finally:
            ended.cancel()
        self.core.tasks.set_wait_reason(operation.task, "")
        if not operation.arrival.done():
            return True
        self.core.operations.undo(operation)
        reason = f"it is {operation.vm.state} because of a later request"
        failures.append(StartFailure(operation.vm, reason, superseded=True))
        return False

    async def _update_clones(
        self, group: list[VmOperation], failures: list[StartFailure]
    ) -> list[VmOperation]:
        """Update outdated linked clones; return the operations without those that failed."""
        clones = self.core.linked_clones
        outdated = [operation for operation in group if clones.is_outdated(operation.vm)]
        refused = await clones.update(outdated) if outdated else {}
        for operation in outdated:
            if operation.vm.number in refused:
                self.core.operations.undo(operation)
                failures.append(StartFailure(operation.vm, refused[operation.vm.number]))
        return [operation for operation in group if operation.vm.number not in refused]

    async def _request(self, host: Host, operations: Sequence[VmOperation]) -> dict[int, Refusal]:
        async with self._calls:
            return await self.agents.start(host, operations)

    async def _start_on(
        self, host: Host, group: list[VmOperation], failures: list[StartFailure]
    ) -> None:
        group = await self._update_clones(group, failures)
        if group:
            await self._send(host, group, failures)

    async def _send(
        self, host: Host, group: list[VmOperation], failures: list[StartFailure]
    ) -> None:
        try:
            refusals = await self._requests.ask(host, group)
        except AgentUnavailable as error:
            with self.core.store.transaction():
                for operation in group:
                    self.core.operations.abandon(operation)
                    failures.append(StartFailure(operation.vm, str(error), interrupted=True))
            return
        except FusionError as error:
            refusals = {operation.vm.number: Refusal(str(error)) for operation in group}
        with self.core.store.transaction():
            for operation in group:
                refusal = refusals.get(operation.vm.number)
                if refusal is None:
                    self.core.operations.confirm(operation, VmState.STARTING)
                else:
                    self.core.operations.undo(operation)
                    array = refusal.silent_array
                    failure = StartFailure(operation.vm, refusal.reason, interrupted=bool(array))
                    failures.append(failure._replace(silent_array=array))
        for operation in group:
            if operation.vm.number not in refusals:
                state = await operation.arrival
                self.core.operations.end(operation)
                if state is not VmState.RUNNING:
                    superseded = state not in (VmState.UNKNOWN, VmState.STOPPED)
                    reason = _failure_reason(state, host)
                    failures.append(
                        StartFailure(operation.vm, reason, superseded, interrupted=not superseded)
                    )


def waits_for(coming: Task) -> str:
    """Return why a VM waits for the task ``coming``: it brings a host, or moves other VMs."""
    brings_host = coming.kind.startswith("host.")
    what = f"host {coming.entity}" if brings_host else f"task {coming.id} ({coming.kind})"
    return f"no active host has room; waiting for {what}"


def _failure_reason(state: VmState, host: Host) -> str:
    match state:
        case VmState.UNKNOWN:
            return f"host {host.name} stopped responding while the VM was starting"
        case VmState.STOPPED:
            return f"it halted on {host.name} before it finished starting"
        case _:
            return f"it is {state} because of a later request"
