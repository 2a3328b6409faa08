"""Folders of VMs, which only clients use: a VM has a label with the URN of its folder."""

from __future__ import annotations

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, refused, unsupported
from cluster.frontends.rest.annotations import Labels, annotate, annotations_below
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.client_objects import add_object, find_object
from cluster.frontends.rest.folders import folder_and_below
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.labels import labels_of
from cluster.frontends.rest.relabelling import relabel
from cluster.frontends.rest.routing import SITE, Routes
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.units import GIB, MIB

routes = Routes()

FOLDER = f"{SITE}/folder/{{folder}}"

#: Type of folders for VMs. Those for clusters exist, too, and stay empty.
_OF_VMS = 1


def _view(call: Call, identity: str, labels: Labels) -> Json:
    parent = labels.get("parentObjUrn", call.urns.site)
    return _urns(call, identity) | {
        "name": labels["name"],
        "parentObjUrn": parent,
        "type": int(labels["type"]),
    }


def _urns(call: Call, identity: str) -> Json:
    """Return the URN and the URI of a folder, which clients write differently."""
    return {"urn": call.urns.of("folders", identity), "uri": call.urns.uri("folder", identity)}


@routes.get(f"{SITE}/folder")
async def list_folders(call: Call) -> Json:
    found = await annotations_below(call, "folders")
    views = [_view(call, identity, labels) for identity, labels in found.items()]
    parent, kind = call.query.text("parentObjUrn"), call.query.integer("type")
    if parent is not None:
        wanted = call.urns.of(*call.urns.parts(parent))
        views = [view for view in views if view["parentObjUrn"] == wanted]
    if kind is not None:
        views = [view for view in views if view["type"] == kind]
    return call.page("folders", views, dict)


@routes.get(FOLDER)
async def get_folder(call: Call) -> Json:
    identity = call.path["folder"]
    return _view(call, identity, await find_object(call, "folders", identity))


@routes.get(f"{FOLDER}/resource")
async def get_use(call: Call) -> Json:
    """Return the sizes of all VMs in a folder, and in those below it."""
    labels = await find_object(call, "folders", call.path["folder"])
    vms = await vms_in_folder(call, call.path["folder"])
    disks = sum(volume.size_bytes for vm in vms for volume in vm.spec.volumes)
    return {
        "name": labels["name"],
        "totalVMs": len(vms),
        "runningVMs": sum(vm.state == common_pb2.VM_STATE_RUNNING for vm in vms),
        "cpu": sum(vm.spec.vcpus for vm in vms),
        "memery": sum(vm.spec.memory_bytes for vm in vms) // MIB,  # as clients spell it
        "disk": disks // GIB,
    }


async def vms_in_folder(call: Call, identity: str) -> list[vrm_pb2.Vm]:
    wanted = await folder_and_below(call, identity)
    query = vrm_pb2.ListVmsQuery(without_use=True)
    vms = (await call.ask(call.vrm.ListVms, query)).vms
    return [vm for vm in vms if labels_of(vm.spec).get("parentObjUrn") in wanted]


@routes.post(f"{SITE}/folder", Right.MANAGE_VMS)
async def create_folder(call: Call) -> Json:
    name, kind = call.body.name(), call.body.integer("type") or 0
    if name is None:
        raise invalid("name: the folder needs a name")
    parent = await _parent(call)
    for labels in (await annotations_below(call, "folders")).values():
        if (labels["name"], labels.get("parentObjUrn", call.urns.site)) == (name, parent):
            raise refused(f"name: folder {name} already exists")
    labels = {"name": name, "type": str(kind), "parentObjUrn": parent}
    parts = await add_object(call, "folders", labels=labels)
    return joint(call, "folder.create", ("folders", parts[-1])) | _urns(call, parts[-1])


async def _parent(call: Call) -> str:
    """Return the URN of the folder or site in the body; without one, that of the site."""
    parts = call.urns.parts(call.body.text("parentObjUrn") or call.urns.site)
    if parts:
        await find_object(call, "folders", call.urns.identity(call.urns.of(*parts), "folders"))
    return call.urns.of(*parts)


@routes.put(FOLDER, Right.MANAGE_VMS)
async def modify_folder(call: Call) -> Json:
    identity = call.path["folder"]
    labels = await find_object(call, "folders", identity)
    if (name := call.body.name()) is not None:
        labels["name"] = name
    if call.body.text("parentObjUrn") is not None:
        labels["parentObjUrn"] = await _parent(call)
        if labels["parentObjUrn"] in await folder_and_below(call, identity):
            raise refused("parentObjUrn: a folder cannot contain itself")
    await annotate(call, ("folders", identity), labels)
    return joint(call, "folder.modify", ("folders", identity))


@routes.delete(FOLDER, Right.MANAGE_VMS)
async def delete_folder(call: Call) -> Json:
    identity = call.path["folder"]
    if len(await folder_and_below(call, identity)) > 1 or await vms_in_folder(call, identity):
        raise refused("the folder is not empty; move its VMs and folders first")
    await annotate(call, ("folders", identity), {})
    return joint(call, "folder.delete", ("folders", identity))


@routes.post(f"{SITE}/folder/action/move-into-folder", Right.MANAGE_VMS)
async def move_into_folder(call: Call) -> Json:
    """Move VMs into a folder, or out of all if it is the site."""
    if call.body.integer("elementType") not in (None, _OF_VMS):
        raise unsupported("elementType: folders can only contain VMs (type 1)")
    parts = call.urns.parts(call.body.text("parentFolderUrn") or call.urns.site)
    if parts:
        await find_object(call, "folders", call.urns.identity(call.urns.of(*parts), "folders"))
    ids = [call.urns.identity(urn, "vms") for urn in call.body.listed("elementUrns")]
    if not ids:
        raise invalid("elementUrns: expected VM URNs")
    vms = (await call.ask(call.vrm.ListVms, vrm_pb2.ListVmsQuery(vms=ids))).vms
    folder = {"parentObjUrn": call.urns.of(*parts) if parts else ""}
    tasks = [(await relabel(call, vm, folder)).id for vm in vms]
    moved = [{"vmName": vm.spec.name, "vmId": vm.id} for vm in vms]
    answer = joint(call, "folder.move", ("folders", parts[-1] if parts else ""), tasks)
    return answer | {"moveVmsSucceededList": moved, "moveVmsFaileddList": []}
