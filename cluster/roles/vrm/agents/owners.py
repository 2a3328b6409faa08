"""Owners of VMs whose hosts and home array decide on them: what the VRM asks about the outcome."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.agents.client import AgentClient
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm, VmOperation
from fusion.errors import FusionError
from fusion.hosts.states import HostState


@dataclass(eq=False)
class Owners:
    """Asks home arrays for epochs, and hosts for an answer that separates old reports from new."""

    core: Core
    arrays: ArrayClient
    agents: AgentClient

    async def epoch(self, vm: Vm) -> int:
        """Return the epoch of ``vm`` at its home array, which is asked until it answers."""
        while (epoch := await self.try_epoch(vm)) is None:
            await self.core.clock.sleep(self.core.interval_s)
        return epoch

    async def try_epoch(self, vm: Vm) -> int | None:
        """Return the epoch of ``vm``, ``None`` if its home array does not answer."""
        try:
            return await self.arrays.epoch(vm)
        except FusionError:
            return None

    async def accept_reports(self, host: Host, operation: VmOperation) -> None:
        """Accept the VM's state in reports of ``host`` again, from the next ones on.

        Reports under way may be older than the outcome. The sequence of an answer that ``host``
        gives now separates them.
        """
        while operation.unanswered and host.state is HostState.INITIALISING:
            await self.core.clock.sleep(self.core.interval_s)
        if operation.unanswered and host.reachable:
            with suppress(FusionError):  # then it is lost, and registers again
                await self.agents.discard(host, [])
        self.core.operations.end(operation)
