"""Clones of VMs, and templates: frozen images from which VMs are made."""

from __future__ import annotations

from numbers import Integral

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import clones_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.clones_pb2_grpc import ClonesStub, TemplatesStub
from fusion.errors import InvalidInput

#: Limit of the protocol. The VRM has a lower one, and refuses with it.
_MOST_COUNT = (1 << 32) - 1


def clone_settings(
    name: str,
    *,
    count: int = 1,
    linked: bool = False,
    start: bool = False,
    cluster: str = "",
    datastore: str = "",
) -> pb.CloneSettings:
    """Return the settings of new VMs, which get numbers after ``name`` if there are several."""
    if isinstance(count, bool) or not isinstance(count, int | Integral):
        raise InvalidInput(f"--count: {count!r} is not a whole number")
    return pb.CloneSettings(
        name=name,
        count=min(max(int(count), 0), _MOST_COUNT),
        linked=values.switch(linked, "--linked"),
        start=values.switch(start, "--start"),
        cluster=cluster,
        datastore=datastore,
    )


async def clone_vm(
    connection: Connection, vm: str, clones: pb.CloneSettings, snapshot: str = ""
) -> vrm.Task:
    """Make VMs with the disks of a VM, as they are or in a snapshot: all of them, or none."""
    request = pb.CloneVmRequest(
        request_id=connection.request_id(), vm=vm, snapshot=snapshot, clones=clones
    )
    return await connection.call(ClonesStub(connection.channel).CloneVm, request)


async def deploy_template(
    connection: Connection, template: str, clones: pb.CloneSettings
) -> vrm.Task:
    """Make VMs from a template: all of them, or none."""
    request = pb.DeployTemplateRequest(
        request_id=connection.request_id(), template=template, clones=clones
    )
    return await connection.call(TemplatesStub(connection.channel).DeployTemplate, request)


async def create_template(connection: Connection, template: str, source: str) -> vrm.Task:
    """Make a template of ``source``: ``VM`` or ``VM/SNAPSHOT``."""
    order = _order(connection, template, source)
    return await connection.call(TemplatesStub(connection.channel).CreateTemplate, order)


async def update_template(connection: Connection, template: str, source: str) -> vrm.Task:
    """Give a template the image of ``source``: ``VM`` or ``VM/SNAPSHOT``."""
    order = _order(connection, template, source)
    return await connection.call(TemplatesStub(connection.channel).UpdateTemplate, order)


def _order(connection: Connection, template: str, source: str) -> pb.TemplateOrder:
    vm, _, snapshot = source.partition("/")
    return pb.TemplateOrder(
        request_id=connection.request_id(), template=template, vm=vm, snapshot=snapshot
    )


async def delete_template(connection: Connection, template: str) -> vrm.Task:
    """Delete a template that has no linked clones."""
    request = pb.DeleteTemplateRequest(request_id=connection.request_id(), template=template)
    return await connection.call(TemplatesStub(connection.channel).DeleteTemplate, request)


async def list_templates(connection: Connection, only: str = "") -> list[Row]:
    """Return the templates, the oldest first, or ``only`` that of one name."""
    stub = TemplatesStub(connection.channel)
    reply = await connection.call(stub.ListTemplates, pb.ListTemplatesRequest(only=only))
    return [template_row(template) for template in reply.templates]


def template_row(template: pb.Template) -> Row:
    return {
        "name": template.name,
        "vm": template.vm,
        "taken_s": template.taken_s,
        "memory": template.memory,
        "clones": template.clones,
        "outdated": template.outdated,
    }
