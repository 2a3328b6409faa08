"""Construction of rolling maintenance."""

from __future__ import annotations

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.failure_margins import FailureMargins
from cluster.roles.vrm.hosts.operations import HostOperations
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.rolling.conditions import RollConditions
from cluster.roles.vrm.rolling.metrics import publish_metrics
from cluster.roles.vrm.rolling.records import RollLog
from cluster.roles.vrm.rolling.service import RollingMaintenance
from cluster.rpc.rolling import ROLL


def build(
    core: Core,
    hosts: HostOperations,
    migrations: MigrationPlanner,
    placer: Placer,
    resync: HostResync,
) -> None:
    """Serve rolling maintenance, whose steps ``hosts`` carries out."""
    log = RollLog(core)
    conditions = RollConditions(
        core,
        hosts=hosts,
        admission=hosts.checks.admission,
        restarts=hosts.restarts,
        placer=placer,
        margins=FailureMargins(core, pools=hosts.pools, placer=placer),
    )
    service = RollingMaintenance(
        core,
        log=log,
        migrations=migrations,
        placer=placer,
        conditions=conditions,
        hosts=hosts,
        resync=resync,
    )
    core.kinds.register(ROLL, service.resume, service.cancel)
    core.rolling = log
    core.published.serve(service)
    publish_metrics(core, log)
