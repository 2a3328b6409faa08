"""GPUs of hosts, and those of VMs."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, not_found, unsupported
from cluster.frontends.identities import last_part
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.labels import labels_of, shown_name
from cluster.frontends.rest.routes.vms import VM
from cluster.frontends.rest.routing import SITE, Routes
from cluster.rpc.v1 import devices_pb2, vrm_pb2
from cluster.rpc.v1.devices_pb2_grpc import DevicesStub

routes = Routes()

#: Ways to use a GPU.
_OWN, _SHARED = "pass through", "share"


async def _hosts(call: Call) -> list[devices_pb2.GpusOfHost]:
    request = devices_pb2.ListGpusQuery()
    return list((await call.ask(call.stub(DevicesStub).ListGpus, request)).hosts)


async def _gpus(call: Call) -> list[Json]:
    """Return all GPUs in the JSON of FusionCompute."""
    hosts = await _hosts(call)
    request = vrm_pb2.ListVmsQuery(vms=[user.vm for host in hosts for user in host.users])
    vms = (await call.ask(call.vrm.ListVms, request)).vms if request.vms else ()
    named = {
        vm.spec.name: (call.urns.of("vms", vm.id), shown_name(vm.spec, labels_of(vm.spec)))
        for vm in vms
    }
    return [
        {
            **call.urns.both("gpus", f"{host.host}-{number}"),
            "vender": "emulated",
            "deviceId": host.gpus.model,
            "pci": f"0000:{number:02x}:00.0",
            "workStatus": "Working" if users else "Ready",
            "allocateStatus": "Allocated" if users else "UnAllocated",
            "hostUrn": call.urns.of("hosts", host.host),
            "hostName": host.host,
            "usingMode": _mode(mode, len(users)),
            "usedVgpuCount": len(users),
            "modeInfos": [_mode(mode, len(users))],
            "vmUrn": named[users[0]][0] if users else None,
            "vmName": named[users[0]][1] if users else None,
            "vms": [dict(zip(("vmUrn", "vmName"), named[user], strict=True)) for user in users],
        }
        for host in hosts
        for number, (mode, users) in enumerate(_used(host), start=1)
    ]


def _mode(mode: str, users: int) -> Json:
    return {"type": mode, "maxVgpuCount": "1" if mode == _OWN else str(max(1, users))}


def _used(host: devices_pb2.GpusOfHost) -> Iterator[tuple[str, list[str]]]:
    """Yield how each GPU of a host is used, and the names of its VMs.

    VMs that share GPUs use all of them in the emulator; here each has one.
    """
    for mode, count in (_OWN, host.gpus.passthrough), (_SHARED, host.gpus.shared):
        users = [user.vm for user in host.users if user.shared == (mode == _SHARED)]
        for number in range(count):
            yield mode, users[number::count]


@routes.get(f"{SITE}/gpus")
async def list_gpus(call: Call) -> Json:
    query, found = call.query, await _gpus(call)
    for key in ("allocateStatus", "workStatus", "deviceId"):
        if (wanted := query.text(key)) is not None:
            found = [gpu for gpu in found if gpu[key].lower() == wanted.lower()]
    if (name := query.text("vmName")) is not None:
        found = [
            gpu for gpu in found if any(name.lower() in vm["vmName"].lower() for vm in gpu["vms"])
        ]
    if (vm := query.text("vmId")) is not None:
        found = [gpu for gpu in found if _has(gpu, last_part(vm))]
    if (scope := query.text("scope")) is not None:
        found = await _inside(call, found, scope)
    return call.page("gpus", found, lambda gpu: gpu)


def _has(gpu: Json, vm: str) -> bool:
    return any(user["vmUrn"].endswith(f":{vm}") for user in gpu["vms"])


async def _inside(call: Call, found: list[Json], scope: str) -> list[Json]:
    """Return the GPUs of the site, a cluster, a host or a VM."""
    kind, *identity = call.urns.parts(scope) or ("",)
    if kind == "vms":
        return [gpu for gpu in found if _has(gpu, *identity)]
    if kind == "hosts":
        return [gpu for gpu in found if [gpu["hostName"]] == identity]
    if kind == "clusters":
        hosts = (await call.ask(call.vrm.ListHosts, vrm_pb2.ListHostsQuery())).hosts
        inside = {host.spec.name for host in hosts if [host.spec.cluster] == identity}
        return [gpu for gpu in found if gpu["hostName"] in inside]
    if kind:
        raise invalid("scope: expected a cluster, host or VM URN")
    return found


@routes.get(f"{SITE}/gpus/{{gpu}}")
async def get_gpu(call: Call) -> Json:
    urn = call.urns.of("gpus", call.path["gpu"])
    for gpu in await _gpus(call):
        if gpu["urn"] == urn:
            return gpu
    raise not_found(f"GPU {call.path['gpu']!r} not found")


@routes.post(f"{VM}/action/attachgpu", Right.MANAGE_VMS)
async def attach_gpu(call: Call) -> Json:
    """Give a VM a GPU at its next restart, of the model of the one that the client names.

    ``auto`` is the first model that hosts have. In URNs of VMs' GPUs, the model is the identity.
    """
    urn, mode = call.body.text("gpuUrn") or "auto", (call.body.text("mode") or "").lower()
    hosts = await _hosts(call)
    if not hosts:
        raise unsupported("this datacenter has no GPUs")
    wanted = "" if urn == "auto" else call.urns.identity(urn, "gpus")
    model = wanted or hosts[0].gpus.model
    for host in hosts:
        for number, (use, _) in enumerate(_used(host), start=1):
            if wanted == f"{host.host}-{number}":
                model, mode = host.gpus.model, mode or use
    order = devices_pb2.AttachGpuOrder(
        request_id=call.request_id(),
        vm=call.path["vm"],
        gpu=model,
        shared=mode in (_SHARED, "shared", "virtual"),
    )
    return call.started(await call.ask(call.stub(DevicesStub).AttachGpu, order))


@routes.post(f"{VM}/action/detachgpu", Right.MANAGE_VMS)
async def detach_gpu(call: Call) -> Json:
    order = devices_pb2.DetachGpuOrder(request_id=call.request_id(), vm=call.path["vm"])
    return call.started(await call.ask(call.stub(DevicesStub).DetachGpu, order))
