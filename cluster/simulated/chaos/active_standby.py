"""Faults of the nodes of a role with a standby: crashes, hangs and lost machines."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager
from typing import Any

from cluster.simulated.chaos.machines import ServerCrashes, SimulatedHangs
from cluster.simulated.world.active_standby import SimulatedPair
from cluster.simulated.world.world import SimulatedWorld


class NodeFaults:
    """Nodes of ``pair`` that are down, from the first crash until the last one has ended."""

    def __init__(
        self,
        pair: SimulatedPair[Any],
        world: SimulatedWorld,
        hangs: SimulatedHangs,
        record_missed: Callable[[str], None],
    ) -> None:
        self._pair = pair
        self._hangs = hangs
        self._record_missed = record_missed
        self._crashes = ServerCrashes(world, kill=pair.kill, start=pair.start, is_up=pair.is_up)

    def crashed(self, nodes: Sequence[str]) -> AbstractAsyncContextManager[None]:
        """Kill ``nodes`` within the block; start them with their stores afterwards."""
        return self._crashes.crashed(nodes)

    @asynccontextmanager
    async def active_crashed(self) -> AsyncIterator[None]:
        """Kill the node that is active within the block."""
        active = self._pair.active
        async with self.crashed([active.name] if active is not None else []):
            yield

    @asynccontextmanager
    async def lost(self, nodes: Sequence[str]) -> AsyncIterator[None]:
        """Let ``nodes`` lose their machines within the block, and get new ones afterwards. The disk
        of one that alone has all records is kept.
        """
        for node in nodes:
            if self._pair.paired:
                self._pair.lose(node)
            else:
                self._record_missed(f"{node} keeps its disk, because no other node has all records")
        async with self.crashed(nodes):
            yield

    @contextmanager
    def hung(self, nodes: Sequence[str]) -> Iterator[None]:
        """Suspend ``nodes`` within the block."""
        with self._hangs.suspended(self._pair.processes.get(node) for node in nodes):
            yield
