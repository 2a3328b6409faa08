"""Tasks: list, progress and cancellation."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

import grpc

from cluster.frontends.accounts.rights import Right
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.joint_tasks import is_joint, joint_view, parts_of, vrm_tasks
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.views.tasks import STATUS, entity_urn, is_of_type, task_view
from cluster.frontends.rest.vm_lists import all_vms
from cluster.frontends.rest.vm_queries import all_templates, name_of_vm, template_names
from cluster.rpc.v1 import vrm_pb2

routes = Routes()


@routes.get(f"{SITE}/tasks")
async def list_tasks(call: Call) -> Json:
    """Return the tasks that the query selects, the latest first."""
    query = call.query
    wanted = [call.urns.identity(urn, "tasks") for urn in query.listed("taskUrns")]
    if any(map(is_joint, wanted)):
        return call.page("tasks", [await _view(call, one) for one in wanted], dict)
    answer = await call.ask(call.vrm.ListTasks, vrm_pb2.ListTasksQuery(ids=wanted))
    found = sorted(answer.tasks, key=lambda task: task.started_s, reverse=True)
    names = {**(await all_vms(call)).names, **template_names(await all_templates(call))}
    scope, kind, status = query.text("scope"), query.text("type"), query.text("status")
    if scope is not None and (place := call.urns.parts(scope)):
        found = [task for task in found if _entity(call, task) == call.urns.of(*place)]
    if entities := {call.urns.of(*call.urns.parts(urn)) for urn in query.listed("entityUrn")}:
        found = [task for task in found if _entity(call, task) in entities]
    if kind is not None:
        found = [task for task in found if is_of_type(task.kind, kind)]
    if status is not None:
        found = [task for task in found if STATUS.get(task.status) == status.lower()]
    if query.text("user") is not None:
        found = []  # tasks do not name users
    since, until = query.text("startTime"), query.text("finishTime")
    if since is not None:
        found = [task for task in found if (call.date(task.started_s) or "") >= since]
    if until is not None:
        found = [task for task in found if "" < (call.date(task.ended_s) or "") <= until]
    if (name := query.text("entityName")) is not None:
        found = [
            task
            for task in found
            if name.lower() in names.get(task.entity, task.entity_name or task.entity).lower()
        ]
    return call.page("tasks", found, lambda task: _one(call, task, names))


@routes.get(f"{SITE}/tasks/{{task}}")
async def get_task(call: Call) -> Json:
    return await _view(call, call.path["task"])


async def _view(call: Call, identity: str) -> Json:
    if is_joint(identity):
        parts = await vrm_tasks(call, parts_of(identity))
        return joint_view(call, identity, {part.id: _one(call, part, {}) for part in parts})
    (task,) = await vrm_tasks(call, [identity])
    names: dict[str, str] = {}
    if task.entity.startswith("i-"):
        names = await name_of_vm(call, task.entity)
    elif task.kind.startswith("template."):
        names = template_names(await all_templates(call))
    return _one(call, task, names)


def _entity(call: Call, task: vrm_pb2.Task) -> str:
    return entity_urn(call.urns, task, call.context.template_ids)


def _one(call: Call, task: vrm_pb2.Task, names: Mapping[str, str]) -> Json:
    """Return a task, with the name that clients gave its VM."""
    view = task_view(call.urns, task, call.date, call.context.template_ids)
    return view | {"entityName": names.get(task.entity, view["entityName"])}


@routes.post(f"{SITE}/tasks/{{task}}/cancel", Right.MANAGE_VMS)
async def cancel_task(call: Call) -> Json:
    identity = call.path["task"]
    if not is_joint(identity):
        request = vrm_pb2.CancelTaskRequest(id=identity)
        return call.started(await call.ask(call.vrm.CancelTask, request))
    for part in parts_of(identity):
        with suppress(grpc.aio.AioRpcError):  # it has ended
            await call.ask(call.vrm.CancelTask, vrm_pb2.CancelTaskRequest(id=part))
    task = call.urns.both("tasks", identity)
    return {"taskUrn": task["urn"], "taskUri": task["uri"]}
