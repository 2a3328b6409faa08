"""Service for rules on the hosts of VMs."""

from __future__ import annotations

from cluster.roles.vrm.placement.rule_store import RuleStore
from cluster.rpc.balancing import rule_from_message, rule_to_message
from cluster.rpc.errors import unary
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import balancing_pb2_grpc
from fusion.settings.balancing import Rule


class PlacementRulesService(balancing_pb2_grpc.PlacementRulesServicer):
    """Lists and changes the rules of clusters."""

    def __init__(self, rules: RuleStore) -> None:
        self._rules = rules

    def _message(self, cluster: str, rule: Rule) -> pb.PlacementRule:
        return rule_to_message(rule, cluster, self._rules.why_broken(cluster, rule))

    @unary
    async def ListRules(self, request: pb.ListRulesRequest) -> pb.ListRulesResponse:
        found = self._rules.all(request.cluster, request.only)
        return pb.ListRulesResponse(rules=[self._message(cluster, rule) for cluster, rule in found])

    @unary
    async def AddRule(self, request: pb.AddRuleRequest) -> pb.PlacementRule:
        return self._message(
            *self._rules.add(request.rule.cluster, rule_from_message(request.rule))
        )

    @unary
    async def RemoveRule(self, request: pb.RemoveRuleRequest) -> pb.PlacementRule:
        cluster, rule = self._rules.remove(request.cluster, request.name)
        return rule_to_message(rule, cluster)

    @unary
    async def EnableRule(self, request: pb.EnableRuleRequest) -> pb.PlacementRule:
        return self._message(
            *self._rules.enable(request.cluster, request.name, enabled=request.enabled)
        )
