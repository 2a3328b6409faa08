"""Hosts for the standbys of protected VMs.

The VRM and forecasts both rank hosts with ``StandbyChoice``, so that they choose the same one.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, some
from fusion.availability.fault_tolerance.host_limits import ProtectedVms
from fusion.hosts.cpu_models import has_all_of
from fusion.policy.no_host import why_none
from fusion.policy.placement import PlacementPolicy
from fusion.policy.snapshot import HostsSnapshot, PlacementRequest, possible
from fusion.settings.balancing import Rule, RuleKind
from fusion.spec import ClusterSpec, HostSpec


class ProtectedVm(NamedTuple):
    """Facts of a protected VM that matter for its standby; ``rules`` are places among all rules."""

    key: Hashable
    vcpus: int
    rules: Sequence[int]


@dataclass(frozen=True, slots=True, kw_only=True)
class StandbyChoice:
    """Preference among ``hosts`` for the standby of ``vm``, where several have room for it.

    ``protected`` counts the other VMs that have a standby, and ``standbys`` has each of them with
    the row of its standby. ``waiting`` has the VMs without a standby, each with its own row.
    """

    vm: ProtectedVm
    cluster: ClusterSpec
    hosts: Sequence[HostSpec]
    rules: Sequence[Rule]
    protected: ProtectedVms
    standbys: Sequence[tuple[ProtectedVm, int]]
    waiting: Sequence[tuple[ProtectedVm, int]]

    def avoided(self, primary: int, least: Bools) -> Iterator[Bools]:
        """Yield the hosts to do without as long as others will do, fewer and fewer.

        Crowded hosts are worst, then those with standbys of VMs that a rule keeps apart from this
        one, then those in the rack of the host ``primary``. ``least`` are never an option.
        """
        near, apart = self._in_rack_of(primary), self._standbys_apart()
        for always in (self.crowded() | least, least):
            yield always | near | apart
            yield always | apart
            yield always

    def crowded(self) -> Bools:
        """Return the hosts without room for this standby once all VMs there have their own."""
        most_vcpus = self.cluster.protected_vcpus_per_host
        waiting = [(vm, row) for vm, row in self.waiting if vm.vcpus <= most_vcpus]
        if not waiting:
            return np.zeros(len(self.hosts), dtype=np.bool_)
        expected = self.protected.copy()
        for vm, row in waiting:
            if vm.key != self.vm.key:
                expected.add(row, vm.vcpus)
        return expected.full(self.cluster, self.vm.vcpus)

    def _in_rack_of(self, primary: int) -> Bools:
        place = self.cluster.name, self.hosts[primary].rack
        return np.array([(host.cluster, host.rack) == place for host in self.hosts], dtype=np.bool_)

    def _standbys_apart(self) -> Bools:
        """Return the hosts where the VM would break a rule after failures of two primaries."""
        found = np.zeros(len(self.hosts), dtype=np.bool_)
        apart = {each for each in self.vm.rules if self.rules[each].kind is RuleKind.APART}
        for vm, row in self.standbys:
            if vm.key != self.vm.key and not apart.isdisjoint(vm.rules):
                found[row] = True
        return found


class StandbyPlaces:
    """Forecast of the hosts of standbys, which are placed one after the other.

    ``row_of`` has the hosts of standbys by VM, and ``why_none`` the reasons of VMs without one.
    """

    def __init__(self, specs: Sequence[HostSpec], clusters: Sequence[ClusterSpec]) -> None:
        self._specs = specs
        self._cluster = {cluster.name: cluster for cluster in clusters}
        self._protected = ProtectedVms.on(len(specs))
        self._requests: dict[str, PlacementRequest] = {}
        #: Protected VMs that have no standby yet, with their hosts.
        self._waiting: dict[str, tuple[ProtectedVm, int]] = {}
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
        self._waiting[request.vm] = _protected_vm(request), primary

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
        self.record(request, primary, row)
        return True

    def record(self, request: PlacementRequest, primary: int, standby: int) -> None:
        """Count a pair whose hosts have committed its resources already."""
        self.row_of[request.vm] = standby
        self._requests[request.vm] = request
        for host in (primary, standby):
            self._protected.add(host, request.vcpus)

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
                f"{hosts.names[primary]} is limited to {most_vms} protected VMs with {most_vcpus} "
                "vCPUs"
            )
        others = self._compatible(primary, cluster)
        others[primary] = False
        if request.allowed is not None:
            others &= request.allowed
        bound = f"{request.bound}, " * bool(request.bound) + "it must be on a different host"
        wanted = replace(request, allowed=others, bound=bound, host_row=primary)
        fits = possible(wanted, hosts)
        if not some(fits):
            return -1, why_none(wanted, hosts)
        fits = fits & ~full
        if not some(fits):
            return -1, (
                f"the other hosts with room are each limited to {most_vms} protected VMs with "
                f"{most_vcpus} vCPUs"
            )
        vm = _protected_vm(request)
        choice = StandbyChoice(
            vm=vm._replace(rules=()) if hosts.tenancy is None else vm,
            cluster=cluster,
            hosts=self._specs,
            rules=() if hosts.tenancy is None else hosts.tenancy.rules,
            protected=self._protected,
            standbys=[
                (_protected_vm(self._requests[name]), row) for name, row in self.row_of.items()
            ],
            waiting=list(self._waiting.values()),
        )
        better = next(~each for each in choice.avoided(primary, least=~fits) if not each.all())
        decision = policy.place(replace(wanted, allowed=better), hosts)
        if decision.host is None:
            return -1, decision.why
        return hosts.names.index(decision.host), ""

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


def _protected_vm(request: PlacementRequest) -> ProtectedVm:
    return ProtectedVm(request.vm, request.vcpus, request.rules)
