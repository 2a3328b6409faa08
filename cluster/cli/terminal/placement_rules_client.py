"""Connection of the command line to the rules for the hosts of VMs."""

from __future__ import annotations

from cluster.api.worlds.remote import RemoteConnection
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1.balancing_pb2_grpc import PlacementRulesStub


class RulesClient:
    """Client of the rules of one VRM. All calls raise ``FusionError``, like those of ``client``."""

    def __init__(self, client: RemoteConnection) -> None:
        self._call = client.call
        self._stub = PlacementRulesStub(client.channel)

    async def rules(self, cluster: str = "") -> list[pb.PlacementRule]:
        request = pb.ListRulesRequest(cluster=cluster)
        return list((await self._call(self._stub.ListRules, request)).rules)

    async def add(self, rule: pb.PlacementRule) -> pb.PlacementRule:
        return await self._call(self._stub.AddRule, pb.AddRuleRequest(rule=rule))

    async def remove(self, name: str, cluster: str) -> pb.PlacementRule:
        """Remove a rule; ``cluster`` can be empty if only one has it."""
        request = pb.RemoveRuleRequest(cluster=cluster, name=name)
        return await self._call(self._stub.RemoveRule, request)

    async def enable(self, name: str, cluster: str, *, enabled: bool) -> pb.PlacementRule:
        """Enable or disable a rule; ``cluster`` can be empty if only one has it."""
        request = pb.EnableRuleRequest(cluster=cluster, name=name, enabled=enabled)
        return await self._call(self._stub.EnableRule, request)
