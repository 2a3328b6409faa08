"""Start of several VMs for one task, also of those that a restart of the VRM interrupted."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.state_resolver import VmStateResolver
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Desired, Host, Vm, VmOperation
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.starter import START, StartFailure, VmStarter, describe_started
from fusion.base.reasons import caused_by
from fusion.policy.availability.restarts import back_off_s
from fusion.vms.states import VmAction, VmState

#: Different reasons that a summary of failed starts has at most.
REASONS_TOLD = 3


@dataclass(eq=False)
class GroupStart:
    """Starts the VMs of a task that do not run."""

    core: Core
    _: KW_ONLY
    starter: VmStarter
    resolver: VmStateResolver

    def keep(self, task: Task, vms: Sequence[Vm]) -> None:
        """Keep ``vms`` to a ``task`` that a restart of the VRM interrupted, until ``settle``."""
        for vm in vms:
            if not self.core.tasks.superseded(task, vm.id):
                vm.recovering = True

    async def settle(self, vms: Sequence[Vm]) -> None:
        """Wait until the states of kept ``vms`` are known."""
        await asyncio.gather(*(self._resolve_state(vm) for vm in vms if vm.recovering))

    async def start(
        self,
        task: Task,
        vms: Sequence[Vm],
        progress: Callable[[float], None],
        initial: Mapping[str, str] = {},
        *,
        repeats: bool = False,
        only_on: Host | None = None,
        skips_boot: bool = False,
    ) -> list[StartFailure]:
        """Start ``vms``, which are settled; return the failures, also reported by events.

        ``progress`` is called with the share that runs. VMs start on their ``initial`` hosts, by
        name, where these can take them. With ``repeats``, interrupted starts are tried again.
        With ``only_on``, they start on that host or not at all. With ``skips_boot``, their guests
        are up at once.
        """
        failures: list[StartFailure] = []
        with self.core.store.transaction():
            operations = self._begin(task, vms, failures)
        for operation in operations:
            operation.only_on, operation.skips_boot = only_on, skips_boot
        before = len(vms) - len(operations)
        failures += await self.starter.start(
            operations, lambda running: progress((before + running) / len(vms)), initial
        )
        if repeats:
            failures = await self._repeat_interrupted(task, failures)
        with self.core.store.transaction():
            for vm, reason, superseded, *_ in failures:
                if not superseded:
                    text = f"VM {vm.title} did not start: {reason}"
                    self.core.events.emit_about(vm, Severity.ERROR, START, text, task=task)
        return failures

    async def _repeat_interrupted(
        self, task: Task, failures: list[StartFailure]
    ) -> list[StartFailure]:
        """Start VMs again once they are known to be off; return the failures that are final."""
        attempts = 1
        while interrupted := [it for it in failures if it.interrupted]:
            self.core.tasks.set_wait_reason(
                task, f"VM {interrupted[0].vm.name}: {interrupted[0].reason}"
            )
            await self.core.clock.sleep(back_off_s(attempts))
            self.core.tasks.set_wait_reason(task, "")
            failures = [it for it in failures if not it.interrupted]
            vms = [it.vm for it in interrupted if not it.vm.deleted]
            with self.core.store.transaction():
                operations = self._begin(task, vms, failures)
            if operations:
                attempts += 1
                failures += await self.starter.start(operations, lambda _: None)
                self._report_running(task, [operation.vm for operation in operations])
        return failures

    def _report_running(self, task: Task, vms: Sequence[Vm]) -> None:
        """Emit an event for each VM that is running, which ends the alarms of its failed start."""
        for vm in vms:
            if vm.state is VmState.RUNNING:
                self.core.events.emit_about(
                    vm, Severity.INFO, START, describe_started(vm), task=task
                )

    async def _resolve_state(self, vm: Vm) -> None:
        await self.resolver.state(vm)
        vm.recovering = False

    def _begin(
        self, task: Task, vms: Sequence[Vm], failures: list[StartFailure]
    ) -> list[VmOperation]:
        """Begin to start those of ``vms`` that do not run; return the operations."""
        operations = []
        for vm in vms:
            if vm.failing_over:  # while the states of others were resolved
                reason = "it is due to be restarted after a failure"
                failures.append(StartFailure(vm, reason, interrupted=True))
            elif vm.state is VmState.STOPPED and not self.core.tasks.superseded(task, vm.id):
                if self._is_host_away(vm):  # it starts with that
                    self.core.inventory.vm_states.set_desired(vm, Desired.RUNNING)
                    continue
                operation = self.core.operations.begin(vm, VmAction.START, task)
                operation.desired_before = Desired.STOPPED
                operations.append(operation)
            elif vm.state is VmState.UNKNOWN and vm.host is not None:
                failures.append(
                    StartFailure(vm, f"host {vm.host.name} is not responding", interrupted=True)
                )
            elif vm.state is VmState.STARTING and not self.core.tasks.superseded(task, vm.id):
                failures.append(StartFailure(vm, "it is still booting", interrupted=True))
            elif vm.state is not VmState.RUNNING:
                reason = f"it is {vm.state} because of a later request"
                failures.append(StartFailure(vm, reason, superseded=True))
        return operations

    def _is_host_away(self, vm: Vm) -> bool:
        return vm.spec.belongs_to_host and not self.core.inventory.host(vm.spec.pinned_to).in_use


def summary(failures: Sequence[StartFailure], wanted: int) -> str:
    """Return how many of ``wanted`` failed, and the most frequent reasons with an example each."""
    example = {failure.reason: failure.vm.name for failure in reversed(failures)}
    counts = Counter(failure.reason for failure in failures)
    reasons = [
        f"{example[reason]}{f' and {count - 1} more' if count > 1 else ''}: {reason}"
        for reason, count in counts.most_common(REASONS_TOLD)
    ]
    if len(counts) > REASONS_TOLD:
        reasons.append("…")
    return caused_by(
        f"{len(failures)} of {wanted} VMs did not start ({'; '.join(reasons)})", *counts
    )
