"""Starts for which no host will have room, as the functions of the placement decide that."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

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
from fusion.policy.availability.restarts import Waiting
from fusion.policy.availability.scarce_room import fit_anyhow
from fusion.policy.placement import NORMAL, HostsSnapshot
from fusion.spec import ClusterSpec
from fusion.storage.local_volumes import unbound

#: VMs that start together, the hosts that will be there for them, and those on standby.
_Group = tuple[tuple[Vm, ...], tuple[Host, ...], tuple[Host, ...]]


@dataclass(eq=False)
class RoomEstimator:
    """Tries the placement in advance, so that no VM without room is promised a return."""

    core: Core
    placer: Placer

    def __post_init__(self) -> None:
        #: Results of the last call, which hold until the inventory changes.
        self._known: dict[tuple[_Group, object], dict[Vm, Step]] = {}

    def with_lack_of_room(
        self, waits: Mapping[Vm, list[Wait]], hosts: HostWaits
    ) -> dict[Vm, list[Wait]]:
        """Return ``waits``, with a wait for a host before each start that will find none."""
        revisions = self.core.inventory.revisions.total, self.placer.revision
        known, self._known = self._known, {}
        lacking: dict[Vm, Step] = {}
        for group in self._groups(waits, hosts):
            key = group, revisions
            self._known[key] = known[key] if key in known else self._steps_for_room(*group)
            lacking |= self._known[key]
        return {
            vm: [_ending_with(wait, lacking[vm]) for wait in own] if vm in lacking else own
            for vm, own in waits.items()
        }

    def _groups(self, waits: Mapping[Vm, Sequence[Wait]], hosts: HostWaits) -> list[_Group]:
        """Return the VMs of each cluster that HA will start, and those of each returning host."""
        groups: dict[tuple[Candidates, bool], list[Vm]] = {}
        for vm in (vm for vm, own in waits.items() if vm.pair is None and _awaits_only_timers(own)):
            if plan_of(self.core, vm).starter is Starter.HA:
                # A booting host counts only if the VM waits for it.
                awaits_boot = any(wait.cause is WaitCause.HOST_BOOT for wait in waits[vm])
                key = hosts.of_cluster(vm.spec.cluster), awaits_boot
            else:
                key = hosts.own(vm), True
            if not (vm.stops_with_host or self.placer.is_custom(self._cluster_of(vm))):
                groups.setdefault(key, []).append(vm)
        found = []
        for (candidates, awaits_boot), vms in groups.items():
            booting = (boot.host for boot in candidates.booting if awaits_boot)
            if available := (*candidates.usable, *booting):
                found.append((tuple(vms), available, tuple(candidates.standby)))
        return found

    def _steps_for_room(
        self, vms: Sequence[Vm], available: Sequence[Host], standby: Sequence[Host]
    ) -> dict[Vm, Step]:
        """Return the step of each VM without room: the boot of a host on standby, or no end."""
        lacking = self._without_room(vms, available)
        if not (lacking and standby):
            return lacking
        slowest = max(standby, key=lambda host: host.spec.boot_s)
        boot = Step(WaitCause.HOST_BOOT, slowest.name, slowest.spec.boot_s)
        return dict.fromkeys(lacking, boot) | self._without_room(vms, (*available, *standby))

    def _without_room(self, vms: Sequence[Vm], available: Sequence[Host]) -> dict[Vm, Step]:
        cluster, hosts = self._cluster_of(vms[0]), self._snapshot(vms, available)
        # A VM that starts from a copy is no longer bound to the host of its local volumes.
        specs = (unbound(vm.spec) if vm.disk_copies else vm.spec for vm in vms)
        waiting = [
            Waiting.of(vm.number, spec, self.placer.request_of(spec))
            for vm, spec in zip(vms, specs, strict=True)
        ]
        if fit_anyhow([vm.request for vm in waiting], hosts):
            return {}
        turns = all_turns(waiting, hosts, cluster, self.placer.policy_of(cluster))
        by_number = self.core.inventory.vms
        without_host = ((by_number[it.waiting.vm_number], it.why) for it in turns if not it.host)
        return {vm: wait_without_host(vm, why, math.inf).as_step() for vm, why in without_host}

    def _snapshot(self, vms: Sequence[Vm], available: Sequence[Host]) -> HostsSnapshot:
        """Return the hosts as they will be: only those ``available``, and none with ``vms``."""
        kept_back = self.placer.kept_back(but_spares=True)
        kept_back[[host.row for host in available if host.standby]] = False
        hosts = self.placer.snapshot(kept_back).working_copy()
        hosts = without_hosts(hosts, range(len(hosts.names)))
        hosts.state[[host.row for host in available]] = NORMAL
        for vm in vms:
            if vm.host is not None:
                request = replace(self.placer.request_of(vm.spec), rules=())
                hosts.commit(vm.host.row, request, times=-1)
        return replace(hosts, tenancy=self.placer.rules.tenancy(without=vms))

    def _cluster_of(self, vm: Vm) -> ClusterSpec:
        return self.core.inventory.cluster(vm.spec.cluster)


def _awaits_only_timers(waits: Sequence[Wait]) -> bool:
    """Return whether a start will follow, and hosts reach the arrays for it now."""
    has_start = any(wait.cause is not WaitCause.GUEST_BOOT and wait.leads_to_boot for wait in waits)
    lacks_array = any(wait.cause is WaitCause.ARRAY_BOOT for wait in waits)
    return has_start and not lacks_array and all(wait.has_timer for wait in waits)


def _ending_with(wait: Wait, step: Step) -> Wait:
    """Return ``wait`` with ``step`` before its start. A step without an end replaces the queue."""
    of_start = (WaitCause.QUEUE, WaitCause.GUEST_BOOT)
    delays = (it for it in wait.then if it.cause not in of_start)
    kept = of_start if step.cause is WaitCause.HOST_BOOT else (WaitCause.GUEST_BOOT,)
    return replace(wait, then=(*delays, step, *(it for it in wait.then if it.cause in kept)))
