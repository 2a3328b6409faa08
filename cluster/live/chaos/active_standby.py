"""Lost machines of the nodes of a VRM or an array with a standby, in the live world."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import grpc

from cluster.live.chaos.book import Book
from cluster.live.chaos.machines import ANSWER_S, GONE_S, LiveRoleCrashes
from cluster.live.chaos.process_lookup import ProcessLookup
from cluster.live.run.fault_registry import WrittenFault
from cluster.live.run.power_history import PowerHistory
from cluster.rpc.v1 import replicas_pb2, replicas_pb2_grpc
from cluster.runtime.injector import KEEPS_DISK, Health
from cluster.runtime.network import Network


class PairNodeLosses(LiveRoleCrashes):
    """A node is killed, and its stores are removed before it starts again, unless it alone has all
    records.
    """

    def __init__(
        self, lookup: ProcessLookup, book: Book, history: PowerHistory, network: Network
    ) -> None:
        super().__init__(lookup, book, history)
        self._network = network

    async def begin(self, written: WrittenFault) -> None:
        lost: list[str] = []
        for pair in self._lookup.run.nodes.values():
            affected = [node for node in written.fault.targets if node in pair]
            lost += affected[:1] if affected and await self._is_complete(pair) else ()
        await self._book.inject(written, lost)
        await self._until_dead(written)
        await self._lookup.until(
            lambda: self._book.records.affected(written.name) >= set(lost),
            GONE_S,
            f"{', '.join(lost)} still has its disk",
        )

    async def health(self, written: WrittenFault) -> Health:
        health = await super().health(written)
        lost = self._book.records.affected(written.name)
        kept = [node for node in written.fault.targets if node not in lost]
        if not (health.acting and kept):
            return health
        text = f"{health.detail}; {kept[0]} {KEEPS_DISK}"
        return replace(health, detail=text, missed=tuple(dict.fromkeys((*health.missed, *kept))))

    async def _is_complete(self, pair: Sequence[str]) -> bool:
        """Return whether the standby has all records of the active node."""
        found = set()
        for node in pair:
            stub = replicas_pb2_grpc.VrmNodeStub(self._network.channel(node))
            try:
                answer = await stub.GetRole(replicas_pb2.GetRoleRequest(), timeout=ANSWER_S)
            except grpc.aio.AioRpcError:
                return False
            found.add((answer.role, answer.missing))
        return found == {("paired", 0), ("standby", 0)}
