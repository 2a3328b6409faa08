"""Groups of VMs that OpenStack keeps together or apart.

A group is an annotation, each of its VMs has a label with its URN, and a rule has all of them.
"""

from __future__ import annotations

from contextlib import suppress

import grpc

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid
from cluster.frontends.rest.annotations import Labels, annotate, annotations_below
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.client_objects import add_object, find_object
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.labels import RESOURCE_GROUP, labels_of
from cluster.frontends.rest.routes.clusters import CLUSTER, cluster_of
from cluster.frontends.rest.routing import Routes
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.balancing_pb2_grpc import PlacementRulesStub

routes = Routes()

GROUP = f"{CLUSTER}/resourcegroups/{{group}}"

#: Policies of OpenStack with the kind and strength of their rules.
_POLICIES = {
    "affinity": ("keep-together", "must"),
    "anti-affinity": ("keep-apart", "must"),
    "soft-affinity": ("keep-together", "should"),
    "soft-anti-affinity": ("keep-apart", "should"),
}


def _view(call: Call, identity: str, labels: Labels) -> Json:
    urns = call.urns.both("clusters", call.path["cluster"], "resourcegroups", identity)
    return urns | {
        "name": labels["name"],
        "type": int(labels["type"]),
        "useType": int(labels["useType"]),
        "policies": [labels["policy"]] if labels.get("policy") else [],
    }


@routes.get(f"{CLUSTER}/resourcegroups")
async def list_groups(call: Call) -> Json:
    cluster, query = (await cluster_of(call)).name, call.query
    found = await annotations_below(call, "clusters", cluster, "resourcegroups")
    views = [_view(call, identity, labels) for identity, labels in found.items()]
    for key in ("type", "useType"):
        if (wanted := query.integer(key)) is not None:
            views = [view for view in views if view[key] == wanted]
    name = query.text("name")
    if name is not None:  # clients use the first one
        views = [view for view in views if view["name"].lower() == name.lower()]
    return call.page("groups", views, dict)


@routes.get(GROUP)
async def get_group(call: Call) -> Json:
    parts = ("clusters", call.path["cluster"], "resourcegroups", call.path["group"])
    return _view(call, parts[-1], await find_object(call, *parts))


@routes.post(f"{CLUSTER}/resourcegroups", Right.MANAGE_VMS)
async def create_group(call: Call) -> Json:
    cluster, body = (await cluster_of(call)).name, call.body
    name, policies = body.name(), body.texts("policies")
    if name is None:
        raise invalid("name: the group needs a name")
    unknown = [policy for policy in policies if policy not in _POLICIES]
    if unknown or len(policies) > 1:
        raise invalid(f"policies: expected one of {', '.join(_POLICIES)}")
    labels = {
        "name": name,
        "type": str(body.integer("type") or 0),
        "useType": str(body.integer("useType") or 0),
        "policy": "".join(policies),
    }
    return call.urns.both(
        *await add_object(call, "clusters", cluster, "resourcegroups", labels=labels)
    )


@routes.delete(GROUP, Right.MANAGE_VMS)
async def delete_group(call: Call) -> Json:
    cluster, group = call.path["cluster"], call.path["group"]
    await find_object(call, "clusters", cluster, "resourcegroups", group)
    await _remove_rule(call, cluster, group)
    await annotate(call, ("clusters", cluster, "resourcegroups", group), {})
    return joint(call, "group.delete", ("clusters", cluster))


async def _remove_rule(call: Call, cluster: str, group: str) -> None:
    request = pb.RemoveRuleRequest(cluster=cluster, name=_rule_name(group))
    with suppress(grpc.aio.AioRpcError):  # it has fewer than two VMs
        await call.ask(call.stub(PlacementRulesStub).RemoveRule, request)


def _rule_name(group: str) -> str:
    return f"group-{group}"


async def check_group(call: Call) -> bool:
    """Return whether the body puts a VM into a group. Raises ``HttpError`` if there is no such."""
    urn = call.body.text(RESOURCE_GROUP)
    if urn is not None:
        await find_object(call, *call.urns.parts(urn))
    return urn is not None


async def renew_group_rule(call: Call) -> None:
    """Write the rule of the group in the body anew, after a VM has joined it."""
    urn = call.body.text(RESOURCE_GROUP)
    if urn is None:
        return
    parts = call.urns.parts(urn)
    policy = (await find_object(call, *parts)).get("policy")
    if not policy:
        return
    cluster, group = parts[1], parts[-1]
    query = vrm_pb2.ListVmsQuery(cluster=cluster, without_use=True)
    vms = [
        vm.spec.name
        for vm in (await call.ask(call.vrm.ListVms, query)).vms
        if labels_of(vm.spec).get(RESOURCE_GROUP) == urn
    ]
    await _remove_rule(call, cluster, group)
    if len(vms) < 2:
        return
    kind, strength = _POLICIES[policy]
    rule = pb.PlacementRule(
        cluster=cluster,
        name=_rule_name(group),
        kind=kind,
        strength=strength,
        vms=vms,
        enabled=True,
    )
    try:
        await call.ask(call.stub(PlacementRulesStub).AddRule, pb.AddRuleRequest(rule=rule))
    except grpc.aio.AioRpcError as failure:
        if failure.code() is not grpc.StatusCode.INVALID_ARGUMENT:
            raise
        rule.strength = "should"  # no placement satisfies the rule
        await call.ask(call.stub(PlacementRulesStub).AddRule, pb.AddRuleRequest(rule=rule))
