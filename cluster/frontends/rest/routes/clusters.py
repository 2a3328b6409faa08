"""Clusters: list, details and use."""

from __future__ import annotations

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import unsupported
from cluster.frontends.rest.annotations import annotations_below, described
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.views.clusters import (
    all_vms_view,
    cluster_view,
    cpu_resource,
    memory_resource,
)
from cluster.rpc.v1 import common_pb2, vrm_pb2

routes = Routes()

CLUSTER = f"{SITE}/clusters/{{cluster}}"


@routes.get(f"{SITE}/clusters")
async def list_clusters(call: Call) -> Json:
    answer = await call.ask(call.vrm.ListClusters, vrm_pb2.ListClustersRequest())
    found = list(answer.clusters)
    name = call.query.text("name")
    if name is not None:
        found = [one for one in found if name.lower() in one.name.lower()]
    wanted = {call.urns.identity(urn, "clusters") for urn in call.query.listed("clusterUrns")}
    if wanted:
        found = [one for one in found if one.name in wanted]
    texts = await annotations_below(call, "clusters")
    views = [described(cluster_view(call.urns, one), texts.get(one.name)) for one in found]
    tag, parent = call.query.text("tag"), call.query.text("parentObjUrn")
    if tag is not None:
        views = [view for view in views if view["tag"] == tag]
    if parent is not None and call.urns.parts(parent):
        views = []  # all clusters are directly in the site
    return call.page("clusters", views, dict)


@routes.get(f"{CLUSTER}/computeresource")
async def get_use(call: Call) -> Json:
    """Return the use by running VMs, for clients that read objects and for those that do not."""
    found, vms = await cluster_of(call), await vms_of(call)
    running = [vm for vm in vms if vm.state != common_pb2.VM_STATE_STOPPED]
    cpu = cpu_resource(found) | {"allocatedVcpus": sum(vm.spec.vcpus for vm in running)}
    memory = memory_resource(found)
    return {"cpuResource": cpu, "memResource": memory, **cpu, **memory}


@routes.get(f"{CLUSTER}/allvmcomputeresource")
async def get_use_of_all_vms(call: Call) -> Json:
    """Return the use by all VMs, with the part of stopped ones as details."""
    return all_vms_view(await cluster_of(call), await _hosts(call), await vms_of(call))


@routes.post(f"{SITE}/clusters", Right.MANAGE_HOSTS)
@routes.delete(CLUSTER, Right.MANAGE_HOSTS)
async def refuse_changes(call: Call) -> Json:
    raise unsupported("clusters can only be defined in the datacenter file")


async def cluster_of(call: Call) -> vrm_pb2.Cluster:
    request = vrm_pb2.ListClustersRequest(names=[call.path["cluster"]])
    (found,) = (await call.ask(call.vrm.ListClusters, request)).clusters
    return found


async def _hosts(call: Call) -> list[vrm_pb2.Host]:
    request = vrm_pb2.ListHostsQuery(cluster=call.path["cluster"])
    return list((await call.ask(call.vrm.ListHosts, request)).hosts)


async def vms_of(call: Call) -> list[vrm_pb2.Vm]:
    request = vrm_pb2.ListVmsQuery(cluster=call.path["cluster"])
    return list((await call.ask(call.vrm.ListVms, request)).vms)
