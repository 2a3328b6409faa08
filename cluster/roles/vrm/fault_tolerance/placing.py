"""Choice of the host of a standby."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass

import numpy as np

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.migration.standby_destinations import StandbyDestinations
from cluster.roles.vrm.tasks.tasks import Task
from fusion.arrays import places
from fusion.availability.fault_tolerance.host_limits import ProtectedVms
from fusion.base.reasons import LackOfRoom, ObstacleKind, blocked_by
from fusion.errors import Refused
from fusion.policy.standby_places import ProtectedVm, StandbyChoice


@dataclass(eq=False)
class StandbyPlacing:
    """Finds hosts to which a VM could migrate, below the limits, and in another rack if any."""

    core: Core
    planner: MigrationPlanner
    destinations: StandbyDestinations

    def __post_init__(self) -> None:
        #: Hosts that are switched on for standbys, by VM, with the tasks that bring them.
        self._coming: dict[Vm, tuple[Host, Task]] = {}

    def choose(self, vm: Vm, named: Host | None = None, avoided: Collection[Host] = ()) -> Host:
        """Return the host for the standby of ``vm``, one of ``avoided`` only if there is no other.

        Raises ``Refused`` without a suitable one.
        """
        assert vm.host is not None
        cluster = self.core.inventory.cluster(vm.spec.cluster)
        if vm.spec.vcpus > cluster.protected_vcpus_per_host:
            raise Refused(
                blocked_by(
                    ObstacleKind.SETTING,
                    f"VM {vm.title} has {vm.spec.vcpus} vCPUs, but cluster {cluster.name} allows "
                    f"only {cluster.protected_vcpus_per_host} protected vCPUs per host",
                )
            )
        full = self._full(vm)
        if vm.host.name in full:
            raise Refused(LackOfRoom(f"{full[vm.host.name]}; protect fewer VMs there"))
        if named is not None:
            if named.name in full:
                raise Refused(LackOfRoom(f"{full[named.name]}; choose another host"))
            self.planner.check(vm, named)
            return named
        for left_out in (*self._left_out(vm, avoided, may_crowd=True), ()):
            chosen = self.planner.best(vm, {*full, *left_out})
            if chosen is not None:
                return chosen
        raise Refused(self.planner.why_nowhere(vm) if not full else _NO_ROOM)

    def crowds_out(self, vm: Vm, standby: Host) -> bool:
        """Return whether the standby of ``vm`` would keep a protected VM there from getting one."""
        return bool(self._choice(vm).crowded()[standby.row])

    def choose_off(
        self, vm: Vm, named: Host | None = None, avoided: Collection[Host] = ()
    ) -> Host | None:
        """Return a host on standby that would do but for that, and is none of ``avoided``."""
        self._coming = {each: one for each, one in self._coming.items() if not one[1].ended}
        full = self._full(vm, [(each, host) for each, (host, _) in self._coming.items()])
        if vm.host is None or vm.host.name in full:
            return None
        for left_out in self._left_out(vm, avoided, may_crowd=False):
            host = self.destinations.choose(vm, named, full.keys() | left_out)
            if host is not None:
                return host
        return None

    def request_host(
        self, vm: Vm, named: Host | None = None, avoided: Collection[Host] = ()
    ) -> Task | None:
        """Request the host that ``choose_off`` returns; return the task that brings it."""
        host = self.choose_off(vm, named, avoided)
        task = None if host is None else self.destinations.request(vm, host)
        if host is not None and task is not None:
            self._coming[vm] = host, task
        return task

    def _left_out(
        self, vm: Vm, avoided: Collection[Host], *, may_crowd: bool
    ) -> Iterable[frozenset[str]]:
        """Return the hosts that are to have no standby of ``vm`` if others can, fewer and fewer,
        but always those to be ``avoided``.

        Unless it ``may_crowd`` out the standbys of VMs there, crowded hosts are always among them.
        """
        assert vm.host is not None
        hosts, choice = self.core.inventory.hosts, self._choice(vm)
        least = np.zeros(len(hosts), dtype=np.bool_) if may_crowd else choice.crowded()
        names = frozenset(host.name for host in avoided)
        return dict.fromkeys(
            names.union(hosts[row].name for row in places(left_out).tolist())
            for left_out in choice.avoided(vm.host.row, least)
        )

    def unfit(self, vm: Vm, standby: Host) -> str:
        """Return why ``vm`` may no longer have its standby there, as a clause; empty if it may.

        Rules change, and other VMs move.
        """
        rule = self.planner.broken_by(vm, standby)
        return f"on {standby.name} it would violate {rule}" if rule else ""

    def _choice(self, vm: Vm) -> StandbyChoice:
        """Return the preference among hosts for the standby of ``vm``, as all pairs are now."""
        inventory, rules, pairs = self.core.inventory, self.planner.rules, self.core.pairs.all()

        def facts(each: Vm) -> ProtectedVm:
            return ProtectedVm(each.number, each.spec.vcpus, rules.rules_of(each.spec))

        return StandbyChoice(
            vm=facts(vm),
            cluster=inventory.cluster(vm.spec.cluster),
            hosts=[host.spec for host in inventory.hosts],
            rules=rules.indexed,
            protected=self._protected(vm),
            standbys=[
                (facts(pair.vm), pair.standby.row) for pair in pairs if pair.standby is not None
            ],
            waiting=[
                (facts(pair.vm), pair.vm.host.row)
                for pair in pairs
                if not pair.under_way and pair.vm.host is not None
            ],
        )

    def _protected(self, vm: Vm, coming: Iterable[tuple[Vm, Host]] = ()) -> ProtectedVms:
        """Count the protected VMs but ``vm`` on each host, with standbys that are ``coming``."""
        there = [
            (pair.vm, host)
            for pair in self.core.pairs.all()
            for host in (pair.primary, pair.standby)
            if pair.under_way and host is not None
        ]
        protected = ProtectedVms.on(len(self.core.inventory.hosts))
        for other, host in (*there, *coming):
            if other is not vm:
                protected.add(host.row, other.spec.vcpus)
        return protected

    def _full(self, vm: Vm, coming: Iterable[tuple[Vm, Host]] = ()) -> dict[str, str]:
        """Return the hosts that may not have another protected VM like ``vm``, with the reasons.

        Standbys that are ``coming`` to hosts count there.
        """
        hosts, cluster = self.core.inventory.hosts, self.core.inventory.cluster(vm.spec.cluster)
        protected = self._protected(vm, coming)
        most_vms, most_vcpus = cluster.protected_vms_per_host, cluster.protected_vcpus_per_host
        return {
            hosts[
                row
            ].name: f"{hosts[row].name} would have {protected.vms[row] + 1} protected VMs with "
            f"{protected.vcpus[row] + vm.spec.vcpus} vCPUs, but the limit is {most_vms} VMs and "
            f"{most_vcpus} vCPUs"
            for row in places(protected.full(cluster, vm.spec.vcpus)).tolist()
        }


_NO_ROOM = LackOfRoom("no other host has room for its standby within the limits on protected VMs")
