"""Working copy of a cluster that is being planned: its hosts with all planned moves done."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import compress
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints, some, sums
from fusion.policy.balancing.headroom import (
    DEMAND,
    MEMORY,
    QUANTITIES,
    RESERVATION,
    RESERVED_MEMORY,
    VARIANCE,
    VCPUS,
    CostModel,
)
from fusion.policy.balancing.loads import load_by
from fusion.policy.balancing.state import ClusterState, Reason, Switch
from fusion.policy.placement import ROUNDING_MHZ
from fusion.policy.rules import matches
from fusion.policy.vcpu_limits import ROUNDING_VCPUS
from fusion.settings.balancing import Automation, Criterion, RuleKind, VmException

#: Rows that each criterion balances.
LOADS = {
    Criterion.CPU: (DEMAND,),
    Criterion.MEMORY: (MEMORY,),
    Criterion.BOTH: (DEMAND, MEMORY),
    Criterion.CONFIGURED: (VCPUS, MEMORY),
}

_SHOWN = DEMAND, MEMORY, VCPUS

#: VMs that must move together, by their rows.
Unit = tuple[int, ...]


class PlannedMove(NamedTuple):
    """Migration of a VM. Moves of one ``group`` only help together."""

    vm: int
    source: int
    target: int
    reason: Reason
    rule: str
    group: int


@dataclass(frozen=True, slots=True)
class Mark:
    """State of a draft to return to."""

    held: Floats
    most: Floats
    host: Ints
    standby: Ints
    free: Bools
    count: Ints
    moves: int


class Draft:
    """Plan in the making.

    ``sizes`` ``[Q, V]`` and ``held`` ``[Q, H]`` have the quantities of VMs and hosts, and
    ``first_held`` those of hosts without any move. ``host`` ``[V]`` are the hosts of VMs,
    ``standby`` ``[V]`` those of their standbys, and ``open`` ``[H]`` the hosts that take VMs. VMs
    that are ``free`` can still be moved in this plan.
    "Must" rules can open hosts that are ``asleep``, those of the first group first. ``woken`` has
    the rule and the VM for which each of them was opened. Hosts that are ``needed`` stay on.
    """

    def __init__(self, state: ClusterState) -> None:
        hosts, vms = state.hosts, state.vms
        self.state = state
        self.moves: list[PlannedMove] = []
        self._groups = 0
        self.switches: list[Switch] = []
        self.blocking: dict[str, str] = {}  # reasons by the names of rules
        self.asleep: tuple[tuple[int, ...], ...] = ()
        self.woken: dict[int, tuple[int, int]] = {}
        self.needed = hosts.stays_on
        self.lacking = ""  # size of a waiting VM for which no room can be made
        self.host = vms.host.copy()
        self.standby = vms.standby.copy()
        self.open = hosts.on & hosts.open
        self.free = vms.movable.copy()
        self.willing = _willing(state)
        self.tenancy = state.tenancy.copy()
        self.ruled = tuple(compress(range(len(vms.rules)), vms.rules))
        self._members = self._companies()

        self.sizes = np.empty((QUANTITIES, len(vms.names)))
        self.sizes[DEMAND] = vms.demand_mhz
        self.sizes[VARIANCE] = np.square(vms.deviation_mhz)
        self.sizes[MEMORY] = vms.memory_bytes
        self.sizes[RESERVATION] = vms.reservation_mhz
        self.sizes[VCPUS] = vms.vcpus
        self.sizes[RESERVED_MEMORY] = vms.reserved_bytes
        count = len(hosts.names)
        self.held = np.stack([sums(vms.host, size, count) for size in self.sizes])
        self.first_held = self.held.copy()

        cpu_mhz = np.maximum(hosts.cpu_mhz, 1.0)
        cores = np.maximum(hosts.cores, 1).astype(np.float64)
        memory = np.maximum(hosts.memory_bytes, 1).astype(np.float64)
        self.capacity = np.stack([cpu_mhz, cpu_mhz, memory, cpu_mhz, cores, memory])
        self.most = np.full(self.held.shape, np.inf)
        self.most[MEMORY] = hosts.memory_bytes - hosts.leaving_bytes
        self.most[RESERVATION] = hosts.cpu_mhz - hosts.leaving_mhz + ROUNDING_MHZ
        self.most[RESERVED_MEMORY] = hosts.frames_bytes
        if hosts.most_vcpus is not None:
            self.most[VCPUS] = hosts.most_vcpus + ROUNDING_VCPUS
        self.costs = CostModel(
            self.capacity,
            thread_mhz=state.threads * cpu_mhz / cores,
            loads=LOADS[state.balancing.criterion],
            interval_s=state.interval_s,
        )

    def _companies(self) -> dict[int, list[int]]:
        """Return the VMs of each rule that keeps VMs together."""
        members: dict[int, list[int]] = defaultdict(list)
        rules, of_vm = self.tenancy.rules, self.state.vms.rules
        for vm in self.ruled:
            for rule in of_vm[vm]:
                if rules[rule].kind is RuleKind.TOGETHER:
                    members[rule].append(vm)
        return members

    @property
    def left(self) -> int:
        """Number of moves that the plan can still have."""
        return self.state.moves - len(self.moves)

    @property
    def cpu(self) -> Floats:
        """Demand ``[H]`` as a share of the processors."""
        share: Floats = self.held[DEMAND] / self.capacity[DEMAND]
        return share

    def demands_mhz(self, units: Sequence[Unit]) -> Floats:
        """Return the demand ``[U]`` of all VMs of each of ``units``."""
        of_vm = self.sizes[DEMAND]
        demands_mhz: Floats = of_vm[[unit[0] for unit in units]]
        for place, unit in enumerate(units):
            if len(unit) > 1:
                demands_mhz[place] = of_vm[list(unit)].sum()
        return demands_mhz

    def crowded(self, limits: Floats) -> Bools:
        """Return the open hosts ``[H]`` whose CPU load is above ``limits`` with several VMs."""
        several = np.bincount(self.host, minlength=len(self.open)) > 1
        crowded: Bools = self.open & several & (self.cpu > limits)
        return crowded

    def loads(self) -> Floats:
        """Return the load ``[H]`` by the criterion of the cluster."""
        cpu, memory, vcpus = (self.held[row] / self.capacity[row] for row in _SHOWN)
        return load_by(self.state.balancing.criterion, cpu, memory, vcpus)

    def unit(self, vm: int) -> Unit:
        """Return the VMs of the host of ``vm`` that rules keep together with it.

        "Should" rules do so only with VMs that can move.
        """
        if not self._members or not self.state.vms.rules[vm]:
            return (vm,)
        found, due = {vm}, [vm]
        while due:
            for rule in self.state.vms.rules[due.pop()]:
                strict = self.tenancy.rules[rule].strength.strict
                for other in self._members.get(rule, ()):
                    here = other not in found and self.host[other] == self.host[vm]
                    if here and (strict or self.can_leave((other,))):
                        found.add(other)
                        due.append(other)
        return tuple(sorted(found))

    def company(self, rules: Sequence[int]) -> Unit:
        """Return the VMs that "must" rules among ``rules`` keep together with another one."""
        strict = [rule for rule in rules if self.tenancy.rules[rule].strength.strict]
        return tuple(sorted({vm for rule in strict for vm in self._members.get(rule, ())}))

    def can_leave(self, unit: Unit, *, for_rule: bool = False) -> bool:
        """Return whether all VMs of ``unit`` can be moved.

        Those that are exempt from balancing move only for a "must" rule.
        """
        rows = list(unit)
        return bool(self.free[rows].all() and (for_rule or self.willing[rows].all()))

    def takers(self, unit: Unit, *, returning: bool = False, yielding: bool = False) -> Bools:
        """Return the hosts ``[H]`` that can take those of ``unit`` that they do not have already.

        VMs go to their former hosts only when ``returning``, and break "should" rules only when
        ``yielding``.
        """
        state, rows = self.state, list(unit)
        size, own = self.sizes[:, rows], self.host[rows]
        with_it = self.held + size.sum(axis=1)[:, None]
        with_it[:, own[0]] -= size.sum(axis=1)
        if not (own == own[0]).all():
            with_it[:, own[0]] += size.sum(axis=1)
            np.subtract.at(with_it.T, own, size.T)
        takers: Bools = self.open & (with_it <= self.most).all(axis=0)
        for vm in unit:
            takers &= state.allowed[state.vms.bounds[vm]]
            takers &= state.hosts.cores >= state.vms.vcpus[vm]
            if not returning:
                former = state.vms.former[vm]
                takers[former[former >= 0]] = False
        if (own == own[0]).all():
            takers[own[0]] = False
        return takers & self.lawful(unit, yielding=yielding)

    def has_rules(self, unit: Unit) -> bool:
        """Return whether rules apply to any of ``unit``."""
        return any(map(self.state.vms.rules.__getitem__, unit))

    def lawful(self, unit: Unit, *, yielding: bool = False) -> Bools:
        """Return the hosts ``[H]`` on which ``unit`` breaks no rule.

        It may break as many "should" rules as now, or with ``yielding`` any number.
        """
        forbidden, concessions = self.broken_rules(unit)
        if yielding or not some(concessions > 0):
            return ~forbidden
        now = max(int(concessions[self.host[vm]]) for vm in unit)
        return ~forbidden & (concessions <= now)

    def broken_rules(self, unit: Unit) -> tuple[Bools, Ints]:
        """Return the hosts ``[H]`` on which ``unit`` would break a "must" rule, and the number of
        "should" rules that it would break on each.
        """
        rules = self.state.vms.rules
        forbidden = np.zeros(len(self.open), dtype=np.bool_)
        concessions = np.zeros(len(self.open), dtype=np.int64)
        if not self.has_rules(unit):
            return forbidden, concessions
        shared = Counter(rule for vm in unit for rule in rules[vm])
        with self._without(unit):
            for vm in unit:
                forbidden |= self.tenancy.forbidden(rules[vm])
                concessions += self.tenancy.concessions(rules[vm])
        for rule, number in shared.items():
            if number > 1 and self.tenancy.rules[rule].kind is RuleKind.APART:
                strict = self.tenancy.rules[rule].strength.strict
                forbidden |= strict
                concessions += not strict
        return forbidden, concessions

    @contextmanager
    def _without(self, unit: Unit) -> Iterator[None]:
        """Take ``unit`` out of the counts of rules."""
        rules = self.state.vms.rules
        for vm in unit:
            self.tenancy.add(rules[vm], int(self.host[vm]), -1)
        try:
            yield
        finally:
            for vm in unit:
                self.tenancy.add(rules[vm], int(self.host[vm]))

    def effect(self, unit: Unit, target: int) -> tuple[float, float]:
        """Return the processor time in seconds that VMs gain by a move of ``unit``, and lose."""
        vms, rows = self.state.vms, [vm for vm in unit if self.host[vm] != target]
        sources = sorted(set(self.host[rows].tolist()))
        hosts = np.array([*sources, target])
        now = self.held[None][:, :, hosts]
        then = now.copy()
        for vm in rows:
            then[0, :, -1] += self.sizes[:, vm]
            then[0, :, sources.index(self.host[vm])] -= self.sizes[:, vm]
        duration_s = float(vms.duration_s[rows].sum())
        gained_by_host = self.costs.unserved_mhz(now, hosts) - self.costs.unserved_mhz(then, hosts)
        gained = float(gained_by_host.sum())
        gained *= max(self.state.interval_s - duration_s, 0.0)
        lost = float(self.costs.compression(now, hosts).sum()) * duration_s
        lost += float((vms.pause_s[rows] * vms.demand_mhz[rows]).sum())
        core_mhz = float((self.capacity[DEMAND, hosts] / self.capacity[VCPUS, hosts]).mean())
        return gained / core_mhz, lost / core_mhz

    def move(self, unit: Unit, target: int, reason: Reason, rule: str = "") -> None:
        """Move the VMs in ``unit`` that are not on the host ``target`` there."""
        self._groups += 1
        for vm in unit:
            source = int(self.host[vm])
            if source == target:
                continue
            self.held[:, source] -= self.sizes[:, vm]
            self.held[:, target] += self.sizes[:, vm]
            if self.state.vms.rules[vm]:
                self.tenancy.add(self.state.vms.rules[vm], source, -1)
                self.tenancy.add(self.state.vms.rules[vm], target)
            self.host[vm], self.free[vm] = target, False
            self.moves.append(PlannedMove(vm, source, target, reason, rule, self._groups))

    def link(self, first: int) -> None:
        """Mark the moves from place ``first`` on as such that only help together."""
        group = self.moves[first].group
        self.moves[first:] = [move._replace(group=group) for move in self.moves[first:]]

    def mark(self) -> Mark:
        """Return a mark to which ``undo`` returns."""
        count = self.tenancy.count
        return Mark(
            self.held.copy(),
            self.most.copy(),
            self.host.copy(),
            self.standby.copy(),
            self.free.copy(),
            count.copy(),
            len(self.moves),
        )

    def undo(self, mark: Mark) -> None:
        """Undo all moves since ``mark``."""
        self.held[:], self.most[:], self.free[:] = mark.held, mark.most, mark.free
        self.host[:], self.standby[:] = mark.host, mark.standby
        self.tenancy.count[:] = mark.count
        del self.moves[mark.moves :]


def _willing(state: ClusterState) -> Bools:
    """Return the VMs ``[V]`` that balancing may move."""
    exceptions = state.balancing.exceptions
    if all(each.automation is not Automation.OFF for each in exceptions):
        return np.ones(len(state.vms.names), dtype=np.bool_)
    return np.array(
        [_automation(exceptions, name) is not Automation.OFF for name in state.vms.names],
        dtype=np.bool_,
    )


def _automation(exceptions: Sequence[VmException], vm: str) -> Automation | None:
    """Return the automation of the first of ``exceptions`` that applies to ``vm``."""
    return next((each.automation for each in exceptions if matches((each.vms,), vm)), None)
