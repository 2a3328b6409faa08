"""Creation and start of the VM groups of a datacenter file, once the hosts are up."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from functools import partial

from cluster.roles.vrm.availability.state_resolver import VmStateResolver
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.group_start import GroupStart, summary
from cluster.roles.vrm.vms.starter import StartFailure, VmStarter
from cluster.roles.vrm.vms.volumes import VmVolumes
from fusion.errors import Refused
from fusion.spec import PlannedVm

#: Kind of the tasks of VM groups.
KIND = "vm.deploy"

WAITS_FOR = "waiting for all hosts to come up"


@dataclass(frozen=True, slots=True)
class Deployment:
    """A VM group to create, and its task."""

    group: str
    vms: tuple[PlannedVm, ...]
    task: Task


@dataclass(eq=False)
class GroupDeployment:
    """Deploys VM groups, one task each, and adds failed VMs with reasons to ``start_failures``.

    VMs are ``launching`` until they can start, so that rules keep room for them beside others.
    """

    core: Core
    _: KW_ONLY
    start_failures: dict[str, str]
    starter: VmStarter
    resolver: VmStateResolver
    volumes: VmVolumes
    launching: dict[Vm, None]

    def __post_init__(self) -> None:
        self._group_start = GroupStart(self.core, starter=self.starter, resolver=self.resolver)
        # Tasks of earlier runs of the VRM, by group.
        self._former = {task.entity: task for task in self.core.tasks.all() if task.kind == KIND}
        self.core.kinds.register(KIND, self._mark_recovering)

    def _mark_recovering(self, task: Task) -> None:
        """Keep the VMs of an interrupted deployment, which the launch continues, to its task."""
        vms = [vm for vm in self.core.inventory.vms.values() if vm.group == task.entity]
        self._group_start.keep(task, vms)

    def plan(self, vms: Sequence[PlannedVm]) -> list[Deployment]:
        """Open a cancellable task for each group that does not exist yet.

        Tasks that a restart of the VRM interrupted continue, and ended ones are not repeated. A
        group is planned once.
        """
        groups: dict[str, list[PlannedVm]] = {}
        for vm in vms:
            groups.setdefault(vm.group, []).append(vm)
        found = []
        for group, members in groups.items():
            task = self._former.get(group)
            if task is None and not self.core.inventory.tables.is_deployed(group):
                task = self.core.tasks.open(KIND, group, group, waits_for=WAITS_FOR)
            if task is not None and not task.ended:
                found.append(Deployment(group, tuple(members), task))
        return found

    async def deploy(self, deployment: Deployment) -> None:
        """Create the VMs of the group, start those that have to run, and wait until they do."""
        task = deployment.task
        if task.ended:
            return  # cancelled while it waited
        self.core.tasks.begin(task)
        if self.core.inventory.tables.is_deployed(deployment.group):
            vms = self._created_before(deployment)
        else:
            try:
                vms = self._create(deployment)
            except Refused as refusal:
                self.start_failures.update({vm.spec.name: str(refusal) for vm in deployment.vms})
                self._fail(deployment, str(refusal))
                return
        started = {planned.spec.name: None for planned in deployment.vms if planned.start}
        launching = [vm for vm in vms if vm.name in started]
        self.launching.update(dict.fromkeys(launching))
        try:
            refused = await self.volumes.create(vms)
            created = [vm for vm in vms if vm.number not in refused]  # the others are deleted
            refused |= await self.core.guest_clusters.attach_volumes(created)
            await self._group_start.settle(created)
        finally:
            for vm in launching:
                self.launching.pop(vm, None)
        failures = [StartFailure(vm, refused[vm.number]) for vm in vms if vm.number in refused]
        wanted = [vm for vm in launching if vm.number not in refused]
        is_scheduled = all(vm.created_s for vm in deployment.vms)
        failures += await self._group_start.start(
            task,
            wanted,
            partial(self.core.tasks.progress, task),
            {vm.spec.name: vm.initial_host for vm in deployment.vms if vm.initial_host},
            # Nobody is there to repeat a scheduled start, whereas a launch has to end.
            repeats=is_scheduled,
            skips_boot=not is_scheduled,
        )
        self.start_failures.update({failure.vm.name: failure.reason for failure in failures})
        if refused:
            self._fail(deployment, summary(failures, len(vms)))
            return
        if failures:
            text = summary(failures, len(vms))
            self.core.tasks.fail(task, text)
        else:
            text = f"{len(vms)} created, {len(wanted)} running"
            self.core.tasks.succeed(task)
        text = f"VM group {deployment.group}: {text}"
        self.core.events.emit(Severity.INFO, KIND, text, task=task.id)

    def _create(self, deployment: Deployment) -> list[Vm]:
        """Add the VMs of the group to the inventory. Raises ``Refused``, with nothing changed."""
        planned = [vm.spec for vm in deployment.vms]
        for spec in planned:
            if self.core.inventory.vm_named(spec.name):
                raise Refused(f"a VM named {spec.name} already exists")
        specs = [self.volumes.on_open_datastores(spec) for spec in planned]
        changes = {
            f"{old.datastore} was replaced by {new.datastore}": None
            for before, after in zip(planned, specs, strict=True)
            for old, new in zip(before.volumes, after.volumes, strict=True)
            if old.datastore != new.datastore
        }
        for change in changes:
            text = (
                f"VM group {deployment.group}: datastore {change}, because it doesn't accept new "
                "volumes"
            )
            self.core.events.emit(Severity.INFO, KIND, text, task=deployment.task.id)
        return self.core.inventory.catalog.create_group(deployment.group, specs)

    def _created_before(self, deployment: Deployment) -> list[Vm]:
        """Return the VMs of the group, except those deleted since its creation."""
        found = [self.core.inventory.vm_named(planned.spec.name) for planned in deployment.vms]
        return [vm for vm in found if vm is not None and vm.group == deployment.group]

    def _fail(self, deployment: Deployment, reason: str) -> None:
        self.core.tasks.fail(deployment.task, reason)
        self.core.events.emit(
            Severity.ERROR,
            KIND,
            f"VM group {deployment.group}: {reason}",
            task=deployment.task.id,
        )
