"""Snapshots of VMs."""

from __future__ import annotations

from collections.abc import Collection

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import HttpError, invalid
from cluster.frontends.rest.annotations import Labels, annotate, annotations_below, described
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.labels import name_label
from cluster.frontends.rest.routes.vms import VM
from cluster.frontends.rest.routing import Routes
from cluster.frontends.rest.storage_queries import storage_types
from cluster.frontends.rest.views.snapshots import snapshot_tree, snapshot_view
from cluster.frontends.rest.vm_queries import ended, find_template, find_vm
from cluster.rpc.v1 import common_pb2, snapshots_pb2, vrm_pb2
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub

routes = Routes()

SNAPSHOT = f"{VM}/snapshots/{{snapshot}}"

#: Characters of the name of a snapshot, before a number that makes it unique.
_LONGEST = 90

#: Code of a snapshot that does not exist, which clients know.
MISSING = "10300109"


async def _snapshots(call: Call, vm: str) -> list[snapshots_pb2.VmSnapshot]:
    request = snapshots_pb2.ListVmSnapshotsRequest(vm=vm)
    return list((await call.ask(call.stub(VmSnapshotsStub).ListVmSnapshots, request)).snapshots)


async def _texts(call: Call) -> dict[str, Labels]:
    """Return the names and descriptions that clients gave the snapshots of the VM in the path."""
    return await annotations_below(call, "vms", call.path["vm"], "snapshots")


async def _snapshot(call: Call) -> snapshots_pb2.VmSnapshot:
    number = call.path["snapshot"]
    for snapshot in await _snapshots(call, call.path["vm"]):
        if str(snapshot.number) == number:
            return snapshot
    raise HttpError(404, MISSING, f"snapshot {number} not found on VM {call.path['vm']}")


@routes.get(f"{VM}/snapshots")
async def list_snapshots(call: Call) -> Json:
    if await find_template(call, call.path["vm"]) is not None:
        return snapshot_tree(call.urns, call.path["vm"], [], {}, call.date)
    vm = await find_vm(call)
    snapshots, texts = await _snapshots(call, vm.id), await _texts(call)
    return snapshot_tree(call.urns, vm.id, snapshots, texts, call.date)


@routes.get(SNAPSHOT)
async def get_snapshot(call: Call) -> Json:
    vm, snapshot = await find_vm(call), await _snapshot(call)
    view = snapshot_view(call.urns, await storage_types(call), vm, snapshot, call.date)
    return described(view, (await _texts(call)).get(str(snapshot.number)))


@routes.post(f"{VM}/snapshots", Right.MANAGE_VMS)
async def create_snapshot(call: Call) -> Json:
    """Take a snapshot. Its number is known once it is ordered, and is its identity."""
    vm, body = await find_vm(call), call.body
    shown = body.name()
    if shown is None:
        raise invalid("name: missing; the snapshot needs a name")
    name = _free_name(shown.strip(), {each.name for each in await _snapshots(call, vm.id)})
    order = snapshots_pb2.SnapshotOrder(
        request_id=call.request_id(),
        vm=vm.id,
        name=name,
        memory=body.boolean("needMemoryShot") or False,
        consistent=body.boolean("isConsistent") or False,
    )
    task = await call.ask(call.stub(VmSnapshotsStub).CreateSnapshot, order)
    found = [each for each in await _snapshots(call, vm.id) if each.name == name]
    if not found:
        return call.started(task)
    created = ("vms", vm.id, "snapshots", str(found[0].number))
    await annotate(call, created, _given_texts(body) | name_label(shown, name))
    return call.started(task, *created)


def _free_name(shown: str, taken: Collection[str]) -> str:
    """Return the name of a new snapshot. In FusionCompute, several can have one name."""
    name = start = "".join(filter(str.isprintable, shown))[:_LONGEST].strip() or "snapshot"
    number = 1
    while name in taken:
        number += 1
        name = f"{start} ({number})"
    return name


def _given_texts(body: Fields) -> Labels:
    return {name: body.text(name) or "" for name in ("description", "type") if name in body}


@routes.post(f"{SNAPSHOT}/action/resumevm", Right.MANAGE_VMS)
async def restore_snapshot(call: Call) -> Json:
    """Return a VM to a snapshot. One without memory needs a stopped VM, which is cut off first."""
    vm, snapshot = await find_vm(call), await _snapshot(call)
    if not snapshot.memory and vm.state != common_pb2.VM_STATE_STOPPED:
        stop = vrm_pb2.VmOrder(
            request_id=call.request_id(), vm=vm.id, mode=common_pb2.STOP_MODE_FORCE
        )
        await ended(call, await call.ask(call.vrm.StopVm, stop))
    return call.started(
        await call.ask(call.stub(VmSnapshotsStub).RestoreSnapshot, _order(call, snapshot))
    )


@routes.delete(SNAPSHOT, Right.MANAGE_VMS)
async def delete_snapshot(call: Call) -> Json:
    snapshot = await _snapshot(call)
    task = await call.ask(call.stub(VmSnapshotsStub).DeleteSnapshot, _order(call, snapshot))
    await annotate(call, ("vms", call.path["vm"], "snapshots", str(snapshot.number)), {})
    return call.started(task)


@routes.put(SNAPSHOT, Right.MANAGE_VMS)
async def rename_snapshot(call: Call) -> Json:
    """Change the name and description that clients see."""
    snapshot = await _snapshot(call)
    number, shown = str(snapshot.number), call.body.name()
    texts = (await _texts(call)).get(number, {}) | _given_texts(call.body)
    if shown is not None:
        texts |= name_label(shown, snapshot.name)
    await annotate(call, ("vms", call.path["vm"], "snapshots", number), texts)
    return joint(call, "vm.snapshot-rename", ("vms", call.path["vm"]))


def _order(call: Call, snapshot: snapshots_pb2.VmSnapshot) -> snapshots_pb2.SnapshotOrder:
    return snapshots_pb2.SnapshotOrder(
        request_id=call.request_id(), vm=call.path["vm"], name=snapshot.name
    )
