"""Start of clones that exist: most boot, and those with memory wake."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.clones.orders import CloneOrder
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.inventory.image_orders import WAKE
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task, TaskStatus
from cluster.roles.vrm.vms.group_start import GroupStart
from cluster.roles.vrm.vms.starter import StartFailure
from fusion.errors import FusionError
from fusion.vms.states import VmState

#: Wakes at the same time: each reads a whole memory image from the home array.
WAKES_AT_ONCE = 8


@dataclass(eq=False)
class CloneStart:
    """Starts the clones of an order, also after a restart of the VRM in between."""

    core: Core
    _: KW_ONLY
    group_start: GroupStart
    hibernation: Hibernation

    def keep(self, task: Task, clones: Sequence[Vm], *, memory: bool) -> None:
        """Keep clones to a ``task`` that a restart of the VRM interrupted."""
        if not memory:  # tasks of their own wake the others
            self.group_start.keep(task, clones)

    async def start(self, task: Task, clones: Sequence[Vm]) -> list[StartFailure]:
        """Start ``clones``, or wake those with memory; return the failures.

        This is the second half of ``task``.
        """

        def progress(running: float) -> None:
            self.core.tasks.progress(task, (1 + running) / 2)

        if CloneOrder.of(task).memory:
            return await self._wake(task, clones, progress)
        await self.group_start.settle(clones)
        return await self.group_start.start(task, clones, progress, only_on=self._host_of(task))

    def _host_of(self, task: Task) -> Host | None:
        return self.core.inventory.known_host(CloneOrder.of(task).host)

    async def _wake(
        self, task: Task, clones: Sequence[Vm], progress: Callable[[float], None]
    ) -> list[StartFailure]:
        failures: list[StartFailure] = []
        turns, ended = asyncio.Semaphore(WAKES_AT_ONCE), 0

        async def wake(vm: Vm) -> None:
            nonlocal ended
            async with turns:
                reason = await self._wake_one(task, vm)
            if reason:
                failures.append(StartFailure(vm, reason))
            ended += 1
            progress(ended / len(clones))

        async with asyncio.TaskGroup() as wakes:
            for vm in clones:
                wakes.create_task(wake(vm))
        return failures

    async def _wake_one(self, task: Task, vm: Vm) -> str:
        """Wake a clone, once for each order; return why it is not awake, if so."""
        request_id = f"{task.id} wakes {vm.id}"
        wake = self.core.tasks.of_request(request_id)
        if wake is None and vm.state is VmState.RUNNING:
            return ""  # an operator woke it
        try:
            wake = wake or self.hibernation.wake(vm, request_id, only_on=self._host_of(task))
        except FusionError as refusal:
            text = f"VM {vm.title} failed to wake: {refusal}"
            self.core.events.emit_about(vm, Severity.ERROR, WAKE, text, task=task)
            return str(refusal)
        await self.core.tasks.wait_until_ended(wake)
        return "" if wake.status is TaskStatus.SUCCEEDED else wake.reason
