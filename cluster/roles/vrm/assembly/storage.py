"""Second stage of the VRM: the capabilities that store and copy the data of VMs."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.vrm.assembly.compute import ComputeParts
from cluster.roles.vrm.clones import build as clones
from cluster.roles.vrm.clones.parts import CloneParts
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.datastores import build as datastores
from cluster.roles.vrm.export_import import build as transfers
from cluster.roles.vrm.guest_clusters import build as guest_clusters
from cluster.roles.vrm.site_replication import build as copies
from cluster.roles.vrm.sites import build as sites
from cluster.roles.vrm.snapshots import build as snapshots
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog
from cluster.roles.vrm.volumes import build as volumes
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter


def build(
    core: Core,
    datacenter: LaunchedDatacenter,
    network: Network,
    compute: ComputeParts,
    *,
    speed: Callable[[], float],
) -> CloneParts:
    """Build snapshots, clones, volumes and the second site; later stages need only the clones."""
    snapshot_log = SnapshotLog(core)
    vm_snapshots = snapshots.build(
        core,
        compute.agents,
        datacenter,
        network,
        log=snapshot_log,
        hibernation=compute.hibernation.service,
    )
    vm_clones = clones.build(
        core,
        compute.agents,
        datacenter,
        network,
        log=snapshot_log,
        snapshots=vm_snapshots,
        vms=compute.vms,
        hibernation=compute.hibernation.service,
        resolver=compute.availability.resolver,
        check_cards=compute.networks.check_cards,
    )
    transfers.build(
        core,
        compute.agents,
        datacenter,
        network,
        networks=compute.networks,
        vms=compute.vms,
        snapshots=vm_snapshots,
    )
    volume_parts = volumes.build(
        core,
        compute.agents,
        datacenter,
        network,
        images=snapshot_log,
        vm_snapshots=vm_snapshots,
        clones=vm_clones,
        vms=compute.vms,
        lost=compute.liveness.disconnect,
        speed=speed,
    )
    datastores.build(core, compute.agents, datacenter, network)
    guest_clusters.build(core, datacenter, network)
    group_copies = copies.build(
        core,
        compute.agents,
        datacenter,
        network,
        networks=compute.networks,
        vms=compute.vms,
        snapshots=vm_snapshots,
        clones=vm_clones.clones,
        volumes=volume_parts,
    )
    sites.build(
        core,
        datacenter,
        network,
        copies=group_copies,
        arrays=compute.agents.arrays,
        hibernation=compute.hibernation.service,
        speed=speed,
        vms=compute.vms,
        resolver=compute.availability.resolver,
        resync=compute.resync,
    )
    return vm_clones
