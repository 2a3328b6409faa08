"""Hosts on standby, which are switched on for VMs that no host in use can take."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, replace

import numpy as np

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.actions import HostAction, VmsOfHost
from cluster.roles.vrm.hosts.awaited import AwaitedHosts
from cluster.roles.vrm.hosts.operations import STANDBY, HostOperations
from cluster.roles.vrm.interfaces.standby_hosts import StandbyHosts
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.migration.reunion import Reunion
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import CANCELLING, Task
from fusion.arrays import Bools, Floats
from fusion.errors import Refused
from fusion.hosts.states import HostState
from fusion.policy.placement import PlacementRequest
from fusion.policy.rules import NOWHERE
from fusion.policy.standby_hosts import hosts_for
from fusion.storage.local_volumes import unbound


@dataclass(eq=False)
class StandbyRequests(StandbyHosts):
    """Hosts that power management has switched off, or is about to.

    VMs without room get them back, as many as they need. A host that boots already counts, with
    room for the VMs that wait for it, so a repeated request switches on another one only after the
    last has failed.
    """

    core: Core
    _: KW_ONLY
    placer: Placer
    operations: HostOperations
    resync: HostResync
    awaited: AwaitedHosts
    reunion: Reunion

    def available(self) -> Bools:
        available: Bools = np.isfinite(self._delays_s())
        return available

    def choose(self, vms: Sequence[Vm], among: Mapping[int, Bools]) -> dict[int, Host]:
        hosts, delay_s = self.core.inventory.hosts, self._delays_s()
        if not (self.resync.over and np.isfinite(delay_s).any()):
            return {}  # until the hosts in use have registered, their room is not known
        vms = [vm for vm in vms if self._has_storage(vm)]
        coming = np.array([not host.standby for host in hosts], dtype=np.bool_)
        rows = hosts_for(
            [self._request_of(vm, among.get(vm.number)) for vm in vms],
            self.placer.snapshot(np.isinf(delay_s)),
            coming,
            delay_s,
            [(row, self._request_of(vm, None)) for row, vm in self.awaited.vms(but=vms)],
        )
        found = zip(vms, rows.tolist(), strict=True)
        return {vm.number: hosts[row] for vm, row in found if row != NOWHERE}

    def request(self, vms: Sequence[Vm], among: Mapping[int, Bools]) -> dict[int, Task]:
        chosen = self.choose(vms, among)
        wanted: dict[Host, list[Vm]] = {}
        for vm in vms:
            if vm.number in chosen:
                wanted.setdefault(chosen[vm.number], []).append(vm)
        found: dict[int, Task] = {}
        for host, group in wanted.items():
            task = self._bring(host, group)
            if task is not None:
                found.update(dict.fromkeys((vm.number for vm in group), task))
                for vm in group:
                    self.awaited.add(vm, host, task)
        return found

    def make_room(self, vms: Sequence[Vm]) -> dict[int, Task]:
        power_ons = self.request(vms, among={})
        return power_ons | self.reunion.make_room([vm for vm in vms if vm.number not in power_ons])

    def bring_reserve(self, vm: Vm, hosts: Sequence[Host]) -> None:
        """Request ``hosts``, without which ``vm`` leaves too little room for failures."""
        for host in hosts:
            self._bring(host, [vm], "its cluster needs the failover capacity")

    def _request_of(self, vm: Vm, among: Bools | None) -> PlacementRequest:
        """Return what ``vm`` needs. A mask of hosts takes account of its rules already."""
        migrates = among is not None and vm.host is not None  # any local volumes go with it
        request = self.placer.request_of(unbound(vm.spec) if migrates else vm.spec)
        if among is None:
            return request
        allowed = among if request.allowed is None else among & request.allowed
        return replace(request, allowed=allowed, rules=())

    def _has_storage(self, vm: Vm) -> bool:
        """Return whether another host may reach the arrays of ``vm``: those that several hosts miss
        are down, or their network is.
        """
        arrays, hosts = vm.spec.arrays, self.core.inventory.hosts_of(vm.spec.cluster)
        misses = [host.misses(arrays) for host in hosts if host.state is HostState.NORMAL]
        return len(misses) < 2 or not all(misses)

    def _delays_s(self) -> Floats:
        return np.array([self._delay_s(host) for host in self.core.inventory.hosts])

    def _delay_s(self, host: Host) -> float:
        """Return the time until ``host`` could take VMs; infinite for hosts that are not on
        standby.
        """
        task = self.operations.task_of(host)
        if task is None:
            return host.spec.boot_s if host.standby else np.inf
        if task.mode in (STANDBY, CANCELLING):  # a cancelled task leaves the host in use
            return 0.0 if host.state is HostState.NORMAL else np.inf
        return host.spec.boot_s if host.state is HostState.BOOTING else np.inf

    def _bring(
        self, host: Host, vms: Sequence[Vm], why: str = "no active host has room"
    ) -> Task | None:
        """Return the task after which ``host`` can take ``vms``."""
        task = self.operations.task_of(host)
        if task is not None:
            if task.mode == STANDBY:
                self.operations.keep_on(task)
            return task
        try:
            task = self.operations.start(host, HostAction.POWER_ON, VmsOfHost.REFUSE, "")
        except Refused:
            return None
        self.operations.woken[host.spec.cluster] += 1
        more = f" and {len(vms) - 1} more VMs" if len(vms) > 1 else ""
        self.core.events.emit_about(
            host,
            Severity.INFO,
            "host.requested",
            f"powering on host {host.name} for VM {vms[0].title}{more}: {why}",
            task=task,
        )
        return task
