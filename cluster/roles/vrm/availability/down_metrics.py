"""Metrics by which alerts distinguish outages from planned work."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from fusion.health.accounts.causes import WaitCause
from fusion.health.host_vms import unwatched_vms
from fusion.vms.states import MAY_BE_FROZEN, VmState

_MAY_BE_DOWN = (VmState.UNKNOWN, *MAY_BE_FROZEN, VmState.FAULT_RESUMING, VmState.STOPPED)
_OF_NEEDS = (WaitCause.BOOT_NEEDS, WaitCause.MISSED_NEEDS)


class DownMetrics:
    """Publishes the VMs that should run and do not, and the hosts that nobody needs."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._unwatched = unwatched_vms(core.inventory.datacenter)
        #: Revision of the inventory at which ``_candidates`` were chosen.
        self._revision = -1
        #: VMs in a state of ``_MAY_BE_DOWN``, so that a scrape need not check running VMs.
        self._candidates: list[Vm] = []

    def publish(self) -> None:
        gauge = self._core.published.gauge
        text = (
            "1 for a VM that should be running but is frozen, not responding, restarting, off "
            "after a failure, or waiting for VMs it depends on"
        )
        gauge("fusion_vrm_vm_down", text, self._vms, "cluster", "vm", "vm_name", "reason")
        text = "1 for a host in maintenance mode that has no VMs, even if it is dead"
        gauge("fusion_vrm_host_out_of_service", text, self._hosts, "cluster", "host")

    def _vms(self) -> dict[tuple[str, ...], int]:
        inventory = self._core.inventory
        if self._revision != inventory.revisions.total:
            self._revision = inventory.revisions.total
            self._candidates = [
                vm
                for vm in inventory.vms.values()
                if vm.state in _MAY_BE_DOWN and vm.name not in self._unwatched
            ]
        vms = (*self._candidates, *(each.vm for each in self._core.failovers.under_way()))
        reasons = dict.fromkeys(self._without_needs(), "needs")
        reasons |= {vm: why for vm in vms if (why := _reason(vm))}
        return {(vm.spec.cluster, vm.id, vm.name, why): 1 for vm, why in reasons.items()}

    def _without_needs(self) -> list[Vm]:
        """Return the VMs whose guests wait for other VMs, or have given that up."""
        names = (wait.vm for _, wait in self._core.waits.open() if wait.cause in _OF_NEEDS)
        return list(filter(None, map(self._core.inventory.vm_named, names)))

    def _hosts(self) -> dict[tuple[str, ...], int]:
        inventory = self._core.inventory
        unused = (
            it for it in inventory.present_hosts if it.maintenance and not inventory.vms_on(it)
        )
        return {(host.spec.cluster, host.name): 1 for host in unused}


def _reason(vm: Vm) -> str:
    """Return why health counts ``vm`` as an outage; nothing if it does not."""
    if vm.failing_over or vm.state is VmState.FAULT_RESUMING:
        return "restarting"
    if vm.state in MAY_BE_FROZEN and vm.held:
        return "frozen"
    if vm.state is VmState.UNKNOWN:
        return "silent"
    return "off" if (vm.abandoned or vm.awaits_host) and not vm.holds.barred else ""
