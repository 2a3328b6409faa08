"""Services for clones of VMs and for templates."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from cluster.roles.vrm import messages
from cluster.roles.vrm.clones.clones import Changes, Clones
from cluster.roles.vrm.clones.parts import CloneParts
from cluster.roles.vrm.clones.procedure import CLONE, DEPLOY
from cluster.roles.vrm.clones.template_log import Template
from cluster.roles.vrm.clones.templates import CREATE, DELETE, UPDATE
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc.convert import vm_to_message
from cluster.rpc.errors import unary
from cluster.rpc.field_mask import check_paths
from cluster.rpc.v1 import clones_pb2 as pb
from cluster.rpc.v1 import clones_pb2_grpc, vrm_pb2
from fusion.vms.clones import CloneSettings


@dataclass(eq=False)
class ClonesService(clones_pb2_grpc.ClonesServicer):
    """Starts orders to clone VMs."""

    core: Core
    clones: Clones

    @unary
    async def CloneVm(self, request: pb.CloneVmRequest) -> vrm_pb2.Task:
        def start() -> Task:
            vm, wanted = self.core.inventory.vm(request.vm), _settings(request.clones)
            changes = _changes(request.clones)
            return self.clones.clone(vm, request.snapshot, wanted, request.request_id, changes)

        return messages.task_once(self.core.tasks, request.request_id, CLONE, request.vm, start)


@dataclass(eq=False)
class TemplatesService(clones_pb2_grpc.TemplatesServicer):
    """Starts orders about templates, and lists them."""

    core: Core
    parts: CloneParts

    @unary
    async def CreateTemplate(self, request: pb.TemplateOrder) -> vrm_pb2.Task:
        labels = tuple((label.name, label.value) for label in request.labels)
        return self._freeze(CREATE, request, partial(self.parts.templates.create, labels=labels))

    @unary
    async def UpdateTemplate(self, request: pb.TemplateOrder) -> vrm_pb2.Task:
        return self._freeze(UPDATE, request, self.parts.templates.update)

    def _freeze(
        self, kind: str, request: pb.TemplateOrder, start: Callable[[str, Vm, str, str], Task]
    ) -> vrm_pb2.Task:
        name, request_id = request.template, request.request_id

        def begin() -> Task:
            return start(name, self.core.inventory.vm(request.vm), request.snapshot, request_id)

        return messages.task_once(self.core.tasks, request_id, kind, name, begin)

    @unary
    async def DeployTemplate(self, request: pb.DeployTemplateRequest) -> vrm_pb2.Task:
        name, request_id = request.template, request.request_id

        def start() -> Task:
            wanted, changes = _settings(request.clones), _changes(request.clones)
            template = self.parts.template_log.find(name)
            return self.parts.clones.deploy(template, wanted, request_id, changes)

        return messages.task_once(self.core.tasks, request_id, DEPLOY, name, start)

    @unary
    async def DeleteTemplate(self, request: pb.DeleteTemplateRequest) -> vrm_pb2.Task:
        name, request_id = request.template, request.request_id
        delete = partial(self.parts.templates.delete, name, request_id)
        return messages.task_once(self.core.tasks, request_id, DELETE, name, delete)

    @unary
    async def ListTemplates(self, request: pb.ListTemplatesRequest) -> pb.ListTemplatesReply:
        log = self.parts.template_log
        found: Sequence[Template | None]
        if request.vm:
            found = [log.of_clone(self.core.inventory.vm(request.vm))]
        else:
            found = [log.get(request.only)] if request.only else log.all()
        return pb.ListTemplatesReply(templates=map(self._described, filter(None, found)))

    def _described(self, template: Template) -> pb.Template:
        clones = self.parts.template_log.clones(template)
        return pb.Template(
            name=template.name,
            vm=template.image.vm.name,
            taken_s=template.image.taken_s,
            memory=template.image.memory,
            clones=len(clones),
            outdated=sum(template.image not in self.parts.images.of(vm) for vm in clones),
            spec=vm_to_message(template.spec),
            linked=[vm.id for vm in clones],
        )


def _settings(message: pb.CloneSettings) -> CloneSettings:
    place = message.cluster, message.datastore, message.host
    return CloneSettings(message.name, message.count, message.linked, message.start, *place)


def _changes(message: pb.CloneSettings) -> Changes:
    check_paths(message.mask.paths)
    return Changes(message.changes, message.mask)
