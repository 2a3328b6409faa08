"""Hosts: list, details, use, power and maintenance."""

from __future__ import annotations

from collections.abc import Mapping
from ipaddress import ip_address

import grpc

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid
from cluster.frontends.rest.annotations import (
    Labels,
    annotate,
    annotation_of,
    annotations_below,
    described,
    refuse_changes,
)
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.host_addresses import host_addresses, is_assigned
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.network_queries import find_switch
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.rules import is_in, rule_with_index
from cluster.frontends.rest.storage_queries import datastores, reaching
from cluster.frontends.rest.views.clusters import cpu_resource, memory_resource
from cluster.frontends.rest.views.hosts import STATUS, host_counts, host_view
from cluster.rpc.errors import NO_ANSWER
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.vms.rules import label_violations

routes = Routes()

HOST = f"{SITE}/hosts/{{host}}"

#: Texts of a new host that are kept and shown, and have no effect.
_GIVEN = ("description", "ip", "bmcIp", "bmcUserName")


@routes.get(f"{SITE}/hosts")
async def list_hosts(call: Call) -> Json:
    return await page_of_hosts(call, await hosts_in_scope(call))


async def page_of_hosts(call: Call, found: list[vrm_pb2.Host]) -> Json:
    """Return those of the hosts that the filters of the query select."""
    texts = await annotations_below(call, "hosts")
    addresses = await _addresses(call, found, texts)
    ip, status = call.query.text("ip"), call.query.text("status")
    for name in filter(None, map(call.query.text, ("name", "hostRealName"))):
        found = [host for host in found if name.lower() in host.spec.name.lower()]
    if (index := call.query.integer("drsRuleIndex")) is not None:
        rule = await rule_with_index(call, index)
        found = [host for host in found if is_in(host.spec.name, rule.hosts)]
    if ip is not None:
        found = [host for host in found if ip in addresses[host.spec.name]]
    if status is not None:
        found = [host for host in found if STATUS.get(host.state, "unknown") == status.lower()]
    if call.query.integer("resourceGroupFlag") not in (None, 1):
        raise invalid("resourceGroupFlag: expected 1, because hosts are never in a group")
    return call.page(
        "hosts",
        found,
        lambda host: described(
            host_view(call.urns, host, addresses[host.spec.name]), texts.get(host.spec.name)
        ),
    )


@routes.get(f"{SITE}/hosts/statistics")
async def count_hosts(call: Call) -> Json:
    return host_counts(await hosts_in_scope(call))


@routes.get(HOST)
async def get_host(call: Call) -> Json:
    return await _view(call, await host_of(call))


async def _view(call: Call, host: vrm_pb2.Host) -> Json:
    name, addresses = host.spec.name, await host_addresses(call, [host])
    texts = await annotation_of(call, "hosts", name)
    return described(host_view(call.urns, host, addresses[name]), texts)


@routes.get(f"{HOST}/computeResourceStatics")
async def get_host_use(call: Call) -> Json:
    host = await host_of(call)
    return {"cpuResource": cpu_resource(host), "memResource": memory_resource(host)}


@routes.post(f"{HOST}/action/poweron", Right.MANAGE_HOSTS)
async def power_on(call: Call) -> Json:
    return await _power(call, vrm_pb2.POWER_ACTION_ON, vrm_pb2.VMS_OF_HOST_REFUSE)


@routes.post(f"{HOST}/action/poweroff", Right.MANAGE_HOSTS)
async def power_off(call: Call) -> Json:
    return await _power(call, vrm_pb2.POWER_ACTION_OFF, _treatment(call))


@routes.post(f"{HOST}/action/reboot", Right.MANAGE_HOSTS)
async def reboot(call: Call) -> Json:
    return await _power(call, vrm_pb2.POWER_ACTION_REBOOT, _treatment(call))


@routes.post(f"{HOST}/action/enterMaintenanceMode", Right.MANAGE_HOSTS)
async def enter_maintenance(call: Call) -> Json:
    """Migrate the VMs to other hosts, and take the host out of use."""
    order = vrm_pb2.MaintenanceOrder(
        request_id=call.request_id(), host=call.path["host"], vms=vrm_pb2.VMS_OF_HOST_MIGRATE
    )
    return call.started(await call.ask(call.vrm.EnterMaintenance, order))


@routes.post(f"{HOST}/action/exitMaintenanceMode", Right.MANAGE_HOSTS)
async def exit_maintenance(call: Call) -> Json:
    order = vrm_pb2.MaintenanceOrder(request_id=call.request_id(), host=call.path["host"])
    return call.started(await call.ask(call.vrm.LeaveMaintenance, order))


@routes.post(f"{HOST}/action/MigrateAllVms", Right.MANAGE_HOSTS)
async def migrate_all_vms(call: Call) -> Json:
    """Migrate the VMs of a host that stays in use. Its task fails if one of them cannot leave."""
    name = (await host_of(call)).spec.name
    query = vrm_pb2.ListVmsQuery(host=name, without_use=True)
    vms = [vm.id for vm in (await call.ask(call.vrm.ListVms, query)).vms]
    parts = []
    for vm in vms:
        order = vrm_pb2.MigrateVmOrder(request_id=call.request_id(), vm=vm, together=vms)
        try:
            parts.append((await call.ask(call.vrm.MigrateVm, order)).id)
        except grpc.aio.AioRpcError as failure:
            if failure.code() in NO_ANSWER:
                raise
            parts.append(vm)
    return joint(call, "host.empty", ("hosts", name), parts)


@routes.put(HOST, Right.MANAGE_HOSTS)
async def modify_host(call: Call) -> Json:
    """Change the description of a host. All else has to be as it is."""
    host = await host_of(call)
    name = host.spec.name
    refuse_changes(call.body, await _view(call, host), ("description",), "host")
    if "description" in call.body:
        texts = await annotation_of(call, "hosts", name)
        texts["description"] = call.body.text("description") or ""
        await annotate(call, ("hosts", name), texts)
    return joint(call, "host.modify", ("hosts", name))


@routes.post(f"{SITE}/hosts", Right.MANAGE_HOSTS)
async def add_host(call: Call) -> Json:
    """Add a host with the hardware of another in its cluster. Passwords are not kept."""
    name, cluster = call.body.text("name"), call.body.text("clusterUrn")
    if not name:
        raise invalid("name: the new host needs a name")
    texts = {key: text for key in _GIVEN if (text := call.body.text(key))}
    for violation in label_violations([*texts.items()]):
        raise invalid(violation.sentence)
    if "ip" in texts:
        await _check_address(call, texts["ip"])
    host = common_pb2.HostChange(
        name=name, cluster=call.urns.identity(cluster, "clusters") if cluster else ""
    )
    order = vrm_pb2.AddHostOrder(request_id=call.request_id(), host=host)
    task = await call.ask(call.vrm.AddHost, order)
    await annotate(call, ("hosts", name), texts)
    return call.started(task, "hosts", name)


@routes.delete(HOST, Right.MANAGE_HOSTS)
async def remove_host(call: Call) -> Json:
    """Remove a host that is in maintenance mode, which ``isForce`` does not replace."""
    call.query.boolean("isForce")
    order = vrm_pb2.RemoveHostOrder(request_id=call.request_id(), host=call.path["host"])
    return call.started(await call.ask(call.vrm.RemoveHost, order))


async def _addresses(
    call: Call, hosts: list[vrm_pb2.Host], texts: Mapping[str, Labels]
) -> dict[str, str]:
    """Return the addresses of ``hosts``: those that clients gave them, or else their own."""
    given = {name: labels["ip"] for name, labels in texts.items() if "ip" in labels}
    return await host_addresses(call, hosts) | given


async def _check_address(call: Call, written: str) -> None:
    try:
        address = ip_address(written)
    except ValueError:
        raise invalid(f"ip: {written!r} is not an IP address") from None
    texts = await annotations_below(call, "hosts")
    if is_assigned(address) or any(labels.get("ip") == written for labels in texts.values()):
        raise invalid(
            f"ip: {written} is in use or reserved for other hosts; choose another, or omit it"
        )


async def host_of(call: Call) -> vrm_pb2.Host:
    request = vrm_pb2.ListHostsQuery(names=[call.path["host"]])
    (host,) = await _ask(call, request)
    return host


async def _ask(call: Call, request: vrm_pb2.ListHostsQuery) -> list[vrm_pb2.Host]:
    """Return hosts, in their present states also just after a restart of the VRM."""
    hosts = (await call.ask(call.vrm.ListHosts, request)).hosts
    silent = any(host.state == common_pb2.HOST_STATE_DISCONNECTED for host in hosts)
    if silent and await call.wait_for_states():
        hosts = (await call.ask(call.vrm.ListHosts, request)).hosts
    return list(hosts)


async def hosts_in_scope(call: Call) -> list[vrm_pb2.Host]:
    """Return the hosts of the object ``scope``."""
    request, scope = vrm_pb2.ListHostsQuery(), call.query.text("scope") or call.urns.site
    if scope == "default":
        return []  # hosts outside clusters
    kind, *identity = call.urns.parts(scope) or ("",)
    if len(identity) != 1 and kind:
        raise invalid("scope: expected a cluster, host, switch or datastore URN")
    if kind == "clusters":
        request.cluster = identity[0]
    elif kind == "hosts":
        request.names.extend(identity)
    elif kind == "datastores":
        return reaching(await _ask(call, request), await datastores(call, *identity))
    elif kind == "dvswitchs":
        uplinks = (await find_switch(call, "uplinks", name=identity[0])).uplinks
        request.names.extend({uplink.host: 0 for uplink in uplinks if uplink.switch == identity[0]})
        if uplinks and not request.names:
            return []
    elif kind:
        raise invalid("scope: expected a cluster, host, switch or datastore URN")
    return await _ask(call, request)


async def _power(
    call: Call, action: vrm_pb2.PowerAction.ValueType, vms: vrm_pb2.VmsOfHost.ValueType
) -> Json:
    order = vrm_pb2.PowerHostOrder(
        request_id=call.request_id(), host=call.path["host"], action=action, vms=vms
    )
    return call.started(await call.ask(call.vrm.PowerHost, order))


def _treatment(call: Call) -> vrm_pb2.VmsOfHost.ValueType:
    """Return the treatment of running VMs: shut down by mode ``safe``, cut off by ``force``."""
    mode = (call.body.text("mode") or "safe").lower()
    if mode not in ("safe", "force"):
        raise invalid("mode: expected safe or force")
    return vrm_pb2.VMS_OF_HOST_SHUT_DOWN if mode == "safe" else vrm_pb2.VMS_OF_HOST_ABANDON
