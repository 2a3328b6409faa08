"""Actions on VMs: power, migration, and what is attached to them."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, refused, unsupported
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.labels import IS_TEMPLATE, RESOURCE_GROUP, labels_of
from cluster.frontends.rest.relabelling import relabel
from cluster.frontends.rest.routes.resource_groups import check_group, renew_group_rule
from cluster.frontends.rest.routes.vms import VM
from cluster.frontends.rest.routing import Routes
from cluster.frontends.rest.vm_disks import give_disk
from cluster.frontends.rest.vm_queries import ended, find_vm, location
from cluster.rpc.v1 import common_pb2, vrm_pb2

routes = Routes()

_ON = (common_pb2.VM_STATE_STARTING, common_pb2.VM_STATE_RUNNING)
_START_KINDS = ("vm.start", "vm.create", "vm.wake", "vm.deploy", "vm.clone", "template.deploy")


async def _order(call: Call, method: Callable[..., Awaitable[vrm_pb2.Task]]) -> Json:
    order = vrm_pb2.VmOrder(request_id=call.request_id(), vm=call.path["vm"], mode=_mode(call))
    return call.started(await call.ask(method, order))


def _mode(call: Call) -> common_pb2.StopMode.ValueType:
    mode = (call.body.text("mode") or "safe").lower()
    if mode not in ("safe", "force"):
        raise invalid("mode: expected safe or force")
    return common_pb2.STOP_MODE_SAFE if mode == "safe" else common_pb2.STOP_MODE_FORCE


@routes.post(f"{VM}/action/start", Right.USE_VMS)
async def start_vm(call: Call) -> Json:
    """Start a VM, or wake it. If it is on already, the answer is the task that started it.

    New VMs start by themselves, and many clients start them once more.
    """
    vm = await find_vm(call)
    if IS_TEMPLATE in labels_of(vm.spec):
        raise refused(f"{vm.id} is a template, which cannot run; clone it")
    if vm.state in _ON:
        tasks = (await call.ask(call.vrm.ListTasks, vrm_pb2.ListTasksQuery())).tasks
        for task in reversed(tasks):
            if task.kind in _START_KINDS and task.entity == vm.id:
                return call.started(task)
    if not vm.spec.volumes:
        await give_disk(call, vm)
    return await _order(call, call.vrm.StartVm)


@routes.post(f"{VM}/action/stop", Right.USE_VMS)
async def stop_vm(call: Call) -> Json:
    return await _order(call, call.vrm.StopVm)


@routes.post(f"{VM}/action/reboot", Right.USE_VMS)
async def reboot_vm(call: Call) -> Json:
    return await _order(call, call.vrm.RebootVm)


@routes.post(f"{VM}/action/pause", Right.USE_VMS)
async def pause_vm(call: Call) -> Json:
    return await _order(call, call.vrm.PauseVm)


@routes.post(f"{VM}/action/resume", Right.USE_VMS)
@routes.post(f"{VM}/action/unresume", Right.USE_VMS)
async def resume_vm(call: Call) -> Json:
    """Let a paused VM go on, or wake a hibernated one."""
    hibernated = (await find_vm(call)).state == common_pb2.VM_STATE_HIBERNATED
    return await _order(call, call.vrm.WakeVm if hibernated else call.vrm.ResumeVm)


@routes.post(f"{VM}/action/hibernate", Right.USE_VMS)
async def hibernate_vm(call: Call) -> Json:
    return await _order(call, call.vrm.HibernateVm)


@routes.post(f"{VM}/action/migrate", Right.MANAGE_VMS)
async def migrate_vm(call: Call) -> Json:
    """Migrate a VM to a host, or to any other host of its cluster."""
    vm = await find_vm(call)
    written = call.body.text("location")
    cluster, host = await location(call, written) if written else (vm.spec.cluster, "")
    if cluster != vm.spec.cluster and not host:
        raise unsupported(f"location: to move VM {vm.spec.name} to {cluster}, specify a host there")
    if await check_group(call):
        group = {RESOURCE_GROUP: call.body.text(RESOURCE_GROUP) or ""}
        await ended(call, await relabel(call, vm, group))
        await renew_group_rule(call)
    order = vrm_pb2.MigrateVmOrder(request_id=call.request_id(), vm=vm.id, host=host)
    return call.started(await call.ask(call.vrm.MigrateVm, order))
