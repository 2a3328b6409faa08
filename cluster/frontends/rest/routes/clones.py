"""Clones of VMs and templates. FusionCompute calls making a template a clone as well."""

from __future__ import annotations

import re

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, unsupported
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.labels import given_labels, label_messages, labels_of, name_label
from cluster.frontends.rest.names import has_vm, label_name, with_free_name
from cluster.frontends.rest.network_queries import is_switched
from cluster.frontends.rest.routes.resource_groups import check_group, renew_group_rule
from cluster.frontends.rest.routes.vms import VM
from cluster.frontends.rest.routing import Routes
from cluster.frontends.rest.views.vms import id_by_name, template_label
from cluster.frontends.rest.vm_config import (
    address_cards,
    address_labels,
    changed_size,
    given_name,
    network_cards,
    starts,
    system_of,
    with_possible_addresses,
)
from cluster.frontends.rest.vm_disks import change_disks, clone_disks
from cluster.frontends.rest.vm_queries import (
    all_templates,
    ended,
    find_template,
    find_vm,
    location,
)
from cluster.rpc.v1 import clones_pb2, common_pb2, vrm_pb2
from cluster.rpc.v1.clones_pb2_grpc import ClonesStub, TemplatesStub
from fusion.vms.clones import clone_names

routes = Routes()

#: Labels that a clone has in common with its source.
_INHERITED = ("osOptions.", "properties.")

#: Labels that only one VM can have.
_OWN = re.compile(r"uuid|\.ip$|\.mac$|\.portId$", re.IGNORECASE)


@routes.post(f"{VM}/action/clone", Right.MANAGE_VMS)
async def clone_vm(call: Call) -> Json:
    if call.body.boolean("isTemplate"):
        if await find_template(call, call.path["vm"]) is not None:
            raise unsupported("the emulator can only make templates from VMs")
        return await make_template(call, await find_vm(call))
    (vm,), (task,) = await _cloned(call, 1)
    return call.started(task, "vms", vm.id)


async def _cloned(call: Call, count: int) -> tuple[list[vrm_pb2.Vm], list[vrm_pb2.Task]]:
    """Return new clones, and the tasks with which they are complete.

    They begin with copies of the disks, which change before the clones start.
    """
    await check_group(call)
    disks, start = await clone_disks(call, await _source(call), count), starts(call.body)
    task, name = await _clone(call, disks.datastore, count=count, start=start and not disks.change)
    await renew_group_rule(call)
    request = vrm_pb2.ListVmsQuery(vms=clone_names(name, count), without_use=True)
    vms = list((await call.ask(call.vrm.ListVms, request)).vms)
    if not disks.change:
        return vms, [task]
    await ended(call, task)
    for vm in vms:
        await change_disks(call, vm, disks)
    if not start:
        return vms, [task]
    written = call.body.text("location")
    _, host = await location(call, written) if written else ("", "")
    orders = [vrm_pb2.VmOrder(request_id=call.request_id(), vm=vm.id, host=host) for vm in vms]
    return vms, [await call.ask(call.vrm.StartVm, order) for order in orders]


async def _source(call: Call) -> common_pb2.VmSpec:
    """Return the specification of the VM or template in the path."""
    template = await find_template(call, call.path["vm"])
    return template.spec if template is not None else (await find_vm(call)).spec


@routes.post(f"{VM}/action/multi-clone", Right.MANAGE_VMS)
async def clone_many(call: Call) -> Json:
    count = call.body.integer("vmSize") or 1
    if not 0 < count < 1 << 31:
        raise invalid(f"vmSize: can't create {count} clones")
    _, tasks = await _cloned(call, count)
    return joint(call, "vm.clone", ("vms", call.path["vm"]), [task.id for task in tasks])


async def make_template(call: Call, vm: vrm_pb2.Vm) -> Json:
    """Make a template of ``vm``, which stays."""
    shown, labels = given_name(call.body), _labels(call.body, vm.spec)
    identity = id_by_name(call.request_id())  # another template may have had the name

    async def order(name: str) -> tuple[vrm_pb2.Task, str]:
        own = name_label(shown, name) | {template_label(name): identity}
        request = clones_pb2.TemplateOrder(
            request_id=call.request_id(),
            template=name,
            vm=vm.id,
            labels=label_messages(labels | own),
        )
        return await call.ask(call.stub(TemplatesStub).CreateTemplate, request), name

    async def is_taken(name: str) -> bool:
        return bool(await all_templates(call, name))

    task, name = await with_free_name(call, shown, order, is_taken)
    call.context.template_ids |= {name: identity, task.id: identity}
    return call.started(task, "vms", identity)


async def _clone(
    call: Call, datastore: str, *, count: int, start: bool
) -> tuple[vrm_pb2.Task, str]:
    """Clone the VM or template in the path. Returns the task and the name of the only clone."""
    body, template = call.body, await find_template(call, call.path["vm"])
    source = template.spec if template is not None else (await find_vm(call)).spec
    shown = given_name(body)
    clones = clones_pb2.CloneSettings(
        count=count,
        linked=body.boolean("isLinkClone") or False,
        start=start,
        datastore=datastore,
    )
    await _add_changes(call, clones, source)

    async def send() -> vrm_pb2.Task:
        if template is not None:
            deploy = clones_pb2.DeployTemplateRequest(
                request_id=call.request_id(), template=template.name, clones=clones
            )
            return await call.ask(call.stub(TemplatesStub).DeployTemplate, deploy)
        order = clones_pb2.CloneVmRequest(
            request_id=call.request_id(), vm=call.path["vm"], clones=clones
        )
        return await call.ask(call.stub(ClonesStub).CloneVm, order)

    async def order_as(name: str) -> vrm_pb2.Task:
        clones.name = name
        if count == 1:
            label_name(clones.changes, shown, name)
        return await with_possible_addresses(clones.changes.vnics, send)

    task = await with_free_name(
        call, shown, order_as, lambda name: _is_taken(call, name, count), in_any_script=True
    )
    return task, clones.name


async def _is_taken(call: Call, name: str, count: int) -> bool:
    """Return whether a VM has this name or, for several clones, one that begins with it."""
    if count == 1:
        return await has_vm(call, name)
    vms = (await call.ask(call.vrm.ListVms, vrm_pb2.ListVmsQuery(without_use=True))).vms
    return any(vm.spec.name.startswith(name) for vm in vms)


async def _add_changes(
    call: Call, clones: clones_pb2.CloneSettings, source: common_pb2.VmSpec
) -> None:
    """Add where clones differ from their ``source``: size, network cards, place and labels."""
    body, changes = call.body, clones.changes
    config = body.fields("vmConfig")
    paths = changed_size(changes, config)
    labels = _labels(body, source)
    if config.objects("nics"):
        cards, names = await network_cards(call)
        changes.vnics.extend(cards)
        labels |= names
        paths.append("vnics")
    elif address_cards(body, cards := _cards_like(source)):
        if await is_switched(call):
            changes.vnics.extend(cards)
            paths.append("vnics")
        else:
            labels |= address_labels(cards)
    if clones.count > 1:  # each has addresses and identities of its own
        labels = {key: value for key, value in labels.items() if not _OWN.search(key)}
        for card in changes.vnics:
            card.ClearField("address")
            card.ClearField("mac")
    if "osOptions" in body or "osOption" in body:
        changes.guest_system = system_of(body)
        paths.append("guest_system")
    if body.text("location") is not None:
        clones.cluster, host = await location(call, body.text("location"))
        clones.host = host if clones.start else ""
        changes.pinned_to = host if body.boolean("isBindingHost") else ""
        paths.append("pinned_to")
    changes.labels.extend(label_messages(labels))
    clones.mask.CopyFrom(FieldMask(paths=[*paths, "labels"]))


def _cards_like(source: common_pb2.VmSpec) -> list[common_pb2.Vnic]:
    """Return network cards as those of ``source``, without addresses."""
    cards = []
    for each in source.vnics or [common_pb2.Vnic()]:
        card = common_pb2.Vnic()
        card.CopyFrom(each)
        card.ClearField("address")
        card.ClearField("mac")
        cards.append(card)
    return cards


def _labels(body: Fields, source: common_pb2.VmSpec) -> dict[str, str]:
    inherited = {
        name: value for name, value in labels_of(source).items() if name.startswith(_INHERITED)
    }
    return inherited | given_labels(body, body.fields("vmConfig"))
