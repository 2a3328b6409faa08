"""Likely impact of failures, estimated from the VM placement before anything is simulated."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence, Set
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

import numpy as np

from cluster.tools.survey.analysis.failures import SITE, Failure, Part, with_arrays
from cluster.tools.survey.analysis.pools import Pools
from cluster.tools.survey.analysis.restarts import Restarts
from cluster.tools.survey.analysis.side_effects import stranded
from fusion.arrays import some
from fusion.policy.availability.restart_plan import RestartPlan, Starter, restart_plans, vms_with_ha
from fusion.policy.snapshot import NORMAL, Mask, suitable
from fusion.settings.services import Dependencies, in_order
from fusion.spec import Datacenter
from fusion.vms.boot_needs import NeedMatcher

#: Number of hosts for each VM that is restarted above which restarts cannot meet.
PLENTY = 10


class _Outcome(NamedTuple):
    homeless: frozenset[str] = frozenset()
    overfills: bool = False


class Room:
    """Room that hosts have for the VMs of others, with VMs as ``placement`` says."""

    def __init__(self, impact: ImpactModel, placement: Mapping[str, str]) -> None:
        self.placement = placement
        self._datacenter = impact.datacenter
        self._restarts = impact.restarts
        hosts = impact.restarts.hosts_with(placement)
        state = hosts.state.copy()
        state[[host.standby for host in impact.datacenter.hosts]] = NORMAL  # HA wakes them
        self._hosts = replace(hosts, state=state)
        self._outcomes: dict[frozenset[str], _Outcome] = {}
        self._vms: dict[str, list[str]] = {}
        for vm, host in placement.items():
            self._vms.setdefault(host, []).append(vm)

    def vms_on(self, hosts: Iterable[str]) -> list[str]:
        return [vm for host in sorted(hosts) for vm in self._vms.get(host, ())]

    def homeless(self, dead: Iterable[str]) -> set[str]:
        """Return the VMs of ``dead`` hosts for which HA finds no other one, and all that
        nothing restarts for lack of a quorum or of management.
        """
        hosts = frozenset(dead)
        waiting = self.vms_on(stranded(self._datacenter, self.placement, hosts))
        return {*waiting, *self._outcome(hosts).homeless}

    def overfills(self, dead: Iterable[str]) -> bool:
        """Return whether the restarts of the VMs of ``dead`` hosts overfill another one."""
        return self._outcome(frozenset(dead)).overfills

    def _outcome(self, dead: frozenset[str]) -> _Outcome:
        if dead not in self._outcomes:
            self._outcomes[dead] = self._restart(dead)
        return self._outcomes[dead]

    def _restart(self, dead: frozenset[str]) -> _Outcome:
        restarts = self._restarts
        lost = self.vms_on(dead)
        hosts = restarts.without(self._hosts, dead)
        if restarts.surely_fit(lost, hosts):
            return _Outcome()
        hosts = hosts.working_copy()
        for vm in lost:
            hosts.commit(restarts.rows[self.placement[vm]], restarts.requests[vm], times=-1)
        rows = restarts.choose_rows(lost, hosts)
        for vm, row in rows.items():
            hosts.commit(row, restarts.requests[vm])
        return _Outcome(frozenset(lost).difference(rows), some(hosts.memory_free_bytes < 0))


class ImpactModel:
    """Estimates the impact of failures from the datacenter file alone, without a simulation."""

    def __init__(self, datacenter: Datacenter) -> None:
        self.datacenter = datacenter
        self.specs = {planned.spec.name: planned.spec for planned in datacenter.vms}
        self.dependencies = Dependencies(datacenter.services)
        self._services = in_order(datacenter.services)
        self._ranks = {service.name: rank for rank, service in enumerate(self._services)}
        self._parts: dict[tuple[str, str], frozenset[str]] = {}
        for host in datacenter.hosts:
            self._parts["host", host.name] = frozenset({host.name})
            rack = self._parts.get(("rack", host.rack), frozenset())
            self._parts["rack", host.rack] = rack | {host.name}
        self._parts[SITE, datacenter.name] = frozenset(host.name for host in datacenter.hosts)
        self._stored: dict[Part, list[str]] = {}  # VMs by array or datastore
        for name, spec in self.specs.items():
            for array in spec.arrays:
                self._stored.setdefault(Part("array", array), []).append(name)
            for datastore in {volume.datastore for volume in spec.volumes}:
                self._stored.setdefault(Part("datastore", datastore), []).append(name)
        self._needing: dict[str, set[str]] = {}  # by VM or service: the services that need it
        for service in reversed(self._services):
            above = {service.name} | self._needing.get(service.name, set())
            for group in service.groups:
                for name in group.vms or [group.service]:
                    self._needing.setdefault(name, set()).update(above)
        self.restarts = Restarts(datacenter)

    @cached_property
    def plans(self) -> dict[str, RestartPlan]:
        """Plan of each VM after a host failure."""
        return restart_plans(self.datacenter)

    @cached_property
    def starters(self) -> dict[str, Starter]:
        """Starter of each VM after a host failure."""
        return {vm: plan.starter for vm, plan in self.plans.items()}

    @cached_property
    def not_restarted(self) -> frozenset[str]:
        """VMs that HA starts on no other host, whatever room there is."""
        with_ha, vms = vms_with_ha(self.datacenter), self.specs.values()
        return frozenset(vm.name for vm in vms if vm.only_host or vm.name not in with_ha)

    @cached_property
    def allowed(self) -> dict[str, Mask]:
        """Hosts on which each VM may run."""
        empty = self.restarts.hosts_with({})
        all_on = replace(empty, state=np.full_like(empty.state, NORMAL))
        return {vm: suitable(request, all_on) for vm, request in self.restarts.requests.items()}

    @cached_property
    def needs_met_by(self) -> dict[str, list[str]]:
        """The ``boot_needs`` of guests that each VM can meet; only for VMs that can meet any."""
        found: dict[str, list[str]] = {}
        matcher = NeedMatcher(self.specs)
        for need in dict.fromkeys(it for vm in self.specs.values() for it in vm.boot_needs):
            for vm in matcher.vms_of(need):
                found.setdefault(vm, []).append(need)
        return found

    @cached_property
    def pools(self) -> Pools:
        return Pools(self.datacenter)

    @cached_property
    def usable_hosts(self) -> Set[str]:
        """Hosts of pools, and those that some VM may use and fits on."""
        hosts = self.datacenter.hosts
        sizes = np.array([host.vm_memory_bytes for host in hosts])
        usable = np.zeros(len(hosts), dtype=bool)
        for name, spec in self.specs.items():
            usable |= self.allowed[name] & (sizes >= spec.counted_bytes)
        return {
            host.name for host, used in zip(hosts, usable, strict=True) if used
        } | self.pools.hosts

    def hosts_of(self, failure: Failure) -> frozenset[str]:
        """Return the hosts that ``failure`` stops."""
        return self.hosts_in(failure.part)

    def hosts_in(self, part: Part) -> frozenset[str]:
        """Return the hosts of a site or a rack, or a host itself; other parts have none."""
        return self._parts.get((part.role, part.name), frozenset())

    def vms_on(self, part: Part, room: Room) -> Sequence[str]:
        """Return the VMs of a host or a rack, or those with volumes on an array or a datastore."""
        return self._stored.get(part) or room.vms_on(self.hosts_in(part))

    def running_on(self, part: Part, room: Room) -> set[str]:
        """Return those of ``vms_on`` that have a host."""
        return room.placement.keys() & self.vms_on(part, room)

    def carries(self, failure: Failure, vm: str, placement: Mapping[str, str]) -> bool:
        """Return whether ``vm`` stands on the part that fails."""
        if any(self.carries(array, vm, placement) for array in failure.arrays):
            return True
        if failure.part.role == "array":
            return failure.part.name in self.specs[vm].arrays
        if failure.part.role == "datastore":
            return failure.part.name in {each.datastore for each in self.specs[vm].volumes}
        return placement.get(vm) in self.hosts_of(failure)

    def pairs_stopped(self, failures: Collection[Failure]) -> set[str]:
        """Return the arrays of which ``failures`` stop both nodes."""
        dead = {each.part.name for each in with_arrays(failures) if each.part.role == "array node"}
        arrays = self.datacenter.arrays
        return {array.name for array in arrays if array.standby and dead.issuperset(array.nodes)}

    def apart(self, first: Failure, second: Failure, room: Room) -> bool:
        """Return whether failures of hosts have nothing in common: no service needs VMs of both,
        and so many hosts are left that restarts do not meet.
        """
        ours, theirs = self.hosts_of(first), self.hosts_of(second)
        if self.pools.hosts & (ours | theirs) or first.arrays or second.arrays:
            return False
        vms = [room.vms_on(hosts) for hosts in (ours, theirs)]
        manages = any(vm in each for vm in self.datacenter.manager.vms for each in vms)
        is_needed = any(vm in self.needs_met_by for each in vms for vm in each)
        if manages or is_needed or stranded(self.datacenter, room.placement, ours | theirs):
            return False
        left = len(self.datacenter.hosts) - len(ours | theirs)
        many = PLENTY * sum(map(len, vms)) <= left
        if not (ours and theirs and many):
            return False
        return self._services_needing(vms[0]).isdisjoint(self._services_needing(vms[1]))

    def score(
        self,
        first: Failure,
        second: Failure,
        alone: Collection[str],
        down: Set[str],
        room: Room,
    ) -> float:
        """Return how much worse both look than each alone: services that lose too many VMs at once,
        and those whose VMs find no room. ``alone`` find none after one of the failures.
        """
        hit = {vm for each in with_arrays([second]) for vm in self.running_on(each.part, room)}
        dead = self.hosts_of(first) | self.hosts_of(second)
        both = self.pools.blocked(dead)
        for array in self.pairs_stopped((first, second)):
            both |= self.running_on(Part("array", array), room)
        # A service that neither failure breaks alone has VMs among those of each, or in ``both``.
        # So it is enough to search from the failure with fewer VMs.
        concerned = self._services_needing(min(down, hit, key=len) | both)
        broken = self._broken_among(concerned, hit.union(down, both))
        broken -= self._broken_among(broken, down)
        broken -= self._broken_among(broken, hit)
        homeless = room.homeless(dead).difference(alone)
        return len(broken) + 2.0 * len(self.broken(homeless))

    def broken(self, down: Iterable[str]) -> set[str]:
        """Return the services that have no answer while the VMs in ``down`` give none."""
        silent = set(down)
        return self._broken_among(self._services_needing(silent), silent) | self._always_broken

    @cached_property
    def _always_broken(self) -> Set[str]:
        """Services that need more VMs than there are, as after a deletion."""
        return self._broken_among(self._ranks.keys(), set())

    def _broken_among(self, services: Set[str], silent: Set[str]) -> set[str]:
        """Return those of ``services`` that have no answer without the VMs in ``silent``."""
        needed = {each.name for name in services for each in self.dependencies.with_needed(name)}
        found = set[str]()
        for rank in sorted(self._ranks[name] for name in needed):
            service = self._services[rank]
            if any(
                group.service in found
                if group.service
                else len(silent & set(group.vms)) > len(group.vms) - group.least
                for group in service.needs
            ):
                found.add(service.name)
        return found.intersection(services)

    def _services_needing(self, vms: Iterable[str]) -> set[str]:
        """Return the services that depend on any of ``vms``, also through other services."""
        return {name for vm in vms for name in self._needing.get(vm, ())}
