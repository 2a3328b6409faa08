"""Resync after a restart of the VRM: hosts register before anything is placed."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from cluster.roles.vrm.availability.host_power import HostPower
from cluster.roles.vrm.inventory.inventory import Inventory


class HostResync:
    """Ends once every host that was on has registered again, or had enough time to.

    Until then nothing can be placed, because free resources are not known. A host that boots holds
    no VMs yet, and is not waited for. At a resume of the datacenter it ends only when the VMs are
    back on their hosts.
    """

    def __init__(self, inventory: Inventory) -> None:
        self._missing = [
            host
            for host in inventory.hosts
            if host.incarnation > host.ended
            and (host.address or not host.spec.booting_s(host.incarnation))
        ]
        self._over = asyncio.Event()
        if not self._missing:
            self._over.set()

    def extend(self) -> None:
        """Let it last until the end of ``run``, although no host may be missing."""
        self._over.clear()

    @property
    def over(self) -> bool:
        return self._over.is_set()

    async def wait(self) -> bool:
        """Return when it has ended: whether it had not yet when this was called."""
        waits = not self.over
        await self._over.wait()
        return waits

    async def run(self, host_power: HostPower, then: Callable[[], Awaitable[None]]) -> None:
        """Wait for all hosts, ``then`` for something else, and end."""
        await asyncio.gather(*(host_power.wait_until_ready(host) for host in self._missing))
        await then()
        self._over.set()
