"""Construction of the parts for copies at another datacenter."""

from __future__ import annotations

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.clones.clones import Clones
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.export_import.clients import TransferArrays
from cluster.roles.vrm.networks.build import Networks
from cluster.roles.vrm.site_replication.array_turns import ArrayTurns
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.site_replication.descriptions import Descriptions
from cluster.roles.vrm.site_replication.hosts import HoldingHosts
from cluster.roles.vrm.site_replication.incoming import IncomingCopies
from cluster.roles.vrm.site_replication.instants import JointSnapshots
from cluster.roles.vrm.site_replication.outgoing import OutgoingCopies
from cluster.roles.vrm.site_replication.records import CopyLog
from cluster.roles.vrm.site_replication.service import GroupCopiesService
from cluster.roles.vrm.site_replication.volumes import CopyVolumes
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.vms.build import VmParts
from cluster.roles.vrm.volumes.parts import VolumeParts
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter


def build(
    core: Core,
    agents: Agents,
    datacenter: LaunchedDatacenter,
    network: Network,
    *,
    networks: Networks,
    vms: VmParts,
    snapshots: VmSnapshots,
    clones: Clones,
    volumes: VolumeParts,
) -> GroupCopies:
    """Return the part that copies groups of VMs to another datacenter, and receives such copies."""
    contents = TransferArrays(
        network, core.clock, limit_s=datacenter.lease_s, retry_s=datacenter.renewal_s
    )

    array_turns = ArrayTurns(agents.arrays.specs)
    log = CopyLog(core, snapshots)
    process_of = agents.client.process_of
    instants = JointSnapshots(
        core,
        log=snapshots.log,
        orders=snapshots.orders,
        hosts=HoldingHosts(network, process_of, interval_s=core.interval_s),
        arrays=snapshots.arrays,
        locks=agents.arrays,
    )
    incoming = IncomingCopies(
        core,
        log=log,
        descriptions=Descriptions(core, networks=networks, volumes=vms.volumes),
        instants=instants,
        arrays=agents.arrays,
        snapshot_arrays=snapshots.arrays,
        volumes=CopyVolumes(
            core, log=log, volumes=volumes, snapshot_arrays=snapshots.arrays, contents=contents
        ),
        contents=contents,
        array_turns=array_turns,
        copying=agents.copying,
    )
    outgoing = OutgoingCopies(
        core,
        datacenter.name,
        log=log,
        networks=networks,
        instants=instants,
        contents=contents,
        array_turns=array_turns,
        copying=agents.copying,
    )
    copies = GroupCopies(core, log=log, outgoing=outgoing, incoming=incoming, clones=clones)
    core.published.serve(GroupCopiesService(copies))
    core.published.show(copies)
    core.hooks.serving.follow(log.tidy_all)
    return copies
