"""Draft of a plan, which an agent makes step by step, from any source of hosts and VMs."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping
from functools import cached_property
from typing import TypedDict

import numpy as np

from fusion.agents.columns import Rows, show_load
from fusion.arrays import Bools, Floats, Ints, some
from fusion.policy.snapshot import NORMAL, HostsSnapshot, PlacementRequest, roomy, suitable
from fusion.policy.together import common_hosts
from fusion.settings.balancing import RuleKind


class PlanView(TypedDict):
    """Observation of an agent: all hosts ``[H, HOST_COLUMNS]``, all VMs ``[V, VM_COLUMNS]``, and
    the row of the host of each VM ``[V]`` (-1: none), to which it is on its way if it migrates.
    """

    hosts: Rows
    vms: Rows
    vm_host: Ints


def view_of(hosts: Rows, vms: Rows, vm_host: Ints) -> PlanView:
    """Return an observation that keeps its values when the rows change."""
    return {"hosts": hosts.copy(), "vms": vms.copy(), "vm_host": vm_host.copy()}


class PlanDraft:
    """Plan in the making: migrations, and hosts to switch on and off.

    An agent chooses pairs of a VM and a host. In place of a VM, ``wait`` ends the plan, and
    ``switch_on`` and ``switch_off`` are for the power of the host. Later choices see the effect of
    earlier ones. What is not possible is not done.

    ``moves`` has the new hosts of VMs in the order in which they were chosen, and ``switches``
    the hosts that are to be on or off.

    It is made from these parts, by rows of hosts and VMs, and changes copies of them:

    - ``view``: what the agent sees before its first choice.
    - ``make_hosts`` returns the hosts with all VMs; those that migrate are on both hosts.
    - ``needs_of`` returns the needs of a VM, apart from its load, with its rules and the hosts that
      may have it.
    - ``demand_mhz`` and ``expected_mhz`` have the loads of VMs, and ``movable`` those that can
      migrate now.
    - ``ruled`` has the places of the rules of each VM that has some.
    - ``is_open`` hosts take VMs, and those that are ``asleep`` can be switched on; ``at_once``
      needs no time for it.
    - ``spare`` returns the number of hosts that can be switched off in a cluster of the hosts.
    - ``most_moves`` can be in the plan.
    - ``stays_on`` has the hosts that are needed for their disks.
    """

    def __init__(
        self,
        view: PlanView,
        make_hosts: Callable[[], HostsSnapshot],
        needs_of: Callable[[int], PlacementRequest],
        *,
        demand_mhz: Floats,
        expected_mhz: Floats,
        movable: Bools,
        is_open: Bools,
        asleep: Bools,
        at_once: Bools,
        ruled: Mapping[int, tuple[int, ...]],
        spare: Callable[[int], int],
        most_moves: float = math.inf,
        stays_on: Bools | None = None,
    ) -> None:
        self.moves: dict[int, int] = {}
        self.switches: dict[int, bool] = {}
        self.host = view["vm_host"].copy()
        self.wait, self.switch_on, self.switch_off = range(len(self.host), len(self.host) + 3)
        self._hosts, self._vms = view["hosts"].copy(), view["vms"]
        self._make_hosts, self._needs_of = make_hosts, needs_of
        self._demand_mhz, self._expected_mhz = demand_mhz, expected_mhz
        self._movable, self._open, self._asleep = movable.copy(), is_open.copy(), asleep.copy()
        self._at_once, self._ruled = at_once, ruled
        self._spare, self._most_moves = spare, most_moves
        self._stays_on = stays_on
        self._spares: dict[int, int] = {}
        self._left: dict[int, int] = {}  # hosts of VMs before their moves
        self._suited: dict[int, tuple[PlacementRequest, Bools]] = {}

    @cached_property
    def snapshot(self) -> HostsSnapshot:
        """Hosts with the effect of all choices. Most plans are empty and have no need of it."""
        return self._make_hosts()

    @cached_property
    def _vms_on(self) -> Ints:
        """Number of VMs on each host, or on their way there."""
        return np.bincount(self.host[self.host >= 0], minlength=len(self._open))

    @cached_property
    def _switched_off(self) -> list[int]:
        """Number of hosts of each cluster that are to be switched off."""
        return [0] * len(self.snapshot.clusters)

    def view(self) -> PlanView:
        """Return what the agent sees, with the effect of its choices."""
        return view_of(self._hosts, self._vms, self.host)

    def masks(self) -> Bools:
        """Return the possible values of both parts of a choice ``[V + 3 + H]``.

        The second part has the hosts that are possible with any first one; ``hosts_for`` is exact.
        """
        idle = self._idle()
        first = [True, some(self._asleep), some(idle)]
        return np.concatenate([self._movable, first, self._open | self._asleep])

    def hosts_for(self, what: int) -> Bools:
        """Return the hosts ``[H]`` that are possible with the first part of a choice."""
        if what < self.wait:
            return self._takers(self.unit(what))
        if what == self.wait:
            return np.ones(len(self._open), dtype=np.bool_)
        return self._asleep.copy() if what == self.switch_on else self._idle()

    def choose(self, what: int, host: int) -> bool:
        """Do what was chosen, and return whether it is possible. To wait changes nothing."""
        if what < self.wait:
            unit = self.unit(what)
            if not self._takers(unit)[host]:
                return False
            for vm in unit:
                self._move(vm, host)
        elif what != self.wait:
            if not self.hosts_for(what)[host]:
                return False
            self._switch(host, on=what == self.switch_on)
        return True

    def removable(self) -> Bools:
        """Return the hosts ``[H]`` that could be switched off if their VMs had room on others."""
        kept = self.host[(self.host >= 0) & ~self._movable]
        removable = self._needless()
        removable[kept] = False
        return removable

    def take_back(self, vms: Iterable[int]) -> None:
        """Undo the moves of ``vms``, which were the last ones."""
        for vm in vms:
            self._move(vm, self._left[vm])
            self._movable[vm] = True
            del self.moves[vm], self._left[vm]

    def close(self, hosts: Ints) -> None:
        """Let ``hosts`` take no VMs, and stay as they are."""
        self._open[hosts] = False
        self._suited.clear()

    def unit(self, vm: int) -> tuple[int, ...]:
        """Return ``vm`` and the VMs of its host that "must" rules keep together with it."""
        if vm not in self._ruled or self.snapshot.tenancy is None:
            return (vm,)
        rules, found, due = self.snapshot.tenancy.rules, {vm}, [vm]
        while due:
            uniting = {
                rule
                for rule in self._ruled[due.pop()]
                if rules[rule].kind is RuleKind.TOGETHER and rules[rule].strength.strict
            }
            for other, its in self._ruled.items() if uniting else ():
                here = other not in found and self.host[other] == self.host[vm]
                if here and not uniting.isdisjoint(its):
                    found.add(other)
                    due.append(other)
        return tuple(sorted(found))

    def _takers(self, unit: tuple[int, ...]) -> Bools:
        """Return the hosts ``[H]`` that can take ``unit``, all of whose VMs are on one host."""
        if not all(self._movable[vm] for vm in unit):
            return np.zeros(len(self._open), dtype=np.bool_)
        own, tenancy = self.host[unit[0]], self.snapshot.tenancy
        needs = [self._needs_of(vm) for vm in unit]
        if tenancy is None or unit[0] not in self._ruled:
            takers = roomy(needs[0], self.snapshot, self._suitable(needs[0]))
        else:
            for each in needs:
                tenancy.add(each.rules, int(own), -1)
            takers = common_hosts(needs, self.snapshot)
            for each in needs:
                tenancy.add(each.rules, int(own))
            takers &= self._open
        takers[own] = False
        return takers

    def _suitable(self, needs: PlacementRequest) -> Bools:
        """Return the open hosts ``[H]`` that could have a VM without rules, if they had room."""
        if id(needs) not in self._suited:  # it is kept, so that no other has its identity
            self._suited[id(needs)] = needs, suitable(needs, self.snapshot) & self._open
        return self._suited[id(needs)][1].copy()

    def _idle(self) -> Bools:
        """Return the hosts ``[H]`` that can be switched off: without VMs, and not needed."""
        idle: Bools = self._vms_on == 0
        return idle & self._needless() if some(idle & self._open) else idle & self._open

    def _needless(self) -> Bools:
        """Return the open hosts ``[H]`` of clusters that do not need all of them."""
        needless: Bools = self._open.copy()
        if self._stays_on is not None:
            needless[self._stays_on] = False
        for cluster, count in enumerate(self._switched_off):
            if cluster not in self._spares:
                self._spares[cluster] = self._spare(cluster)
            if count >= self._spares[cluster]:
                needless &= self.snapshot.cluster != cluster
        return needless

    def _move(self, vm: int, host: int) -> None:
        needs, hosts, own = self._needs_of(vm), self.snapshot, int(self.host[vm])
        demand_mhz, expected_mhz = float(self._demand_mhz[vm]), float(self._expected_mhz[vm])
        for row, times in ((own, -1), (host, 1)):
            hosts.commit(row, needs, times)
            hosts.cpu_demand_mhz[row] += times * demand_mhz
            hosts.cpu_expected_mhz[row] += times * (expected_mhz - needs.expected_mhz)
            self._vms_on[row] += times
            show_load(self._hosts, hosts, row)
        self.host[vm], self._movable[vm] = host, False
        self.moves[vm], self._left[vm] = host, own
        if len(self.moves) >= self._most_moves:
            self._movable[:] = False

    def _switch(self, host: int, *, on: bool) -> None:
        self.switches[host] = on
        self._asleep[host] = False
        self._open[host] = on and bool(self._at_once[host])
        self._suited.clear()
        if not on:
            self._switched_off[int(self.snapshot.cluster[host])] += 1
        elif self._open[host]:
            self.snapshot.state[host] = NORMAL
