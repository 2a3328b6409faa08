"""Prometheus metrics of the hosts in a process and of their VMs."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import numpy as np
from numpy.typing import NDArray
from prometheus_client.core import Metric, Sample
from prometheus_client.registry import Collector

from cluster.telemetry.metrics.exposition import LabelSet
from cluster.telemetry.metrics.guest_faults import vm_faults
from cluster.telemetry.metrics.guest_paces import host_paces, vm_paces
from cluster.telemetry.metrics.host_memory import host_memory, vm_memory
from cluster.telemetry.metrics.host_numa import host_numa, vm_numa
from cluster.telemetry.metrics.host_power import HostPower
from fusion.fleet.disks import DiskUse
from fusion.fleet.frames import MemoryUse
from fusion.fleet.numa import NumaUse
from fusion.fleet.paces import GuestPaces
from fusion.fleet.sharing import SharedMemory
from fusion.fleet.view import CODE_OF, STATES, FleetView, HostColumns, VmColumns
from fusion.settings.guest_faults import GuestFault
from fusion.spec import HostSpec
from fusion.vms.states import VmState, vm_id


@dataclass(frozen=True, slots=True)
class Series[Columns]:
    """One metric, with a sample for every host (or VM) from a column of the view."""

    name: str
    documentation: str
    values: Callable[[Columns], NDArray[Any]]

    def family(self, labels: Sequence[LabelSet], columns: Columns, rows: NDArray[Any]) -> Metric:
        """Return the samples of ``rows``; ``labels`` has an entry for every row."""
        counter = self.name.endswith("_total")
        family = Metric(
            self.name.removesuffix("_total"), self.documentation, "counter" if counter else "gauge"
        )
        values = self.values(columns)[rows].tolist()
        family.samples = [
            Sample(self.name, labels[row], value)
            for row, value in zip(rows.tolist(), values, strict=True)
        ]
        return family


#: Metrics of powered hosts. Capacities exclude the share of Dom0.
HOST_SERIES: tuple[Series[HostColumns], ...] = (
    Series(
        "fusion_host_cpu_capacity_mhz",
        "CPU capacity for VMs: cores times MHz, less Dom0's share",
        lambda hosts: hosts.cpu_capacity_mhz,
    ),
    Series(
        "fusion_host_cpu_demand_mhz",
        "CPU demand of the host's guests, before limits",
        lambda hosts: hosts.cpu_demand_mhz,
    ),
    Series(
        "fusion_host_cpu_used_mhz",
        "CPU used by the host's VMs",
        lambda hosts: hosts.cpu_used_mhz,
    ),
    Series(
        "fusion_host_cpu_used_mhz_seconds_total",
        "CPU work done by VMs since the host was powered on, in MHz times emulated seconds",
        lambda hosts: hosts.cpu_used_mhz_s,
    ),
    Series(
        "fusion_host_cpu_short_of_reservations",
        "1 if the host cannot meet its VMs' CPU reservations, otherwise 0",
        lambda hosts: hosts.short_of_reservations.astype(np.int64),
    ),
    Series(
        "fusion_host_memory_bytes",
        "Memory for VMs: total memory less Dom0's share",
        lambda hosts: hosts.memory_bytes,
    ),
    Series(
        "fusion_host_memory_used_bytes",
        "Memory allocated to the host's VMs",
        lambda hosts: hosts.memory_used_bytes,
    ),
    Series(
        "fusion_host_vms",
        "VMs on the host, excluding stopped ones",
        lambda hosts: hosts.vms,
    ),
)

#: Metrics of VMs on a host.
VM_SERIES: tuple[Series[VmColumns], ...] = (
    Series("fusion_vm_vcpus", "The VM's vCPU count", lambda vms: vms.vcpus),
    Series("fusion_vm_memory_bytes", "The VM's memory size", lambda vms: vms.memory_bytes),
    Series(
        "fusion_vm_cpu_demand_mhz",
        "The guest's CPU demand, before limits",
        lambda vms: vms.cpu_demand_mhz,
    ),
    Series(
        "fusion_vm_cpu_used_mhz",
        "CPU used by the VM",
        lambda vms: vms.cpu_used_mhz,
    ),
    Series(
        "fusion_vm_cpu_used_mhz_seconds_total",
        "CPU work done by the VM on this host, in MHz times emulated seconds",
        lambda vms: vms.cpu_used_mhz_s,
    ),
    Series(
        "fusion_vm_cpu_ready_seconds_total",
        "Emulated seconds that the VM's vCPUs waited for CPU capacity on this host",
        lambda vms: vms.cpu_ready_s,
    ),
    Series(
        "fusion_vm_cpu_shares",
        "The VM's weight under CPU contention",
        lambda vms: vms.cpu_shares,
    ),
    Series(
        "fusion_vm_cpu_reservation_mhz",
        "The VM's CPU reservation",
        lambda vms: vms.cpu_reservation_mhz,
    ),
)

CPU_LIMIT: Series[VmColumns] = Series(
    "fusion_vm_cpu_limit_mhz",
    "The VM's CPU limit; absent if it has none",
    lambda vms: vms.cpu_limit_mhz,
)

UP: Series[HostColumns] = Series(
    "fusion_host_up", "1 if the host is powered on, otherwise 0", lambda hosts: hosts.on.astype(int)
)


class HostMetrics(Collector):
    """Renders the hosts of a process and their VMs from the view that ``view`` returns.

    Scrapes run in their own threads, so that only immutable views are read. ``hosts`` are those of
    the view, in its order.
    """

    def __init__(
        self,
        datacenter: str,
        hosts: Sequence[HostSpec],
        view: Callable[[], FleetView],
        disk_use: Callable[[], DiskUse | None] = lambda: None,
        shared_memory: Callable[[], SharedMemory | None] = lambda: None,
        *,
        memory_use: Callable[[], MemoryUse | None] = lambda: None,
        guest_paces: Callable[[], GuestPaces | None] = lambda: None,
        numa_use: Callable[[], NumaUse | None] = lambda: None,
        faulty_guests: Callable[[], Sequence[tuple[str, int, GuestFault]]] = tuple,
    ) -> None:
        self._view = view
        self._disk_use = disk_use
        self._shared_memory = shared_memory
        self._memory_use = memory_use
        self._guest_paces = guest_paces
        self._numa_use = numa_use
        self._faulty_guests = faulty_guests
        self._host_labels = [
            LabelSet({"datacenter": datacenter, "cluster": host.cluster, "host": host.name})
            for host in hosts
        ]
        self._info = _info(hosts, self._host_labels)
        self._cores = _cores(hosts, self._host_labels)
        self._power = HostPower(hosts, self._host_labels)
        self._vm_labels = _VmLabels(self._host_labels)

    def collect(self) -> Iterator[Metric]:
        view = self._view()
        yield self._info
        yield self._cores
        yield UP.family(self._host_labels, view.hosts, np.arange(len(self._host_labels)))
        powered = np.flatnonzero(view.hosts.on)
        for host_series in HOST_SERIES:
            yield host_series.family(self._host_labels, view.hosts, powered)
        yield self._saved(powered.tolist())
        yield from self._power.collect(view.hosts)
        vms = view.vms
        known = self._vm_labels.of(vms)
        on_host = np.flatnonzero(vms.state != CODE_OF[VmState.STOPPED])
        yield known.states(vms)
        for vm_series in VM_SERIES:
            yield vm_series.family(known.labels, vms, on_host)
        yield CPU_LIMIT.family(known.labels, vms, on_host[np.isfinite(vms.cpu_limit_mhz[on_host])])
        faulty = self._faulty_guests()
        yield vm_faults(faulty, view.hosts.names, known.labels, known.rows if faulty else {})
        yield from known.disks(self._disk_use())
        use = self._memory_use()
        if use is not None:
            yield from host_memory(use, self._host_labels)
            yield from vm_memory(use, known.labels, known.rows)
        paces = self._guest_paces()
        if paces is not None:
            yield from host_paces(paces, self._host_labels)
            yield from vm_paces(paces, known.labels, known.rows)
        nodes = self._numa_use()
        if nodes is not None:
            yield from host_numa(nodes, self._host_labels)
            yield from vm_numa(nodes, known.labels, known.rows)

    def _saved(self, powered: Sequence[int]) -> Metric:
        """Return the memory that hosts save, computed for this scrape."""
        family = Metric(
            "fusion_host_memory_saved_bytes",
            "Host memory saved by page sharing between linked clones",
            "gauge",
        )
        shared = self._shared_memory()
        if shared is not None:
            saved_bytes = shared.saved_bytes.tolist()
            family.samples = [
                Sample(family.name, self._host_labels[row], saved_bytes[row]) for row in powered
            ]
        return family


class _VmLabels:
    """Labels of all VMs of a view, built again only where VMs came or left."""

    def __init__(self, host_labels: Sequence[LabelSet]) -> None:
        self._host_labels = host_labels
        self._last: _LabelledVms | None = None

    def of(self, vms: VmColumns) -> _LabelledVms:
        last = self._last
        if last is None or not last.are(vms):
            last = self._last = _LabelledVms(vms, self._host_labels)
        return last


class _LabelledVms:
    """The VMs of a view with their labels, also with the label of each state so far."""

    def __init__(self, vms: VmColumns, host_labels: Sequence[LabelSet]) -> None:
        self._vms = vms
        self.labels = [
            LabelSet({**host_labels[row], "vm": vm_id(number), "vm_name": name})
            for row, number, name in zip(
                vms.host_row.tolist(), vms.number.tolist(), vms.names, strict=True
            )
        ]
        self._in_state: list[dict[int, LabelSet]] = [{} for _ in self.labels]

    def are(self, vms: VmColumns) -> bool:
        """Return whether these are the same VMs, on the same hosts, in the same order."""
        return (
            self._vms.names == vms.names
            and np.array_equal(self._vms.number, vms.number)
            and np.array_equal(self._vms.host_row, vms.host_row)
        )

    def disks(self, use: DiskUse | None) -> Iterator[Metric]:
        """Yield the disk loads of the VMs that have one and are still there, and by volume."""
        vms = () if use is None else zip(use.host_row.tolist(), use.vm_number.tolist(), strict=True)
        rows = [self.rows.get(vm, -1) for vm in vms]
        for name, documentation in (
            ("wanted", "Disk IOPS demanded by the guest"),
            ("served", "Disk IOPS served to the guest"),
        ):
            family = Metric(f"fusion_vm_disk_{name}_iops", documentation, "gauge")
            totals = defaultdict[int, float](float)
            for row, value in zip(rows, getattr(use, name).tolist() if rows else (), strict=True):
                totals[row] += value
            family.samples = [
                Sample(family.name, self.labels[row], value)
                for row, value in totals.items()
                if row >= 0
            ]
            yield family
        text = "IOPS served by each of the guest's volumes, by volume index"
        family = Metric("fusion_vm_volume_served_iops", text, "gauge")
        if use is not None:
            family.samples = [
                Sample(family.name, {**self.labels[row], "volume": str(index)}, value)
                for row, index, value in zip(
                    rows, use.volume.tolist(), use.served.tolist(), strict=True
                )
                if row >= 0
            ]
        yield family

    @cached_property
    def rows(self) -> dict[tuple[int, int], int]:
        """Rows by host row and number."""
        vms = zip(self._vms.host_row.tolist(), self._vms.number.tolist(), strict=True)
        return {vm: row for row, vm in enumerate(vms)}

    def states(self, vms: VmColumns) -> Metric:
        """Return a sample per VM, labelled with its state in ``vms``."""
        family = Metric("fusion_vm_state", "1 for the VM's current state", "gauge")
        family.samples = [
            Sample(family.name, self._labels_in(code, row), 1)
            for row, code in enumerate(vms.state.tolist())
        ]
        return family

    def _labels_in(self, code: int, row: int) -> LabelSet:
        seen = self._in_state[row]
        if code not in seen:
            seen[code] = LabelSet({**self.labels[row], "state": STATES[code].value})
        return seen[code]


def _info(hosts: Sequence[HostSpec], labels: Sequence[LabelSet]) -> Metric:
    """Return the constant properties of hosts, to join with other metrics."""
    family = Metric("fusion_host", "Host hardware details; always 1", "info")
    family.samples = [
        Sample(
            "fusion_host_info",
            LabelSet(
                {
                    **of_host,
                    "rack": host.rack,
                    "sockets": str(host.sockets),
                    "cores": str(host.cores),
                    "core_mhz": f"{host.core_mhz:g}",
                    "cpu_generation": host.cpu_generation,
                }
            ),
            1,
        )
        for host, of_host in zip(hosts, labels, strict=True)
    ]
    return family


def _cores(hosts: Sequence[HostSpec], labels: Sequence[LabelSet]) -> Metric:
    """Return the cores as a number, since PromQL cannot calculate with a label."""
    family = Metric("fusion_host_cores", "The host's physical core count", "gauge")
    family.samples = [
        Sample(family.name, of_host, host.cores)
        for host, of_host in zip(hosts, labels, strict=True)
    ]
    return family
