"""Recovery of tasks about single VMs after a restart of the VRM."""

from __future__ import annotations

import math
from dataclasses import dataclass

from cluster.roles.vrm.availability.state_resolver import VmStateResolver
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.holds import Hold
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.kinds import RESTARTED, TaskKinds
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.build import VmParts
from cluster.roles.vrm.vms.configuration import KINDS as CONFIGURATION
from cluster.roles.vrm.vms.lifecycle import FORCED, STARTED
from cluster.roles.vrm.vms.starter import START
from fusion.base.reasons import caused_by
from fusion.errors import NotFound, Refused
from fusion.vms.states import VmAction, VmState


@dataclass(frozen=True, slots=True)
class _Goal:
    """State that a task leads to, and the action that is repeated until the VM is in it.

    Without a ``repeated`` action the VM is left as it is found, because the request may have been
    executed and undone since.
    """

    state: VmState | None
    repeated: VmAction | None = None


_GOALS = {
    "vm.create": _Goal(VmState.RUNNING, VmAction.START),
    "vm.start": _Goal(VmState.RUNNING, VmAction.START),
    "vm.stop": _Goal(VmState.STOPPED, VmAction.STOP),
    "vm.reboot": _Goal(VmState.RUNNING),
    "vm.pause": _Goal(VmState.PAUSED),
    "vm.resume": _Goal(VmState.RUNNING),
    "vm.delete": _Goal(None),  # one transaction, which has taken place or not
}


def _event_kind(task: Task) -> str:
    """Return the kind of the event that ends ``task``. A creation has had its own event."""
    return START if task.kind == "vm.create" else task.kind


def _ran_before(vm: Vm, task: Task) -> bool:
    """Return whether the guest of ``vm`` has run since before ``task``, by what its host stated."""
    return -math.inf < vm.ran_s < task.started_s


@dataclass(eq=False)
class VmRecovery:
    """Waits until the state of a VM is known, and decides on its task then.

    A task succeeds if the VM has reached its goal. Otherwise starts and stops are repeated, as are
    reboots that did not begin, and other tasks fail.
    """

    core: Core
    vms: VmParts
    resolver: VmStateResolver

    def register(self, kinds: TaskKinds) -> None:
        """Register all kinds of tasks about single VMs."""
        for kind in _GOALS:
            kinds.register(kind, self._resume)
        for kind in CONFIGURATION:
            kinds.register(kind, self._resume_configuration)

    def _vm_of(self, task: Task) -> Vm | None:
        """Return the VM of ``task``, which fails if there is none."""
        try:
            return self.core.inventory.vm(task.entity)
        except NotFound:
            reason = f"VM {task.entity_name} ({task.entity}) is gone; {RESTARTED}"
            self.core.tasks.fail(task, reason)
            self.core.events.emit(Severity.ERROR, task.kind, reason, vm=task.entity, task=task.id)
            return None

    def _resume_configuration(self, task: Task) -> None:
        vm = self._vm_of(task)
        if vm is not None:
            vm.holds.take(task, Hold.CHANGE)
            self.core.spawn(self._configure(vm, task))

    async def _configure(self, vm: Vm, task: Task) -> None:
        await self.resolver.state(vm)
        await self.vms.configuration.resume(vm, task)

    def _resume(self, task: Task) -> None:
        vm = self._vm_of(task)
        if vm is None:
            return
        self.core.tasks.set_wait_reason(
            task, f"{RESTARTED}; waiting for the state of VM {vm.title}"
        )
        if task.kind == "vm.create" and vm.state is VmState.CREATING:
            self.core.spawn(self.vms.lifecycle.resume_creation(vm, task))
            return
        # The task decides alone on a VM that its host turns out not to have.
        repeated = _GOALS[task.kind].repeated is not None
        decides = repeated and not self.core.tasks.superseded(task, vm.id)
        vm.recovering = vm.recovering or decides
        self.core.spawn(self._decide_once_settled(task, vm, decides=decides))

    async def _decide_once_settled(self, task: Task, vm: Vm, *, decides: bool) -> None:
        state = await self.resolver.state(vm)
        if decides:
            vm.recovering = False
        if vm.deleted or self.core.tasks.superseded(task, vm.id):
            self._fail(task, vm, f"VM {vm.title} is {state} because of a later request")
        elif state is VmState.UNKNOWN:
            host = vm.host.name if vm.host is not None else "its host"
            self._fail(
                task, vm, f"{RESTARTED}, and {host}, which has VM {vm.title}, is not responding"
            )
        else:
            self._decide(task, vm, state)

    def _decide(self, task: Task, vm: Vm, state: VmState) -> None:
        """End ``task``, or repeat its action, now that the VM is in ``state``."""
        goal = _GOALS[task.kind]
        if task.kind == "vm.create" and task.mode != STARTED:
            self.core.outcomes.succeed(task, f"VM {vm.title} was created", vm)
        elif task.kind == "vm.reboot" and state is VmState.RUNNING and _ran_before(vm, task):
            forced = task.mode == FORCED
            self._repeat(task, vm, VmAction.FORCE_REBOOT if forced else VmAction.REBOOT)
        elif state is goal.state:
            self.core.outcomes.succeed(task, f"VM {vm.title} is {state}", vm, _event_kind(task))
        elif goal.repeated is VmAction.START and state is VmState.STOPPED:
            self._repeat(task, vm, VmAction.START)
        elif goal.repeated is VmAction.STOP:
            self._repeat(task, vm, VmAction.FORCE_STOP if task.mode == FORCED else VmAction.STOP)
        else:
            self._fail(
                task,
                vm,
                f"{RESTARTED} before it received the outcome; VM {vm.title} is {state}, so try "
                "again if that isn't what you want",
            )

    def _repeat(self, task: Task, vm: Vm, action: VmAction) -> None:
        self.core.tasks.set_wait_reason(task, "")
        try:
            self.vms.lifecycle.repeat(vm, action, task)
        except Refused as error:
            self._fail(task, vm, caused_by(f"{RESTARTED}; {error}", error))

    def _fail(self, task: Task, vm: Vm, reason: str) -> None:
        self.core.outcomes.fail(task, reason, vm, _event_kind(task))
