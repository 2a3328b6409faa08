"""Changes that put a VM of a simulation into the state that it has in the running datacenter.

A launch begins with all VMs running or stopped for good. These changes then call the simulated VRM
directly, since it would refuse some as orders, and no order makes a VM wait for HA or for its host.
From there on, the VRM's own procedures bring the VM back.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.availability.restart_plans import note_shutdown_with_host
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.roles.vrm.inventory.records import Desired, Host, Vm, VmOperation
from cluster.roles.vrm.vms.autostart import Autostart
from cluster.roles.vrm.vms.lifecycle import VmLifecycle
from cluster.rpc.v1.common_pb2 import STOP_MODE_FORCE, STOP_MODE_SAFE
from fusion.policy.availability.restart_plan import Stop


@dataclass(frozen=True, slots=True)
class VmChange:
    """A change of the VM ``name``, ``age_s`` before the present; if infinite, before all others."""

    name: str
    age_s: float = math.inf

    def apply(self, vrm: VrmInspection, vm: Vm, present_s: float) -> None:
        """Make the change. ``present_s`` is the present by the clock of ``vrm``."""
        raise NotImplementedError


@dataclass(frozen=True, slots=True)
class Halt(VmChange):
    """Stops the VM at once."""

    #: Whether its host is to start it again, as after an orderly reboot.
    is_with_host: bool = False

    def apply(self, vrm: VrmInspection, vm: Vm, present_s: float) -> None:
        lifecycle = vrm.part(VmLifecycle)
        lifecycle.stop(vm, STOP_MODE_FORCE, "")
        if self.is_with_host:
            note_shutdown_with_host(lifecycle.core, vm, Stop.HOST_REBOOT)


@dataclass(frozen=True, slots=True)
class Pause(VmChange):
    def apply(self, vrm: VrmInspection, vm: Vm, present_s: float) -> None:
        vrm.part(VmLifecycle).pause(vm, "")


@dataclass(frozen=True, slots=True)
class Boot(VmChange):
    """Boots the guest on its host."""

    #: Whether the guest shuts down first.
    is_orderly: bool = False
    #: Whether HA has started it, so that other restarts may wait for it.
    is_restart: bool = False

    def apply(self, vrm: VrmInspection, vm: Vm, present_s: float) -> None:
        lifecycle, host = vrm.part(VmLifecycle), vm.host
        if host is None:
            lifecycle.start(vm, "", lifecycle.core.inventory.known_host(vm.last_host))
            return
        lifecycle.reboot(vm, STOP_MODE_SAFE if self.is_orderly else STOP_MODE_FORCE, "")
        if self.is_restart and vm.operation is not None:
            lifecycle.core.spawn(_adopt(vrm.part(HighAvailability), vm.operation, host))


async def _adopt(availability: HighAvailability, reboot: VmOperation, host: Host) -> None:
    """Count ``reboot`` as a restart by HA, once the guest record has its outage."""
    await reboot.answered.wait()
    if not reboot.void:
        availability.adopt_boot(reboot.vm, host)


@dataclass(frozen=True, slots=True)
class AwaitHost(VmChange):
    """Leaves a halted VM to its host."""

    #: The launch may have put the VM elsewhere, as for an affinity rule.
    host: str = ""
    #: Whether a failure has stopped it. Otherwise it was shut down with its host.
    is_lost: bool = True
    #: Time since its host has returned; None if that is still to come.
    returned_ago_s: float | None = None

    def apply(self, vrm: VrmInspection, vm: Vm, present_s: float) -> None:
        inventory = vrm.part(VmLifecycle).core.inventory
        vm.last_host = self.host
        if self.is_lost:
            vm.loss_count += 1
            inventory.vm_states.set_desired(vm, Desired.RUNNING)
        if self.returned_ago_s is not None:
            host = inventory.host(vm.last_host)
            vrm.part(Autostart).assume_return(host, present_s - self.returned_ago_s)


@dataclass(frozen=True, slots=True)
class AwaitHa(VmChange):
    """Hands a halted VM to HA."""

    cause: FailoverCause = FailoverCause.DEAD
    #: Time from the present to the end of its fencing; None if that has to wait for an array.
    fenced_in_s: float | None = None

    def apply(self, vrm: VrmInspection, vm: Vm, present_s: float) -> None:
        availability = vrm.part(HighAvailability)
        if self.fenced_in_s is not None:
            availability.fencing.assume_leases(vm, until_s=present_s + self.fenced_in_s)
        availability.restart_stopped(vm, availability.core.inventory.host(vm.last_host), self.cause)
