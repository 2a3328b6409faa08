"""Hosts for the standbys of protected VMs, as the VRM chooses them, for forecasts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from fusion.arrays import Bools, some
from fusion.availability.fault_tolerance.best_hosts import avoided_hosts
from fusion.availability.fault_tolerance.host_limits import ProtectedVms
from fusion.policy.balancing.settings import RuleKind
from fusion.policy.cpu_models import has_all_of
from fusion.policy.no_host import why_none
from fusion.policy.placement import PlacementPolicy
from fusion.policy.snapshot import HostsSnapshot, PlacementRequest, possible
from fusion.spec import ClusterSpec, HostSpec


class StandbyPlaces:
    """Hosts with protected VMs and their standbys, which are placed one after the other.

    ``row_of`` has the hosts of standbys by VM, and ``why_none`` the reasons of VMs without one.
    """

    def __init__(self, specs: Sequence[HostSpec], clusters: Sequence[ClusterSpec]) -> None:
        self._specs = specs
        self._cluster = {cluster.name: cluster for cluster in clusters}
        _, rack = np.unique([spec.rack for spec in specs], return_inverse=True)
        self._rack = rack.reshape(-1)
        self._protected = ProtectedVms.on(len(specs))
        self._requests: dict[str, PlacementRequest] = {}
        #: Hosts and vCPUs of protected VMs that have no standby yet.
        self._waiting: dict[str, tuple[int, int]] = {}
        self.row_of: dict[str, int] = {}
        self.why_none: dict[str, str] = {}

    def copy(self) -> StandbyPlaces:
        """Return a copy that can be changed independently."""
        copy = StandbyPlaces.__new__(StandbyPlaces)
        vars(copy).update(vars(self))
        copy._protected = self._protected.copy()
        copy._requests, copy._waiting = dict(self._requests), dict(self._waiting)
        copy.row_of = dict(self.row_of)
        copy.why_none = dict(self.why_none)
        return copy

    def expect(self, request: PlacementRequest, primary: int) -> None:
        """Leave room below the limits for a VM on the host ``primary`` that is to get a standby."""
        if request.vcpus <= self._cluster[request.cluster].protected_vcpus_per_host:
            self._waiting[request.vm] = primary, request.vcpus

    def add(
        self, request: PlacementRequest, primary: int, hosts: HostsSnapshot, policy: PlacementPolicy
    ) -> bool:
        """Commit the standby of a VM on the host ``primary`` to another of ``hosts``; return False
        if none can have it.
        """
        row, why = self._choose(request, primary, hosts, policy)
        if why:
            self.why_none[request.vm] = why
            return False
        self.why_none.pop(request.vm, None)
        self._waiting.pop(request.vm, None)
        hosts.commit(row, replace(request, rules=()))  # rules count VMs, not their standbys
        self.row_of[request.vm], self._requests[request.vm] = row, request
        for host in (primary, row):
            self._protected.add(host, request.vcpus)
        return True

    def end(self, vm: str, primary: int, hosts: HostsSnapshot) -> int:
        """Take the standby of ``vm`` from its host, and return that."""
        row, request = self.row_of.pop(vm), self._requests.pop(vm)
        hosts.commit(row, replace(request, rules=()), times=-1)
        for host in (primary, row):
            self._protected.add(host, request.vcpus, times=-1)
        return row

    def _choose(
        self, request: PlacementRequest, primary: int, hosts: HostsSnapshot, policy: PlacementPolicy
    ) -> tuple[int, str]:
        """Return the host for a standby, or the reason why there is none."""
        cluster = self._cluster[request.cluster]
        most_vms, most_vcpus = cluster.protected_vms_per_host, cluster.protected_vcpus_per_host
        full = self._protected.full(cluster, request.vcpus)
        if full[primary]:
            return -1, (
                f"{hosts.names[primary]} may have at most {most_vms} protected VMs with "
                f"{most_vcpus} vCPUs"
            )
        others = self._compatible(primary, cluster)
        others[primary] = False
        if request.allowed is not None:
            others &= request.allowed
        bound = f"{request.bound}, " * bool(request.bound) + "it has to be on another host"
        wanted = replace(request, allowed=others, bound=bound, host_row=primary)
        fits = possible(wanted, hosts)
        if not some(fits):
            return -1, why_none(wanted, hosts)
        fits = fits & ~full
        if not some(fits):
            return -1, (
                f"the other hosts with room may have at most {most_vms} protected VMs with "
                f"{most_vcpus} vCPUs each"
            )
        avoided = avoided_hosts(
            near=self._rack == self._rack[primary],
            apart=self._standbys_apart(wanted, hosts),
            crowded=self._crowded(request),
            least=~fits,
        )
        better = next(~each for each in avoided if not each.all())
        decision = policy.place(replace(wanted, allowed=better), hosts)
        if decision.host is None:
            return -1, decision.why
        return hosts.names.index(decision.host), ""

    def _crowded(self, request: PlacementRequest) -> Bools:
        """Return the hosts that are full once all VMs there have a standby."""
        expected = self._protected.copy()
        for vm, (row, vcpus) in self._waiting.items():
            if vm != request.vm:
                expected.add(row, vcpus)
        return expected.full(self._cluster[request.cluster], request.vcpus)

    def _compatible(self, primary: int, cluster: ClusterSpec) -> Bools:
        """Return the hosts whose processors can take over from those of ``primary``."""
        source = self._specs[primary].cpu_generation
        return np.array(
            [
                bool(cluster.cpu_baseline)
                or not (source or spec.cpu_generation)
                or has_all_of(spec.cpu_generation, source)
                for spec in self._specs
            ],
            dtype=np.bool_,
        )

    def _standbys_apart(self, request: PlacementRequest, hosts: HostsSnapshot) -> Bools:
        """Return the hosts with standbys of VMs that a rule keeps apart from this one."""
        found = np.zeros(len(self._specs), dtype=np.bool_)
        if hosts.tenancy is not None:
            rules = hosts.tenancy.rules
            apart = {each for each in request.rules if rules[each].kind is RuleKind.APART}
            for vm, row in self.row_of.items():
                found[row] |= not apart.isdisjoint(self._requests[vm].rules)
        return found
