"""Reboots of hosts by power control."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from cluster.live.actors.power import LivePower
from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.live.run.run_state import RecordedProcess
from cluster.runtime.injector import Health
from cluster.runtime.network import Network
from fusion.chaos.faults.schedule import Fault
from fusion.errors import Refused


class Reboots:
    """Reboots: one request per host, which power control completes even if this process ends."""

    def __init__(self, network: Network, book: FaultRegistry) -> None:
        self._power = LivePower(network)
        self._book = book

    def victims(self, fault: Fault) -> tuple[RecordedProcess, ...]:
        """Return none: power control selects the processes."""
        return ()

    async def begin(self, written: WrittenFault) -> None:
        off = await self._power.without_power()
        for host in written.fault.targets:
            if host in off:
                raise Refused(f"{host} is powered off and can't be rebooted; power it on")
        await asyncio.gather(*(self._reboot(written, host) for host in written.fault.targets))

    async def end(self, written: WrittenFault, others: Sequence[WrittenFault]) -> None:
        """Do nothing: the hosts have come on again."""

    async def health(self, written: WrittenFault) -> Health:
        rebooted = sorted(self._book.applied_by(written.name))
        missed = tuple(host for host in written.fault.targets if host not in rebooted)
        if not rebooted:
            return Health(False, "no host has come back up", missed)
        return Health(True, f"{', '.join(rebooted)} rebooted", missed)

    async def _reboot(self, written: WrittenFault, host: str) -> None:
        await self._power.reset(host)
        self._book.mark_applied(written.name, host)
