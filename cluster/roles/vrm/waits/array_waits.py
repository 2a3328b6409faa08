"""Waits for silent arrays: those of stopped VMs, and the reason why an array is silent."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from cluster.roles.vrm.availability.storage_heartbeats import StorageHeartbeats
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from cluster.roles.vrm.waits.site_power import SitePowerWatch
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait

_NO_WITNESS = "its remaining node can't continue without the witness"


@dataclass(eq=False)
class ArrayWaits:
    """Reads the present state, so the order in which the VRM noticed failures does not matter."""

    heartbeats: StorageHeartbeats
    site_power: SitePowerWatch
    #: Array pairs that have no active node, and lack the witness for a takeover.
    without_witness: Collection[str]

    def waits_of(self, vm: Vm, hosts: Sequence[Host]) -> list[Wait]:
        """Return a wait for each array without which ``vm`` can't start on any of ``hosts``."""
        unanswered = self.heartbeats.unanswered
        renewal_s = self.heartbeats.core.inventory.datacenter.renewal_s  # since the last answer
        waits = [
            Wait(vm.name, WaitCause.NO_STORAGE, array, unanswered[array] - renewal_s)
            for array in vm.writable_arrays
            if array in unanswered
        ]
        if not waits and hosts and all(host.misses(vm.spec.arrays) for host in hosts):
            array = next(it for it in vm.spec.arrays if it in hosts[0].missed)
            waits.append(Wait(vm.name, WaitCause.NO_STORAGE, array, FIRST_SEEN))
        return waits

    def with_reason(self, wait: Wait) -> Wait:
        """Return a wait for an array with its boot or its missing witness, if that is the cause."""
        if wait.cause is WaitCause.NO_STORAGE and wait.subject in self.without_witness:
            return replace(wait, detail=_NO_WITNESS)
        return self.site_power.with_boot(wait)
