"""Construction of the parts for snapshots."""

from __future__ import annotations

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.agents.array_client import HomeArrayClient
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.snapshots.clients import SnapshotArrays, SnapshotHosts
from cluster.roles.vrm.snapshots.orders import SnapshotOrders
from cluster.roles.vrm.snapshots.restoring import SnapshotRestores
from cluster.roles.vrm.snapshots.service import VmSnapshotsService
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.snapshots.taking import SnapshotTaking
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter


def build(
    core: Core,
    agents: Agents,
    datacenter: LaunchedDatacenter,
    network: Network,
    *,
    log: SnapshotLog,
    hibernation: Hibernation,
) -> VmSnapshots:
    """Return the part that carries out orders about the snapshots in ``log``.

    VMs that get their memory back are woken by ``hibernation``.
    """
    limit_s = datacenter.renewal_s
    arrays = SnapshotArrays(network, limit_s=limit_s)
    orders = SnapshotOrders(core, log, arrays, retry_s=limit_s, copying=agents.copying)
    hosts = SnapshotHosts(network, core.clock, interval_s=core.interval_s)
    snapshots = VmSnapshots(
        core,
        log=log,
        orders=orders,
        taking=SnapshotTaking(
            core, log=log, orders=orders, hosts=hosts, arrays=arrays, locks=agents.arrays
        ),
        restores=SnapshotRestores(
            core,
            log=log,
            orders=orders,
            arrays=arrays,
            locks=agents.arrays,
            home_arrays=HomeArrayClient(datacenter.arrays, network, limit_s=limit_s),
            agents=agents.client,
            copies=agents.copies,
            hibernation=hibernation,
            retry_s=limit_s,
        ),
        arrays=arrays,
    )
    core.hooks.serving.follow(snapshots.finish_deletions)
    core.published.serve(VmSnapshotsService(core, snapshots, log))
    core.published.gauge(
        "fusion_vrm_snapshots",
        "VM snapshots by state, with or without memory",
        log.totals,
        "state",
        "memory",
    )
    core.published.show(log)
    return snapshots
