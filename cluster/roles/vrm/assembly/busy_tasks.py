"""Tasks that keep a simulation from skipping time: all but those that only wait.

A part of the VRM names its waiting tasks in ``add_skip_conditions``. Hosts declare the end of each
boot, shutdown and migration round, so a task that waits for those needs no further declaration.
"""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.tasks import Task
from cluster.runtime.quiet import SkipConditions
from fusion.vms.states import VmState

_AWAITING_GUEST = (VmState.STARTING, VmState.STOPPING, VmState.REBOOTING, VmState.FAULT_RESUMING)

#: Kinds of the tasks that end with the boot of their VM.
_END_WITH_BOOT = ("vm.failover", "vm.start", "vm.reboot")


def declare_busy_tasks(core: Core, conditions: SkipConditions) -> None:
    """Declare each task as work unless it only waits. Call this after all other declarations."""
    conditions.waiting_tasks.update(core.tasks.awaiting, _migrating(core))
    for task in core.tasks.under_way():
        vm = core.inventory.known_vm(task.entity)
        if task not in conditions.waiting_tasks and not (vm and _awaits_guest(task, vm)):
            conditions.busy_with(f"a {task.kind} task is in progress")


def _migrating(core: Core) -> list[Task]:
    """Return the tasks of migrations that their sources report on, and of those queued behind."""
    running = core.migrations.under_way()
    if not running or not all(
        each.source.reachable and each.progress.elapsed_s for each in running
    ):
        return []
    return [each.task for each in core.migrations.all() if not each.ended]


def _awaits_guest(task: Task, vm: Vm) -> bool:
    if vm.frozen:  # the boot can't go on until storage is back
        return task.kind in _END_WITH_BOOT
    if vm.host is None or not vm.host.reachable or vm.state not in _AWAITING_GUEST:
        return False
    if vm.operation is None:
        return task.kind in _END_WITH_BOOT
    return vm.operation.task is task and not vm.operation.unanswered
