"""Measures of a run per cluster, integrated over every view that agents publish.

An agent publishes whenever anything but used time changes, and until then all figures are constant.
The sums are therefore exact for the model, whatever the intervals of ticks and heartbeats.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.roles.vrm.inventory.records import Desired
from cluster.rpc.enumerations import VM_STATES
from cluster.simulated.runs.migrations import MigrationCounter, MigrationCounts
from cluster.simulated.runs.process_views import ProcessView, ProcessViews
from cluster.simulated.world.world import SimulatedWorld
from fusion.arrays import Bools, Codes, Ints, grown, joined, places, some
from fusion.fleet.demand_totals import DemandTotals
from fusion.fleet.view import CODE_OF, FleetView
from fusion.hosts.changes import is_packed
from fusion.spec import Datacenter
from fusion.studies.fleet_measures import (
    HostMeasures,
    HostTotals,
    MigrationTotals,
    ReadyTotals,
    StateTotals,
)
from fusion.vms.states import ON_HOST, VmState

#: State of a number without a VM, and cluster of a VM that is not yet known.
NO_VM = NOWHERE = -1

MIGRATING, RUNNING = CODE_OF[VmState.MIGRATING], CODE_OF[VmState.RUNNING]
STOPPED, HIBERNATED = CODE_OF[VmState.STOPPED], CODE_OF[VmState.HIBERNATED]


@dataclass(frozen=True, slots=True)
class ClusterMeasures:
    """Measures of one cluster; docs/reference/json.md defines every figure."""

    name: str
    hosts: HostMeasures
    vm_seconds: dict[str, float]
    vm_seconds_off: dict[str, float]  # the part of VMs that were meant to be off
    vm_seconds_waiting: dict[str, float]  # the part of VMs that were waiting for a host
    ready_s: float
    ready_share: float  # of the demanded processor time
    migrations: MigrationCounts
    host_count: int
    hosts_with_vms: float  # on average over the run
    hosts_with_vms_at_end: int


class Meter:
    """Measures ``world`` from now on for ``for_s``, or until ``finish``."""

    def __init__(self, world: SimulatedWorld, for_s: float) -> None:
        self._world = world
        self._for_s = for_s
        datacenter = world.datacenter
        self._clusters = [cluster.name for cluster in datacenter.clusters]
        row_of = {name: row for row, name in enumerate(self._clusters)}
        cluster_row = np.array([row_of[h.cluster] for h in datacenter.all_hosts], dtype=np.int64)
        self._cluster_row = cluster_row
        self._processes = ProcessViews(world, cluster_row)
        self._hosts = HostTotals(datacenter.all_hosts)
        self._demand = DemandTotals(datacenter.all_hosts)
        self._migrations = MigrationTotals(self._clusters)
        self._ready = ReadyTotals(self._clusters)
        self._states = StateTotals(self._clusters)
        self._states_off = StateTotals(self._clusters)
        self._states_waiting = StateTotals(self._clusters)
        self._on_hosts = _OnHosts(self._states)
        self._counted_s = 0.0  # end of the time for which VM states have been counted
        #: Names of the VMs that ever ran.
        self.ran: set[str] = set()
        self._without_host = _WithoutHost(row_of, self._states, self.ran)
        self.moves = MigrationCounter(world)
        self._finished = False
        world.loop.after_instant.follow(self.update)
        world.loads_changed.follow(self.update)
        world.supply.hosts_changed.follow(self._change_hosts)

    def _change_hosts(self, datacenter: Datacenter, name: str) -> None:
        """Give a host that was added a new row; the measures of removed ones stay."""
        host = next((each for each in datacenter.hosts if each.name == name), None)
        if host is None or is_packed(datacenter, name):
            return
        cluster_row = self._clusters.index(host.cluster)
        self._processes.add(name, len(self._cluster_row), cluster_row)
        self._cluster_row = np.append(self._cluster_row, cluster_row)
        self._hosts.append(host)
        self._demand.append(host)

    def finish(self) -> None:
        """Measure up to now, and then no more."""
        if self._finished:
            return
        self._apply_changes()
        self._finished = True
        now_s = self._now_s
        self._accumulate(self._processes.all, now_s)
        self._count_states(now_s)

    def clusters(self) -> tuple[ClusterMeasures, ...]:
        """Return the measures, in the order of the clusters."""
        self.finish()
        migrations = self.moves.count()
        serving = np.zeros(len(self._cluster_row), dtype=np.bool_)
        for process in self._processes.all:
            if process.view is not None:
                serving[process.rows] = _serving(process.view)
        count = Counter(host.cluster for host in self._world.datacenter.hosts)
        at_end = np.bincount(self._cluster_row[serving], minlength=len(self._clusters))
        now_s = self._now_s
        return tuple(
            ClusterMeasures(
                name=name,
                hosts=self._hosts.measures(name, self._migrations.pdm(name)),
                vm_seconds=self._states.vm_seconds(name),
                vm_seconds_off=self._states_off.vm_seconds(name),
                vm_seconds_waiting=self._states_waiting.vm_seconds(name),
                ready_s=self._ready.ready_s(name),
                ready_share=self._demand.ready_share(name),
                migrations=migrations[name],
                host_count=count[name],
                hosts_with_vms=self._hosts.serving_s(name) / now_s if now_s else 0.0,
                hosts_with_vms_at_end=int(at_end[row]),
            )
            for row, name in enumerate(self._clusters)
        )

    @property
    def _now_s(self) -> float:
        return min(self._world.loop.now_s, self._for_s)

    def update(self) -> None:
        """Read what was published since the last call."""
        if not self._finished and (
            self._processes.any_changed or self._without_host.outdated(self._world.vrm_facts)
        ):
            self._apply_changes()

    def _apply_changes(self) -> None:
        """Account for the time until now, then apply the changes of views and records."""
        now_s, changes = self._now_s, self._processes.take()
        self._accumulate(list(changes), now_s)
        others = [
            process
            for process, view in changes.items()
            if view is None or process.view is None or view.vms.state is not process.view.vms.state
        ]
        facts = self._world.vrm_facts
        if others or self._without_host.outdated(facts):
            self._count_states(now_s)
        for process, view in changes.items():
            before = process.view
            process.show(view, now_s)
            if view is not None and (
                before is None or view.vms.cpu_ready_s is not before.vms.cpu_ready_s
            ):
                self._ready.add(
                    cluster_row=process.vm_cluster_row,
                    number=view.vms.number,
                    ready_s=view.vms.cpu_ready_s,
                )
        for process in others:
            self._on_hosts.replace(process)
            if process.view is not None:
                vms = process.view.vms
                self.ran.update(vms.names[row] for row in places(vms.state == RUNNING).tolist())
        self._without_host.update(facts, self._on_hosts.held)

    def _accumulate(self, processes: Sequence[ProcessView], now_s: float) -> None:
        """Account for the time since the last views of ``processes``, for their hosts and VMs."""
        shown = [(each, each.view) for each in processes if each.view and each.since_s < now_s]
        if not shown:
            return
        lasting_s = np.array([now_s - process.since_s for process, _ in shown])
        hosts, vms = [view.hosts for _, view in shown], [view.vms for _, view in shown]
        of_hosts_s = lasting_s.repeat([len(process.rows) for process, _ in shown])
        used_mhz = joined([columns.cpu_used_mhz for columns in hosts])
        rows = joined([process.rows for process, _ in shown])
        self._hosts.add(
            of_hosts_s,
            on=joined([columns.on for columns in hosts]),
            serving=joined([_serving(view) for _, view in shown]),
            capacity_mhz=joined([columns.cpu_capacity_mhz for columns in hosts]),
            used_mhz=used_mhz,
            rows=rows,
        )
        demand_mhz = joined([columns.cpu_demand_mhz for columns in hosts])
        self._demand.add(of_hosts_s, demand_mhz=demand_mhz, used_mhz=used_mhz, rows=rows)
        self._migrations.add(
            lasting_s.repeat([len(columns) for columns in vms]),
            cluster_row=joined([process.vm_cluster_row for process, _ in shown]),
            number=joined([columns.number for columns in vms]),
            demand_mhz=joined([columns.cpu_demand_mhz for columns in vms]),
            used_mhz=joined([columns.cpu_used_mhz for columns in vms]),
            migrating=joined([columns.state for columns in vms]) == MIGRATING,
        )
        for process, _ in shown:
            process.since_s = now_s

    def _count_states(self, now_s: float) -> None:
        """Account for the time since the last call, for all VMs by state."""
        if now_s > self._counted_s:
            counts = self._on_hosts.counts + self._without_host.counts
            self._states.add(now_s - self._counted_s, counts)
            self._states_off.add(now_s - self._counted_s, self._without_host.counts_off)
            self._states_waiting.add(now_s - self._counted_s, self._without_host.counts_waiting)
            self._counted_s = now_s


def _serving(view: FleetView) -> Bools:
    """Return which hosts are on and hold VMs."""
    serving: Bools = view.hosts.on & (view.hosts.vms > 0)
    return serving


class _OnHosts:
    """Counts of VMs on hosts by state, and of the copies of each VM."""

    def __init__(self, states: StateTotals) -> None:
        self._states = states
        self._of: dict[ProcessView, tuple[Ints, Ints]] = {}  # numbers and counts
        self.counts = states.count(cluster_row=_NONE, state=_NONE.astype(np.int8))
        self.held: Ints = np.zeros(64, dtype=np.int64)

    def replace(self, process: ProcessView) -> None:
        """Replace the counts of ``process`` by those of its current view."""
        if process in self._of:
            numbers, counts = self._of.pop(process)
            self.counts = self.counts - counts
            np.subtract.at(self.held, numbers, 1)
        if process.view is None:
            return
        vms = process.view.vms
        counts = self._states.count(cluster_row=process.vm_cluster_row, state=vms.state)
        self._of[process] = vms.number, counts
        self.counts = self.counts + counts
        most = int(vms.number.max(initial=0))
        if most >= len(self.held):
            self.held = grown(self.held, max(most + 1, 2 * len(self.held)))
        np.add.at(self.held, vms.number, 1)


_NONE: Ints = np.zeros(0, dtype=np.int64)


class _WithoutHost:
    """Counts by state of VMs that the VRM has on record and no host holds."""

    def __init__(self, row_of: dict[str, int], states: StateTotals, ran: set[str]) -> None:
        self._ran = ran
        self._row_of = row_of
        self._states = states
        self._facts: VrmInspection | None = None
        self._revision = -1
        self._state: Codes = np.zeros(0, dtype=np.int8)
        #: Cluster of each VM, by number.
        self._cluster_of: Ints = _NONE
        self._configurations = -1  # a VM may have changed its cluster since
        self.counts = states.count(cluster_row=_NONE, state=self._state)
        #: The part of ``counts`` that is meant to be off, and the one that is waiting for a host.
        self.counts_off = self.counts_waiting = self.counts
        self._waiting: Ints = _NONE
        self._desires = -1
        #: Numbers of the VMs that were off when the VRM was asked, and of those meant to be.
        self._asked: Ints = _NONE
        self._off: Ints = _NONE

    def outdated(self, facts: VrmInspection | None) -> bool:
        """Return whether the VRM's records have changed; a VRM that is starting has none."""
        if facts is None:
            return False
        has_changed = facts.revision != self._revision or facts.desires != self._desires
        return facts is not self._facts or has_changed

    def update(self, facts: VrmInspection | None, held: Ints) -> None:
        """Count again; ``held`` has the number of copies of each VM on hosts."""
        if facts is not None and self.outdated(facts):
            self._state = WITHOUT_HOST[facts.snapshot().vm_state]
            self._find_off(facts)
            missed = np.setdiff1d(self._asked, self._off).tolist() if self._asked.size else []
            self._waiting = np.array(facts.waiting_vms(missed), dtype=np.int64)
            if facts is not self._facts or facts.configurations != self._configurations:
                self._cluster_of, self._configurations = _NONE, facts.configurations
            self._facts, self._revision, self._desires = facts, facts.revision, facts.desires
        state = self._state.copy()
        count = min(len(state), len(held))
        state[:count][held[:count] > 0] = NO_VM
        numbers = places(state != NO_VM)
        if self._facts is not None and some(self._unknown(numbers)):
            self._cluster_of = np.full(len(state), NOWHERE, dtype=np.int64)
            for vm in self._facts.vms():
                self._cluster_of[vm.number] = self._row_of[vm.spec.cluster]
            numbers = numbers[~self._unknown(numbers)]
        self.counts = self._states.count(
            cluster_row=self._cluster_of[numbers], state=state[numbers]
        )
        parts = (it[np.isin(it, numbers)] if it.size else it for it in (self._off, self._waiting))
        self.counts_off, self.counts_waiting = (
            self._states.count(cluster_row=self._cluster_of[it], state=state[it]) for it in parts
        )

    def _find_off(self, facts: VrmInspection) -> None:
        """Ask which VMs are meant to be off, unless the last answer still holds."""
        numbers = places((self._state == STOPPED) | (self._state == HIBERNATED))
        has_same_desires = facts is self._facts and facts.desires == self._desires
        if not has_same_desires or not np.array_equal(numbers, self._asked):
            self._asked = numbers
            # A start that fails at the launch is undone, although the file still wants it.
            failed = facts.start_failures.keys() - self._ran
            unwanted = (
                vm for vm in facts.vms_of(numbers.tolist()) if vm.desired is Desired.STOPPED
            )
            off = [vm.number for vm in unwanted if vm.spec.name not in failed]
            self._off = np.array(off, dtype=np.int64)

    def _unknown(self, numbers: Ints) -> Bools:
        """Return the numbers of VMs without a known cluster."""
        unknown: Bools = numbers >= len(self._cluster_of)
        unknown[~unknown] = self._cluster_of[numbers[~unknown]] == NOWHERE
        return unknown


def _without_host() -> Codes:
    """Return the state of a VM that no host holds, by the protocol's number of its recorded state.

    The result is an index into ``STATES``. A VM that should be on a host is then ``unknown``.
    """
    codes = np.full(max(VM_STATES.values()) + 1, NO_VM, dtype=np.int8)
    for state, number in VM_STATES.items():
        lost = state in ON_HOST and state is not VmState.STARTING
        codes[number] = CODE_OF[VmState.UNKNOWN if lost else state]
    return codes


WITHOUT_HOST = _without_host()
