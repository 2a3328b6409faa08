"""Drafts of plans for agents, from the state of a study."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property, partial

import numpy as np

from fusion.agents.columns import HOST_COLUMNS, MOST, Rows, Scale, vm_rows
from fusion.agents.draft import PlanDraft, PlanView, view_of
from fusion.arrays import Bools, Floats, Ints, every, sums
from fusion.hosts.cpu_models import has_all_of
from fusion.policy.migration_checks import can_ever_migrate
from fusion.policy.snapshot import HostsSnapshot, PlacementRequest
from fusion.spec import AdmissionKind
from fusion.studies.initial import InitialPlacement
from fusion.studies.needs import Commitments
from fusion.studies.state import Plan, State

#: Plan that changes nothing.
NO_CHANGE = Plan()


class Drafts:
    """Makes the drafts of one study, whose VMs ``placement`` starts.

    Loads are means since the last plan, as heartbeats have reported them.
    """

    def __init__(self, placement: InitialPlacement) -> None:
        estate = self._estate = placement.estate
        self._placement, self._needs = placement, placement.needs
        sizes, kind, of_vm = estate.host_sizes, estate.host_kind, estate.vm_group
        cpu_mhz, memory_bytes = sizes.cpu_mhz[kind], sizes.memory_bytes[kind]
        scale = Scale.of(estate.host_cluster, len(estate.clusters), cpu_mhz, memory_bytes)
        self._per_mhz, self._per_byte = (
            1 / np.maximum(cpu_mhz, 1.0),
            1 / np.maximum(memory_bytes, 1),
        )
        self._hosts: Rows = np.zeros((estate.hosts, len(HOST_COLUMNS)), dtype=np.float32)
        self._hosts[:, 5] = cpu_mhz / scale.cpu_mhz[estate.host_cluster]
        self._vms = vm_rows(
            scale,
            estate.vm_cluster,
            most_mhz=self._needs.cpu_mhz[of_vm],
            expected_mhz=self._needs.expected_mhz,
            memory_bytes=estate.vm_sizes.memory_bytes[of_vm],
        )
        self._per_largest = 1 / scale.cpu_mhz[estate.vm_cluster]
        self._at_once: Bools = sizes.boot_s[kind] == 0
        movable = [can_ever_migrate(vm) for vm in estate.vm_groups]
        self._can_migrate = np.array(movable, dtype=np.bool_)[of_vm]

        self._made: HostsSnapshot | None = None

        self._until_s, self._demanded_mhz_s = 0.0, np.zeros(estate.vms)
        self._demand_mhz = np.zeros(estate.vms)
        self._known: tuple[bytes, ...] = ()  # hosts of VMs, and hosts that are on

    def view(self, state: State) -> PlanView:
        """Return what an agent sees before its first choice. Call it once for each plan."""
        known = state.vm_host.tobytes(), state.vm_target.tobytes(), state.on.tobytes()
        if known != self._known:
            self._known = known
            self._follow_hosts(state)
        self._follow_loads(state)
        self._hosts[:, 1] = state.booting
        return view_of(self._hosts, self._vms, self._where)

    def draft(self, state: State) -> PlanDraft:
        """Return a draft without any choice, for what was viewed last.

        It is of use until the next one is made.
        """

        return PlanDraft(
            {"hosts": self._hosts, "vms": self._vms, "vm_host": self._where},
            partial(self._snapshot, state),
            self._needs_of,
            demand_mhz=self._demand_mhz,
            expected_mhz=self._needs.expected_mhz,
            movable=self._movable,
            is_open=state.on if self._spares is None else state.on & ~self._spares,
            asleep=~(state.on | state.booting),
            at_once=self._at_once,
            ruled=self._ruled,
            spare=partial(self._placement.inputs.removable, state),
            stays_on=self._estate.host_stays_on,
        )

    def _follow_hosts(self, state: State) -> None:
        """Take account of VMs that have other hosts, and of hosts that are on or off."""
        row, moving = state.vm_host, state.vm_target >= 0
        self._placed: Bools = row >= 0
        self._all_placed = every(self._placed)
        self._where: Ints = np.where(moving, state.vm_target, row)
        self._movable: Bools = self._placed & ~moving & self._can_migrate & state.on[row]
        self._vms[:, 0], self._vms[:, 1] = self._placed, moving
        self._held = self._needs.held(state)
        self._expected = np.minimum(self._held.expected_mhz * self._per_mhz, MOST)
        self._hosts[:, 0] = state.on
        self._hosts[:, 4] = np.minimum(self._held.memory_bytes * self._per_byte, MOST)

    def _follow_loads(self, state: State) -> None:
        """Take account of the loads since the last plan."""
        # While VMs come and go, the engine has the sums until this began.
        until_s = state.now_s if state.turnover is None else state.turnover.begins_s
        if until_s > self._until_s:
            last, self._demanded_mhz_s = self._demanded_mhz_s, state.demanded_mhz_s.copy()
            np.subtract(self._demanded_mhz_s, last, out=self._demand_mhz)
            self._demand_mhz /= until_s - self._until_s
            self._until_s = until_s
            self._vms[:, 4] = self._demand_mhz * self._per_largest
        load = self._on_hosts(self._where, self._demand_mhz)
        load *= self._per_mhz
        np.minimum(load, MOST, out=load)
        self._hosts[:, 2], self._hosts[:, 3] = load, np.maximum(load, self._expected)

    def _snapshot(self, state: State) -> HostsSnapshot:
        """Return the hosts with their VMs. Where VMs have no special needs, it is always the same
        object, since creating one takes as long as many choices.
        """
        held, load_mhz = self._held, self._on_hosts(self._where, self._demand_mhz)
        hosts, inputs = self._made, self._placement.inputs
        if hosts is None or self._ruled or inputs.hosts.taken:
            copied = Commitments(*(column.copy() for column in held))
            self._made = inputs.with_vms(state, copied, load_mhz, expected_mhz=copied.expected_mhz)
            return self._made
        hosts.state[:] = inputs.states(state)
        hosts.memory_committed_bytes[:] = held.memory_bytes
        hosts.cpu_committed_mhz[:], hosts.cpu_reserved_mhz[:] = held.cpu_mhz, held.reserved_mhz
        hosts.cpu_expected_mhz[:], hosts.cpu_demand_mhz[:] = held.expected_mhz, load_mhz
        return hosts

    def _on_hosts(self, row: Ints, values: Floats) -> Floats:
        """Return the sums ``[H]`` of the ``values`` of VMs that are in the rows of hosts."""
        if self._all_placed:
            return sums(row, values, self._estate.hosts)
        there = np.flatnonzero(self._placed)
        return sums(row[there], values[there], self._estate.hosts)

    @cached_property
    def _spares(self) -> Bools | None:
        """Hosts that are kept free for failovers, if there can be any."""
        kinds = [cluster.admission.kind for cluster in self._estate.clusters]
        return self._estate.vrm_hosts.spares if AdmissionKind.SPARE_HOSTS in kinds else None

    @cached_property
    def _ruled(self) -> dict[int, tuple[int, ...]]:
        if not any(cluster.rules for cluster in self._estate.clusters):
            return {}
        return self._estate.vrm_hosts.rules_of

    def _needs_of(self, vm: int) -> PlacementRequest:
        """Return the needs of a VM. Without a baseline, it uses the instructions of its host."""
        estate = self._estate
        needs = estate.vrm_hosts.needs_of(int(estate.vm_group[vm]))
        if vm in self._ruled:
            needs = replace(needs, vm=estate.vm_names[vm], rules=self._ruled[vm])
        if self._compatible is None or estate.clusters[int(estate.vm_cluster[vm])].cpu_baseline:
            return needs
        host = int(self._where[vm])
        kind = int(estate.host_kind[host])
        allowed = self._compatible[kind][estate.host_kind]
        return replace(needs, allowed=allowed if needs.allowed is None else allowed & needs.allowed)

    @cached_property
    def _compatible(self) -> Bools | None:
        """Kinds of hosts ``[K, K]`` to which VMs can migrate from each, by their processors;
        ``None`` if these are not known.
        """
        generations = [kind.cpu_generation for kind in self._estate.host_kinds]
        if not any(generations):
            return None
        return np.array(
            [[not of or has_all_of(to, of) for to in generations] for of in generations]
        )


def plan_of(draft: PlanDraft) -> Plan:
    """Return the choices of ``draft`` as a plan of a study."""
    if not (draft.moves or draft.switches):
        return NO_CHANGE
    on = [host for host, is_on in draft.switches.items() if is_on]
    off = [host for host, is_on in draft.switches.items() if not is_on]
    return Plan(
        vms=np.array(list(draft.moves), dtype=np.int64),
        targets=np.array(list(draft.moves.values()), dtype=np.int64),
        on=np.array(on, dtype=np.int64),
        off=np.array(off, dtype=np.int64),
    )
