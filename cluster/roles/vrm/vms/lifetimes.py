"""VMs that are created after the launch, and VMs that are deleted, at their times."""

from __future__ import annotations

import asyncio
import math
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.vms.deployment import GroupDeployment
from cluster.roles.vrm.vms.lifecycle import FORCE, VmLifecycle
from fusion.errors import FusionError
from fusion.spec import PlannedVm
from fusion.vms.states import TRANSITIONS, VmAction


@dataclass(eq=False)
class VmLifetimes:
    """Creates and deletes VMs of the datacenter file at their times.

    After a restart of the VRM it begins anew: groups that were created are not created again, and
    VMs that outlived their time are deleted.
    """

    core: Core
    _: KW_ONLY
    deployment: GroupDeployment
    lifecycle: VmLifecycle

    async def run(self, vms: Sequence[PlannedVm]) -> None:
        """Follow the lifetimes of ``vms`` until the last of them ends."""
        created, deleted = defaultdict[float, list[PlannedVm]](list), defaultdict(list)
        for vm in vms:
            if vm.created_s:
                created[vm.created_s].append(vm)
            if vm.deleted_s < math.inf:
                deleted[vm.deleted_s].append(vm)
        async with asyncio.TaskGroup() as work:
            for at_s in sorted({*created, *deleted}):
                if at_s > self.core.clock.now():
                    await self.core.clock.sleep(at_s - self.core.clock.now())
                await self.core.management.wait_until_up()
                deletions = [work.create_task(self._delete(vm)) for vm in deleted[at_s]]
                await self._give_time(deletions)  # so that the new VMs can have their room
                present = [vm for vm in created[at_s] if vm.deleted_s > self.core.clock.now()]
                for group in self.deployment.plan(present):
                    work.create_task(self.deployment.deploy(group))

    async def _give_time(self, deletions: Sequence[asyncio.Task[None]]) -> None:
        """Wait for ``deletions`` for a heartbeat at most."""
        with suppress(TimeoutError):
            async with self.core.clock.timeout(self.core.interval_s):
                for deletion in deletions:
                    await asyncio.shield(deletion)

    async def _delete(self, planned: PlannedVm) -> None:
        """Stop and delete a VM; if that is refused, for example during a migration, try again."""
        explained = ""
        while (vm := self._present(planned)) is not None:
            try:
                if VmAction.DELETE in TRANSITIONS[vm.state]:
                    self.lifecycle.delete(vm, "")
                    return
                await self.core.tasks.wait_until_ended(self.lifecycle.stop(vm, FORCE, ""))
                if VmAction.DELETE in TRANSITIONS[vm.state]:
                    continue
            except FusionError as refusal:
                if str(refusal) != explained:
                    explained = str(refusal)
                    text = f"VM {vm.title} is due for deletion, but can't be deleted yet: {refusal}"
                    self.core.events.emit_about(vm, Severity.INFO, "vm.delete", text)
            await self.core.clock.sleep(self.core.interval_s)

    def _present(self, planned: PlannedVm) -> Vm | None:
        """Return the VM, unless it was deleted, or never created."""
        vm = self.core.inventory.vm_named(planned.spec.name)
        return vm if vm is not None and vm.group == planned.group else None
