"""Faults of the nodes of a role with a standby: crashes, hangs and lost machines."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager
from typing import Any

from cluster.runtime.clock import Clock
from cluster.simulated.chaos.machines import RETRY_S, SimulatedHangs
from cluster.simulated.world.active_standby import SimulatedPair
from fusion.errors import FusionError


class NodeFaults:
    """Nodes of ``pair`` that are down, from the first crash until the last one has ended."""

    def __init__(
        self,
        pair: SimulatedPair[Any],
        clock: Clock,
        hangs: SimulatedHangs,
        record_missed: Callable[[str], None],
    ) -> None:
        self._pair = pair
        self._clock = clock
        self._hangs = hangs
        self._record_missed = record_missed
        self._crashes: Counter[str] = Counter()

    @asynccontextmanager
    async def crashed(self, nodes: Sequence[str]) -> AsyncIterator[None]:
        """Kill ``nodes`` within the block; start them with their stores afterwards."""
        for node in nodes:
            self._crashes[node] += 1
            self._pair.kill(node)
        yield
        for node in nodes:
            self._crashes[node] -= 1
        for node in nodes:
            while not self._crashes[node] and not self._pair.is_up(node):
                try:
                    await self._pair.start(node)
                except FusionError:  # killed again before it served
                    await self._clock.sleep(RETRY_S)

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
                self._record_missed(f"{node} keeps its disk, for no other node has all records")
        async with self.crashed(nodes):
            yield

    @contextmanager
    def hung(self, nodes: Sequence[str]) -> Iterator[None]:
        """Suspend ``nodes`` within the block."""
        with self._hangs.suspended(self._pair.processes.get(node) for node in nodes):
            yield
