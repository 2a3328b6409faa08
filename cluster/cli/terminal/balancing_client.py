"""Calls of the service for balancing."""

from __future__ import annotations

from collections.abc import Sequence

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.api.worlds.remote import RemoteConnection
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1.balancing_pb2_grpc import BalancingStub


class BalancingClient:
    """Client for the balance of clusters. All calls raise ``FusionError``."""

    def __init__(self, client: RemoteConnection) -> None:
        self._client = client
        self._stub = BalancingStub(client.channel)

    async def clusters(self, names: Sequence[str]) -> list[pb.ClusterBalancing]:
        request = pb.GetBalancingRequest(clusters=names)
        return list((await self._client.call(self._stub.GetBalancing, request)).clusters)

    async def configure(
        self, values: pb.ConfigureBalancingRequest, fields: Sequence[str]
    ) -> pb.ClusterBalancing:
        """Change ``fields``, such as ``balancing.criterion``, to those of ``values``."""
        values.mask.CopyFrom(FieldMask(paths=fields))
        return await self._client.call(self._stub.ConfigureBalancing, values)

    async def run(self, cluster: str) -> pb.RunBalancingResponse:
        request = pb.RunBalancingRequest(cluster=cluster)
        return await self._client.call(self._stub.RunBalancing, request)

    async def recommendations(self, cluster: str, *, open_only: bool) -> list[pb.Recommendation]:
        request = pb.ListRecommendationsRequest(cluster=cluster, open=open_only)
        answer = await self._client.call(self._stub.ListRecommendations, request)
        return list(answer.recommendations)

    async def apply(
        self, numbers: Sequence[int], *, every: bool, cluster: str
    ) -> list[pb.Recommendation]:
        request = pb.ApplyRecommendationsRequest(numbers=numbers, all=every, cluster=cluster)
        answer = await self._client.call(self._stub.ApplyRecommendations, request)
        return list(answer.recommendations)
