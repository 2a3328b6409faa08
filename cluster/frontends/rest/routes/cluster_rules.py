"""Details of a cluster with its rules, and changes of these."""

from __future__ import annotations

from collections.abc import Collection, Mapping

import grpc

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, not_found
from cluster.frontends.rest.annotations import (
    Labels,
    annotate,
    annotation_of,
    annotations_below,
    described,
    refuse_changes,
)
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.routes.cluster_settings import settings_request
from cluster.frontends.rest.routes.clusters import CLUSTER, cluster_of, vms_of
from cluster.frontends.rest.routing import Routes
from cluster.frontends.rest.views.clusters import cluster_view
from cluster.frontends.rest.views.rules import RULE_TYPES, balancing_view, rule_index, rule_view
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1.balancing_pb2_grpc import BalancingStub, PlacementRulesStub

routes = Routes()

_DELETE, _MODIFY, _ADD = 0, 1, 2
#: Keys of a cluster that clients can change, and those of them that only they use.
_CHANGEABLE = ("description", "tag", "isEnableDrs", "drsSetting")
_TEXTS = ("description", "tag")
_KINDS = {number: kind for kind, number in RULE_TYPES.items() if kind != "vms-to-hosts"}


@routes.get(CLUSTER)
async def get_cluster(call: Call) -> Json:
    found, rules = await cluster_of(call), await _rules(call)
    vm_ids = {vm.spec.name: vm.id for vm in await vms_of(call)} if rules else {}
    setting = balancing_view(call.urns, found, rules.values(), vm_ids)
    setting["drsRules"] += [
        rule_view(name, int(labels["type"]), [])
        for name, labels in (await _without_vms(call)).items()
    ]
    texts = await annotation_of(call, "clusters", found.name)
    return {**described(cluster_view(call.urns, found), texts), "drsSetting": setting}


async def _without_vms(call: Call) -> dict[str, Labels]:
    """Return the rules with fewer than two VMs, which the VRM refuses. They have no effect."""
    return await annotations_below(call, "clusters", call.path["cluster"], "rules")


@routes.put(CLUSTER, Right.MANAGE_HOSTS)
async def change_cluster(call: Call) -> Json:
    """Change texts, settings for balancing, and rules in the order of the request."""
    cluster, body = await cluster_of(call), call.body
    refuse_changes(body, cluster_view(call.urns, cluster), _CHANGEABLE, "cluster")
    settings = settings_request(cluster.name, body)
    changes = [
        change
        for change in body.fields("drsSetting").objects("drsRules")
        if change.integer("operationType") is not None  # clients send unchanged rules, too
    ]
    given = {name: body.text(name) or "" for name in _TEXTS if name in body}
    if given:
        texts = await annotation_of(call, "clusters", cluster.name)
        await annotate(call, ("clusters", cluster.name), texts | given)
    if settings is not None:
        await call.ask(call.stub(BalancingStub).ConfigureBalancing, settings)
    ids = {vm.id: vm.spec.name for vm in await vms_of(call)}
    for change in changes:
        await _change(call, change, ids)
    return {}


async def _change(call: Call, change: Fields, vm_names: Mapping[str, str]) -> None:
    operation, cluster = change.integer("operationType"), call.path["cluster"]
    if operation not in (_DELETE, _MODIFY, _ADD):
        raise invalid("operationType: expected 0 (delete), 1 (modify) or 2 (add)")
    stored = await _rules(call)
    old = None
    if operation != _ADD:
        old = _find(call, change, stored, await _without_vms(call))
    if operation == _DELETE:
        await _remove(call, old or "", stored)
        return
    name, kind = change.text("ruleName") or old, change.integer("ruleType")
    if name is None:
        raise invalid("ruleName: missing")
    if kind not in _KINDS:
        raise invalid("ruleType: expected 1 (keep together) or 2 (mutually exclusive)")
    vms = [_vm_name(call, vm, vm_names) for vm in change.objects("vms")]
    if old is not None:
        await _remove(call, old, stored)
    if len(vms) < 2:
        await annotate(call, ("clusters", cluster, "rules", name), {"type": str(kind)})
        return
    try:
        await _add(
            call,
            pb.PlacementRule(cluster=cluster, name=name, kind=_KINDS[kind], vms=vms, enabled=True),
        )
    except grpc.aio.AioRpcError:
        if old in stored:
            await _add(call, stored[old])
        raise
    await annotate(call, ("clusters", cluster, "rules", name), {})


def _find(
    call: Call,
    change: Fields,
    stored: Mapping[str, pb.PlacementRule],
    without_vms: Collection[str],
) -> str:
    """Return the name of the rule that ``change`` gives by its index or name."""
    cluster, index, wanted = (
        call.path["cluster"],
        change.integer("ruleIndex"),
        change.text("ruleName"),
    )
    for name in (*stored, *without_vms):
        if rule_index(name) == index or (index is None and name == wanted):
            return name
    raise not_found(f"rule {wanted if index is None else index!r} not found in cluster {cluster}")


async def _add(call: Call, rule: pb.PlacementRule) -> None:
    await call.ask(call.stub(PlacementRulesStub).AddRule, pb.AddRuleRequest(rule=rule))


async def _remove(call: Call, name: str, stored: Mapping[str, pb.PlacementRule]) -> None:
    cluster = call.path["cluster"]
    if name in stored:
        request = pb.RemoveRuleRequest(cluster=cluster, name=name)
        await call.ask(call.stub(PlacementRulesStub).RemoveRule, request)
    else:
        await annotate(call, ("clusters", cluster, "rules", name), {})


async def _rules(call: Call) -> dict[str, pb.PlacementRule]:
    request = pb.ListRulesRequest(cluster=call.path["cluster"])
    answer = await call.ask(call.stub(PlacementRulesStub).ListRules, request)
    return {rule.name: rule for rule in answer.rules}


def _vm_name(call: Call, vm: Fields, names: Mapping[str, str]) -> str:
    urn = vm.text("urn") or vm.text("vmUrn")
    if urn is None:
        raise invalid("vms: each entry needs a VM urn")
    identity = call.urns.identity(urn, "vms")
    if identity not in names:
        raise not_found(f"VM {urn!r} not found in cluster {call.path['cluster']}")
    return names[identity]
