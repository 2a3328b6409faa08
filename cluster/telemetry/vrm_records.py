"""The events, failovers, migrations and recommendations of the VRM during a run."""

from __future__ import annotations

from collections.abc import Sequence

import grpc

from cluster.rpc.v1 import balancing_pb2, balancing_pb2_grpc, vrm_pb2, vrm_pb2_grpc
from cluster.telemetry.kept_records import KeptRecords


class VrmRecords:
    """The kept records of each kind."""

    def __init__(self, channel: grpc.aio.Channel) -> None:
        self._vrm = vrm_pb2_grpc.VrmStub(channel)
        self._balancing = balancing_pb2_grpc.BalancingStub(channel)
        self.events = KeptRecords(self._events_after, lambda _: True)
        self.failovers = KeptRecords(self._failovers_after, has_ended)
        self.migrations = KeptRecords(self._migrations_after, has_ended)
        self.recommendations = KeptRecords(self._recommendations_after, has_ended)
        self.kinds = self.events, self.failovers, self.migrations, self.recommendations

    async def begin(self, limit_s: float) -> None:
        """Leave out earlier records. Raises ``AioRpcError``.

        Earlier recommendations stay, because they may be applied during the run.
        """
        await self.failovers.skip(limit_s)
        await self.migrations.skip(limit_s)
        request = vrm_pb2.WatchEventsRequest(last=1)
        async for event in self._vrm.WatchEvents(request, timeout=limit_s):
            self.events.after = event.number

    async def _events_after(self, after: int, limit_s: float | None) -> list[vrm_pb2.Event]:
        request = vrm_pb2.WatchEventsRequest(after=after)
        return [event async for event in self._vrm.WatchEvents(request, timeout=limit_s)]

    async def _failovers_after(
        self, after: int, limit_s: float | None
    ) -> Sequence[vrm_pb2.Failover]:
        request = vrm_pb2.ListFailoversQuery(after=after)
        return (await self._vrm.ListFailovers(request, timeout=limit_s)).failovers

    async def _migrations_after(
        self, after: int, limit_s: float | None
    ) -> Sequence[vrm_pb2.MigrationRecord]:
        request = vrm_pb2.ListMigrationsQuery(after=after)
        return (await self._vrm.ListMigrations(request, timeout=limit_s)).migrations

    async def _recommendations_after(
        self, after: int, limit_s: float | None
    ) -> Sequence[balancing_pb2.Recommendation]:
        request = balancing_pb2.ListRecommendationsRequest(after=after)
        return (await self._balancing.ListRecommendations(request, timeout=limit_s)).recommendations


def has_ended(
    record: vrm_pb2.Failover | vrm_pb2.MigrationRecord | balancing_pb2.Recommendation,
) -> bool:
    return record.ended_s >= 0
