"""Construction of the operations on hosts."""

from __future__ import annotations

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.availability.build import AvailabilityParts
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.fault_tolerance.clearing import HostClearing
from cluster.roles.vrm.hosts.awaited import AwaitedHosts
from cluster.roles.vrm.hosts.cancellation import GroupCancellation
from cluster.roles.vrm.hosts.checks import HostChecks
from cluster.roles.vrm.hosts.evacuation import Evacuation
from cluster.roles.vrm.hosts.failure_margins import FailureMargins
from cluster.roles.vrm.hosts.host_vms import HostVms
from cluster.roles.vrm.hosts.loss_tolerance import LossTolerance
from cluster.roles.vrm.hosts.membership import HostMembership
from cluster.roles.vrm.hosts.operations import HostOperations
from cluster.roles.vrm.hosts.planned_work import PlannedWork
from cluster.roles.vrm.hosts.shutdown import VmShutdown
from cluster.roles.vrm.hosts.standby_hosts import StandbyRequests
from cluster.roles.vrm.migration.build import MigrationParts
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.pools.departures import PoolDepartures
from cluster.roles.vrm.vms.build import VmParts


def build(
    core: Core,
    *,
    availability: AvailabilityParts,
    migration: MigrationParts,
    pairs: HostClearing,
    pools: PoolDepartures,
    vms: VmParts,
    resync: HostResync,
    placer: Placer,
) -> HostOperations:
    """Return the operations; ``migration`` moves VMs away from hosts and back.

    Restarts, starts and migrations of VMs request hosts on standby from now on.
    """
    cancellation = GroupCancellation(core, migration=migration.service)
    evacuation = Evacuation(
        core,
        migration=migration.service,
        planner=migration.planner,
        standby=migration.standby,
        pairs=pairs,
        resync=resync,
        host_power=availability.host_power,
        cancellation=cancellation,
    )
    awaited = AwaitedHosts(core)
    admission = AdmissionControl(core.inventory, resync)
    checks = HostChecks(
        core,
        evacuation=evacuation,
        admission=admission,
        restarts=availability.restarts,
        awaited=awaited,
    )
    shutdown = VmShutdown(
        core,
        lifecycle=vms.lifecycle,
        evacuation=evacuation,
        host_power=availability.host_power,
        cancellation=cancellation,
        pools=pools,
    )
    operations = HostOperations(
        core,
        checks=checks,
        pools=pools,
        shutdown=shutdown,
        own_vms=HostVms(
            core,
            lifecycle=vms.lifecycle,
            starts=vms.repeated_starts,
            host_power=availability.host_power,
        ),
        restarts=availability.restarts,
        evacuation=evacuation,
        pairs=pairs,
        cancellation=cancellation,
        host_power=availability.host_power,
        reunion=migration.reunion,
        membership=HostMembership(
            core, power=availability.host_power.power, rules=placer.rules, admission=admission
        ),
    )
    standby = core.standby_hosts = StandbyRequests(
        core,
        placer=placer,
        operations=operations,
        resync=resync,
        awaited=awaited,
        reunion=migration.reunion,
    )
    work = PlannedWork(
        core, placer=placer, hosts=operations, migration=migration.service, resync=resync
    )
    core.hooks.restarts_blocked.follow(work.give_way)
    core.hooks.reserve_needed.follow(standby.bring_reserve)
    margins = FailureMargins(core, pools=pools, placer=placer)
    LossTolerance(core, margins=margins, resync=resync, configuration=vms.configuration).publish()
    return operations
