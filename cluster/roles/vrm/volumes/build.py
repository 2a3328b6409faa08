"""Construction of the parts for volumes."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.clones.parts import CloneParts
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.vms.build import VmParts
from cluster.roles.vrm.volumes.audit_build import build_audit
from cluster.roles.vrm.volumes.checks import VolumeChecks
from cluster.roles.vrm.volumes.clients import VolumeArrays, VolumeHosts
from cluster.roles.vrm.volumes.copies import VolumeCopies
from cluster.roles.vrm.volumes.facade import VolumesFacade
from cluster.roles.vrm.volumes.labels import VolumeLabels
from cluster.roles.vrm.volumes.limits import VolumeLimits
from cluster.roles.vrm.volumes.move_build import build_evacuations, build_live_moves
from cluster.roles.vrm.volumes.move_checks import MoveChecks
from cluster.roles.vrm.volumes.moves import VolumeMoves
from cluster.roles.vrm.volumes.orders import VolumeOrders
from cluster.roles.vrm.volumes.parts import VolumeParts
from cluster.roles.vrm.volumes.plugging import VolumePlugging
from cluster.roles.vrm.volumes.procedure import VolumeProcedure
from cluster.roles.vrm.volumes.repetition import Repetition
from cluster.roles.vrm.volumes.reservations import ReservationHosts, ReservationService
from cluster.roles.vrm.volumes.room import Room
from cluster.roles.vrm.volumes.service import VolumesService
from cluster.roles.vrm.volumes.shared_arrays import SharedArrays
from cluster.roles.vrm.volumes.shared_detachment import SharedDetachment
from cluster.roles.vrm.volumes.sharing import SharedVolumes
from cluster.roles.vrm.volumes.sharing_checks import SharingChecks
from cluster.roles.vrm.volumes.snapshot_log import VolumeSnapshotLog
from cluster.roles.vrm.volumes.snapshots import VolumeSnapshots
from cluster.roles.vrm.volumes.sources import CopySources
from cluster.roles.vrm.volumes.unlinking import Unlinking
from cluster.roles.vrm.volumes.used_data import UsedDataCopies
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter


def build(
    core: Core,
    agents: Agents,
    datacenter: LaunchedDatacenter,
    network: Network,
    *,
    images: SnapshotLog,
    vm_snapshots: VmSnapshots,
    clones: CloneParts,
    vms: VmParts,
    lost: Callable[[Host, str], None],
    speed: Callable[[], float],
) -> VolumeParts:
    """Build the parts; ``lost`` is called with a host that does not answer, and the reason.

    From now on, VMs are not deleted while a copy reads one of their volumes.
    """
    log = VolumeLog(core)
    snapshot_log = VolumeSnapshotLog(core, log)
    hosts = VolumeHosts(core, network=network, seed=datacenter.seed, lost=lost)
    arrays = VolumeArrays(network, limit_s=datacenter.renewal_s, transfer_s=datacenter.lease_s)
    repetition = Repetition(core, retry_s=datacenter.renewal_s)
    checks = VolumeChecks(core, volumes=log, snapshots=images, volume_snapshots=snapshot_log)
    core.hooks.check_deletable.follow(checks.check_vm_deletable)
    plugging = VolumePlugging(core, hosts)
    shared_arrays = SharedArrays(network, limit_s=datacenter.renewal_s)
    procedure = VolumeProcedure(
        core,
        log=log,
        plugging=plugging,
        arrays=arrays,
        repetition=repetition,
        unlinking=Unlinking(core, images=clones.images, arrays=arrays, repetition=repetition),
        shared_arrays=shared_arrays,
        shared_detachment=SharedDetachment(
            core, log=log, plugging=plugging, arrays=shared_arrays, repetition=repetition
        ),
    )
    snapshots = VolumeSnapshots(
        core,
        volumes=log,
        log=snapshot_log,
        checks=checks,
        arrays=arrays,
        repetition=repetition,
        copying=agents.copying,
    )
    copies = VolumeCopies(
        core,
        log=log,
        snapshot_log=snapshot_log,
        snapshots=snapshots,
        images=images,
        vm_snapshots=vm_snapshots,
        arrays=arrays,
        repetition=repetition,
        procedure=procedure,
        copying=agents.copying,
    )
    live = build_live_moves(core, datacenter, network, lost=lost, speed=speed)
    core.volumes = VolumesFacade(log, checks, live)
    room = Room(core, arrays=arrays, datastores=agents.arrays, copying=agents.copying)
    moves = VolumeMoves(
        core,
        log=log,
        snapshot_log=snapshot_log,
        snapshots=snapshots,
        copies=copies,
        checks=MoveChecks(checks),
        live=live,
        used_data=UsedDataCopies(core, copying=agents.copying, room=room, live=live),
        room=room,
        plugging=plugging,
        arrays=arrays,
        repetition=repetition,
    )
    orders = VolumeOrders(
        core,
        places=vms.volumes.places,
        log=log,
        checks=checks,
        sharing=SharingChecks(core, log=log, checks=checks),
        procedure=procedure,
        sources=CopySources(
            core, volumes=log, snapshots=snapshot_log, templates=clones.template_log, checks=checks
        ),
        copies=copies,
        moves=moves,
        datastores=agents.arrays,
    )
    build_evacuations(core, agents, datacenter, network, orders)
    # Continue what a restart of the VRM interrupted, and no task does.
    for part in (copies, procedure, snapshots):
        core.hooks.serving.follow(part.finish)
    parts = VolumeParts(
        log,
        snapshot_log,
        VolumeLabels(core.store, log),
        VolumeLimits(core, log=log, checks=checks, plugging=plugging),
        orders,
        snapshots,
        arrays,
    )
    build_audit(core, datacenter, network, log)
    published = core.published
    published.serve(VolumesService(core, parts))
    text = "Volumes that are not attached to a VM, by state"
    published.gauge("fusion_vrm_volumes", text, log.totals, "state")
    text = "Snapshots of individual volumes, by state"
    published.gauge("fusion_vrm_volume_snapshots", text, snapshot_log.totals, "state")
    published.gauge(
        "fusion_vrm_shared_volumes", "Volumes that can be shared between VMs", log.count_shared
    )
    shared = SharedVolumes(core, log=log, orders=orders, arrays=shared_arrays)
    guests = ReservationHosts(core, network=network, seed=datacenter.seed, lost=lost)
    published.serve(ReservationService(core, volumes=shared, hosts=guests))
    published.show(shared, log, snapshot_log, copies)
    return parts
