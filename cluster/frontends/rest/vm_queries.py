"""Questions to the VRM about VMs, which several files of routes ask."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

import grpc

from cluster.frontends.http.errors import invalid, not_found, refused
from cluster.frontends.rest.annotations import annotations_below
from cluster.frontends.rest.call import Call
from cluster.frontends.rest.labels import label_messages, labels_of, shown_name
from cluster.frontends.rest.storage_queries import storage_types
from cluster.frontends.rest.views.network_cards import Ports
from cluster.frontends.rest.views.vms import (
    template_id,
    template_view,
    vm_view,
    volume_id_of,
)
from cluster.rpc.v1 import clones_pb2, common_pb2, network_pb2, vrm_pb2
from cluster.rpc.v1.clones_pb2_grpc import TemplatesStub
from cluster.rpc.v1.network_pb2_grpc import NetworksStub

#: Longest wait for a task that a request needs before its own one.
PATIENCE_S = 300.0

#: Restarts of the VRM during one wait.
_RESTARTS = 5


async def find_vm(call: Call, identity: str | None = None) -> vrm_pb2.Vm:
    """Return the VM in the path of the request, or another one."""
    request = vrm_pb2.ListVmsQuery(vms=[identity or call.path["vm"]])
    (vm,) = (await ask_vms(call, request)).vms
    return vm


async def ask_vms(call: Call, request: vrm_pb2.ListVmsQuery) -> vrm_pb2.ListVmsAnswer:
    """Return VMs, in their present states also just after a restart of the VRM."""
    answer = await call.ask(call.vrm.ListVms, request)
    if has_unknown(answer.vms) and await call.wait_for_states():
        return await call.ask(call.vrm.ListVms, request)
    return answer


def has_unknown(vms: Iterable[vrm_pb2.Vm]) -> bool:
    return any(vm.state == common_pb2.VM_STATE_UNKNOWN for vm in vms)


async def name_of_vm(call: Call, vm: str) -> dict[str, str]:
    """Return the name that clients gave a VM, by its identity; a deleted one has none."""
    query = vrm_pb2.ListVmsQuery(vms=[vm], without_use=True)
    try:
        (found,) = (await call.ask(call.vrm.ListVms, query)).vms
    except grpc.aio.AioRpcError as failure:
        if failure.code() is grpc.StatusCode.NOT_FOUND:
            return {}
        raise
    return {found.id: shown_name(found.spec, labels_of(found.spec))}


async def all_templates(call: Call, only: str = "", vm: str = "") -> list[clones_pb2.Template]:
    """Return templates, with the labels that clients changed since they were made.

    These are all, or ``only`` that of one name, or that of the linked clone ``vm``.
    """
    request = clones_pb2.ListTemplatesRequest(only=only, vm=vm)
    found = list((await call.ask(call.stub(TemplatesStub).ListTemplates, request)).templates)
    changed = await annotations_below(call, "templates") if found else {}
    for template in found:
        if template.name in changed:
            del template.spec.labels[:]
            template.spec.labels.extend(label_messages(changed[template.name]))
        call.context.template_ids[template.name] = template_id(template)
    return found


def template_names(templates: Iterable[clones_pb2.Template]) -> dict[str, str]:
    """Return the names that clients gave ``templates``, by their names in the emulator."""
    return {one.name: labels_of(one.spec).get("name") or one.name for one in templates}


async def find_template(call: Call, identity: str) -> clones_pb2.Template | None:
    """Return the template with ``identity``; ``None`` if that is the identity of a VM."""
    if not identity.startswith("i-F"):
        return None
    last_seen = [name for name, its in call.context.template_ids.items() if its == identity]
    for only in *last_seen, "":
        for template in await all_templates(call, only):
            if template_id(template) == identity:
                return template
    raise not_found(f"VM or template '{identity}' not found")


async def vm_views(
    call: Call, rows: Sequence[vrm_pb2.Vm | clones_pb2.Template]
) -> list[dict[str, Any]]:
    """Return VMs and templates as JSON, with the ports of the VMs."""
    ids = [row.id for row in rows if isinstance(row, vrm_pb2.Vm)]
    ports = await ports_of(call, ids) if ids else None
    types = await storage_types(call)
    return [
        vm_view(call.urns, types, row, own_ports(row, ports), call.date)
        if isinstance(row, vrm_pb2.Vm)
        else template_view(call.urns, types, row, call.date)
        for row in rows
    ]


async def ports_of(call: Call, vms: Sequence[str]) -> Ports:
    """Return the ports of ``vms`` by number; ``None`` without a distributed switch."""
    request = network_pb2.ListPortsRequest(vms=vms)
    try:
        return by_vm((await call.ask(call.stub(NetworksStub).ListPorts, request)).ports)
    except grpc.aio.AioRpcError as failure:
        if failure.code() is grpc.StatusCode.FAILED_PRECONDITION:
            return None
        raise


def by_vm(
    ports: Iterable[network_pb2.PortStatus],
) -> dict[int, list[network_pb2.PortStatus]]:
    """Return ``ports`` by the numbers of their VMs."""
    found: dict[int, list[network_pb2.PortStatus]] = {}
    for status in ports:
        found.setdefault(status.port.vm_number, []).append(status)
    return found


def own_ports(vm: vrm_pb2.Vm, ports: Ports) -> Sequence[network_pb2.PortStatus] | None:
    """Return the ``ports`` that belong to ``vm``."""
    return None if ports is None else ports.get(int(vm.id[2:]), ())


def volumes_of(vm: vrm_pb2.Vm) -> list[str]:
    """Return the identities of the volumes of ``vm``."""
    return [volume_id_of(vm.id, place, volume) for place, volume in enumerate(vm.spec.volumes)]


async def location(call: Call, written: str | None) -> tuple[str, str]:
    """Return the cluster and the host that the URN ``written`` names; a cluster has no host.

    Without a URN, or with that of the site, it is the only cluster.
    """
    parts = call.urns.parts(written) if written else ()
    if parts[:1] == ("clusters",) and len(parts) == 2:
        return parts[1], ""
    if parts[:1] == ("hosts",) and len(parts) == 2:
        request = vrm_pb2.ListHostsQuery(names=[parts[1]])
        (host,) = (await call.ask(call.vrm.ListHosts, request)).hosts
        return host.spec.cluster, host.spec.name
    if parts:
        raise invalid("location: expected the URN of a cluster or host")
    clusters = (await call.ask(call.vrm.ListClusters, vrm_pb2.ListClustersRequest())).clusters
    if len(clusters) != 1:
        raise invalid("location: there are several clusters; specify a cluster or host URN")
    return clusters[0].name, ""


async def ended(call: Call, task: vrm_pb2.Task) -> vrm_pb2.Task:
    """Return ``task`` once it has ended, also if the VRM restarts meanwhile.

    Raises ``HttpError`` if it failed.
    """
    for attempt in range(_RESTARTS, -1, -1):
        try:
            task = await _watched(call, task)
            break
        except grpc.aio.AioRpcError as failure:
            if failure.code() is not grpc.StatusCode.UNAVAILABLE or not attempt:
                raise
    if task.status != vrm_pb2.TASK_STATUS_SUCCEEDED:
        raise refused(task.reason or f"task {task.id} did not succeed")
    return task


async def _watched(call: Call, task: vrm_pb2.Task) -> vrm_pb2.Task:
    """Return the last state of ``task``."""
    request = vrm_pb2.WatchTaskRequest(id=task.id)
    async for step in call.vrm.WatchTask(request, timeout=PATIENCE_S, wait_for_ready=True):
        task = step
    return task
