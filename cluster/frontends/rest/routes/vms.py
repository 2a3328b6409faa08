"""VMs: details, creation, changes and deletion."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

import grpc
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, refused, unsupported
from cluster.frontends.rest.annotations import annotate, forget
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.images import Disks
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.labels import (
    IMAGE_OF,
    IS_TEMPLATE,
    given_labels,
    label_messages,
    labels_of,
    name_label,
)
from cluster.frontends.rest.names import create_named
from cluster.frontends.rest.routes.resource_groups import check_group, renew_group_rule
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.tolerance import tolerate
from cluster.frontends.rest.views.os_versions import KEYBOARDS, OS_CATALOGUE
from cluster.frontends.rest.views.vms import template_id
from cluster.frontends.rest.vm_config import (
    changed_size,
    given_name,
    has_no_disks,
    new_vm,
    starts,
    system_of,
)
from cluster.frontends.rest.vm_disks import add_disks, name_disks, release_disks, wanted_disks
from cluster.frontends.rest.vm_queries import (
    all_templates,
    ended,
    find_template,
    find_vm,
    location,
    vm_views,
)
from cluster.rpc.v1 import clones_pb2, common_pb2, vrm_pb2
from cluster.rpc.v1.clones_pb2_grpc import TemplatesStub

routes = Routes()

VM = f"{SITE}/vms/{{vm}}"


@routes.get(f"{SITE}/vms/osversions")
async def list_os_versions(call: Call) -> Json:
    return OS_CATALOGUE


@routes.get(f"{SITE}/vms/vncKeymapSettings")
async def list_keyboards(call: Call) -> Json:
    """Return the keyboards that clients can write into properties of VMs, without an effect."""
    return KEYBOARDS


@routes.get(f"{SITE}/vms/action/queryVfdFiles")
async def list_floppy_disks(call: Call) -> Json:
    return {"VfdFiles": []}


@routes.get(VM)
async def get_vm(call: Call) -> Json:
    return await _view(call)


async def _view(call: Call) -> Json:
    template = await find_template(call, call.path["vm"])
    (view,) = await vm_views(call, [template or await find_vm(call)])
    if template is None:
        vm = view["urn"].rpartition(":")[2]
        view["isLinkClone"] = bool(await all_templates(call, vm=vm))
        await name_disks(call, vm, view["vmConfig"]["disks"])
    return view


@routes.get(f"{VM}/nics")
async def list_nics(call: Call) -> Json:
    nics = (await _view(call))["vmConfig"]["nics"]
    return {"total": len(nics), "nics": nics}


@routes.get(f"{VM}/volumes")
async def list_vm_volumes(call: Call) -> Json:
    disks = (await _view(call))["vmConfig"]["disks"]
    return {"total": len(disks), "volumes": disks}


@routes.get(f"{VM}/disks")
async def list_disks(call: Call) -> Json:
    disks = (await _view(call))["vmConfig"]["disks"]
    return {"total": len(disks), "disks": disks}


@routes.get(f"{VM}/competition")
async def get_disk_chains(call: Call) -> Json:
    """Return the state of the disks of a linked clone, which are complete at once."""
    await find_vm(call)
    return {"status": "none"}


@routes.post(f"{SITE}/vms", Right.MANAGE_VMS)
async def create_vm(call: Call) -> Json:
    missing = [key for key in ("vmConfig", "location") if key not in call.body]
    if missing:
        tolerate(call.context, f"VM {given_name(call.body)} has no {' and no '.join(missing)}")
    return await create_with_disks(call, {})


async def create_with_disks(call: Call, image: Disks, *, template: bool = False) -> Json:
    """Create the VM that the body describes, with the data of an ``image`` if there is one.

    Templates of volumes that exist already are VMs as well, so that they can give them back.
    """
    disks, spec = await wanted_disks(call, image), await new_vm(call)
    start = starts(call.body) and not template
    if template:
        spec.labels.extend(label_messages({IS_TEMPLATE: "true"}))
    grouped_vm = await check_group(call)
    # While the VM is bound, the VRM chooses and checks its datastores for that host.
    first_host = "" if call.body.boolean("isBindingHost") else spec.pinned_to
    starts_later = bool(disks or first_host) or grouped_vm
    if disks:
        del spec.volumes[:]
    request = vrm_pb2.CreateVmRequest(
        request_id=call.request_id(),
        spec=spec,
        start=start and not starts_later,
        without_volumes=bool(disks) or (not start and has_no_disks(call.body)),
    )
    task = await create_named(call, given_name(call.body), request)
    vm = task.entity
    if disks or first_host or (grouped_vm and start):
        await ended(call, task)
    await renew_group_rule(call)
    await add_disks(call, vm, disks)
    if first_host:
        unbind = vrm_pb2.ReconfigureVmOrder(
            request_id=call.request_id(), vm=vm, mask=FieldMask(paths=["pinned_to"])
        )
        await ended(call, await call.ask(call.vrm.ReconfigureVm, unbind))
    if starts_later and start:
        start_order = vrm_pb2.VmOrder(request_id=call.request_id(), vm=vm, host=first_host)
        task = await call.ask(call.vrm.StartVm, start_order)
    return call.started(task, "vms", vm)


@routes.put(VM, Right.MANAGE_VMS)
async def modify_vm(call: Call) -> Json:
    """Change a VM. What a running one cannot change now, it changes at its next restart."""
    template = await find_template(call, call.path["vm"])
    if template is not None:
        return await _modify_template(call, template)
    body, vm = call.body, await find_vm(call)
    await check_group(call)
    labels = labels_of(vm.spec)
    given = _converted(call, vm, labels)
    config = body if "vmConfig" not in body else body.fields("vmConfig")
    spec = common_pb2.VmSpec()
    paths = changed_size(spec, config)
    if "location" in body:
        paths += await _moved(call, vm, spec)
    given |= given_labels(body, config)
    name = body.name()
    if name is not None:
        given["name"] = "" if name == vm.spec.name else name
    if given.items() - labels.items():
        spec.labels.extend(label_messages(labels | given))
        paths.append("labels")
    if "osOptions.osType" in given and system_of(body) != (vm.spec.guest_system or "linux"):
        spec.guest_system = system_of(body)
        paths.append("guest_system")
    if not paths:
        return joint(call, "vm.modify", ("vms", vm.id))
    order = vrm_pb2.ReconfigureVmOrder(
        request_id=call.request_id(), vm=vm.id, spec=spec, mask=FieldMask(paths=paths)
    )
    try:
        task = await call.ask(call.vrm.ReconfigureVm, order)
        await renew_group_rule(call)
        return call.started(task)
    except grpc.aio.AioRpcError as failure:
        running = vm.state == common_pb2.VM_STATE_RUNNING
        if failure.code() is not grpc.StatusCode.FAILED_PRECONDITION or not running:
            raise
    order.at_restart = True
    return call.started(await call.ask(call.vrm.ReconfigureVm, order))


def _converted(call: Call, vm: vrm_pb2.Vm, labels: Mapping[str, str]) -> dict[str, str]:
    """Return the change of labels that makes a VM a template, or a VM again, as the body wants."""
    wanted = call.body.boolean("isTemplate")
    if wanted is None or wanted == (IS_TEMPLATE in labels):
        return {}
    if wanted and vm.state != common_pb2.VM_STATE_STOPPED:
        raise refused(f"VM {vm.id} must be stopped before it can become a template")
    return {IS_TEMPLATE: "true" if wanted else ""}


async def _modify_template(call: Call, template: clones_pb2.Template) -> Json:
    """Change the texts of a template. Its size is that of its image."""
    body, labels = call.body, labels_of(template.spec)
    if changed_size(
        common_pb2.VmSpec(), body if "vmConfig" not in body else body.fields("vmConfig")
    ):
        raise unsupported("the emulator can't resize templates; set the size on each clone instead")
    labels |= given_labels(body, body.fields("vmConfig"))
    if (name := body.name()) is not None:
        labels |= name_label(name, template.name)
    await annotate(call, ("templates", template.name), labels)
    return joint(call, "template.modify", ("vms", template_id(template)))


async def _moved(call: Call, vm: vrm_pb2.Vm, spec: common_pb2.VmSpec) -> list[str]:
    """Bind a VM to the host in the body, or to none. Returns the changed fields."""
    cluster, host = await location(call, call.body.text("location"))
    if cluster != vm.spec.cluster:
        raise unsupported("only a migration moves a VM between clusters; use action/migrate")
    spec.pinned_to = host if call.body.boolean("isBindingHost") else ""
    return ["pinned_to"] if spec.pinned_to != vm.spec.pinned_to else []


@routes.delete(VM, Right.MANAGE_VMS)
async def delete_vm(call: Call) -> Json:
    """Delete a template, or a VM with its disks unless they are to stay.

    A running VM is stopped first.
    """
    template = await find_template(call, call.path["vm"])
    if template is not None:
        return await _delete_template(call, template)
    vm = await find_vm(call)
    if vm.state not in (common_pb2.VM_STATE_STOPPED, common_pb2.VM_STATE_HIBERNATED):
        if vm.state == common_pb2.VM_STATE_CREATING:
            raise invalid(f"VM {vm.spec.name} is still being created; try again later")
        stop = vrm_pb2.VmOrder(
            request_id=call.request_id(), vm=vm.id, mode=common_pb2.STOP_MODE_FORCE
        )
        await ended(call, await call.ask(call.vrm.StopVm, stop))
    if call.query.boolean("isReserveDisks"):
        await release_disks(call, vm)
    order = vrm_pb2.VmOrder(request_id=call.request_id(), vm=vm.id)
    task = await call.ask(call.vrm.DeleteVm, order)
    await forget(call, "vms", vm.id)
    return call.started(task)


async def _delete_template(call: Call, template: clones_pb2.Template) -> Json:
    """Delete a template, and the VM that exists only for its disks."""
    request = clones_pb2.DeleteTemplateRequest(request_id=call.request_id(), template=template.name)
    task = await call.ask(call.stub(TemplatesStub).DeleteTemplate, request)
    call.context.template_ids[task.id] = template_id(template)
    await forget(call, "templates", template.name)
    source = await find_vm(call, template.vm)
    if IMAGE_OF in labels_of(source.spec):
        order = vrm_pb2.VmOrder(request_id=call.request_id(), vm=source.id)
        with suppress(grpc.aio.AioRpcError):  # another template needs the disks, too
            await call.ask(call.vrm.DeleteVm, order)
    return call.started(task)
