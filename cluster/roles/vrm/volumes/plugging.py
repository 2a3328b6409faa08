"""Volumes of running VMs, as their hosts have them."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.agents.client import AgentUnavailable
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.volumes.clients import VolumeHosts
from fusion.errors import FusionError, Refused
from fusion.spec import VmSpec
from fusion.vms.states import VmState

#: States in which a host can change the volumes of a VM.
_CHANGEABLE = (VmState.RUNNING, VmState.PAUSED)


@dataclass(eq=False)
class VolumePlugging:
    """Has hosts plug volumes in and out.

    A VM that got a higher epoch was started again, with the volumes that are stored as attached.
    """

    core: Core
    hosts: VolumeHosts

    async def plug_in(self, vm: Vm, epoch: int, spec: VmSpec) -> None:
        """Give a VM the volumes of ``spec``.

        Raises ``FusionError`` unless it still is on the same host at ``epoch`` after that, or still
        stopped.
        """
        host = vm.host
        if host is not None:
            await self.hosts.set_volumes(host, vm, epoch, spec.volumes)
        same = vm.host is host and vm.epoch == epoch and not vm.deleted
        is_off = vm.state in (VmState.STOPPED, VmState.CREATING)  # a copy is creating
        resting = is_off and vm.operation is None and not vm.failing_over
        if not same or vm.being_fenced or (host is None and not resting):
            raise Refused(f"VM {vm.title} was started or lost in the meantime; try again")

    async def plug_out(self, vm: Vm, epoch: int) -> None:
        """Return once no host at ``epoch`` uses other volumes for ``vm`` than those stored.

        Raises ``Refused`` if its host keeps them: the guest goes on with all.
        """
        await self.settle(vm, epoch, gives_up=True)

    async def settle(self, vm: Vm, epoch: int, *, gives_up: bool = False) -> None:
        """Send the stored volumes of ``vm`` until its host has them, or this ``gives_up``."""
        while vm.host is not None and vm.epoch == epoch and not vm.deleted:
            host = vm.host
            if host.reachable and vm.state in _CHANGEABLE:
                try:
                    await self.hosts.set_volumes(host, vm, epoch, vm.spec.volumes)
                    return
                except AgentUnavailable:
                    gives_up = False  # it may have changed them
                except FusionError:
                    if gives_up and vm.host is host and vm.epoch == epoch:
                        raise
            await self.core.clock.sleep(self.core.interval_s)
