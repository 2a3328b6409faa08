"""Construction of live migration."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.migration.cluster_changes import ClusterChanges
from cluster.roles.vrm.migration.disks import MigratingDisks
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.migration.procedure import MigrationProcedure
from cluster.roles.vrm.migration.reunion import Reunion
from cluster.roles.vrm.migration.service import MigrationService
from cluster.roles.vrm.migration.standby_destinations import StandbyDestinations
from cluster.roles.vrm.placement.placer import Placer
from cluster.runtime.network import Network


@dataclass(frozen=True, slots=True)
class MigrationParts:
    """Parts that plan and carry out migrations."""

    planner: MigrationPlanner
    procedure: MigrationProcedure
    service: MigrationService
    reunion: Reunion
    standby: StandbyDestinations


def build(
    core: Core,
    agents: Agents,
    failover: HighAvailability,
    placer: Placer,
    resync: HostResync,
    *,
    network: Network,
) -> MigrationParts:
    """Return the parts; VMs whose source is lost are left to ``failover``."""
    disks = MigratingDisks(core, agents.arrays.catalog, network)
    core.published.show(disks)
    changes = ClusterChanges(core.inventory, placer.rules, AdmissionControl(core.inventory, resync))
    planner = MigrationPlanner(core, placer=placer, disks=disks, cluster_changes=changes)
    standby = StandbyDestinations(core, planner)
    procedure = MigrationProcedure(core, agents, planner=planner, availability=failover)
    service = MigrationService(
        core,
        planner=planner,
        standby=standby,
        procedure=procedure,
        resync=resync,
        rules=placer.rules,
    )
    reunion = Reunion(
        core, migration=service, planner=planner, placer=placer, standby=standby, resync=resync
    )
    core.hooks.migration_ended.follow(lambda vm: reunion.check([vm]))
    return MigrationParts(planner, procedure, service, reunion, standby)
