"""Hosts that are to be emptied: protected VMs continue on their standbys, and standbys leave."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.fault_tolerance.keeper import PairKeeper
from cluster.roles.vrm.inventory.pair_log import Pair
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.rpc.v1.agent_pb2 import PAIR_PHASE_PROTECTED
from fusion.errors import FusionError
from fusion.hosts.states import HostState

#: Longest wait for a change of a pair, in heartbeat intervals. A host that is hung gives no answer.
MOST_WAIT = 10


@dataclass(eq=False)
class HostClearing:
    """Takes hosts out of pairs, so that no VM waits for a host that disappears."""

    core: Core
    keeper: PairKeeper

    def can_switch(self, vm: Vm) -> bool:
        """Return whether the standby of ``vm`` can continue it."""
        pair = vm.pair
        if pair is None or pair.phase != PAIR_PHASE_PROTECTED or pair.standby is None:
            return False
        standby = pair.standby
        in_use = standby.state is HostState.NORMAL and standby.reachable
        return in_use and not (standby.withdrawn or standby.misses(vm.spec.arrays))

    async def switch_over(self, vms: Iterable[Vm]) -> None:
        """Let the standbys of ``vms`` continue them, as far as they can."""
        await asyncio.gather(*[self._switch(vm.pair) for vm in vms if self.can_switch(vm)])

    async def release_standbys(self, host: Host) -> None:
        """Return once ``host`` has no standby; their VMs get others."""
        pairs = [
            pair for pair in self.core.pairs.on(host) if pair.standby is host and pair.under_way
        ]
        for pair in pairs:
            self.keeper.release(pair.vm)
        await asyncio.gather(*map(self._wait_for_end, pairs))

    async def _switch(self, pair: Pair | None) -> None:
        assert pair is not None, "it can switch"
        with suppress(FusionError):  # it stays where it is, and migrates
            await self.keeper.switch(pair)
            await self._wait_for_end(pair)

    async def _wait_for_end(self, pair: Pair) -> None:
        number = pair.number
        with suppress(TimeoutError):
            async with self.core.clock.timeout(MOST_WAIT * self.core.interval_s):
                while pair.under_way and pair.number == number:
                    await pair.changed.wait()
