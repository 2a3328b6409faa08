"""Placement of VMs: a snapshot of the hosts, and the decisions of the clusters' policies."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Collection, Iterable, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import KW_ONLY, dataclass, replace
from typing import NamedTuple

import numpy as np

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.placement.rule_store import RuleStore
from cluster.rpc.enumerations import HOST_STATES as STATE_NUMBERS
from cluster.runtime.policies.interface import CustomPolicies
from fusion.hosts.numa.room import placing_nodes
from fusion.hosts.states import HostState
from fusion.policy.availability.overfilling import overfill, restart_memory
from fusion.policy.bounds import Bounds, spares
from fusion.policy.launch import PLACED_AT_ONCE, LaunchPlan, confirmed, place_initially, why_not_on
from fusion.policy.placement import (
    HOST_STATES,
    POLICIES,
    Decision,
    HostsSnapshot,
    Mask,
    PlacementPolicy,
    PlacementRequest,
    place_all,
)
from fusion.policy.snapshot import possible
from fusion.spec import ClusterSpec, Datacenter, VmSpec

#: From a host state's number in the protocol to its code in a snapshot.
_CODE = np.zeros(max(STATE_NUMBERS.values()) + 1, dtype=np.int8)
for _code, _state in enumerate(HOST_STATES):
    _CODE[STATE_NUMBERS[_state]] = _code


class _Group(NamedTuple):
    """VMs of one cluster that start together, with the names of their initial hosts."""

    cluster: ClusterSpec
    vms: Sequence[Vm]
    requests: Sequence[PlacementRequest]
    initial: Sequence[str]


@dataclass(eq=False)
class Placer:
    """Places VMs by the policy of their cluster, and counts placements and the time spent."""

    core: Core
    _: KW_ONLY
    policies: CustomPolicies

    def __post_init__(self) -> None:
        self.rules = RuleStore(self.core)
        self._clusters = tuple(self.core.inventory.clusters)
        self._read_hosts()
        self.core.hooks.hosts_changed.follow(lambda _: self._read_hosts())
        #: Masks of the hosts that reach the arrays of VMs, for one revision of ``_reach``.
        self._reaching: dict[tuple[int, tuple[str, ...]], Mask] = {}
        self._reached_revision = self.core.reach.revision
        self._turns = {name: asyncio.Lock() for name in self._clusters}
        datacenter = self.core.inventory.datacenter
        planned = datacenter.vms if datacenter.starts_overfull else ()
        #: Names of the VMs whose first start has the room of a failover.
        self._overfilling = {vm.spec.name for vm in planned if vm.at_launch}
        #: Decisions of the launch that are not carried out yet, by the names of VMs.
        self._planned: dict[str, Decision] = {}
        self.placed_total = 0
        self.spent_s = 0.0

    def _read_hosts(self) -> None:
        """Derive the columns that change only with the hosts. A removed one is in no cluster."""
        hosts, clusters = self.core.inventory.hosts, list(self.core.inventory.clusters.values())
        specs = [host.spec for host in hosts]
        self._names = tuple(host.name for host in specs)
        self._cluster = np.array(
            [-1 if host.removed else self._clusters.index(host.spec.cluster) for host in hosts],
            dtype=np.int64,
        )
        self._spares = spares(specs, clusters)
        self._bounds = Bounds(specs, clusters)
        self._nodes = placing_nodes(host.numa for host in specs)
        self._restart_memory_bytes = restart_memory(specs)

    @asynccontextmanager
    async def turn(self, vms: Iterable[Vm]) -> AsyncIterator[None]:
        """Let nobody else place VMs that start in the clusters of ``vms`` until their hosts are
        assigned.

        Policies of users may take some time, and have to see the effect of earlier placements.
        """
        async with AsyncExitStack() as held:
            for name in sorted({vm.spec.cluster for vm in vms}):
                await held.enter_async_context(self._turns[name])
            yield

    async def plan_launch(self, datacenter: Datacenter) -> None:
        """Decide the first host of each VM of the file, before any of them has its volumes."""
        began_s = self.core.clock.now()
        plan = LaunchPlan(datacenter)
        yields_after = PLACED_AT_ONCE
        for batch in plan.batches():
            if self.is_custom(batch.cluster):
                decisions = await self.policies.place(*batch)
            else:
                policy = self.policy_of(batch.cluster)
                decisions = place_initially(batch.requests, batch.initial, batch.hosts, policy)
            plan.record(batch, decisions)
            if len(plan.decisions) >= yields_after:  # heartbeats get their turn
                yields_after += PLACED_AT_ONCE
                await self.core.clock.sleep(0.0)
        self._planned = plan.decisions
        self.spent_s += self.core.clock.now() - began_s

    def drop_plans(self, vms: Iterable[str]) -> None:
        """Let the present hosts decide about further starts of ``vms``."""
        for name in vms:
            self._planned.pop(name, None)

    def is_custom(self, cluster: ClusterSpec) -> bool:
        """Return whether a policy of users places the VMs of ``cluster``."""
        return self.policies.placement_of(cluster.name) is not None

    def _is_planned(self, vms: Iterable[Vm]) -> bool:
        return all(vm.name in self._planned and vm.group and not vm.epoch for vm in vms)

    async def place(self, vms: Sequence[Vm], initial: Mapping[str, str]) -> list[Decision]:
        """Return a decision for each of ``vms``; each placement counts for the next ones.

        ``initial`` has the initial hosts of VMs that have one, by the name of the VM.
        """
        began_s = self.core.clock.now()
        decisions: dict[int, Decision] = {}
        groups = []
        for cluster in self.core.inventory.clusters.values():
            # Clusters share no hosts, so their placements are independent.
            members = [vm for vm in vms if vm.spec.cluster == cluster.name]
            if members:
                wanted = [initial.get(vm.name, "") for vm in members]
                groups.append(_Group(cluster, members, self._requests_of(members), wanted))
        revision = self.revision
        earlier = [await self._decide_in_advance(group) for group in groups]
        if self.revision != revision:
            groups = [group._replace(requests=self._requests_of(group.vms)) for group in groups]
        hosts = self._hosts_for(vms)  # they may have changed while policies decided
        for group, made in zip(groups, earlier, strict=True):
            policy = self.policy_of(group.cluster)
            if made is None:
                found = place_initially(group.requests, group.initial, hosts, policy)
            else:
                found = confirmed(group.requests, made, hosts, policy)
            for vm, decision in zip(group.vms, found, strict=True):
                decisions[vm.number] = decision
                self.placed_total += decision.host is not None
        self.spent_s += self.core.clock.now() - began_s
        return [decisions[vm.number] for vm in vms]

    def place_as_failover(self, vm: Vm, avoided: Collection[str] = ()) -> Decision:
        """Return a decision for ``vm`` that may use spare hosts, and overfill a host."""
        hosts = self.snapshot(self.kept_back(but_spares=True, avoided=avoided))
        policy = self.policy_of(self.core.inventory.cluster(vm.spec.cluster))
        return overfill(self.request_of(vm.spec), hosts, policy)

    def possible_if_empty(self, vm: Vm) -> list[str]:
        """Return the hosts that would take ``vm`` in a failover if they had no other VMs."""
        hosts = self._failover_room().emptied()
        fits = possible(self.request_of(vm.spec), hosts)
        return [hosts.names[row] for row in np.flatnonzero(fits)]

    def without_host(self, vms: Sequence[Vm]) -> dict[Vm, str]:
        """Return the ``vms`` that no host in use would take now, each after the ones before it,
        with the reasons. Nothing is placed.
        """
        hosts, why = self.snapshot(self.kept_back()), dict[Vm, str]()
        for cluster in self.core.inventory.clusters.values():
            members = [vm for vm in vms if vm.spec.cluster == cluster.name]
            requests = self._requests_of(members)
            decisions = place_all(requests, hosts, self.policy_of(cluster)) if members else ()
            for vm, decision in zip(members, decisions, strict=True):
                if decision.host is None:
                    why[vm] = decision.why
        return why

    def why_not_on(self, vm: Vm, host: Host) -> str:
        """Return why ``host`` cannot take ``vm`` now, as a clause; empty if it can."""
        if host.standby:
            return f"{host.name} is on standby"
        if host.state is HostState.NORMAL:
            if host.withdrawn:
                return f"{host.name} is being taken out of service"
            if vm.stops_with_host:
                return self._why_not_on_own(vm, host)
            if self.is_spare(host):
                return f"{host.name} is reserved for failovers"
        return why_not_on(host.name, self.request_of(vm.spec), self.snapshot(self.kept_back()))

    def _why_not_on_own(self, vm: Vm, host: Host) -> str:
        """Return why a VM cannot start on the host to which it belongs, which may be a spare."""
        hosts = self.snapshot(self.kept_back(but_spares=True))
        request = replace(self.request_of(vm.spec), rules=())
        if vm.awaits_host:  # its room is kept, also if failovers have overfilled the host
            hosts = hosts.for_restarts()
            hosts.commit(host.row, request, times=-1)
        return why_not_on(host.name, request, hosts)

    async def _decide_in_advance(self, group: _Group) -> list[Decision] | None:
        """Return the decisions of the launch's plan, or else of a policy of users, if any."""
        if self._is_planned(group.vms):
            return [self._planned.pop(vm.name) for vm in group.vms]
        if not self.is_custom(group.cluster):
            return None
        hosts = self._hosts_for(group.vms)
        return await self.policies.place(group.cluster, group.requests, group.initial, hosts)

    def _hosts_for(self, vms: Sequence[Vm]) -> HostsSnapshot:
        if all(map(self.has_run_before_launch, vms)):
            return self._failover_room()
        return self.snapshot(self.kept_back())

    def _failover_room(self) -> HostsSnapshot:
        return self.snapshot(self.kept_back(but_spares=True)).for_restarts()

    def has_run_before_launch(self, vm: Vm) -> bool:
        """Return whether this is the first start of a VM that ran in the state after failovers."""
        return vm.name in self._overfilling and not vm.epoch

    def _requests_of(self, vms: Iterable[Vm]) -> list[PlacementRequest]:
        return [self.request_of(vm.spec) for vm in vms]

    def request_of(self, spec: VmSpec) -> PlacementRequest:
        """Return the needs of a VM, the hosts on which it may run, and its rules."""
        request, rules = self._bounds.request_of(spec), self.rules.rules_of(spec)
        missed = self.core.reach.missed(spec.arrays)
        if missed:
            request = self._within_reach(request, missed)
        return replace(request, rules=rules) if rules else request

    def _within_reach(self, request: PlacementRequest, arrays: Sequence[str]) -> PlacementRequest:
        """Return ``request`` for those of its hosts that reach ``arrays``.

        Equal requests share their masks.
        """
        if self._reached_revision != self.core.reach.revision:
            self._reaching, self._reached_revision = {}, self.core.reach.revision
        key = id(request.allowed), tuple(arrays)
        if key not in self._reaching:
            mask = self.core.reach.reaching(arrays)
            self._reaching[key] = mask if request.allowed is None else mask & request.allowed
        noun = "arrays" if len(arrays) > 1 else "array"
        needs = f"it needs {noun} {' and '.join(arrays)}, which some hosts can't reach"
        bound = f"{request.bound}, {needs}" if request.bound else needs
        return replace(request, allowed=self._reaching[key], bound=bound)

    @property
    def revision(self) -> tuple[int, int]:
        """Number that changes whenever requests of unchanged VMs may."""
        return self.rules.revision, self.core.reach.revision

    def policy_of(self, cluster: ClusterSpec) -> PlacementPolicy:
        return self.policies.placement_of(cluster.name) or POLICIES[cluster.placement]

    def is_spare(self, host: Host) -> bool:
        """Return whether ``host`` is a spare for failovers."""
        return bool(self._spares[host.row])

    def kept_back(self, *, but_spares: bool = False, avoided: Collection[str] = ()) -> Mask:
        """Return the hosts ``[H]`` that accept no VMs now, regardless of their free capacity.

        These are hosts without storage, hosts that an operator is taking out of use, and those
        ``avoided``. Spares count too, except with ``but_spares``, for failovers.
        """
        mask = np.array(
            [host.without_storage or host.withdrawn for host in self.core.inventory.hosts],
            dtype=np.bool_,
        )
        if not but_spares:
            mask |= self._spares
        for name in avoided:
            mask[self.core.inventory.recorded_host(name).row] = True
        return mask

    def snapshot(self, kept_back: Mask) -> HostsSnapshot:
        """Return the present state of the hosts; columns that change are copied."""
        figures = self.core.inventory.host_figures
        demand_mhz = self.core.inventory.usage.hosts.cpu_demand_mhz.copy()
        return HostsSnapshot(
            names=self._names,
            clusters=self._clusters,
            cluster=self._cluster,
            state=_CODE[figures.state],
            cores=figures.cores,
            memory_bytes=figures.memory_bytes,
            memory_committed_bytes=figures.memory_committed_bytes.copy(),
            cpu_mhz=figures.cpu_mhz,
            cpu_committed_mhz=figures.cpu_committed_mhz.copy(),
            cpu_reserved_mhz=figures.cpu_reserved_mhz.copy(),
            cpu_demand_mhz=demand_mhz,
            kept_back=kept_back,
            cpu_expected_mhz=np.maximum(figures.cpu_expected_mhz, demand_mhz),
            tenancy=self.rules.tenancy(),
            companions=self.rules.companions(self.request_of),
            functions_free=figures.functions - figures.functions_used,
            gpus_free=figures.gpus - figures.gpus_used,
            vcpus_free=None if figures.most_vcpus is None else figures.most_vcpus - figures.vcpus,
            memory_unreserved_bytes=figures.frames_bytes - figures.memory_reserved_bytes,
            nodes=self._nodes,
            restart_memory_bytes=self._restart_memory_bytes,
        )
