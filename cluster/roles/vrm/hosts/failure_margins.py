"""Votes, copies and room that a cluster has left for the failure of a host."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass, replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.pools.departures import PoolDepartures
from cluster.rpc.v1.pools_pb2 import PoolStatus
from fusion.policy.availability.quorum import least_hosts
from fusion.policy.availability.restarts import Waiting
from fusion.policy.availability.scarce_room import with_expected_load
from fusion.policy.snapshot import HostsSnapshot
from fusion.storage.pool_margins import hosts_to_spare


@dataclass(eq=False)
class FailureMargins:
    """Reads the margins from the inventory, for rolling maintenance and for metrics."""

    core: Core
    _: KW_ONLY
    pools: PoolDepartures
    placer: Placer

    def spare_votes(self, cluster: str, without: Host | None = None) -> int:
        """Return the votes beyond the quorum; 1 in a cluster that needs none."""
        quorum = self.core.inventory.cluster(cluster).quorum
        if quorum is None:
            return 1
        hosts = self.core.inventory.hosts_of(cluster)
        voting = sum(host.reachable and host is not without for host in hosts)
        return voting - least_hosts(quorum, len(hosts))

    def spare_copies(self, host: Host) -> dict[str, int]:
        """Return the further hosts that each pool of ``host`` can lose while that is away.

        Hosts whose copies a pool lacks now count as if they had returned.
        """
        watch = self.pools.watch
        found = {}
        for name in self.pools.pools_of(host):
            spec = watch.client.specs[name]
            status = watch.status.get(name, PoolStatus())
            spec = replace(spec, monitors=tuple(status.monitors or spec.monitors))
            gone = set(status.absent_monitors).difference(status.missing)
            found[name] = hosts_to_spare(spec, host.name, gone)
        return found

    def present_placement(
        self, cluster: str, restart_of: Callable[[Vm], Waiting | None]
    ) -> tuple[HostsSnapshot, dict[int, list[Waiting]]]:
        """Return the hosts as HA sees them, and the restarts after the loss of each, by its row.

        ``restart_of`` returns None for a VM that does not count. A VM with a standby needs no
        restart, and one that migrates within the cluster counts as moved.
        """
        inventory = self.core.inventory
        members = inventory.hosts_of(cluster)
        restarts: dict[int, list[Waiting]] = {host.row: [] for host in members}
        hosts = self.placer.snapshot(self.placer.kept_back(but_spares=True)).working_copy()
        hosts = with_expected_load(hosts, inventory.host_figures.cpu_expected_mhz)
        for host in members:
            for vm in inventory.vms_on(host):
                row = host.row
                migration = self.core.migrations.active(vm)
                if migration and migration.local_destination:
                    request = self.placer.request_of(vm.spec)
                    hosts.commit(row, replace(request, rules=()), times=-1)
                    row = migration.target.row
                if vm.pair is None and (restart := restart_of(vm)) is not None:
                    restarts[row].append(restart)
        return hosts, restarts
