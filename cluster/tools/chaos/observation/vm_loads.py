"""Loads of single VMs at both sites: their CPU ready, and the shortages that they meet."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

import numpy as np

from cluster.rpc.v1 import vrm_pb2
from cluster.runtime.parties import at_site
from cluster.tools.chaos.observation.measurements import matching_rows
from fusion.chaos.experiment.figures import LATENCY, LONGEST_OVERLOAD, READY_SHARE
from fusion.chaos.experiment.formatting import FigureKey
from fusion.chaos.experiment.missing_requests import OF_LATENCY
from fusion.chaos.experiment.pressures import CpuLoads, DiskLoads, cpu_pressures, disk_pressures
from fusion.chaos.experiment.shortage_causes import OF_HOST_LOADS, OF_SHORTAGES
from fusion.chaos.experiment.shortages import Pressure, ShortageLog
from fusion.chaos.experiment.spec import Condition, Experiment
from fusion.spec import Datacenter, HostSpec, PresentDatacenter


def vm_loads_for(
    experiment: Experiment, present: Callable[[], PresentDatacenter]
) -> VmLoads | None:
    """Return an observer only if a condition needs one, since it slows each measurement."""
    figures = OF_SHORTAGES | OF_LATENCY
    conditions = [each for each in experiment.conditions if each.figure in figures]
    return VmLoads(conditions, present) if conditions else None


class VmLoads:
    """Follows the loads for ``conditions``. Each measurement counts until the next one."""

    def __init__(
        self, conditions: Sequence[Condition], present: Callable[[], PresentDatacenter]
    ) -> None:
        self.log = ShortageLog()
        self._present = present
        self._with_disks = any(each.figure == LATENCY for each in conditions)
        self._with_busiest = any(each.figure in OF_HOST_LOADS for each in conditions)
        patterns = (each.pattern for each in conditions if each.figure == READY_SHARE)
        # ``HostLoads`` has the CPU ready of all VMs, which needs no loads of single ones.
        self._patterns = tuple(dict.fromkeys(filter(None, patterns)))
        self._clients = present().clients
        self._at_s = 0.0
        #: Demand and unmet demand of each pattern: at the last measurement, and until then.
        self._last_mhz = np.zeros((len(self._patterns), 2))
        self._total_mhz_s = np.zeros((len(self._patterns), 2))

    def measure(
        self,
        at_s: float,
        first: vrm_pb2.States | None,
        second: vrm_pb2.States | None,
    ) -> None:
        """Take the answers of the VRMs of both sites. One that is missing adds nothing."""
        self._total_mhz_s += self._last_mhz * (at_s - self._at_s)
        self._last_mhz[:] = 0.0
        self._at_s = at_s
        datacenter = self._present()
        pressures = self._measure_site(first, datacenter)
        if datacenter.second_site is not None:
            other = datacenter.second_site.datacenter
            there = self._measure_site(second, other)
            pressures += (replace(each, name=at_site(each.name, other.name)) for each in there)
        self.log.record(at_s, pressures)

    def outcomes(self) -> Iterator[tuple[str, float]]:
        """Yield the longest overload, and the CPU ready of each pattern with any demand."""
        overloads_s = (each.host_overload_s for each in self.log.shortages())
        yield LONGEST_OVERLOAD, max(overloads_s, default=0.0)
        totals = self._total_mhz_s.tolist()
        for pattern, (demand, unmet) in zip(self._patterns, totals, strict=True):
            if demand:
                yield str(FigureKey(READY_SHARE, pattern)), unmet / demand

    def _measure_site(self, states: vrm_pb2.States | None, site: Datacenter) -> list[Pressure]:
        if states is None or not states.loads.cpu_demand_mhz:
            return []
        cpu = _cpu_loads(states, site.hosts)
        unmet_mhz = np.maximum(cpu.demand_mhz - cpu.used_mhz, 0.0)
        for row, pattern in enumerate(self._patterns):
            ours = matching_rows(pattern, cpu.vm.tolist())
            self._last_mhz[row] += cpu.demand_mhz[ours].sum(), unmet_mhz[ours].sum()
        pressures = list(cpu_pressures(cpu, site.hosts, with_busiest=self._with_busiest))
        if self._with_disks:
            pressures += disk_pressures(self._disk_loads(states), site.arrays)
        return pressures

    def _disk_loads(self, states: vrm_pb2.States) -> DiskLoads:
        loads = states.loads
        vms = np.array(states.vm[:])[loads.vm_row[:]]
        # The last entry is for VMs without a host, whose row is -1.
        host_of_vm = np.array([*states.host, ""])[states.host_row[:]]
        writes = np.zeros(len(vms))
        limit = np.array(loads.write_limit_iops[:])
        row_of: dict[tuple[str, str], int] = {}
        for row, (vm, volume) in enumerate(zip(vms.tolist(), loads.volume, strict=True)):
            row_of.setdefault((vm, ""), row)  # a client without a volume writes to the first one
            row_of.setdefault((vm, volume), row)
        for client in self._clients:
            target = row_of.get((client.vm, client.volume))
            if target is not None:
                writes[target] += 1.0 / client.every_s
                by_bytes = loads.write_limit_bytes_s[target] / client.size_bytes
                limit[target] = min(limit[target], by_bytes)
        return DiskLoads(
            vm=vms,
            host=host_of_vm[loads.vm_row[:]],
            array=np.array(loads.array[:], np.str_),
            wanted=np.array(loads.wanted_iops[:]),
            served=np.array(loads.served_iops[:]),
            client_writes=writes,
            write_limit=limit,
        )


def _cpu_loads(states: vrm_pb2.States, hosts: Sequence[HostSpec]) -> CpuLoads:
    row_of = {host.name: row for row, host in enumerate(hosts)}
    # The last entry is for VMs without a host, whose row is -1.
    rows = np.array([*(row_of.get(name, -1) for name in states.host), -1])
    host_row = rows[states.host_row[:]]
    on_host = host_row >= 0
    return CpuLoads(
        vm=np.array(states.vm[:])[on_host],
        host_row=host_row[on_host],
        demand_mhz=np.array(states.loads.cpu_demand_mhz[:])[on_host],
        used_mhz=np.array(states.vm_cpu_used_mhz[:])[on_host],
        limit_mhz=np.array(states.loads.cpu_limit_mhz[:])[on_host],
    )
