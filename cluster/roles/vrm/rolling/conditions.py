"""Conditions under which a cluster can spare a host. Each is a clause, or empty if all is well."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.availability.restart_queue import RestartQueue
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.failure_margins import FailureMargins
from cluster.roles.vrm.hosts.operations import HostOperations
from cluster.roles.vrm.hosts.vrm_takeover import successors, why_no_takeover, why_only_vrm
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.placement.placer import Placer
from cluster.rpc.v1.pools_pb2 import PoolStatus
from fusion.base.names import some_of
from fusion.base.reasons import LackOfRoom, ObstacleKind, blocked_by, with_brief
from fusion.hosts.states import HostState
from fusion.policy.availability.failover_room import FailoverRoom, needs_room
from fusion.policy.availability.restarts import Waiting
from fusion.spec import ClusterSpec
from fusion.storage.replication import RebuildStep
from fusion.vms.states import TRANSIENT


@dataclass(eq=False)
class RollConditions:
    """Reads the conditions from the inventory."""

    core: Core
    _: KW_ONLY
    hosts: HostOperations
    admission: AdmissionControl
    restarts: RestartQueue
    placer: Placer
    margins: FailureMargins

    def failure(self, cluster: str) -> str:
        """Return the failure for which ``cluster`` needs all its hosts."""
        for host in self.core.inventory.hosts_of(cluster):
            if host.state in (HostState.FAULTY, HostState.ISOLATED):
                return f"host {host.name} is {host.state}"
        if waiting := self.restarts.without_host(cluster):
            return f"VMs are waiting for a restart ({some_of([vm.name for vm in waiting])})"
        return ""

    def doubt(self, cluster: str) -> str:
        """Return a sign of a failure that may pass, or be confirmed."""
        late = self.restarts.pending.late()
        for host in self.core.inventory.hosts_of(cluster):
            is_silent = host.state in (HostState.DISCONNECTED, HostState.INITIALISING)
            if is_silent or (host.reachable and late[host.row]):
                return f"host {host.name} is not reporting"
            if host.reachable and host.missed:
                return f"host {host.name} can't reach {' and '.join(host.missed)}"
        return ""

    def vrm_doubt(self, host: Host) -> str:
        """Return why no other VRM VM can take over from ``host``; empty if one is booting."""
        inventory = self.core.inventory
        is_coming = any(vm.state in TRANSIENT for vm in successors(inventory, host))
        return "" if is_coming else why_no_takeover(inventory, host)

    def pool_doubt(self, host: Host) -> str:
        """Return why a pool of ``host`` is not healthy, if no rebuild will end that."""
        return next((why for why, heals in self._unhealthy_pools(host) if not heals), "")

    def _unhealthy_pools(self, host: Host) -> Iterator[tuple[str, bool]]:
        """Yield a clause for each pool that lacks other hosts, and whether it heals by itself."""
        for name in self.hosts.pools.pools_of(host):
            status = self.hosts.pools.watch.status.get(name)
            if status is None:
                yield f"pool {name} is not responding", False
            elif any(each != host.name or not host.maintenance for each in status.missing):
                heals = status.rebuild in (RebuildStep.RUNNING, RebuildStep.WAITING)
                yield f"pool {name} is {status.living_condition} ({status.reason})", heals
            elif late := self._rejoining(name, status.absent_monitors):
                yield f"host {late[0]} hasn't rejoined pool {name}", False

    def _rejoining(self, pool: str, absent: Collection[str]) -> list[str]:
        """Return the ``absent`` hosts whose controllers work, which the pool has yet to notice."""
        controllers = self.hosts.pools.watch.client.specs[pool].controllers
        vms = {host: self.core.inventory.vm_named(vm) for host, vm in controllers if host in absent}
        return [host for host, vm in vms.items() if vm is not None and vm.works]

    def work_under_way(self, host: Host) -> str:
        """Return work that ends by itself, and that has to end before ``host`` is taken."""
        return next(self._work_under_way(host), "")

    def _work_under_way(self, host: Host) -> Iterator[str]:
        if self.core.management.why_down():
            yield "management is down"
        if why := why_no_takeover(self.core.inventory, host):
            yield why
        for each in self.core.inventory.hosts_of(host.spec.cluster):
            if task := self.hosts.task_of(each):
                yield f"host {each.name} is busy with task {task.id} ({task.kind})"
        yield from (why for why, heals in self._unhealthy_pools(host) if heals)
        for failover in self.core.failovers.under_way():
            if failover.vm.spec.cluster == host.spec.cluster:
                yield f"VM {failover.vm.name} is being restarted"
        for vm in self.core.inventory.vms_on(host):
            if vm.state in TRANSIENT:
                yield f"VM {vm.name} is {vm.state}"

    def obstacle(self, host: Host, *, use_reserve: bool) -> str:
        """Return why management, quorum, a pool or admission control cannot do without ``host``."""
        cluster = self.core.inventory.cluster(host.spec.cluster)
        if why := why_only_vrm(self.core.inventory, host):
            return why
        if self.margins.spare_votes(cluster.name, without=host) < 0:
            return with_brief(
                blocked_by(
                    ObstacleKind.QUORUM,
                    f"cluster {cluster.name} would lose quorum while {host.name} reboots; power "
                    "on another host, or add a host or a witness (arbiter)",
                ),
                "is needed for quorum",
                "add a host or a witness (arbiter) for quorum",
            )
        for pool, spare in self.margins.spare_copies(host).items():
            vms = self.core.inventory.vms.values()
            if spare < 0 and any(vm.host and pool in vm.spec.arrays for vm in vms):
                why = self.hosts.pools.watch.status.get(pool, PoolStatus()).reason
                return with_brief(
                    blocked_by(
                        ObstacleKind.POOL,
                        f"pool {pool} would block its VMs while {host.name} is "
                        f"offline{why and f' ({why})'}; stop them first",
                    ),
                    f"is needed by pool {pool}",
                    "stop the VMs on any pool that needs all of its hosts",
                )
        if not use_reserve and (why := self.admission.missing_reserve(cluster, without=host.name)):
            text = LackOfRoom(
                f"while {host.name} is offline, the rest of cluster {cluster.name} won't have the "
                f"failover reserve that admission control requires ({why}); pass --use-reserve to "
                "accept that"
            )
            remedy = "pass --use-reserve to go ahead without the failover reserve"
            return with_brief(text, "is needed for the failover reserve", remedy)
        return ""

    def lacks_reserve(self, cluster: str) -> bool:
        """Return whether ``cluster`` lacks the room, the vote or the copy for a failure."""
        spec = self.core.inventory.cluster(cluster)
        if self.failure(cluster) or self.admission.missing_reserve(spec, counts_memory=True):
            return True
        away = (host for host in self.core.inventory.hosts_of(cluster) if host.maintenance)
        if any(spare < 1 for host in away for spare in self.margins.spare_copies(host).values()):
            return True
        return self.margins.spare_votes(cluster) < 1 or not self._has_room_for_a_failure(spec)

    def _has_room_for_a_failure(self, cluster: ClusterSpec) -> bool:
        def restart_of(vm: Vm) -> Waiting | None:
            if not needs_room(vm.spec, cluster):
                return None
            return Waiting.of(vm.number, vm.spec, self.placer.request_of(vm.spec))

        hosts, vms = self.margins.present_placement(cluster.name, restart_of)
        room = FailoverRoom(hosts, vms, cluster, self.placer.policy_of(cluster))
        return room.survives_any_failure()

    def paired_vms(self, cluster: str) -> list[Vm]:
        """Return the VMs that have a standby, or are getting one."""
        return [
            it.vm for it in self.core.pairs.all() if it.under_way and it.vm.spec.cluster == cluster
        ]
