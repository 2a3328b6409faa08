"""Orders about templates: frozen images from which VMs are made."""

from __future__ import annotations

import json
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, replace

from cluster.roles.vrm.agents.data_copies import CopyJob, DataCopying, volumes_of
from cluster.roles.vrm.clones.clones import Clones, spec_in
from cluster.roles.vrm.clones.images import Images
from cluster.roles.vrm.clones.template_log import Template, TemplateLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.references import ImageUser
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, SnapshotState, VmSnapshot
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.program_check import check_no_program
from cluster.runtime.interruption import Interruption
from fusion.base.names import some_of
from fusion.base.reasons import caused_by
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.programs.data import NotWithProgram
from fusion.vms.rules import label_violations, name_violations

type Labels = tuple[tuple[str, str], ...]

#: Kinds of tasks; ``mode`` has the image and the labels, once there is an image.
CREATE, UPDATE, DELETE = "template.create", "template.update", "template.delete"

#: Durable counter: 1 until the arrays have freed the space of templates in a snapshot.
_FREEING = "freeing templates in snapshot {}"


@dataclass(eq=False)
class Templates:
    """Creates, updates and deletes templates.

    Raises ``FusionError``, with nothing changed, where that is not possible.
    """

    core: Core
    _: KW_ONLY
    log: TemplateLog
    snapshot_log: SnapshotLog
    snapshots: VmSnapshots
    images: Images
    clones: Clones
    copying: DataCopying

    def __post_init__(self) -> None:
        self._under_way: dict[str, Task] = {}  # by name of the template
        self._interruptions: dict[Task, Interruption] = {}
        for kind in (CREATE, UPDATE, DELETE):
            self.core.kinds.register(kind, self._resume, self._cancel)
        for image in self.snapshot_log.all():
            if self.core.store.counter(_FREEING.format(image.number)):
                self.core.spawn(self._free_space(image))

    # Requests

    def create(
        self, name: str, vm: Vm, snapshot: str, request_id: str, labels: Labels = ()
    ) -> Task:
        """Make a template of a VM as it is now, or as it was in a snapshot."""
        for violation in label_violations(labels):
            raise InvalidInput(str(violation))
        for violation in name_violations(name):
            raise InvalidInput(f"template: {violation.sentence}")
        self._check_single(name)
        if self.log.get(name) is not None:
            raise InvalidInput(f"template: {name} already exists; choose another name")
        return self._freeze(CREATE, name, vm, snapshot, request_id, labels=labels)

    def update(self, name: str, vm: Vm, snapshot: str, request_id: str) -> Task:
        """Replace the image of a template. Linked clones follow when an operator starts them."""
        template = self.log.find(name)
        self._check_single(name)
        self._check_clones(template, vm)
        return self._freeze(UPDATE, name, vm, snapshot, request_id, labels=template.spec.labels)

    def _check_clones(self, template: Template, vm: Vm) -> None:
        """Raise ``Refused`` unless the linked clones of a template can read an image of ``vm``."""
        name = template.name
        for clone in self.log.clones(template) if vm.spec.volumes else ():
            for source in (template.image.vm, vm):
                check_no_program(self.core, source, NotWithProgram.UPDATE)
            before, after = clone.spec.volumes[0], vm.spec.volumes[0]
            if before.array != after.array:
                raise Refused(
                    f"VM {clone.title} is a linked clone of template {name} on array "
                    f"{before.array}, but the first disk of VM {vm.title} is on {after.array}"
                )
            if before.host != after.host:
                raise Refused(
                    f"VM {clone.title} is a linked clone of template {name} on {before.host}, but "
                    f"the first disk of VM {vm.title} is local to {after.host}"
                )
            if before.size_bytes < after.size_bytes:
                raise Refused(
                    f"VM {clone.title} is a linked clone of template {name}, and its first disk "
                    f"is smaller than the first disk of VM {vm.title}; enlarge it first"
                )

    def delete(self, name: str, request_id: str) -> Task:
        """Delete a template without linked clones; the returned task has ended."""
        template = self.log.find(name)
        self._check_single(name)
        clones = self.log.clones(template)
        if clones:
            names = some_of([vm.title for vm in clones])
            raise Refused(f"template {name} is the base image for {names}; delete those first")
        with self.core.store.transaction():
            task = self.core.tasks.open(DELETE, name, name, request_id)
            self.log.remove(template)
            self._release(template.image, template.user)
            self.core.outcomes.succeed(task, f"template {name} was deleted")
        return task

    def _check_single(self, name: str) -> None:
        task = self._under_way.get(name)
        if task is not None:
            raise Refused(
                f"template {name} is busy with task {task.id} ({task.kind}); wait for it to finish"
            )

    # Images

    def _freeze(
        self, kind: str, name: str, vm: Vm, snapshot: str, request_id: str, *, labels: Labels
    ) -> Task:
        if self.images.of(vm):
            raise Refused(
                f"VM {vm.title} is a linked clone, so it can't become a template; create a full "
                "clone of it first"
            )
        image = self.clones.image_of(vm, snapshot)
        with self.core.store.transaction():
            task = self.core.tasks.open(kind, name, name, request_id)
            if image is not None:
                self.snapshot_log.references.add(image.number, ImageUser.of_task(task))
        self._begin(task, image or vm, labels)
        return task

    def _begin(self, task: Task, source: Vm | VmSnapshot, labels: Labels) -> None:
        self._under_way[task.entity] = task
        self._interruptions[task] = Interruption()
        self.core.spawn(self._make(task, source, labels))

    async def _make(self, task: Task, source: Vm | VmSnapshot, labels: Labels) -> None:
        try:
            image = await self.images.take(source, task) if isinstance(source, Vm) else source
            self.core.tasks.set_mode(task, json.dumps([image.number, labels]))
            self.core.tasks.unlock(task)
            with self._interruptions[task]:
                await self._copy(task, image)
            if task.kind == UPDATE:  # it may have got linked clones meanwhile
                self._check_clones(self.log.find(task.entity), image.vm)
        except FusionError as failure:
            if not task.ended:
                self._fail(task, str(failure))
        else:
            with self.core.store.transaction():
                self._finish(task, image, labels)
                self._release_all(task)
        finally:
            del self._under_way[task.entity], self._interruptions[task]

    async def _copy(self, task: Task, image: VmSnapshot) -> None:
        """Take the space and the time for the template's own copy of the data."""
        volumes = volumes_of(image.vm, image.number)
        sizes = await self.copying.data_bytes(volumes, image.number)
        for volume, size_bytes in sizes.items():
            if size_bytes:
                await self.copying.set_data(volume, volumes[volume].array, size_bytes, image.number)
        await self.copying.copy(CopyJob(f"template {task.entity}", volumes, sizes, task=task))

    async def _cancel(self, task: Task) -> None:
        self.core.tasks.check_cancellable(task)
        with self.core.store.transaction():
            self._release_all(task)
            self.core.outcomes.end_cancelled(task, f"template {task.entity} was not changed")
        self._interruptions[task].interrupt(Refused("it was cancelled"))

    def _release_all(self, task: Task) -> None:
        user, log = ImageUser.of_task(task), self.snapshot_log
        for image in filter(None, map(log.get, log.references.images(user))):
            self._release(image, user)

    def _release(self, image: VmSnapshot, user: ImageUser) -> None:
        """End a use of ``image``. A snapshot that stays gives the space of templates back."""
        self.snapshots.release(image, user)
        if image.state is SnapshotState.READY:
            self.core.store.set_counter(_FREEING.format(image.number), 1)
            self.core.spawn(self._free_space(image))

    async def _free_space(self, image: VmSnapshot) -> None:
        def is_needed() -> bool:
            copying = [ImageUser.of_task(task) for task in self._under_way.values()]
            users = self.snapshot_log.references.users(image.number)
            return any(user.kind == "template" or user in copying for user in users)

        for volume, spec in volumes_of(image.vm, image.number).items():
            while not is_needed():
                with suppress(FusionError):
                    await self.copying.set_data(volume, spec.array, 0, image.number)
                    break
                await self.core.clock.sleep(self.core.interval_s)
        self.core.store.delete_counter(_FREEING.format(image.number))

    def _finish(self, task: Task, image: VmSnapshot, labels: Labels) -> None:
        """Give a template its image, within a transaction."""
        name = task.entity
        before = self.log.get(name)
        template = Template(name, image, replace(spec_in(image), labels=labels))
        if before is None or before.image is not image:
            self.snapshot_log.references.add(image.number, template.user)
            self.log.put(template)
            if before is not None:
                self._release(before.image, template.user)
        self.core.outcomes.succeed(
            task, f"template {name} now contains the disks of VM {image.vm.title}"
        )

    def _fail(self, task: Task, reason: str) -> None:
        with self.core.store.transaction():
            self._release_all(task)
            self.core.outcomes.fail(
                task, caused_by(f"template {task.entity} was not changed: {reason}", reason)
            )

    def _resume(self, task: Task) -> None:
        """Continue an order after a restart of the VRM, or end it if there was no image yet."""
        number, labels = json.loads(task.mode or "[0, []]")
        if (image := self.snapshot_log.get(number)) is None:
            self._fail(task, f"{RESTARTED} before the image was created; try again")
        else:
            self._begin(task, image, tuple(map(tuple, labels)))
