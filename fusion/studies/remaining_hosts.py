"""Hosts that remain after a loss in a study, while VMs and standbys move to them."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, places
from fusion.policy.availability.failover_room import without_hosts
from fusion.policy.availability.restarts import Waiting
from fusion.policy.balancing.estimates import automations_of
from fusion.policy.launch import Launch
from fusion.policy.placement import PlacementPolicy
from fusion.policy.snapshot import NORMAL, PlacementRequest, companions
from fusion.settings.balancing import Automation
from fusion.spec import ClusterSpec
from fusion.studies.cpu_shortage import cpu_shortage, lacks_cpu


class Loads(NamedTuple):
    """The fields of ``ClusterLoss`` that describe the remaining hosts."""

    memory_load: float
    cpu_load: float
    cpu_short: float
    lacks_cpu: bool
    busiest: str
    overfilled: tuple[str, ...]


class RemainingHosts:
    """Hosts that remain after a loss, with the VMs that they get."""

    def __init__(
        self,
        launch: Launch,
        lost: Sequence[int],
        lost_vms: Iterable[str],
        load_mhz: Floats,
        demand_mhz: Mapping[str, Floats],
    ) -> None:
        self._launch, self._demand_mhz = launch, demand_mhz
        self.hosts = replace(without_hosts(launch.hosts.working_copy(), lost), kept_back=None)
        self._standbys = launch.standbys.copy()
        self._load_mhz = load_mhz.copy()
        self._load_mhz[lost] = 0.0
        self._lost = frozenset(lost)
        self._moved = dict[str, int]()
        self._taken_over = set[str]()
        for name in lost_vms:
            rules = launch.requests[name].rules
            if rules and self.hosts.tenancy is not None:
                self.hosts.tenancy.add(rules, launch.row_of[name], times=-1)

    def stop(self, vm: str) -> None:
        """Count the load of a VM that cannot run without its disks no longer."""
        row = self._launch.row_of[vm]
        if row not in self._lost:
            self._load_mhz[row] -= self._demand_mhz[vm]

    def expect(self, requests: Sequence[PlacementRequest]) -> None:
        """Keep room for those of ``requests`` that have to share a host with others."""
        tenancy = self.hosts.tenancy
        if tenancy is not None:
            self.hosts = replace(self.hosts, companions=companions(requests, tenancy.rules))

    def run(self, request: PlacementRequest, host: str) -> None:
        """Run a VM on ``host``."""
        row = self.hosts.names.index(host)
        self.hosts.commit(row, request)
        self._load_mhz[row] += self._demand_mhz[request.vm]
        self._moved[request.vm] = row

    def avoiding(self, vm: Waiting, host: str) -> Waiting:
        """Return ``vm`` with a request that excludes ``host``."""
        allowed = np.array(self.hosts.names) != host
        if vm.request.allowed is not None:
            allowed &= vm.request.allowed
        bound = f"{vm.request.bound}, and {host} has refused it"
        return replace(vm, request=replace(vm.request, allowed=allowed, bound=bound))

    def take_over(self, vm: str) -> bool:
        """Return whether the standby of a lost VM takes over."""
        row = self._standbys.row_of.get(vm)
        if row is None or row in self._lost:
            return False
        self._standbys.end(vm, self._launch.row_of[vm], self.hosts)
        self.run(self._launch.requests[vm], self.hosts.names[row])
        self._taken_over.add(vm)
        return True

    def has_taken_over(self, vm: str) -> bool:
        return vm in self._taken_over

    def has_lost_all_hosts(self, cluster: str) -> bool:
        return self._lost.issuperset(places(self.hosts.of_cluster(cluster)).tolist())

    def could_make_room(self, cluster: ClusterSpec, vm: Waiting) -> bool:
        """Return whether DRS moves VMs by itself, and all free memory together would take ``vm``.

        A study makes no such moves.
        """
        hosts = self.hosts
        on = hosts.of_cluster(cluster.name) & (hosts.state == NORMAL)
        free_bytes = int(np.maximum(hosts.memory_free_bytes[on], 0).sum())
        is_automatic = Automation.AUTOMATIC in automations_of(cluster)
        return is_automatic and free_bytes >= vm.request.memory_bytes

    def renew_standbys(
        self, policy: Mapping[str, PlacementPolicy], without: Collection[str]
    ) -> int:
        """Place standbys for VMs that have lost theirs; return for how many there is no host."""
        before = self._launch.standbys.row_of
        for vm, row in before.items():
            if vm in self._standbys.row_of and row in self._lost:
                self._standbys.end(vm, self._launch.row_of[vm], self.hosts)
        lacking = [
            (self._launch.requests[vm], self._moved.get(vm, self._launch.row_of[vm]))
            for vm in before
            if vm not in self._standbys.row_of and vm not in without
        ]
        for request, primary in lacking:
            self._standbys.expect(request, primary)
        return sum(
            not self._standbys.add(request, primary, self.hosts, policy[request.cluster])
            for request, primary in lacking
        )

    def loads(self, cluster: str) -> Loads:
        """Return the loads of the hosts of ``cluster`` that are on."""
        hosts = self.hosts
        on = places(hosts.of_cluster(cluster) & (hosts.state == NORMAL))
        if not on.size:
            return Loads(0.0, 0.0, 0.0, lacks_cpu=False, busiest="", overfilled=())
        used_bytes = hosts.memory_committed_bytes[on]
        capacity_bytes = np.maximum(hosts.memory_bytes[on], 1)
        fullest_first = on[np.argsort(-used_bytes / capacity_bytes, kind="stable")]
        overfilled = fullest_first[: np.count_nonzero(used_bytes > capacity_bytes)]
        capacity_mhz = hosts.cpu_mhz[on, None]
        load = self._load_mhz[on] / np.maximum(capacity_mhz, 1.0)
        return Loads(
            memory_load=float(used_bytes.sum() / capacity_bytes.sum()),
            cpu_load=max(0.0, float(load.max())),  # stopped VMs leave rounding errors
            cpu_short=cpu_shortage(self._load_mhz[on], hosts.cpu_mhz[on]),
            lacks_cpu=lacks_cpu(self._load_mhz[on], hosts.cpu_mhz[on]),
            busiest=hosts.names[on[load.max(axis=1).argmax()]],
            overfilled=tuple(hosts.names[row] for row in overfilled),
        )
