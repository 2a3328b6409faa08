"""Decisions of the VRM: its placement, its planner of balancing, and its power management."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import replace
from functools import cached_property

import numpy as np

from fusion.arrays import Bools, Floats, Ints, some, sums
from fusion.base.calendar import day_s_of, hour_of
from fusion.base.repeatable import dot
from fusion.errors import InvalidInput
from fusion.policy.balancing.agents import PlanningAgent
from fusion.policy.balancing.columns import former_hosts, possible_hosts, with_taken
from fusion.policy.balancing.custom import CustomPolicy
from fusion.policy.balancing.estimates import (
    LEAST_HORIZON_S,
    automation_of,
    expected_s,
    pause_s,
    possible_moves,
    sampled_every_s,
)
from fusion.policy.balancing.load_samples import LoadSamples
from fusion.policy.balancing.packaged import remembers_nothing
from fusion.policy.balancing.planner import plan as plan_cluster
from fusion.policy.balancing.power_thresholds import LASTING, lacks_hosts
from fusion.policy.balancing.returns import SETTLED_INTERVALS
from fusion.policy.balancing.state import ClusterState, HostColumns, VmColumns
from fusion.policy.migration_checks import can_ever_migrate
from fusion.policy.placement import PlacementPolicy
from fusion.policy.rules import NOWHERE, Tenancy
from fusion.policy.vcpu_limits import most_vcpus
from fusion.settings.balancing import Automation, PowerSettings
from fusion.spec import Placement
from fusion.studies.decisions.heartbeats import Heartbeats
from fusion.studies.estate import NO_HOST, Estate
from fusion.studies.initial import InitialPlacement
from fusion.studies.state import Plan, State

#: Samples of loads before the first plan.
FIRST_SAMPLES = 2

_NO_CHANGE = Plan()


class VrmDecisions(InitialPlacement):
    """Places VMs, and plans the clusters whose balancing or power management is automatic.

    Recommendations that wait for an operator are not carried out. ``planner_policies`` are custom
    policies of the planner, by their references, and ``agents`` plan clusters.
    """

    def __init__(
        self,
        estate: Estate,
        policies: Mapping[str, PlacementPolicy] | None = None,
        planner_policies: Mapping[str, CustomPolicy] | None = None,
        agents: Mapping[str, PlanningAgent] | None = None,
    ) -> None:
        super().__init__(estate, policies)
        planned = np.flatnonzero(estate.cluster_traits.planned).tolist()
        heartbeats = Heartbeats(estate)
        self._clusters = [
            _Cluster(
                self,
                estate,
                row,
                heartbeats,
                custom=planner_policies or {},
                agent=(agents or {}).get(estate.clusters[row].name),
            )
            for row in planned
        ]
        #: No sample is needed up to this instant, since each would be the same as the last.
        self._idle_until_s = -math.inf

    def next_plan(self, after_s: float) -> float:
        """Return the instant of the next sample of loads."""
        after_s = max(after_s, self._idle_until_s)
        clusters = self._clusters if after_s < math.inf else ()
        return min((each.next_sample(after_s) for each in clusters), default=math.inf)

    def plan(self, state: State) -> Plan:
        """Take the samples that are due, and return the plans that follow."""
        plans = [each.plan(state) for each in self._clusters if each.due(state.now_s)]
        plans = [each for each in plans if each is not _NO_CHANGE]
        if all(each.rests for each in self._clusters):
            self._idle_until_s = self._steady_until(state)
        if len(plans) < 2:
            return plans[0] if plans else _NO_CHANGE
        return Plan(
            vms=np.concatenate([each.vms for each in plans]),
            targets=np.concatenate([each.targets for each in plans]),
            on=np.concatenate([each.on for each in plans]),
            off=np.concatenate([each.off for each in plans]),
        )

    @cached_property
    def _turnovers_s(self) -> Floats:
        """Instants at which VMs come or go, in order."""
        estate = self._estate
        return np.unique(np.concatenate([estate.vm_starts_s, estate.vm_ends_s, [math.inf]]))

    def _steady_until(self, state: State) -> float:
        """Return an instant up to which all stays as the last plans of all clusters found it."""
        if some(state.booting) or some(state.vm_target != NO_HOST):
            return -math.inf
        estate = self._estate
        period_s = max(each.balancing.interval_s for each in estate.clusters) + estate.heartbeat_s
        since_s = max(state.now_s - 3 * period_s, 0.0)  # before the last two plans of each
        turnover_s = float(self._turnovers_s[self._turnovers_s.searchsorted(since_s)])
        return min(estate.load.steady_until(since_s), turnover_s) - period_s

    def expect(self, hosts: Ints, now_s: float) -> None:
        """Plan again as soon as ``hosts`` are up, which somebody else switches on now."""
        self._idle_until_s = -math.inf
        for each in self._clusters:
            each.expect(hosts, now_s)


class _Cluster:
    """Cluster that is planned; what the VRM's ``ClusterStates`` and ``Balancer`` do for one."""

    def __init__(
        self,
        decisions: InitialPlacement,
        estate: Estate,
        index: int,
        heartbeats: Heartbeats,
        *,
        custom: Mapping[str, CustomPolicy],
        agent: PlanningAgent | None,
    ) -> None:
        self._decisions, self._estate, self._custom = decisions, estate, custom
        self._agent = agent
        self._heartbeats = heartbeats
        self._index, self._spec = index, estate.clusters[index]
        self._rows = np.flatnonzero(estate.host_cluster == index)
        self._place = np.full(estate.hosts, NOWHERE)
        self._place[self._rows] = np.arange(len(self._rows))
        self._vms = np.flatnonzero(estate.vm_cluster == index)
        self._every_s = sampled_every_s(self._spec, estate.heartbeat_s)
        self._samples = LoadSamples(len(self._rows))
        self._next_s = FIRST_SAMPLES * self._every_s
        self._lacking = False
        self._standby = np.zeros(len(self._rows), dtype=np.bool_)
        self._kind = estate.host_kind[self._rows]
        self._most_vcpus = most_vcpus(estate.host_kinds)
        self._up_s = np.full(len(self._rows), math.inf)  # when hosts that were switched on are up
        #: VMs, their former hosts, and the last sample before they had left; infinite before.
        self._left: list[tuple[int, int, float]] = []
        self._sampled_s = 0.0
        self._hosts = [decisions.inputs.hosts.specs[row] for row in self._rows.tolist()]
        self._names = tuple(host.name for host in self._hosts)
        self._vm_names = [estate.vm_names[vm] for vm in self._vms.tolist()]
        #: Duration of a migration of each VM, and the kind of host for which it holds.
        self._duration_s = np.zeros(len(self._vms))
        self._timed_kind = np.full(len(self._vms), -1)
        self._can_migrate = np.array(
            [can_ever_migrate(vm) for vm in estate.vm_groups], dtype=np.bool_
        )
        self._pause_s = np.array([pause_s(vm) for vm in estate.vm_groups])
        self._is_automatic = np.array(
            [automation_of(self._spec, name) is Automation.AUTOMATIC for name in self._vm_names],
            dtype=np.bool_,
        )
        self._can_rest = (
            agent is None
            and self._spec.power.automation is Automation.OFF
            and remembers_nothing(self._spec.balancing)
        )
        #: Facts of the last plan, if it changed nothing.
        self._at_rest: tuple[object, ...] | None = None
        #: Whether its last plan was left out for that reason, and no hour has another level.
        self.rests = False
        #: VMs of the last plan, with their names and rules, which are mostly those of the next.
        self._named = np.zeros(0, dtype=np.int64)
        self._names_of: tuple[str, ...] = ()
        self._rules_of: tuple[tuple[int, ...], ...] = ()

    def _durations_s(self, vms: Ints, place: Ints, kind: Ints) -> Floats:
        """Return the durations of migrations of ``vms``, from hosts of these kinds."""
        estate, usual_mhz = self._estate, self._decisions.needs.expected_mhz
        for row in np.flatnonzero(self._timed_kind[place] != kind).tolist():
            vm, host = estate.vm_groups[estate.vm_group[vms[row]]], estate.endpoints[kind[row]]
            load_mhz = usual_mhz.item(vms[row])
            self._duration_s[place[row]] = expected_s(vm, load_mhz, self._spec.migration, host)
        self._timed_kind[place] = kind
        return self._duration_s[place]

    def next_sample(self, after_s: float) -> float:
        """Return the instant of the next sample of loads."""
        return (math.floor(after_s / self._every_s + 1e-9) + 1) * self._every_s

    def due(self, now_s: float) -> bool:
        """Return whether a sample is due now."""
        return self.next_sample(now_s - self._every_s / 2) <= now_s * (1 + 1e-12)

    def plan(self, state: State) -> Plan:
        """Take a sample, and return the plan if it is time for one, the load has jumped, or a host
        has come on.
        """
        self._catch_up(state.now_s)
        self._sample(state)
        hour = hour_of(self._estate.starts_at, state.now_s)
        level, power_level = self._spec.balancing.levels[hour], self._spec.power.levels[hour]
        lacked, self._lacking = self._lacking, self._lacks_hosts(state, power_level)
        up = self._up_s < state.now_s  # a host that comes on just now has yet to register
        self._up_s[up] = math.inf
        if state.now_s < self._next_s and not (self._lacking and not lacked) and not some(up):
            return _NO_CHANGE
        self._next_s = state.now_s + self._spec.balancing.interval_s
        facts = self._facts(state, level) if self._can_rest and not self._left else None
        is_same = facts is not None and facts == self._at_rest
        self.rests = is_same and len(set(self._spec.balancing.levels)) == 1
        if is_same:
            return _NO_CHANGE  # as with loads that are constant
        vms = self._vms[state.vm_host[self._vms] >= 0]
        found = plan_cluster(self._state(state, vms, level, power_level), self._custom, self._agent)
        if found.failed:
            raise InvalidInput(found.why)
        self._decisions.note_failure(found.failure)
        self._at_rest = None if found.moves or found.switches else facts
        rows = self._rows
        moved = vms[[move.vm for move in found.moves]]
        for move in found.moves:
            self._left.append((int(vms[move.vm]), move.source, math.inf))
        on = [switch.host for switch in found.switches if switch.on]
        off = [switch.host for switch in found.switches if not switch.on]
        self._standby[off], self._standby[on] = True, False
        self.expect(rows[on], state.now_s)
        self._left = [each for each in self._left if each[1] not in off]
        return Plan(
            vms=moved,
            targets=rows[[move.destination for move in found.moves]],
            on=rows[on],
            off=rows[off],
        )

    def _catch_up(self, now_s: float) -> None:
        """Account for the samples and plans that were left out before ``now_s``."""
        missed_s = now_s - self._sampled_s - self._every_s
        if missed_s < self._every_s / 2:
            return
        self._samples.skip(missed_s)
        while True:
            planned_s = self.next_sample(self._next_s - 1.5 * self._every_s)
            while planned_s < self._next_s:
                planned_s = self.next_sample(planned_s)
            if planned_s >= now_s:
                return
            self._next_s = planned_s + self._spec.balancing.interval_s

    def _facts(self, state: State, level: int) -> tuple[object, ...]:
        """Return all that changes from plan to plan, where these remember nothing."""
        vms, rows = self._vms, self._rows
        reported_mhz = self._heartbeats.demand_mhz(state)[vms]
        columns = (
            *(state.vm_host[vms], state.vm_target[vms]),
            *(state.on[rows], state.booting[rows], self._standby),
            *self._samples.means(np.arange(len(vms)), reported_mhz),
        )
        return level, *(column.tobytes() for column in columns)

    def expect(self, hosts: Ints, now_s: float) -> None:
        """Plan again as soon as those of ``hosts`` are up that the cluster has."""
        self.rests = False
        on = self._place[hosts]
        on = on[on != NOWHERE]
        self._up_s[on] = now_s + self._estate.host_sizes.boot_s[self._kind[on]]

    def _sample(self, state: State) -> None:
        self._left = [
            (vm, host, min(left_s, self._sampled_s) if state.vm_target[vm] == NO_HOST else left_s)
            for vm, host, left_s in self._left
        ]
        self._sampled_s = state.now_s
        demand_mhz, host = self._heartbeats.demand_mhz(state)[self._vms], state.vm_host[self._vms]
        running = host >= 0
        of_hosts = sums(self._place[host[running]], demand_mhz[running], len(self._rows))
        capacity_mhz = np.maximum(self._capacity_mhz, 1.0)
        self._samples.record(
            state.now_s,
            self._every_s,
            hosts=of_hosts / capacity_mhz,
            demand_mhz=demand_mhz,
            running=running,
        )

    @property
    def _capacity_mhz(self) -> Floats:
        return self._estate.host_sizes.cpu_mhz[self._kind]

    def _lacks_hosts(self, state: State, level: int) -> bool:
        """Return whether the load demands hosts that are on standby, as ``LoadJumps`` does."""
        automatic = self._spec.power.automation is not Automation.OFF
        if not (automatic and level and self._standby.any()):
            return False
        capacity_mhz = self._capacity_mhz
        usable = (state.on | state.booting)[self._rows]
        total_mhz = dot(self._samples.hosts(LASTING), capacity_mhz)
        return lacks_hosts(total_mhz, float(capacity_mhz[usable].sum()), level)

    def _state(self, state: State, vms: Ints, level: int, power_level: int) -> ClusterState:
        """Return what the VRM's planner gets about the cluster and its ``vms``."""
        spec = self._spec
        balances = spec.balancing.automation is Automation.AUTOMATIC
        switches = spec.power.automation is Automation.AUTOMATIC
        columns = self._vm_columns(state, vms)
        allowed, bounds = self._bounds(state, vms)
        columns = replace(columns, bounds=bounds)
        leaving = int((self._standby & state.on[self._rows]).sum())
        return ClusterState(
            hosts=self._host_columns(state, columns, vms),
            vms=columns,
            allowed=allowed,
            tenancy=self._tenancy(state),
            balancing=spec.balancing
            if balances
            else replace(spec.balancing, automation=Automation.OFF),
            power=spec.power if switches else PowerSettings(),
            level=level,
            power_level=power_level,
            interval_s=max(spec.balancing.interval_s, LEAST_HORIZON_S),
            sample_s=self._every_s,
            packs=spec.placement is Placement.PACK,
            enforced=spec.drs and level > 0,
            moves=possible_moves(spec, columns, len(self._rows)),
            threads=float(spec.migration.compression_threads),
            spares=self._decisions.inputs.removable(state, self._index, leaving) if switches else 0,
            name=spec.name,
            seed=int(state.now_s),
            day_s=day_s_of(self._estate.starts_at, state.now_s),
        )

    def _host_columns(self, state: State, vms: VmColumns, rows: Ints) -> HostColumns:
        sizes, kind = self._estate.host_sizes, self._kind
        on, booting = state.on[self._rows], state.booting[self._rows]
        source = self._place[state.vm_host[rows]]
        standby = self._standby & ~on & ~booting
        columns = HostColumns(
            names=self._names,
            cores=sizes.cores[kind],
            cpu_mhz=sizes.cpu_mhz[kind],
            memory_bytes=sizes.memory_bytes[kind],
            on=on,
            open=on & ~self._standby & ~self._decisions.inputs.hosts.spares[self._rows],
            standby=standby,
            boot_s=sizes.boot_s[kind],
            history=self._samples.hosts(),
            booting=booting,
            off=~on & ~booting & ~standby,
            disks=self._estate.disk_hosts,
            most_vcpus=None if self._most_vcpus is None else self._most_vcpus[kind],
        )
        return with_taken(columns, vms, source, vms.host != source)

    def _vm_columns(self, state: State, vms: Ints) -> VmColumns:
        estate, sizes = self._estate, self._estate.vm_sizes
        group, place = estate.vm_group[vms], self._vms.searchsorted(vms)
        moves = state.vm_target[vms] >= 0
        reported_mhz = self._heartbeats.demand_mhz(state)
        demand_mhz, deviation_mhz = self._samples.means(place, reported_mhz[vms])
        source_kind = estate.host_kind[state.vm_host[vms]]
        usable = self._can_migrate[group]
        if not np.array_equal(vms, self._named):
            rules = self._decisions.inputs.hosts.rules_of
            self._named = vms
            self._names_of = tuple(self._vm_names[each] for each in place.tolist())
            self._rules_of = tuple(rules.get(vm, ()) for vm in vms.tolist())
        return VmColumns(
            names=self._names_of,
            numbers=vms + 1,  # as the VRM counts them
            host=self._place[np.where(moves, state.vm_target[vms], state.vm_host[vms])],
            demand_mhz=demand_mhz,
            deviation_mhz=deviation_mhz,
            most_mhz=self._decisions.needs.cpu_mhz[group],
            reservation_mhz=sizes.reservation_mhz[group],
            memory_bytes=sizes.memory_bytes[group],
            vcpus=sizes.vcpus[group],
            movable=usable & ~moves & self._is_automatic[place],
            duration_s=self._durations_s(vms, place, source_kind),
            pause_s=self._pause_s[group],
            former=self._former(state, vms),
            bounds=np.zeros(len(vms), dtype=np.int64),
            history=self._samples.samples(place),
            rules=self._rules_of,
            repairable=usable,
            migrates=moves,
            expected_mhz=self._decisions.needs.expected_mhz[vms],
        )

    def _former(self, state: State, vms: Ints) -> Ints:
        """Return the hosts ``[V, K]`` that each of ``vms`` has left recently."""
        since_s = state.now_s - SETTLED_INTERVALS * self._spec.balancing.interval_s
        self._left = [each for each in self._left if each[2] >= since_s]
        left: dict[int, list[int]] = {}
        for vm, host, left_s in reversed(self._left):
            if left_s < math.inf:
                left.setdefault(vm, []).append(host)
        return former_hosts(vms.tolist(), left)

    def _bounds(self, state: State, vms: Ints) -> tuple[Bools, Ints]:
        """Return masks ``[B, H]`` of possible hosts, and the row of each VM's mask."""
        generations = [host.cpu_generation for host in self._hosts]
        if self._decisions.is_unbound(vms) and not any(generations):
            return np.ones((1, len(self._rows)), dtype=np.bool_), np.zeros(len(vms), dtype=np.int64)
        group, there = self._estate.vm_group[vms], self._place[state.vm_host[vms]]
        if self._spec.cpu_baseline:  # the processors of their hosts do not matter
            generations, there = [""] * len(generations), np.zeros_like(there)
        _, of_host = np.unique(generations, return_inverse=True)
        _, first, of_vms = np.unique(
            group * len(generations) + of_host[there], return_index=True, return_inverse=True
        )
        order = first.argsort(kind="stable")  # masks are numbered in the order of the VMs
        needs = self._decisions.inputs.hosts.needs_of
        bounds = [
            (needs(int(group[vm])).allowed, generations[there[vm]]) for vm in first[order].tolist()
        ]
        masks, of_bounds = possible_hosts(bounds, self._rows, generations)
        return masks, of_bounds[order.argsort(kind="stable")[of_vms]]

    def _tenancy(self, state: State) -> Tenancy:
        tenancy = self._decisions.inputs.tenancy(state)
        return Tenancy.of((), self._names) if tenancy is None else tenancy.of_hosts(self._rows)
