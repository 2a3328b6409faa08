"""Planner of migrations: checks and destinations, from the present inventory."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.migration.cluster_changes import ClusterChanges
from cluster.roles.vrm.migration.disks import MigratingDisks
from cluster.roles.vrm.migration.forecasts import MigrationForecasts
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.placement.ruled_vms import NO_MOVES, Moves
from cluster.rpc.v1 import registry_pb2
from fusion.base.reasons import caused_by
from fusion.errors import Refused
from fusion.hosts.states import HostState
from fusion.policy import migration_checks
from fusion.policy.destinations import choose, why_nowhere
from fusion.policy.evacuation import evacuation
from fusion.policy.migration_checks import Check, check_vm, refusal
from fusion.policy.migration_facts import HostFacts, VmFacts, under_rules
from fusion.policy.rules import Tenancy, sentence
from fusion.policy.suitable_hosts import SuitableHosts
from fusion.spec import ClusterSpec
from fusion.vms.states import VmState

_FROZEN = {
    registry_pb2.HOLD_CAUSE_LEASE: "its lease has expired",
    registry_pb2.HOLD_CAUSE_SPACE: "its datastore is full",
}


class MigrationPlanner:
    """Applies the policies of ``fusion`` to the present state of VMs and hosts."""

    def __init__(
        self, core: Core, *, placer: Placer, disks: MigratingDisks, cluster_changes: ClusterChanges
    ) -> None:
        self.cluster_changes = cluster_changes
        self.disks = disks
        self._with_disks: Collection[Vm] = ()
        self._core = core
        self._inventory = core.inventory
        self._placer = placer
        self.rules = placer.rules
        self.forecasts = MigrationForecasts(core)
        self._with: dict[Vm, Moves] = {}

    @contextmanager
    def taking_disks(self, vms: Iterable[Vm]) -> Iterator[None]:
        """Let local volumes go with ``vms`` in all decisions of a block, which must not wait."""
        before, self._with_disks = self._with_disks, frozenset(vms)
        try:
            yield
        finally:
            self._with_disks = before

    def announce(self, vm: Vm, moving: Moves) -> None:
        """Have rules count VMs that are ``moving`` at the same time at their destinations, in all
        decisions on ``vm`` until this is called without any.
        """
        if moving:
            self._with[vm] = moving
        else:
            self._with.pop(vm, None)

    def checks(
        self,
        vm: Vm,
        destination: Host | None,
        moving: Moves = NO_MOVES,
        once_on: Collection[Host] = (),
        *,
        any_cluster: bool = False,
    ) -> tuple[Check, ...]:
        """Return all checks for a migration of ``vm``, to ``destination`` or to any host.

        Rules count VMs that are ``moving`` at the same time at their destinations. Hosts on standby
        that are ``once_on`` count as in use. The VM has to stay in its cluster, unless an operator
        allows ``any_cluster``.
        """
        if vm.host is None:
            return self.checks_of_vm(vm)
        if destination is None:
            nowhere = Check("destination", passed=False, reason=self.why_nowhere(vm, moving))
            return (*self.checks_of_vm(vm), nowhere)
        if any_cluster and destination.spec.cluster != vm.spec.cluster:
            return self._checks_between_clusters(vm, destination, moving)
        (there,) = self._facts_for(vm, [destination], moving, once_on)
        cluster = self._inventory.cluster(vm.spec.cluster)
        return migration_checks.check(
            self.facts(vm), vm.host.spec, there, cluster, cluster.migration
        )

    def _checks_between_clusters(self, vm: Vm, host: Host, moving: Moves) -> tuple[Check, ...]:
        """Return the checks of ``vm`` as a member of the cluster of ``host``."""
        assert vm.host is not None
        old, new = (self._inventory.cluster(each.spec.cluster) for each in (vm, host))
        spec = vm.spec.in_cluster(new)
        facts = replace(
            self.facts(vm),
            spec=spec,
            rules=self.rules.rules_of(spec),
            former_baseline=old.cpu_baseline,
        )
        tenancy = self._tenancy([vm], [host], moving or self._with.get(vm, NO_MOVES))
        (there,) = under_rules(facts, self._all_facts([host], [vm]), tenancy)
        checks = migration_checks.check(facts, vm.host.spec, there, new, old.migration)
        if not refusal(checks):
            spec = there.spec_here(spec, new) if facts.with_disks else spec
            checks += (self.cluster_changes.check_admission(spec),)
        return (self.cluster_changes.check_rules(vm, new.name), *checks)

    def checks_of_vm(self, vm: Vm) -> tuple[Check, ...]:
        """Return the checks that do not depend on a destination."""
        return check_vm(self.facts(vm), self._inventory.cluster(vm.spec.cluster).migration)

    def check(
        self, vm: Vm, destination: Host, moving: Moves = NO_MOVES, *, any_cluster: bool = False
    ) -> None:
        """Raise ``Refused`` with every failed check of a migration to ``destination``."""
        why = refusal(self.checks(vm, destination, moving, any_cluster=any_cluster))
        if why:
            raise Refused(why)

    def suitable_once_on(self, vm: Vm, hosts: Sequence[Host], moving: Moves) -> list[Host]:
        """Return the ``hosts`` to which ``vm`` could migrate once they are switched on."""
        if vm.host is None or refusal(self.checks_of_vm(vm)):
            return []
        there, cluster = self._facts_for(vm, hosts, moving, hosts), vm.spec.cluster
        suitable = SuitableHosts(vm.host.spec, there, self._inventory.cluster(cluster))
        fits = suitable.of(self.facts(vm))
        return [host for host, each in zip(hosts, fits.tolist(), strict=True) if each]

    def broken_by(self, vm: Vm, host: Host) -> str:
        """Return the "must" rule that ``vm`` would break on ``host``, as a clause; empty without
        any.
        """
        rules = self.rules.rules_of(vm.spec)
        tenancy = self._tenancy([vm], [host]) if rules else None
        broken = tenancy.broken(rules, 0) if tenancy is not None else []
        return next((sentence(rule) for rule in broken if rule.strength.strict), "")

    def destination(
        self,
        vm: Vm,
        named: Host | None,
        avoided: Collection[str] = (),
        moving: Moves = NO_MOVES,
        *,
        any_cluster: bool = False,
    ) -> Host | None:
        """Return the ``named`` destination for ``vm`` or else the best one, ``None`` if only
        ``avoided`` hosts are suitable.

        Raises ``Refused`` if the VM cannot move there, or to any host.
        """
        if named is not None:
            self.check(vm, named, moving, any_cluster=any_cluster)
            return named
        chosen = self.best(vm, avoided, moving)
        if chosen is None and not (avoided and self.best(vm, moving=moving)):
            raise Refused(self.why_nowhere(vm, moving))
        return chosen

    def best(self, vm: Vm, avoided: Collection[str] = (), moving: Moves = NO_MOVES) -> Host | None:
        """Return the best destination for ``vm``, ``None`` if only ``avoided`` hosts are suitable.

        Hosts with room for VMs that are ``moving`` and have to share a host with it are preferred.
        Raises ``Refused`` if the VM itself cannot be moved.
        """
        why = refusal(self.checks_of_vm(vm))
        if why:
            raise Refused(why)
        assert vm.host is not None
        cluster = self._inventory.cluster(vm.spec.cluster)
        moving = moving or self._with.get(vm, NO_MOVES)
        hosts = self._hosts(cluster, avoided)
        chosen = choose(
            self.facts(vm),
            vm.host.spec,
            self._all_facts(hosts, [vm]),
            cluster,
            self._placer.policy_of(cluster),
            tenancy=self._tenancy([vm], hosts, moving),
            others=[self.facts(each) for each in (*moving, *self.rules.awaited())],
        )
        return None if chosen.host is None else self._inventory.host(chosen.host)

    def why_nowhere(self, vm: Vm, moving: Moves = NO_MOVES) -> str:
        """Return why ``vm`` has no destination."""
        assert vm.host is not None
        hosts = self._inventory.hosts_of(vm.spec.cluster)
        there = self._facts_for(vm, hosts, moving, [host for host in hosts if host.standby])
        cluster = self._inventory.cluster(vm.spec.cluster)
        why = why_nowhere(self.facts(vm), vm.host.spec, there, cluster)
        if len(hosts) == 1:
            return why
        command = f"fusion vm migrate {vm.name} --dry-run --to HOST"
        return caused_by(f"{why}; '{command}' shows the reasons", why)

    def _facts_for(
        self, vm: Vm, hosts: Sequence[Host], moving: Moves, once_on: Collection[Host]
    ) -> Sequence[HostFacts]:
        """Return ``hosts`` with the rules that ``vm`` would break on each of them."""
        tenancy = self._tenancy([vm], hosts, moving or self._with.get(vm, NO_MOVES))
        return under_rules(self.facts(vm), self._all_facts(hosts, [vm], once_on), tenancy)

    def evacuation_once_on(
        self, host: Host, vms: Sequence[Vm], others: Collection[Host]
    ) -> tuple[list[tuple[Vm, Host]], dict[str, str]]:
        """Plan an ``evacuation`` of ``host`` to ``others`` alone, which are on standby."""
        cluster = self._inventory.hosts_of(host.spec.cluster)
        avoided = {each.name for each in cluster} - {each.name for each in others}
        return self._evacuation(host, vms, avoided, others)

    def evacuation(
        self, host: Host, vms: Sequence[Vm], avoided: Collection[str] = ()
    ) -> tuple[list[tuple[Vm, Host]], dict[str, str]]:
        """Return a destination for each of ``vms`` on ``host``, and the reasons of those without
        one, by name.

        Hosts in ``avoided`` are used only if more VMs can leave that way.
        """
        moves, stay = self._evacuation(host, vms, avoided)
        if stay and avoided:
            anywhere, stuck = self._evacuation(host, vms)
            if len(stuck) < len(stay):
                return anywhere, stuck
            stay |= stuck  # the reasons that remain with all hosts
        return moves, stay

    def _evacuation(
        self,
        host: Host,
        vms: Sequence[Vm],
        avoided: Collection[str] = (),
        once_on: Collection[Host] = (),
    ) -> tuple[list[tuple[Vm, Host]], dict[str, str]]:
        cluster = self._inventory.cluster(host.spec.cluster)
        hosts = self._hosts(cluster, avoided)
        plan = evacuation(
            [self.facts(vm) for vm in vms],
            host.spec,
            self._all_facts(hosts, vms, once_on),
            cluster,
            policy=self._placer.policy_of(cluster),
            settings=cluster.migration,
            tenancy=self._tenancy(vms, hosts),
            others=[self.facts(each) for each in self.rules.awaited()],
        )
        moves = [
            (self._inventory.vms[move.vm.number], self._inventory.host(move.destination))
            for move in plan.moves
        ]
        return moves, {stuck.vm.spec.name: stuck.reason for stuck in plan.stuck}

    def _hosts(self, cluster: ClusterSpec, avoided: Collection[str]) -> list[Host]:
        hosts = self._inventory.hosts_of(cluster.name)
        return [host for host in hosts if host.name not in avoided]

    def _tenancy(
        self, without: Collection[Vm], hosts: Sequence[Host], moving: Moves = NO_MOVES
    ) -> Tenancy | None:
        """Return the VMs of all rules on ``hosts``, ``without`` some of them."""
        tenancy = self.rules.tenancy(without=without, moving=moving)
        return tenancy and tenancy.of_hosts([host.row for host in hosts])

    def _all_facts(
        self, hosts: Sequence[Host], vms: Collection[Vm], once_on: Collection[Host] = ()
    ) -> list[HostFacts]:
        """Return ``hosts`` as they are without the standbys of ``vms``, which leave before these
        migrate.
        """
        figures, woken = self._inventory.host_figures, set(once_on)  # for look-ups alone
        standbys = [
            (vm.pair.standby.row, vm.pair.reserved)
            for vm in vms
            if vm.pair is not None and vm.pair.standby is not None and vm.pair.reserved is not None
        ]
        for row, spec in standbys:
            figures.expect(row, spec, times=-1)
        try:
            return [self._host_facts(host, once_on=host in woken) for host in hosts]
        finally:
            for row, spec in standbys:
                figures.expect(row, spec)

    def _host_facts(self, host: Host, *, once_on: bool) -> HostFacts:
        figures, row = self._inventory.host_figures, host.row
        return HostFacts(
            spec=host.spec,
            state=HostState.NORMAL if once_on else host.state,
            withdrawn=host.withdrawn and not once_on,
            standby=host.standby,
            missed=host.missed,
            spare=self._placer.is_spare(host),
            memory_committed_bytes=int(figures.memory_committed_bytes[row]),
            cpu_committed_mhz=float(figures.cpu_committed_mhz[row]),
            cpu_expected_mhz=float(figures.cpu_expected_mhz[row]),
            cpu_reserved_mhz=float(figures.cpu_reserved_mhz[row]),
            cpu_demand_mhz=float(self._inventory.usage.hosts.cpu_demand_mhz[row]),
            functions_used=int(figures.functions_used[row]),
            memory_reserved_bytes=int(figures.memory_reserved_bytes[row]),
            vcpus=int(figures.vcpus[row]),
            local_free=self.disks.free_on(host) if self._with_disks else {},
        )

    def facts(self, vm: Vm) -> VmFacts:
        held = _FROZEN.get(vm.held, "") if vm.state is VmState.PAUSED else ""
        links = self._core.linked_clones
        shares = bool(vm.spec.local_host) and (links.is_linked(vm) or links.has_linked_clones(vm))
        return VmFacts(
            vm.number,
            vm.spec,
            vm.state,
            held,
            self.rules.rules_of(vm.spec),
            with_disks=vm in self._with_disks,
            shares_image=shares,
            replicas=frozenset((vm.spec.local_host, *vm.disk_copies) if vm.disk_copies else ()),
            started_cpu=vm.started_cpu,
        )
