"""Random actions of operators on clusters with balancing, power management or rules."""

from __future__ import annotations

from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import balancing_pb2_grpc
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from fusion.spec import Datacenter

KINDS = PLAN, APPLY, ENABLE_RULE = "plan", "apply", "enable-rule"

#: Share of the rules that an operator enables; the others are disabled.
_ENABLED = 0.7


def kinds_for(datacenter: Datacenter) -> dict[str, int]:
    """Return the kinds of actions that are possible in ``datacenter``, with their weights."""
    planned = any(cluster.planned for cluster in datacenter.clusters)
    ruled = any(cluster.rules for cluster in datacenter.clusters)
    return ({PLAN: 4, APPLY: 8} if planned else {}) | ({ENABLE_RULE: 6} if ruled else {})


class BalancingOrders:
    """Plans clusters at once, applies what waits for an operator, and switches rules."""

    def __init__(self, datacenter: Datacenter, network: Network) -> None:
        self._network = network
        self._rules = [
            (cluster.name, rule.name) for cluster in datacenter.clusters for rule in cluster.rules
        ]

    async def perform(self, kind: str, pick: float, amount: float, limit_s: float) -> None:
        """Perform an action; ``pick`` chooses the rule, and ``amount`` whether it is to apply."""
        channel = self._network.channel(VRM)
        if kind == ENABLE_RULE:
            cluster, name = self._rules[int(pick * len(self._rules))] if self._rules else ("", "")
            switched = pb.EnableRuleRequest(cluster=cluster, name=name, enabled=amount < _ENABLED)
            rules = balancing_pb2_grpc.PlacementRulesStub(channel)
            await rules.EnableRule(switched, timeout=limit_s)
            return
        balancing = balancing_pb2_grpc.BalancingStub(channel)
        if kind == PLAN:
            await balancing.RunBalancing(pb.RunBalancingRequest(), timeout=limit_s)
        else:
            everything = pb.ApplyRecommendationsRequest(all=True)
            await balancing.ApplyRecommendations(everything, timeout=limit_s)
