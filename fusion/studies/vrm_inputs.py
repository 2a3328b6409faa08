"""Hosts and VMs of a study in the form in which the VRM's own functions take them."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from fusion.arrays import Codes, Floats, Ints, sums
from fusion.hosts.states import HostState
from fusion.policy.availability.admission import spares
from fusion.policy.availability.quorum import surplus_hosts
from fusion.policy.placement import HOST_STATES, NORMAL, HostsSnapshot, PlacementRequest
from fusion.policy.rules import Tenancy
from fusion.policy.snapshot import companions
from fusion.studies.estate import Estate
from fusion.studies.needs import Commitments, Needs, Occupancy
from fusion.studies.state import State

_OFF = HOST_STATES.index(HostState.POWERED_OFF)
_BOOTING = HOST_STATES.index(HostState.BOOTING)


class VrmInputs:
    """Snapshots and requests for placements in an estate."""

    def __init__(self, estate: Estate, needs: Needs, occupancy: Occupancy) -> None:
        self._estate, self._needs, self._occupancy = estate, needs, occupancy
        self.hosts = estate.vrm_hosts

    def request_of(self, vm: int) -> PlacementRequest:
        """Return the requirements of a VM, with the hosts on which it may run, and its rules."""
        return replace(
            self.hosts.needs_of(int(self._estate.vm_group[vm])),
            vm=self._estate.vm_names[vm],
            expected_mhz=float(self._needs.expected_mhz[vm]),
            rules=self.hosts.rules_of.get(vm, ()),
        )

    def snapshot(self, state: State, awaited: Collection[PlacementRequest] = ()) -> HostsSnapshot:
        """Return the hosts with all VMs that are on them, or on their way there.

        ``awaited`` are VMs that start now, for which rules can demand room beside others.
        """
        held, demand_mhz = self._occupancy.held(state), self._occupancy.demand_mhz(state)
        hosts = self.with_vms(
            state, held, demand_mhz, expected_mhz=np.maximum(held.expected_mhz, demand_mhz)
        )
        if not self.hosts.rules_of:
            return hosts
        return replace(hosts, companions=companions(awaited, self.hosts.rules))

    def with_vms(
        self, state: State, held: Commitments, demand_mhz: Floats, *, expected_mhz: Floats
    ) -> HostsSnapshot:
        """Return the hosts with the commitments ``held``, and the demand and expected load of their
        VMs.
        """
        return replace(
            self.hosts.empty,
            state=self.states(state),
            memory_committed_bytes=held.memory_bytes.astype(np.int64),
            cpu_committed_mhz=held.cpu_mhz,
            cpu_reserved_mhz=held.reserved_mhz,
            cpu_demand_mhz=demand_mhz,
            cpu_expected_mhz=expected_mhz,
            tenancy=self.tenancy(state),
            **self._left(state),
        )

    def states(self, state: State) -> Codes:
        """Return the state of each host ``[H]``, by its code in ``HOST_STATES``."""
        states = np.where(state.on, NORMAL, _OFF).astype(np.int8)
        states[state.booting] = _BOOTING
        return states

    def removable(self, state: State, cluster: int, leaving: int = 0) -> int:
        """Return the number of hosts that power management can switch off in a cluster, of whose
        votes it has given up those of ``leaving`` hosts already.
        """
        estate, members, loads = self._estate, self.hosts.members, self.hosts.loads
        on = np.flatnonzero(state.on & (estate.host_cluster == cluster))
        vms = np.flatnonzero((state.vm_host >= 0) & (estate.vm_cluster == cluster))
        by_admission = spares(
            estate.clusters[cluster].admission,
            [members[row] for row in on.tolist()],
            [loads[group] for group in estate.vm_group[vms].tolist()],
        )
        spec, hosts = estate.clusters[cluster], int((estate.host_cluster == cluster).sum())
        by_votes = max(surplus_hosts(spec, hosts, len(on) - leaving), 0)
        return min(by_admission, by_votes) if spec.quorum else by_admission

    def tenancy(self, state: State) -> Tenancy | None:
        """Return the VMs of each rule on each host; VMs that migrate count on both."""
        if not self.hosts.rules:
            return None
        tenancy = self.hosts.nobody.copy()
        for vm, rules in self.hosts.rules_of.items():
            for host in {int(state.vm_host[vm]), int(state.vm_target[vm])} - {-1}:
                tenancy.add(rules, host)
        return tenancy

    def _left(self, state: State) -> dict[str, Any]:
        """Return what VMs leave of these columns; those that migrate count on both hosts."""
        left = {}
        for name, taken in self.hosts.taken.items():
            there, coming = np.flatnonzero(state.vm_host >= 0), np.flatnonzero(state.vm_target >= 0)
            row = np.concatenate([state.vm_host[there], state.vm_target[coming]])
            group = self._estate.vm_group[np.concatenate([there, coming])]
            used = sums(row, taken[group], self._estate.hosts)
            left[name] = getattr(self.hosts.empty, name) - used.astype(np.int64)
        return left


def rows_of(names: Sequence[str | None], inputs: VrmInputs) -> Ints:
    """Return the rows of hosts by their names, -1 for ``None``."""
    row = {host.name: index for index, host in enumerate(inputs.hosts.specs)}
    return np.array([-1 if name is None else row[name] for name in names], dtype=np.int64)
