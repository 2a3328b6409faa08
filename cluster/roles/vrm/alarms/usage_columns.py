"""Usage of clusters, hosts and VMs in per cent, from the last reports of the hosts."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.vrm.alarms.alarm_log import AlarmObject
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import name_of
from cluster.rpc.enumerations import HOST_STATES
from fusion.arrays import Floats
from fusion.hosts.states import HostState
from fusion.policy.placement import most_mhz
from fusion.vms.states import vm_id

_NORMAL = HOST_STATES[HostState.NORMAL]


class UsageColumn(NamedTuple):
    """Usage of all objects of one kind; ``describe`` returns the object of a row."""

    percent: Floats
    keys: Sequence[str]
    describe: Callable[[int], AlarmObject]


class UsageColumns:
    """Columns by the name of the alarm.

    Hosts that do not report use nothing, nor do VMs that are off. The capacity of a cluster is that
    of its hosts in use.
    """

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory
        self._columns: dict[str, Callable[[], UsageColumn]] = {
            "cluster.cpu-usage": lambda: self._clusters(*self._cpu()),
            "cluster.memory-usage": lambda: self._clusters(*self._memory()),
            "host.cpu-usage": lambda: self._hosts(*self._cpu()),
            "host.memory-usage": lambda: self._hosts(*self._memory()),
            "vm.cpu-usage": self._vms,
        }
        # Of VMs by number, for one revision of the inventory.
        self._revision = -1
        self._vm_mhz = np.zeros(0)
        self._vm_ids: list[str] = []

    def read(self, alarm: str) -> UsageColumn:
        return self._columns[alarm]()

    def _cpu(self) -> tuple[Floats, Floats]:
        return self._inventory.usage.hosts.cpu_used_mhz, self._inventory.host_figures.cpu_mhz

    def _memory(self) -> tuple[Floats, Floats]:
        used = self._inventory.usage.hosts.memory_used_bytes
        return used.astype(np.float64), self._inventory.host_figures.memory_bytes.astype(np.float64)

    def _hosts(self, used: Floats, capacity: Floats) -> UsageColumn:
        hosts = self._inventory.hosts

        def describe(row: int) -> AlarmObject:
            return AlarmObject(hosts[row].name, hosts[row].spec.cluster, hosts[row].name)

        return UsageColumn(_percent(used, capacity), [host.name for host in hosts], describe)

    def _clusters(self, used: Floats, capacity: Floats) -> UsageColumn:
        names = list(self._inventory.clusters)
        row_of = {name: row for row, name in enumerate(names)}
        clusters = [row_of[host.spec.cluster] for host in self._inventory.hosts]
        in_use = self._inventory.host_figures.state == _NORMAL
        total = np.bincount(clusters, used * in_use, len(names)).astype(np.float64)
        of = np.bincount(clusters, capacity * in_use, len(names)).astype(np.float64)
        return UsageColumn(
            _percent(total, of), names, lambda row: AlarmObject(names[row], names[row])
        )

    def _vms(self) -> UsageColumn:
        inventory = self._inventory
        if self._revision != inventory.revisions.total:
            self._revision = inventory.revisions.total
            self._vm_mhz = np.zeros(len(inventory.vm_figures.state))
            for number, vm in inventory.vms.items():
                self._vm_mhz[number] = most_mhz(vm.spec)
            self._vm_ids = [vm_id(number) for number in range(len(self._vm_mhz))]
        used = inventory.usage.vms.cpu_used_mhz
        count = min(len(used), len(self._vm_mhz))

        def describe(row: int) -> AlarmObject:
            vm = inventory.vms[row]
            return AlarmObject(vm.id, vm.spec.cluster, name_of(vm.host), vm.id, vm.name)

        percent = _percent(used[:count], self._vm_mhz[:count])
        return UsageColumn(percent, self._vm_ids[:count], describe)


def _percent(used: Floats, capacity: Floats) -> Floats:
    shares: Floats = np.divide(used, capacity, out=np.zeros(len(used)), where=capacity > 0.0)
    return 100.0 * shares
