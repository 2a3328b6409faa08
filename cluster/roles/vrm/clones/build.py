"""Construction of the parts for clones."""

from __future__ import annotations

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.availability.state_resolver import VmStateResolver
from cluster.roles.vrm.clones.clients import CloneArrays
from cluster.roles.vrm.clones.clones import Clones
from cluster.roles.vrm.clones.copying import CloneVolumes
from cluster.roles.vrm.clones.images import Images
from cluster.roles.vrm.clones.links import CloneLinks
from cluster.roles.vrm.clones.parts import CloneParts
from cluster.roles.vrm.clones.procedure import CloneProcedure
from cluster.roles.vrm.clones.service import ClonesService, TemplatesService
from cluster.roles.vrm.clones.starting import CloneStart
from cluster.roles.vrm.clones.template_log import TemplateLog
from cluster.roles.vrm.clones.templates import Templates
from cluster.roles.vrm.clones.updates import CloneUpdates
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.networks.build import CheckCards
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.vms.build import VmParts
from cluster.roles.vrm.vms.group_start import GroupStart
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter


def build(
    core: Core,
    agents: Agents,
    datacenter: LaunchedDatacenter,
    network: Network,
    *,
    log: SnapshotLog,
    snapshots: VmSnapshots,
    vms: VmParts,
    hibernation: Hibernation,
    resolver: VmStateResolver,
    check_cards: CheckCards,
) -> CloneParts:
    """Return the parts.

    From now on, VMs with images in use are not deleted, and starts update linked clones.
    """
    retry_s = datacenter.renewal_s
    templates = TemplateLog(core, log)
    images = Images(
        core,
        log=log,
        snapshots=snapshots,
        templates=templates,
        retry_s=retry_s,
    )
    core.hooks.check_deletable.follow(images.check_deletable)
    core.hooks.vm_deleted.follow(templates.forget)
    core.hooks.volumes_gone.follow(images.release_deleted)
    clone_arrays = CloneArrays(network, limit_s=retry_s)
    updates = CloneUpdates(
        core,
        templates=templates,
        snapshots=log,
        images=images,
        clones=clone_arrays,
        arrays=agents.arrays,
    )
    core.linked_clones = CloneLinks(images, updates)
    procedure = CloneProcedure(
        core,
        log=log,
        snapshots=snapshots,
        images=images,
        volumes=CloneVolumes(core, clones=clone_arrays, arrays=agents.arrays, retry_s=retry_s),
        copying=agents.copying,
        start=CloneStart(
            core,
            group_start=GroupStart(core, starter=vms.starter, resolver=resolver),
            hibernation=hibernation,
        ),
    )
    clones = Clones(
        core,
        log=log,
        arrays=agents.arrays,
        procedure=procedure,
        places=vms.volumes.places,
        templates=templates,
        check_cards=check_cards,
    )
    parts = CloneParts(
        clones,
        Templates(
            core,
            log=templates,
            snapshot_log=log,
            snapshots=snapshots,
            images=images,
            clones=clones,
            copying=agents.copying,
        ),
        templates,
        images,
    )
    core.published.serve(ClonesService(core, clones), TemplatesService(core, parts))
    return parts
