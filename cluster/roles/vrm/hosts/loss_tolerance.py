"""The metric that tells whether HA could restart all VMs of a cluster after the loss of any host.

The answer comes from trials of HA's own placement. These are costly, so they run only while metrics
are read, only after a change, and at most once a minute. They change nothing in the VRM.

The answer is also no if losing a host would take out the quorum, a pool or a VRM that HA needs, or
if an HA VM is bound to its host. A cluster without HA VMs has no answer.
"""

from __future__ import annotations

import math
from dataclasses import KW_ONLY, dataclass, replace

import numpy as np

from cluster.roles.vrm.availability.pending_losses import (
    restarts_from_copy,
    why_not_restarted,
)
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.failure_margins import FailureMargins
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.vms.configuration import VmConfiguration
from cluster.roles.vrm.vms.deployment import KIND as DEPLOYMENT
from fusion.hosts.states import HostState
from fusion.policy.availability.failover_room import restarts_all_after_any_failure
from fusion.policy.availability.restarts import Waiting
from fusion.policy.snapshot import NORMAL, HostsSnapshot, Mask
from fusion.spec import ClusterSpec
from fusion.storage.local_volumes import unbound
from fusion.storage.pool_sentences import WITNESS_UP

#: Shortest time between two calculations.
PAUSE_S = 60.0

_STARTING_UP = (HostState.BOOTING, HostState.INITIALISING)


@dataclass(eq=False)
class LossTolerance:
    """Keeps the last answer for each cluster that has VMs with HA.

    A cluster with a placement policy of users has none, since a trial could change that policy's
    state, and with it the run.
    """

    core: Core
    _: KW_ONLY
    margins: FailureMargins
    resync: HostResync
    configuration: VmConfiguration

    def __post_init__(self) -> None:
        self._answers: dict[str, int] = {}
        #: State of the inputs at the last calculation; None before the first one.
        self._inputs: object = None
        self._due_s = -math.inf
        #: Masks of sets of hosts, by their names. Trials treat requests with one mask together.
        self._masks: dict[tuple[object, ...], Mask] = {}

    def publish(self) -> None:
        text = "1 if HA could restart every HA VM after the loss of any one host, otherwise 0"
        self.core.published.gauge("fusion_vrm_tolerates_host_loss", text, self._read, "cluster")
        self.core.published.show(self)

    def _read(self) -> dict[str, int]:
        self.update()
        return self._answers

    def update(self, ahead_s: float = 0.0) -> None:
        """Calculate if that is due now, or within ``ahead_s`` in which nothing changes."""
        now_s = self.core.clock.now()
        if now_s + ahead_s < self._due_s or self._is_starting():
            return
        inputs = self._present_inputs()
        if inputs == self._inputs:
            return
        self._due_s = max(now_s, self._due_s) + PAUSE_S
        self._masks.clear()
        self._answers = {
            cluster.name: int(self._tolerates(cluster, vms))
            for cluster, vms in self._protected_vms()
            if not self.margins.placer.is_custom(cluster)
        }
        self._inputs = inputs

    def _is_starting(self) -> bool:
        """Return whether the VRM lacks reports of hosts, or the launch has yet to start its VMs."""
        if not self.resync.over:
            return True
        if self._inputs is not None:
            return False
        is_deploying = any(task.kind == DEPLOYMENT for task in self.core.tasks.under_way())
        vms = self.core.inventory.vms.values()
        return is_deploying or not vms or any(map(self.core.disk_copies.awaits_first_turn, vms))

    def _present_inputs(self) -> object:
        """Return a value that changes with placement, hosts, settings, pools and copies."""
        pools = [
            (name, tuple(status.missing), tuple(status.absent_monitors), status.witness)
            for name, status in self.margins.pools.watch.status.items()
        ]
        inventory = self.core.inventory
        # No revision counts the following three.
        withdrawn = [host.row for host in inventory.present_hosts if host.withdrawn]
        copies = {vm: set(vm.disk_copies) for vm in inventory.vms.values() if vm.disk_copies}
        deferred = {vm: vm.at_restart for vm in inventory.vms.values() if vm.at_restart}
        revisions = inventory.revisions.total, inventory.revisions.desired
        return revisions, self.margins.placer.revision, pools, withdrawn, copies, deferred

    def _protected_vms(self) -> list[tuple[ClusterSpec, set[Vm]]]:
        """Return each cluster with its VMs that HA has to keep running, if it has any."""
        inventory = self.core.inventory
        found: dict[str, set[Vm]] = {}
        for vm in inventory.vms.values():
            is_in_use = vm.host is not None or vm.failing_over
            if is_in_use and not why_not_restarted(inventory, vm):
                found.setdefault(vm.spec.cluster, set()).add(vm)
        return [(inventory.cluster(name), vms) for name, vms in found.items()]

    def _tolerates(self, cluster: ClusterSpec, vms: set[Vm]) -> bool:
        return (
            self.margins.spare_votes(cluster.name) > 0
            and self._keeps_management(cluster)
            and self._keeps_pools(vms)
            and self._has_room(cluster, vms)
        )

    def _keeps_management(self, cluster: ClusterSpec) -> bool:
        """Return False if HA needs the VRM, and one host of ``cluster`` has all VMs of the VRM."""
        inventory = self.core.inventory
        manager = inventory.datacenter.manager
        if not (manager.needed_for_ha and manager.vms):
            return True
        hosts = set[Host]()
        for vm in filter(None, map(inventory.vm_named, manager.vms)):
            standby = vm.pair.standby if vm.pair else None
            hosts.update(host for host in (vm.host, standby) if host and host.reachable)
        return len(hosts) > 1 or any(host.spec.cluster != cluster.name for host in hosts)

    def _keeps_pools(self, vms: set[Vm]) -> bool:
        """Return whether the pools of ``vms`` would serve all volumes without any one host."""
        watch = self.margins.pools.watch
        arrays = {array for vm in vms for array in vm.spec.arrays} if watch.client.specs else set()
        for host in self.core.inventory.present_hosts:
            for pool, spare in self.margins.spare_copies(host).items():
                if pool not in arrays:
                    continue
                status = watch.status.get(pool)
                if status is None:
                    return False
                lacks_witness = status.witness not in ("", WITNESS_UP)
                if spare < len(set(status.missing) - {host.name}) + lacks_witness:
                    return False
        return True

    def _has_room(self, cluster: ClusterSpec, vms: set[Vm]) -> bool:
        hosts, restarts = self.margins.present_placement(
            cluster.name, lambda vm: self._restart_of(vm) if vm in vms else None
        )
        waiting = [self._restart_of(vm) for vm in vms if vm.host is None]
        policy = self.margins.placer.policy_of(cluster)
        hosts = self._with_coming_hosts(hosts, cluster)
        return restarts_all_after_any_failure(hosts, restarts, waiting, cluster, policy)

    def _with_coming_hosts(self, hosts: HostsSnapshot, cluster: ClusterSpec) -> HostsSnapshot:
        """Return ``hosts`` with those in use that boot, or that HA would switch on."""
        rows = [
            host.row
            for host in self.core.inventory.hosts_of(cluster.name)
            if host.standby or (host.state in _STARTING_UP and not host.withdrawn)
        ]
        state = hosts.state.copy()
        state[rows] = NORMAL
        assert hosts.kept_back is not None
        kept_back = hosts.kept_back.copy()
        kept_back[rows] = False
        return replace(hosts, state=state, kept_back=kept_back)

    def _restart_of(self, vm: Vm) -> Waiting:
        """Return the needs of ``vm``. With local volumes, it needs a host that has a copy."""
        inventory = self.core.inventory
        spec = self.configuration.spec_after_restart(vm)
        if not restarts_from_copy(inventory, vm):
            return Waiting.of(vm.number, spec, self.margins.placer.request_of(spec))
        request = self.margins.placer.request_of(unbound(spec))
        with_disks = (spec.local_host, *vm.disk_copies)
        key = (id(request.allowed), *with_disks)
        if key not in self._masks:
            mask = np.isin([host.name for host in inventory.hosts], with_disks)
            self._masks[key] = mask if request.allowed is None else mask & request.allowed
        return Waiting.of(vm.number, spec, replace(request, allowed=self._masks[key]))
