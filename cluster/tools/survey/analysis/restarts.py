"""Hosts that HA would choose, for what a survey estimates without a simulation."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace

from fusion.policy.availability.failover_room import all_turns, without_hosts
from fusion.policy.availability.restarts import Waiting
from fusion.policy.availability.scarce_room import fit_anyhow
from fusion.policy.launch import empty_hosts
from fusion.policy.placement import POLICIES, HostsSnapshot
from fusion.policy.planned_copies import PlannedCopies
from fusion.spec import ClusterSpec, Datacenter


class Restarts:
    """Requests of all VMs of a datacenter, and the ``rows`` of its hosts by name."""

    def __init__(self, datacenter: Datacenter) -> None:
        empty, request_of = empty_hosts(datacenter)
        self._empty = replace(empty, kept_back=None)  # restarts use spare hosts too
        self._clusters = {cluster.name: cluster for cluster in datacenter.clusters}
        self.rows = {name: row for row, name in enumerate(empty.names)}
        self.requests = {vm.spec.name: request_of(vm.spec) for vm in datacenter.vms}
        self.requests |= PlannedCopies(datacenter).restart_requests
        self._waiting = {
            vm.spec.name: Waiting.of(number, vm.spec, self.requests[vm.spec.name])
            for number, vm in enumerate(datacenter.vms)
        }

    def hosts_with(self, placement: Mapping[str, str]) -> HostsSnapshot:
        hosts = self._empty.working_copy()
        for vm, host in placement.items():
            hosts.commit(self.rows[host], self.requests[vm])
        return hosts

    def without(self, hosts: HostsSnapshot, dead: Collection[str]) -> HostsSnapshot:
        return without_hosts(hosts, [self.rows[name] for name in dead])

    def surely_fit(self, vms: Iterable[str], hosts: HostsSnapshot) -> bool:
        return all(
            fit_anyhow([vm.request for vm in waiting], hosts) for _, waiting in self._queues(vms)
        )

    def choose_rows(self, vms: Iterable[str], hosts: HostsSnapshot) -> dict[str, int]:
        """Return the rows for those of ``vms`` that get one of ``hosts``, which count none."""
        return {
            turn.waiting.request.vm: self.rows[turn.host]
            for cluster, waiting in self._queues(vms)
            for turn in all_turns(waiting, hosts, cluster, POLICIES[cluster.placement])
            if turn.host is not None
        }

    def _queues(self, vms: Iterable[str]) -> Iterator[tuple[ClusterSpec, list[Waiting]]]:
        queues: dict[str, list[Waiting]] = {}
        for vm in vms:
            queues.setdefault(self.requests[vm].cluster, []).append(self._waiting[vm])
        return ((self._clusters[name], waiting) for name, waiting in queues.items())
