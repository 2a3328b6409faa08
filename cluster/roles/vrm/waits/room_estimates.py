"""Starts for which no host will have room, as the functions of the placement decide that."""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np

from cluster.roles.vrm.availability.restart_plans import plan_of
from cluster.roles.vrm.availability.restart_queue import wait_without_host
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.waits.host_waits import Candidates, HostWaits
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.steps import Step
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.failover_room import all_turns, without_hosts
from fusion.policy.availability.restart_plan import Starter
from fusion.policy.availability.restarts import Turn, Waiting
from fusion.policy.availability.scarce_room import fit_anyhow
from fusion.policy.placement import NORMAL, HostsSnapshot
from fusion.spec import ClusterSpec
from fusion.storage.local_volumes import unbound


class _Group(NamedTuple):
    """VMs that start together, the hosts that will be there for them, and those on standby."""

    vms: tuple[Vm, ...]
    available: tuple[Host, ...]
    standby: tuple[Host, ...]


class _Start(NamedTuple):
    """Traits that the VMs of a group share."""

    on_any_host: bool
    hosts: Candidates
    awaits_boot: bool
    autostart_delay_s: float = 0.0


@dataclass(eq=False)
class RoomEstimator:
    """Tries the placement in advance, so that no VM without room is promised a return."""

    core: Core
    placer: Placer

    def __post_init__(self) -> None:
        #: Results of the last call, which hold until the inventory changes.
        self._known: dict[tuple[tuple[_Group, ...], object], dict[Vm, Step]] = {}

    def with_lack_of_room(
        self, waits: Mapping[Vm, list[Wait]], hosts: HostWaits, on_own_host: Collection[Vm]
    ) -> dict[Vm, list[Wait]]:
        """Return ``waits``, with a wait for a host before each start that will find none.

        HA can start the VMs ``on_own_host`` nowhere else, because management is down.
        """
        revisions = self.core.inventory.revisions.total, self.placer.revision
        known, self._known = self._known, {}
        lacking: dict[Vm, Step] = {}
        for groups in self._groups_by_cluster(waits, hosts, on_own_host).values():
            key = tuple(groups), revisions
            self._known[key] = known[key] if key in known else self._steps_for_room(groups)
            lacking |= self._known[key]
        return {
            vm: [_ending_with(wait, lacking[vm]) for wait in own] if vm in lacking else own
            for vm, own in waits.items()
        }

    def _groups_by_cluster(
        self, waits: Mapping[Vm, Sequence[Wait]], hosts: HostWaits, on_own_host: Collection[Vm]
    ) -> dict[str, list[_Group]]:
        """Return the VMs that HA will start and those of each returning host, earliest first."""
        starting: dict[_Start, list[Vm]] = {}
        for vm in (vm for vm, own in waits.items() if vm.pair is None and _awaits_only_timers(own)):
            if not (vm.stops_with_host or self.placer.is_custom(self._cluster_of(vm))):
                start = self._start_of(vm, waits[vm], hosts, on_own_host)
                starting.setdefault(start, []).append(vm)

        def order(start: _Start) -> tuple[float, bool]:
            # A host begins its autostarts at once, while HA first waits for other hosts.
            return min(_ready_s(waits[vm]) for vm in starting[start]), start.on_any_host

        by_cluster: dict[str, list[_Group]] = {}
        for start in sorted(starting, key=order):
            vms, candidates = starting[start], start.hosts
            booting = (boot.host for boot in candidates.booting if start.awaits_boot)
            available = (*candidates.usable, *booting)
            expects_no_host = start.on_any_host and not (
                candidates.booting or candidates.may_report
            )
            if available or expects_no_host:
                group = _Group(tuple(vms), available, tuple(candidates.standby))
                by_cluster.setdefault(vms[0].spec.cluster, []).append(group)
        return by_cluster

    def _start_of(
        self, vm: Vm, waits: Sequence[Wait], hosts: HostWaits, on_own_host: Collection[Vm]
    ) -> _Start:
        plan = plan_of(self.core, vm)
        if plan.starter is not Starter.HA or vm in on_own_host:
            return _Start(False, hosts.own(vm), True, plan.delay_s)
        # A booting host counts only if the VM waits for it.
        awaits_boot = any(wait.cause is WaitCause.HOST_BOOT for wait in waits)
        return _Start(True, hosts.of_cluster(vm.spec.cluster), awaits_boot)

    def _steps_for_room(self, groups: Sequence[_Group]) -> dict[Vm, Step]:
        """Return the step of each VM without room: the boot of a host on standby, or no end.

        Each of the ``groups`` of a cluster gets the room that the earlier ones have left.
        """
        hosts = self._snapshot(groups)
        last_on = {host: group for group in groups for host in group.available}
        steps: dict[Vm, Step] = {}
        for group in groups:
            waiting = list(map(self._waiting_of, group.vms))
            on_available = _with_only(hosts, group.available)
            is_last = all(last_on[host] is group for host in group.available)
            if is_last and fit_anyhow([vm.request for vm in waiting], on_available):
                continue
            cluster = self._cluster_of(group.vms[0])
            policy = self.placer.policy_of(cluster)
            turns = all_turns(waiting, on_available, cluster, policy)
            if group.standby and (lacking := self._without_room(turns)):
                slowest = max(group.standby, key=lambda host: host.spec.boot_s)
                boot = Step(WaitCause.HOST_BOOT, slowest.name, slowest.spec.boot_s)
                steps |= dict.fromkeys(lacking, boot)
                on_all = _with_only(hosts, (*group.available, *group.standby))
                turns = all_turns(waiting, on_all, cluster, policy)
            steps |= self._without_room(turns)
            for turn in turns:
                if turn.host is not None:
                    hosts.commit(self.core.inventory.host(turn.host).row, turn.waiting.request)
        return steps

    def _waiting_of(self, vm: Vm) -> Waiting:
        # A VM that starts from a copy is no longer bound to the host of its local volumes.
        spec = unbound(vm.spec) if vm.disk_copies else vm.spec
        return Waiting.of(vm.number, spec, self.placer.request_of(spec))

    def _without_room(self, turns: Sequence[Turn]) -> dict[Vm, Step]:
        by_number = self.core.inventory.vms
        without_host = ((by_number[it.waiting.vm_number], it.why) for it in turns if not it.host)
        return {vm: wait_without_host(vm, why, math.inf).as_step() for vm, why in without_host}

    def _snapshot(self, groups: Sequence[_Group]) -> HostsSnapshot:
        """Return the hosts without the VMs of ``groups``."""
        vms = [vm for group in groups for vm in group.vms]
        kept_back = self.placer.kept_back(but_spares=True)
        kept_back[[host.row for group in groups for host in group.standby]] = False
        hosts = self.placer.snapshot(kept_back).working_copy()
        for vm in vms:
            if vm.host is not None:
                request = replace(self.placer.request_of(vm.spec), rules=())
                hosts.commit(vm.host.row, request, times=-1)
        return replace(hosts, tenancy=self.placer.rules.tenancy(without=vms)).working_copy()

    def _cluster_of(self, vm: Vm) -> ClusterSpec:
        return self.core.inventory.cluster(vm.spec.cluster)


def _with_only(hosts: HostsSnapshot, available: Sequence[Host]) -> HostsSnapshot:
    """Return ``hosts`` with only those ``available`` in use; commitments are shared."""
    hosts = without_hosts(hosts, np.flatnonzero(hosts.state == NORMAL).tolist())
    hosts.state[[host.row for host in available]] = NORMAL
    return hosts


def _ready_s(waits: Sequence[Wait]) -> float:
    """Return when a VM with these ``waits`` asks for room."""
    return max(wait.end_before(WaitCause.QUEUE, WaitCause.GUEST_BOOT) for wait in waits)


def _awaits_only_timers(waits: Sequence[Wait]) -> bool:
    """Return whether a start will follow, on hosts that reach its arrays now or are booting."""
    has_start = any(wait.cause is not WaitCause.GUEST_BOOT and wait.leads_to_boot for wait in waits)
    causes = {wait.cause for wait in waits}
    lacks_array = WaitCause.ARRAY_BOOT in causes and WaitCause.HOST_BOOT not in causes
    return has_start and not lacks_array and all(wait.has_timer for wait in waits)


def _ending_with(wait: Wait, step: Step) -> Wait:
    """Return ``wait`` with ``step`` before its start. A step without an end replaces the queue."""
    of_start = (WaitCause.QUEUE, WaitCause.GUEST_BOOT)
    delays = (it for it in wait.then if it.cause not in of_start)
    kept = of_start if step.cause is WaitCause.HOST_BOOT else (WaitCause.GUEST_BOOT,)
    return replace(wait, then=(*delays, step, *(it for it in wait.then if it.cause in kept)))
