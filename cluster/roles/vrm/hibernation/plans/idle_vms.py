"""Search for idle VMs, by the loads in the reports of their hosts."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

import numpy as np

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.vms.sharing_check import is_member
from cluster.rpc.enumerations import VM_STATES
from cluster.runtime.quiet import Skip, SkipConditions
from fusion.arrays import Bools, Floats, Ints, grown, some
from fusion.settings.hibernation import HibernationPlan
from fusion.vms.states import VmState

#: Samples of the load within the shortest idle time, and the longest time between two.
SAMPLES = 20
LONGEST_S = 60.0


class IdleVms:
    """VMs that hibernate when idle, one row each, and since when each of them has been idle."""

    def __init__(self, inventory: Inventory, interval_s: float) -> None:
        self._inventory = inventory
        self._interval_s = interval_s
        self._groups: Mapping[HibernationPlan, Sequence[Vm]] | None = None
        self._number: Ints = np.zeros(0, dtype=np.int64)
        self._limit_mhz: Floats = np.zeros(0)
        self._idle_s: Floats = np.zeros(0)
        self._since_s: Floats = np.zeros(0)  # by the number of the VM
        self.next_s = math.inf  # instant of the next sample

    def watch(self, groups: Mapping[HibernationPlan, Sequence[Vm]], now_s: float) -> None:
        """Watch the VMs in ``groups`` whose plans have an idle time."""
        if groups is self._groups:
            return
        self._groups, before = groups, self._number
        rows = [
            (vm.number, plan.idle_percent / 100 * vm.spec.cpu_mhz, plan.idle_s)
            for plan, vms in groups.items()
            for vm in vms
            if plan.idle_s
        ]
        self._number = np.array([row[0] for row in rows], dtype=np.int64)
        self._limit_mhz = np.array([row[1] for row in rows])
        self._idle_s = np.array([row[2] for row in rows])
        if rows and self._number.max() >= len(self._since_s):
            self._since_s = grown(self._since_s, int(self._number.max()) + 1)
        self._since_s[np.setdiff1d(self._number, before)] = now_s
        self.next_s = min(self.next_s, now_s + self._period_s()) if rows else math.inf

    def find(self, now_s: float) -> list[Vm]:
        """Return the VMs that have been idle for their idle time; it begins again for them."""
        if now_s < self.next_s:
            return []
        self.next_s = now_s + self._period_s()
        number = self._number
        load_mhz = self._inventory.usage.vms.cpu_demand_mhz[number]
        self._since_s[number[~self._works() | (load_mhz >= self._limit_mhz)]] = now_s
        found = number[now_s - self._since_s[number] >= self._idle_s]
        self._since_s[found] = now_s
        vms = [self._inventory.vms[each] for each in found.tolist()]
        # Plans may have changed. A VM with a shared volume may be a standby, which looks idle.
        return [vm for vm in vms if vm.spec.hibernation.idle_s and not is_member(vm)]

    def note_use(self, vm: Vm, used_s: float) -> None:
        """Note that clients used ``vm`` until ``used_s``, though its load does not show it."""
        self._since_s[vm.number] = used_s

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Refuse while idle times run, since they need all samples."""
        if some(self._works()):
            conditions.cannot_skip("VMs hibernate when they are idle")
        elif len(self._number):
            conditions.intervals_s.add(self._period_s())

    def skip(self, skip: Skip) -> None:
        self.next_s, self._since_s = skip.moved(self.next_s), skip.moved(self._since_s)

    def _works(self) -> Bools:
        works: Bools = self._inventory.vm_figures.state[self._number] == VM_STATES[VmState.RUNNING]
        return works

    def _period_s(self) -> float:
        shortest_s = float(self._idle_s.min()) / SAMPLES
        return max(min(shortest_s, LONGEST_S), self._interval_s)
