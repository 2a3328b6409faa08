"""Metrics by which alerts and dashboards distinguish outages from planned work."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from prometheus_client.core import GaugeMetricFamily, Metric

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.telemetry.metrics.vrm import Series
from fusion.vms.states import VmHealth

_Figures = dict[tuple[str, ...], int]

_OF_VMS = (
    (
        "fusion_vrm_vms_by_health",
        "VMs by health. All should be running except those that are at-rest",
        ("cluster", "health"),
    ),
    (
        "fusion_vrm_vm_down",
        "1 for a VM that should be running but is down, or whose host is not responding",
        ("cluster", "vm", "vm_name", "reason"),
    ),
    (
        "fusion_vrm_vm_at_rest",
        "1 for a VM that isn't meant to be running, such as one that an operator stopped",
        ("cluster", "vm", "vm_name"),
    ),
)


class DownMetrics:
    """Publishes the health of VMs, and the hosts that nobody needs."""

    def __init__(self, core: Core) -> None:
        self._core = core

    def publish(self) -> None:
        self._core.published.metrics(self._vms, _render)
        text = "1 for a host in maintenance mode that has no VMs, even if it is dead"
        gauge = self._core.published.gauge
        gauge("fusion_vrm_host_out_of_service", text, self._hosts, "cluster", "host")

    def _vms(self) -> tuple[_Figures, ...]:
        """Return the figures of ``_OF_VMS``, from one pass over all VMs."""
        inventory, rule, up = self._core.inventory, self._core.health, VmHealth.UP
        vms = inventory.vms.values()
        clusters = (cluster.name for cluster in inventory.datacenter.clusters)
        known = [it.value for it in VmHealth if it is not VmHealth.DOWN]
        counts: _Figures = {(name, it): 0 for name in clusters for it in known}
        for name, count in Counter(vm.spec.cluster for vm in vms).items():
            counts[name, up.value] = count
        down: _Figures = {}
        at_rest: _Figures = {}
        for vm, health in [it for it in zip(vms, rule.of(vms), strict=True) if it[1] is not up]:
            labels = vm.spec.cluster, vm.id, vm.name
            counts[vm.spec.cluster, up.value] -= 1
            counts[vm.spec.cluster, health.value] += 1
            is_missed = vm.failing_over or vm.name not in rule.unwatched
            if health is VmHealth.AT_REST:
                at_rest[labels] = 1
            elif is_missed and health is not VmHealth.STARTING:
                down[*labels, _reason(vm, health)] = 1
        return counts, down, at_rest

    def _hosts(self) -> dict[tuple[str, ...], int]:
        inventory = self._core.inventory
        unused = (
            it for it in inventory.present_hosts if it.maintenance and not inventory.vms_on(it)
        )
        return {(host.spec.cluster, host.name): 1 for host in unused}


def _render(datacenter: str, figures: tuple[_Figures, ...]) -> Iterator[Metric]:
    for described, values in zip(_OF_VMS, figures, strict=True):
        yield from Series(GaugeMetricFamily, *described).render(datacenter, values)


def _reason(vm: Vm, health: VmHealth) -> str:
    """Return the label ``reason``, which says what a waiting VM is waiting for."""
    if health is VmHealth.WAITING:
        return (VmHealth.RESTARTING if vm.failing_over else VmHealth.OFF).value
    return health.value
