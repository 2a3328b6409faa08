"""Metrics by which alerts and dashboards distinguish outages from planned work."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from fusion.vms.states import VmHealth


class DownMetrics:
    """Publishes the health of VMs, and the hosts that nobody needs."""

    def __init__(self, core: Core) -> None:
        self._core = core

    def publish(self) -> None:
        gauge, of_vm = self._core.published.gauge, ("cluster", "vm", "vm_name")
        text = "VMs by health. All should be running except those that are at-rest"
        gauge("fusion_vrm_vms_by_health", text, self._counts, "cluster", "health")
        text = "1 for a VM that should be running but is down, or whose host is not responding"
        gauge("fusion_vrm_vm_down", text, self._down, *of_vm, "reason")
        text = "1 for a VM that isn't meant to be running, such as one that an operator stopped"
        gauge("fusion_vrm_vm_at_rest", text, self._at_rest, *of_vm)
        text = "1 for a host in maintenance mode that has no VMs, even if it is dead"
        gauge("fusion_vrm_host_out_of_service", text, self._hosts, "cluster", "host")

    def _judged(self) -> Iterator[tuple[Vm, VmHealth]]:
        vms = self._core.inventory.vms.values()
        return zip(vms, self._core.health.of(vms), strict=True)

    def _counts(self) -> dict[tuple[str, str], int]:
        found = Counter((vm.spec.cluster, health) for vm, health in self._judged())
        clusters = (cluster.name for cluster in self._core.inventory.datacenter.clusters)
        return {(name, it.value): found[name, it] for name in clusters for it in VmHealth}

    def _down(self) -> dict[tuple[str, ...], int]:
        shown = {health for health in VmHealth if health.is_down or health is VmHealth.SILENT}
        return {
            (vm.spec.cluster, vm.id, vm.name, _reason(vm, health)): 1
            for vm, health in self._judged()
            if health in shown and (vm.failing_over or vm.name not in self._core.health.unwatched)
        }

    def _at_rest(self) -> dict[tuple[str, ...], int]:
        at_rest = VmHealth.AT_REST
        return {(vm.spec.cluster, vm.id, vm.name): 1 for vm, it in self._judged() if it is at_rest}

    def _hosts(self) -> dict[tuple[str, ...], int]:
        inventory = self._core.inventory
        unused = (
            it for it in inventory.present_hosts if it.maintenance and not inventory.vms_on(it)
        )
        return {(host.spec.cluster, host.name): 1 for host in unused}


def _reason(vm: Vm, health: VmHealth) -> str:
    """Return the label ``reason``, which says what a waiting VM is waiting for."""
    if health is VmHealth.WAITING:
        return (VmHealth.RESTARTING if vm.failing_over else VmHealth.OFF).value
    return health.value
