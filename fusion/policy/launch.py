"""Placement at the launch, which also tells in advance which VMs will have no room."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np

from fusion.arrays import some
from fusion.base.reasons import LackOfRoom, caused_by
from fusion.hosts.gpus.room import gpus_of
from fusion.hosts.numa.room import placing_nodes
from fusion.hosts.states import HostState
from fusion.networks.card_functions import functions_of
from fusion.policy.amounts import AMOUNTS
from fusion.policy.availability.overfilling import restart_memory
from fusion.policy.bounds import Bounds, spares
from fusion.policy.host_vms import own_vms_of
from fusion.policy.placement import (
    HOST_STATES,
    NORMAL,
    POLICIES,
    Decision,
    HostsSnapshot,
    Mask,
    PlacementPolicy,
    PlacementRequest,
    place_all,
    possible,
)
from fusion.policy.rules import RuleIndex, sentence
from fusion.policy.snapshot import broken_rule, companions
from fusion.policy.standby_places import StandbyPlaces
from fusion.policy.swap_room import SwapRoom
from fusion.policy.together import Unit, common_hosts, keep_room, must_share, units
from fusion.policy.vcpu_limits import most_vcpus
from fusion.settings.balancing import RuleKind
from fusion.spec import ClusterSpec, Datacenter, HostSpec, PlannedVm, VmSpec

OFF = HOST_STATES.index(HostState.POWERED_OFF)
MAINTENANCE = HOST_STATES.index(HostState.MAINTENANCE)

#: VMs of a group that are placed without interruption, about 20 ms on a thousand hosts. Heartbeats
#: and other groups wait for that time.
PLACED_AT_ONCE = 200


@dataclass(frozen=True, slots=True)
class Launch:
    """Hosts with the VMs that start at the launch, by their names, and their ``standbys``.

    ``requests`` has all of these VMs, ``row_of`` those that have a host, and ``why_none`` the
    reasons of the others. ``empty`` are the same hosts without any VM.
    """

    hosts: HostsSnapshot
    empty: HostsSnapshot
    standbys: StandbyPlaces
    requests: Mapping[str, PlacementRequest]
    row_of: Mapping[str, int]
    why_none: Mapping[str, str]


def empty_hosts(
    datacenter: Datacenter,
) -> tuple[HostsSnapshot, Callable[[VmSpec], PlacementRequest]]:
    """Return the hosts without any VM, and a function that returns the request of a VM for them."""
    hosts, clusters = datacenter.hosts, datacenter.clusters
    bounds, now = Bounds(hosts, clusters), empty(hosts, spares(hosts, clusters))
    rules = RuleIndex((cluster.name, rule) for cluster in clusters for rule in cluster.rules)

    def request_of(vm: VmSpec) -> PlacementRequest:
        request, applying = bounds.request_of(vm), rules.of_vm(vm.cluster, vm.name)
        return replace(request, rules=applying) if applying else request

    return (replace(now, tenancy=rules.tenancy(hosts)) if rules.rules else now), request_of


class Batch(NamedTuple):
    """VMs of one cluster that are placed together on ``hosts``, with their ``initial`` hosts."""

    cluster: ClusterSpec
    requests: Sequence[PlacementRequest]
    initial: Sequence[str]
    hosts: HostsSnapshot


class LaunchPlan:
    """First hosts of the VMs of a file, for the VRM and for all that predict its launch.

    The plan depends on the file alone, so no latency decides where a VM starts. Its user decides
    one batch after the other, since the VRM has to await custom policies.
    """

    def __init__(self, datacenter: Datacenter) -> None:
        self._datacenter = datacenter
        self._specs = {vm.spec.name: vm.spec for vm in datacenter.vms if vm.at_launch}
        self._swap_room = SwapRoom(datacenter)
        self.hosts, self._request_of = empty_hosts(datacenter)
        self._rows = {name: row for row, name in enumerate(self.hosts.names)}
        #: Requests and decisions of the batches so far, by the names of VMs.
        self.requests: dict[str, PlacementRequest] = {}
        self.decisions: dict[str, Decision] = {}
        for vm in self._specs.values():
            if vm.belongs_to_host:
                self._place_on_own_host(vm)

    def _place_on_own_host(self, vm: VmSpec) -> None:
        """Give a VM its room before all others, also on a spare. If the host is off, it waits."""
        row = self._rows[vm.pinned_to]
        if self.hosts.state[row] != NORMAL:
            return
        request = self.requests[vm.name] = self._request_of(vm)
        why = why_not_on(vm.pinned_to, replace(request, rules=()), _failover_room(self.hosts))
        why = why or self._swap_room.take(vm)
        self.decisions[vm.name] = Decision(None, why) if why else Decision(vm.pinned_to)
        if not why:
            self.hosts.commit(row, request)

    def batches(self) -> Iterator[Batch]:
        """Yield the VMs in their order. Each batch has to be recorded before the next one."""
        rules = () if self.hosts.tenancy is None else self.hosts.tenancy.rules
        awaited: list[PlacementRequest] = []
        if any(rule.kind is RuleKind.TOGETHER for rule in rules):
            awaited = [it for it in map(self._request_of, self._specs.values()) if it.rules]
        for vms in _turns(self._datacenter):
            hosts = self.hosts
            awaited = [request for request in awaited if request.vm not in self.decisions]
            if awaited:
                hosts = replace(hosts, companions=companions(awaited, rules))
            if self._datacenter.starts_overfull:
                hosts = _failover_room(hosts)
            for cluster in self._datacenter.clusters:
                members = [vm for vm in vms if vm.spec.cluster == cluster.name]
                if members:
                    requests = [self._request_of(vm.spec) for vm in members]
                    yield Batch(cluster, requests, [vm.initial_host for vm in members], hosts)

    def record(self, batch: Batch, decisions: Sequence[Decision]) -> None:
        """Put VMs on the hosts of their ``decisions``, as far as their swap files have room."""
        for request, decision in zip(batch.requests, decisions, strict=True):
            self.requests[request.vm] = request
            self.decisions[request.vm] = decision
            if decision.host is None:
                continue
            if why := self._swap_room.take(self._specs[request.vm]):
                self.decisions[request.vm] = Decision(None, why)
            else:
                self.hosts.commit(self._rows[decision.host], request)

    def rows_of_vms(self) -> dict[str, int]:
        """Return the row of the host of each VM that has one."""
        return {vm: self._rows[it.host] for vm, it in self.decisions.items() if it.host is not None}


def place_launch(datacenter: Datacenter, policies: Mapping[str, PlacementPolicy]) -> Launch:
    """Return the whole plan of the launch, and the standbys that follow it.

    ``policies`` are custom policies by cluster, which replace the configured ones.
    """
    hosts, clusters = datacenter.hosts, datacenter.clusters
    policy_of = {it.name: policies.get(it.name) or POLICIES[it.placement] for it in clusters}
    plan = LaunchPlan(datacenter)
    without_vms = plan.hosts.working_copy()
    for batch in plan.batches():
        policy = policy_of[batch.cluster.name]
        plan.record(batch, place_initially(batch.requests, batch.initial, batch.hosts, policy))
    placed = plan.rows_of_vms()
    why_none = {vm: it.why for vm, it in plan.decisions.items() if it.host is None}
    # By then, the processors that VMs use have been measured.
    now = replace(plan.hosts, cpu_demand_mhz=plan.hosts.cpu_expected_mhz.copy())
    standbys, protected = StandbyPlaces(hosts, clusters), list[tuple[PlacementRequest, int]]()
    for vm in datacenter.vms:
        if vm.spec.fault_tolerance is not None and vm.spec.name in placed:
            protected.append((plan.requests[vm.spec.name], placed[vm.spec.name]))
            standbys.expect(*protected[-1])
    for request, row in protected:
        standbys.add(request, row, now, policy_of[request.cluster])
    return Launch(now, without_vms, standbys, plan.requests, placed, why_none)


def _failover_room(hosts: HostsSnapshot) -> HostsSnapshot:
    """Return ``hosts`` with the memory and the spare hosts that only failovers may use."""
    return replace(hosts.for_restarts(), kept_back=None)


def place_initially(
    requests: Sequence[PlacementRequest],
    initial: Sequence[str],
    hosts: HostsSnapshot,
    policy: PlacementPolicy,
) -> list[Decision]:
    """Place each of ``requests`` on its ``initial`` host, as far as these can take them, and then
    the others by ``policy``.

    A VM without an initial host has an empty name there. The decision for a VM that is not on its
    initial host has the reason. VMs that share a host by a rule are placed first, one unit after
    the other, and room is kept for those that follow later.
    """
    if not (any(initial) or hosts.companions):
        return place_all(requests, hosts, policy) if requests else []
    if (
        len(requests) == 1
        and not hosts.companions
        and not why_not_on(initial[0], requests[0], hosts)
    ):
        return [Decision(initial[0])]
    now, decisions = hosts.working_copy(), dict[int, Decision]()
    place_of = {request.vm: place for place, request in enumerate(requests)}
    united = units(hosts)
    for unit in united:
        members = [place_of[each.vm] for each in unit if each.vm in place_of]
        if members:
            decisions |= _placed_together(
                unit, members, requests, initial=initial, now=now, policy=policy
            )
    absent = (each for unit in united for each in unit if each.vm not in place_of)
    kept = keep_room(absent, now)
    others = [place for place in range(len(requests)) if place not in decisions]
    decisions |= _placed(others, requests, initial, now, policy)
    without = [place for place in others if decisions[place].host is None]
    if kept and without:  # room for VMs that may come later is not worth a VM that starts now
        now = hosts.working_copy()
        for place, decision in decisions.items():
            if decision.host is not None:
                now.commit(now.names.index(decision.host), requests[place])
        decisions |= _placed(without, requests, initial, now, policy)
    return [decisions[place] for place in range(len(requests))]


def confirmed(
    requests: Sequence[PlacementRequest],
    decisions: Sequence[Decision],
    hosts: HostsSnapshot,
    policy: PlacementPolicy,
) -> list[Decision]:
    """Return ``decisions`` that were made earlier, for the present ``hosts``.

    VMs whose hosts cannot take them any more get others by ``policy``.
    """
    now, found = hosts.working_copy(), list[Decision]()
    for request, made in zip(requests, decisions, strict=True):
        decision = made
        if made.host is not None and (why := why_not_on(made.host, request, now)):
            decision = policy.place(request, now)
            if decision.host is not None:
                decision = replace(decision, why=why)
        if decision.host is not None:
            now.commit(now.names.index(decision.host), request)
        found.append(decision)
    return found


def why_not_on(name: str, request: PlacementRequest, hosts: HostsSnapshot) -> str:
    """Return why the host ``name`` cannot take a VM, as a clause; empty if it can."""
    row = hosts.names.index(name)
    if possible(request, hosts)[row]:
        return ""
    obstacle = _obstacle(request, hosts, row)
    return caused_by(f"{name} {obstacle}", obstacle)


def _placed(
    places: Sequence[int],
    requests: Sequence[PlacementRequest],
    initial: Sequence[str],
    now: HostsSnapshot,
    policy: PlacementPolicy,
) -> dict[int, Decision]:
    """Return decisions for the ``places`` in ``requests``, and commit them to ``now``."""
    found, why = dict[int, Decision](), dict[int, str]()
    for place in places:
        request, name = requests[place], initial[place]
        if name:
            why[place] = why_not_on(name, request, now)
            if not why[place]:
                now.commit(now.names.index(name), request)
                found[place] = Decision(name)
    others = [place for place in places if place not in found]
    chosen = place_all([requests[place] for place in others], now, policy) if others else []
    for place, decision in zip(others, chosen, strict=True):
        found[place] = decision
        if decision.host is not None:
            now.commit(now.names.index(decision.host), requests[place])
            found[place] = replace(decision, why=why.get(place, decision.why))
    return found


def _placed_together(
    unit: Unit,
    places: Sequence[int],
    requests: Sequence[PlacementRequest],
    *,
    initial: Sequence[str],
    now: HostsSnapshot,
    policy: PlacementPolicy,
) -> dict[int, Decision]:
    """Return decisions for the VMs of ``unit`` among ``requests``, which share a host.

    It is one of their initial hosts only if that has room for all of them.
    """
    common = common_hosts(unit, now)
    roomy = [name for place in places if (name := initial[place]) and common[now.names.index(name)]]
    if roomy or not (some(common) and must_share(unit[0], now)):
        first = sorted(places, key=lambda place: initial[place] not in roomy[:1])
        return _placed(first, requests, initial, now, policy)
    why = {}
    for place in places:
        if initial[place]:
            row = now.names.index(initial[place])
            fits = possible(requests[place], now)[row]
            small = "doesn't have room for all the VMs that must run with it"
            obstacle = small if fits else _obstacle(requests[place], now, row)
            why[place] = f"{initial[place]} {obstacle}"
    found = _placed(places, requests, [""] * len(requests), now, policy)
    return {
        place: replace(decision, why=why.get(place, decision.why)) if decision.host else decision
        for place, decision in found.items()
    }


def _obstacle(request: PlacementRequest, hosts: HostsSnapshot, row: int) -> str:
    """Return the reason why the host ``row`` cannot take a VM, as the rest of a sentence."""
    if not hosts.of_cluster(request.cluster)[row]:
        return f"is not in cluster {request.cluster}"
    if hosts.state[row] != NORMAL:
        state = HOST_STATES[hosts.state[row]]
        return f"is {'in maintenance' if state is HostState.MAINTENANCE else state}"
    if not hosts.in_use[row]:
        return "is held in reserve"
    if request.allowed is not None and not request.allowed[row]:
        return f"isn't allowed to run it ({request.bound})"
    rule = broken_rule(request, hosts, row)
    if rule is not None:
        return f"isn't allowed to run it ({sentence(rule)})"
    if hosts.cores[row] < request.vcpus:
        return LackOfRoom(f"has {hosts.cores[row]} CPUs, but the VM has {request.vcpus} vCPUs")
    for amount in AMOUNTS:
        need, left = amount.need(request), amount.left(hosts)
        if need and left is not None and left[row] < need - amount.rounding:
            return LackOfRoom(
                amount.compared(amount.of_one, left[row], need) + amount.setting(request)
            )
    raise AssertionError("it can take the VM")


def empty(hosts: Sequence[HostSpec], kept_back: Mask) -> HostsSnapshot:
    """Return ``hosts`` in the state right after the launch."""
    clusters = tuple(dict.fromkeys(host.cluster for host in hosts))
    count = len(hosts)
    return HostsSnapshot(
        names=tuple(host.name for host in hosts),
        clusters=clusters,
        cluster=np.array([clusters.index(host.cluster) for host in hosts], dtype=np.int64),
        state=np.array([_state(host) for host in hosts], dtype=np.int8),
        cores=np.array([host.cpus for host in hosts], dtype=np.int64),
        memory_bytes=np.array([host.vm_memory_bytes for host in hosts], dtype=np.int64),
        memory_committed_bytes=np.zeros(count, dtype=np.int64),
        cpu_mhz=np.array([host.vm_cpu_mhz for host in hosts], dtype=np.float64),
        cpu_committed_mhz=np.zeros(count),
        cpu_reserved_mhz=np.zeros(count),
        cpu_demand_mhz=np.zeros(count),
        kept_back=kept_back,
        functions_free=np.array([functions_of(host) for host in hosts], dtype=np.int64),
        gpus_free=gpus_of(hosts),
        vcpus_free=most_vcpus(hosts),
        memory_unreserved_bytes=np.array([host.vm_frames_bytes for host in hosts], dtype=np.int64),
        nodes=placing_nodes(host.numa for host in hosts),
        restart_memory_bytes=restart_memory(hosts),
        own_vms=own_vms_of(hosts),
    )


def _state(host: HostSpec) -> int:
    if not host.start:
        return OFF
    return MAINTENANCE if host.maintenance else NORMAL


def _turns(datacenter: Datacenter) -> Iterator[list[PlannedVm]]:
    """Yield the VMs that are to start in the order of the launch: groups take turns."""
    groups: dict[str, list[PlannedVm]] = {}
    for planned in datacenter.vms:
        if planned.at_launch and not planned.spec.belongs_to_host:
            groups.setdefault(planned.group, []).append(planned)
    longest = max(map(len, groups.values()), default=0)
    for first in range(0, longest, PLACED_AT_ONCE):
        for vms in groups.values():
            if vms[first:]:
                yield vms[first : first + PLACED_AT_ONCE]
