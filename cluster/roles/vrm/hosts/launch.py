"""The launch of a datacenter: hosts that are on from the start, then its VM groups."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass

from cluster.roles.vrm.availability.host_power import HostPower
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.vms.deployment import Deployment, GroupDeployment
from cluster.roles.vrm.vms.lifetimes import VmLifetimes
from fusion.spec import PlannedVm
from fusion.vms.states import VmState


@dataclass(eq=False)
class DatacenterLaunch:
    """Powers on each host that is wanted on, for the first time, and deploys the VM groups that are
    still missing.
    """

    inventory: Inventory
    deployment: GroupDeployment
    host_power: HostPower
    resync: HostResync
    lifetimes: VmLifetimes

    async def run(self, vms: Sequence[PlannedVm]) -> None:
        """Launch the datacenter, or finish the launch after a restart of the VRM, and follow the
        lifetimes of its VMs.
        """
        groups = self.deployment.plan([vm for vm in vms if not vm.created_s])
        async with asyncio.TaskGroup() as hosts:
            for host in self.inventory.hosts:
                if not host.incarnation and not host.switched_off:
                    hosts.create_task(self.host_power.power_on(host))
            hosts.create_task(self.resync.run(self.host_power))
        async with asyncio.TaskGroup() as work:
            for group in groups:
                work.create_task(self._deploy(group))
            work.create_task(self.lifetimes.run(vms))

    async def _deploy(self, group: Deployment) -> None:
        """Deploy a group, and pause those of its VMs that begin so."""
        await self.deployment.deploy(group)
        for planned in group.vms:
            vm = self.inventory.vm_named(planned.spec.name) if planned.paused else None
            if vm is not None and vm.state is VmState.RUNNING:
                self.lifetimes.lifecycle.pause(vm, "")
