"""Hosts to which the VMs of a consolidation plan can go, and the choice among them."""

from __future__ import annotations

import math
from dataclasses import dataclass
from itertools import compress

import numpy as np

from fusion.arrays import Bools, Floats, Ints
from fusion.studies.decisions.curves import POINTS, Curves
from fusion.studies.decisions.overload import ALLOWANCE, Overload, predicted_load

#: Allowance for the rounding of costs.
_ROUNDING_W = 1e-9


@dataclass(frozen=True, slots=True)
class Hosts:
    """Hosts ``[H]`` of a cluster; those of one ``kind`` are alike.

    ``memory`` is infinite if a plan is to ignore memory.
    """

    kind: Ints
    capacity_mhz: Floats
    core_mhz: Floats
    memory: Floats
    curves: Curves


@dataclass(frozen=True, slots=True)
class Held:
    """Demand, use and memory of the VMs on hosts ``[H]``, and the power that the hosts draw now.

    ``history`` ``[S, H]`` has the last demands of these VMs as shares of the processors.
    """

    wanted_mhz: Floats
    used_mhz: Floats
    memory: Floats
    watts: Floats
    history: Floats


@dataclass(frozen=True, slots=True)
class Leaving:
    """Needs of VMs ``[K]`` that leave their hosts. ``history_mhz`` ``[S, K]`` are demands."""

    demand_mhz: Floats
    vcpu_mhz: Floats
    memory: Floats
    history_mhz: Floats


#: Columns of ``Targets`` with a value for each host.
_COLUMNS = (
    "hosts",
    "_capacity",
    "_core",
    "_kind",
    "_first",
    "_watts",
    "_wanted",
    "_used",
    "_free",
)

#: Demand, use and free memory of a host, the least rise of its costs, predicted load and history.
_Holding = tuple[float, float, float, float, float, Floats]


class Targets:
    """Hosts with the rows ``hosts``, in rising order, with what they hold by the plan so far.

    The cost of a host is its power with the VM and all that is planned, less its power now. An
    empty host takes any VM that its processors can carry; others must not be overloaded afterwards.

    Costs are computed for many VMs at once. Those of a host that takes a VM then rise by the least
    that this may add, and are computed again only if the host would be chosen. ``_cost`` leaves
    out the hosts whose predicted load a VM would raise too far, and ``_any_cost`` has them too.
    """

    def __init__(self, every_host: Hosts, held: Held, overload: Overload, hosts: Ints) -> None:
        self.hosts = hosts
        self._overload, self._curves = overload, every_host.curves
        self._uses_history = overload.samples > 0
        self._limit = math.inf if self._uses_history else overload.limit
        self.checks_memory = bool(np.isfinite(every_host.memory).any())
        self._capacity = every_host.capacity_mhz[hosts]
        self._core = every_host.core_mhz[hosts]
        self._kind = every_host.kind[hosts]
        self._first = self._kind * POINTS
        self._watts = held.watts[hosts]
        self._wanted, self._used = held.wanted_mhz[hosts], held.used_mhz[hosts]
        self._free = (every_host.memory - held.memory)[hosts]
        history = held.history[:, hosts]
        self._history_of = list(np.ascontiguousarray(history.T))
        expected = np.where(self._used > 0, predicted_load(overload.weights, history), np.nan)
        self._predicted_of: list[float] = expected.tolist()
        self._list()

    def _list(self) -> None:
        """Copy the columns to lists, which are faster for single hosts."""
        self._capacity_of, self._core_of = self._capacity.tolist(), self._core.tolist()
        self._wanted_of, self._used_of = self._wanted.tolist(), self._used.tolist()
        self._free_of, self._watts_of = self._free.tolist(), self._watts.tolist()
        self._least_core = min((core for core in self._core_of if core > 0), default=0.0)
        self._some_empty = 0.0 in self._used_of
        self._all_granted = self._used_of == self._wanted_of
        self._curve_of = [self._curves.of_kind[kind] for kind in self._kind.tolist()]
        self._added, self._added_of = np.zeros(len(self.hosts)), [0.0] * len(self.hosts)
        least = self._curves.least_rise[self._kind] / self._capacity
        self._least_of: list[float] = least.tolist()

    def keep(self, chosen: Bools) -> None:
        """Drop all hosts but the ``chosen`` ones ``[N]``."""
        for name in _COLUMNS:
            setattr(self, name, getattr(self, name)[chosen])
        self._history_of = list(compress(self._history_of, chosen.tolist()))
        self._predicted_of = list(compress(self._predicted_of, chosen.tolist()))
        self._list()

    def room_mhz(self) -> Floats:
        """Return what the processors of the hosts ``[N]`` have left for more VMs."""
        held_mhz = self._used if self._uses_history else self._wanted
        room_mhz = np.maximum(min(self._limit, 1.0) * self._capacity - held_mhz, 0.0)
        return np.where(self._core <= 0, 0.0, room_mhz)

    def room_of_memory(self) -> Floats:
        """Return the memory that the hosts ``[N]`` have left for more VMs."""
        return np.where(self._core <= 0, 0.0, np.maximum(self._free, 0.0))

    def close(self, place: int) -> None:
        """Let the host at ``place`` take no more VMs."""
        self._core[place] = self._core_of[place] = -1.0
        self._hold(place, math.inf, math.inf, -math.inf, math.inf)

    def expect(self, vms: Leaving) -> None:
        """Prepare for ``vms``, which ``place`` then has by their numbers."""
        columns = vms.demand_mhz.tolist(), vms.vcpu_mhz.tolist(), vms.memory.tolist()
        self._needs = list(zip(*columns, strict=True))
        self._cost = self._any_cost = self._costs(vms)
        self._added, self._added_of = np.zeros(len(self.hosts)), [0.0] * len(self.hosts)
        self._history_mhz, self._shares = vms.history_mhz.T, dict[float, Floats]()
        self._predicted_mhz = [math.nan] * len(self._needs)
        if self._overload.weights.size:
            added_mhz = predicted_load(self._overload.weights, vms.history_mhz)
            self._predicted_mhz = added_mhz.tolist()
            expected = added_mhz[:, None] / self._capacity + self._predicted_of
            self._cost = np.where(expected > 1 + ALLOWANCE, math.inf, self._cost)

    def place(self, vms: range, *, together: bool) -> list[int]:
        """Return the place of the host of each VM, chosen one after the other; -1 if there is none.

        If they have to find hosts ``together``, and one does not, none is placed, and the list is
        empty.
        """
        if not len(self.hosts):  # all are overloaded
            return [] if together else [-1] * len(vms)
        if together and self.checks_memory:
            least = self._any_cost[vms.start : vms.stop].min(axis=1)
            if math.inf in least.tolist():  # hosts only fill up: it will have none later, either
                return []
        before: dict[int, _Holding] = {}
        found: list[int] = []
        for number in vms:
            place = self._cheapest(number)
            if place < 0 and together:
                for changed, (*held, expected, history) in before.items():
                    self._hold(changed, *held)
                    self._predicted_of[changed], self._history_of[changed] = expected, history
                return []
            found.append(place)
            if place < 0:
                continue
            demand_mhz, _, memory = self._needs[number]
            wanted, used = self._wanted_of[place], self._used_of[place]
            free, added = self._free_of[place], self._added_of[place]
            if together and place not in before:
                expected, history = self._predicted_of[place], self._history_of[place]
                before[place] = wanted, used, free, added, expected, history
            added += self._least_of[place] * demand_mhz - _ROUNDING_W
            self._hold(place, wanted + demand_mhz, used + demand_mhz, free - memory, added)
            if self._uses_history:
                self._history_of[place] = self._history_with(number, place)
                rise = self._predicted_mhz[number] / self._capacity_of[place]
                self._predicted_of[place] += rise
                if self._cost is not self._any_cost and not rise >= 0:
                    self._cost[:, place] = self._any_cost[:, place]  # it may take more VMs now
        return found

    def _hold(self, place: int, wanted: float, used: float, free: float, added: float) -> None:
        self._wanted[place] = self._wanted_of[place] = wanted
        self._used[place] = self._used_of[place] = used
        self._free[place] = self._free_of[place] = free
        self._added[place] = self._added_of[place] = added

    def _costs(self, vms: Leaving) -> Floats:
        """Return the cost ``[K, N]`` of each host for each VM; infinite if it cannot take it."""
        demand_mhz = vms.demand_mhz[:, None]
        load = (self._used + demand_mhz) / self._capacity
        if self._uses_history:
            excluded = load > 1
        else:
            wanted = load
            if not self._all_granted:
                wanted = (self._wanted + demand_mhz) / self._capacity
            excluded = wanted > self._limit
            if self._some_empty:
                excluded &= self._used != 0
        if vms.demand_mhz.max(initial=0.0) > self._least_core:
            excluded |= self._core < vms.vcpu_mhz[:, None]
        if self.checks_memory:
            excluded |= self._free < vms.memory[:, None]
        costs = self._curves.watts(np.minimum(load, 1.0), self._first)
        costs -= self._watts
        np.putmask(costs, excluded, math.inf)
        return costs

    def _cheapest(self, number: int) -> int:
        """Return the place of the cheapest host for a VM, the first of equal ones; -1 if there is
        none.
        """
        cost, added_of = self._cost[number] + self._added, self._added_of
        demand_mhz, vcpu_mhz, memory = self._needs[number]
        exact = -1  # the last host whose cost was computed again
        while True:
            place = int(cost.argmin())
            if cost.item(place) == math.inf:
                return -1
            if place != exact and added_of[place]:
                cost[place], exact = self._cost_of(place, demand_mhz, vcpu_mhz, memory), place
            elif self._uses_history and self._overloads(number, place):
                cost[place] = math.inf
            else:
                return place

    def _overloads(self, number: int, place: int) -> bool:
        """Return whether a VM would overload the host at ``place``, given its history."""
        capacity = self._capacity_of[place]
        expected: float = self._predicted_of[place] + self._predicted_mhz[number] / capacity
        if abs(expected - 1) > ALLOWANCE:  # not if it is NaN
            return expected > 1
        if not self._used_of[place]:
            return False
        load = (self._wanted_of[place] + self._needs[number][0]) / capacity
        return self._overload.is_over(load, self._history_with(number, place))

    def _history_with(self, number: int, place: int) -> Floats:
        """Return the history ``[S]`` that the host at ``place`` would have with a VM."""
        capacity = self._capacity_of[place]
        shares = self._shares.get(capacity)
        if shares is None:
            shares = self._shares[capacity] = np.divide(self._history_mhz, capacity, order="C")
        history: Floats = self._history_of[place] + shares[number]
        return history

    def _cost_of(self, place: int, demand_mhz: float, vcpu_mhz: float, memory: float) -> float:
        """Return the cost of the host at ``place`` for a VM, as ``_costs`` does."""
        capacity, used = self._capacity_of[place], self._used_of[place]
        load = (used + demand_mhz) / capacity
        if (
            load > 1
            or ((self._wanted_of[place] + demand_mhz) / capacity > self._limit and used != 0)
            or self._core_of[place] < vcpu_mhz
            or self._free_of[place] < memory
        ):
            return math.inf
        base, rise = self._curve_of[place]
        tenth = int(load * 10)
        watts = base[tenth] + rise[tenth] * (load - tenth / 10) * 100
        cost: float = watts - self._watts_of[place]
        return cost
