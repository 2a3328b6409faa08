"""Resolver of VM states that are unknown, or do not last."""

from __future__ import annotations

import asyncio
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.host_power import HostPower
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from fusion.hosts.states import HostState
from fusion.vms.states import TRANSIENT, VmState


@dataclass(eq=False)
class VmStateResolver:
    """Waits for reports of agents, and for failovers.

    A host whose agent does not return within ``timeout_s`` is left to failure detection.
    """

    core: Core
    _: KW_ONLY
    host_power: HostPower
    timeout_s: float

    async def state(self, vm: Vm) -> VmState:
        """Return the state in which ``vm`` settles, once its host, if any, accepts requests.

        UNKNOWN means that the host stays silent, and that no failover takes the VM.
        """
        await self.core.resume.wait_for(vm)
        return await self.reported_state(vm)

    async def reported_state(self, vm: Vm) -> VmState:
        """Return the state in which ``vm`` settles, ignoring a resume of the datacenter."""
        while True:
            failover = self.core.failovers.open_for(vm) if vm.failing_over else None
            if failover is not None:
                await self.core.tasks.wait_until_ended(failover.task)
            elif vm.host is not None and vm.host.state is HostState.INITIALISING:
                await self.host_power.wait_until_ready(vm.host)
            elif vm.state is VmState.UNKNOWN:
                if not await self._is_reported(vm):
                    return VmState.UNKNOWN
            elif vm.state in TRANSIENT:
                await asyncio.shield(vm.next_settled())
            else:
                return vm.state

    async def _is_reported(self, vm: Vm) -> bool:
        """Wait for the next state of ``vm``; return whether there is one in time."""
        try:
            async with self.core.clock.timeout(self.timeout_s):
                await asyncio.shield(vm.next_settled())
        except TimeoutError:
            return vm.failing_over or vm.state is not VmState.UNKNOWN
        return True
