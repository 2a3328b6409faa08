"""CD drives and tools of VMs. They have no effect on guests; the VRM keeps what is in a drive."""

from __future__ import annotations

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.labels import labels_of
from cluster.frontends.rest.recorder import recorder_of
from cluster.frontends.rest.relabelling import relabel
from cluster.frontends.rest.routes.vms import VM
from cluster.frontends.rest.routing import Routes
from cluster.frontends.rest.vm_queries import find_vm

routes = Routes()


@routes.post(f"{VM}/action/attachCdrom", Right.MANAGE_VMS)
async def insert_disc(call: Call) -> Json:
    path = call.body.text("devicePath")
    if path is None:
        raise invalid("devicePath: specify the path of an ISO file")
    now = call.date(await recorder_of(call.context).now_s()) or ""
    return await _relabelled(call, {"cdRom.path": path, "cdRom.time": now})


@routes.post(f"{VM}/action/detachCdrom", Right.MANAGE_VMS)
async def eject_disc(call: Call) -> Json:
    return await _relabelled(call, {"cdRom.path": "", "cdRom.time": ""})


@routes.query(f"{VM}/action/describeCdrom")
async def describe_disc(call: Call) -> Json:
    labels = labels_of((await find_vm(call)).spec)
    path, time = (labels.get(name) for name in ("cdRom.path", "cdRom.time"))
    return {"devicePath": path, "attachCdromTime": time}


@routes.post(f"{VM}/action/installtools", Right.MANAGE_VMS)
async def insert_tools(call: Call) -> Json:
    """Put the disc with the tools into the drive. Guests of the emulator need none."""
    return await _relabelled(call, {"tools": "fill"})


@routes.post(f"{VM}/action/uninstalltools", Right.MANAGE_VMS)
async def eject_tools(call: Call) -> Json:
    return await _relabelled(call, {"tools": ""})


@routes.post(f"{VM}/action/uploadVmData", Right.MANAGE_VMS)
async def accept_data(call: Call) -> Json:
    """Accept a file for the guest, which has no files."""
    if call.body.text("fileName") is None:
        raise invalid("fileName: specify the file's path")
    call.body.text("vmData")
    return joint(call, "vm.upload", ("vms", (await find_vm(call)).id))


async def _relabelled(call: Call, labels: dict[str, str]) -> Json:
    return call.started(await relabel(call, await find_vm(call), labels))
