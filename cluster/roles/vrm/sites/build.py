"""Construction of the parts for two sites."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.availability.state_resolver import VmStateResolver
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.sites.answers import ClientAnswers, RecoveriesService
from cluster.roles.vrm.sites.copy_ages import CopyAges
from cluster.roles.vrm.sites.ends import GroupEnds
from cluster.roles.vrm.sites.failovers import SiteFailovers
from cluster.roles.vrm.sites.group_log import GroupLog
from cluster.roles.vrm.sites.isolation import IsolatedNetworks
from cluster.roles.vrm.sites.launch import SiteLaunch
from cluster.roles.vrm.sites.partner import Partner
from cluster.roles.vrm.sites.protection import GroupProtection
from cluster.roles.vrm.sites.recovery_log import RecoveryLog
from cluster.roles.vrm.sites.recovery_tests import RecoveryTests
from cluster.roles.vrm.sites.replication import Replication
from cluster.roles.vrm.sites.roles import SiteRoles
from cluster.roles.vrm.sites.room import GroupRoom
from cluster.roles.vrm.sites.seats import SeatExchange
from cluster.roles.vrm.sites.service import SitePeerService, SitesService
from cluster.roles.vrm.sites.serving import GroupServing
from cluster.roles.vrm.sites.starting import OrderedStart
from cluster.roles.vrm.sites.stopping import GroupStop
from cluster.roles.vrm.vms.build import VmParts
from cluster.roles.vrm.vms.group_start import GroupStart
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter

#: Heartbeats until the other site has to answer.
LIMIT = 2


def build(
    core: Core,
    datacenter: LaunchedDatacenter,
    network: Network,
    *,
    copies: GroupCopies,
    arrays: ArrayClient,
    vms: VmParts,
    resolver: VmStateResolver,
    resync: HostResync,
    hibernation: Hibernation,
    speed: Callable[[], float],
) -> None:
    """Build the parts. Without another site, they wait for one and send nothing."""
    log, recoveries, answers = GroupLog(core), RecoveryLog(core), ClientAnswers(core)
    limit_s = LIMIT * core.interval_s
    partner = Partner(datacenter.name, log, network, core.clock, limit_s=limit_s, speed=speed)
    exchange = SeatExchange(core, log=log, partner=partner, copies=copies, recoveries=recoveries)
    replication = Replication(
        core, log=log, copies=copies, partner=partner, exchange=exchange, network=network
    )
    room = GroupRoom(vms.starter, arrays)
    stopping = GroupStop(core, lifecycle=vms.lifecycle, hibernation=hibernation)
    starting = OrderedStart(
        core,
        group_start=GroupStart(core, starter=vms.starter, resolver=resolver),
        room=room,
        recoveries=recoveries,
        arrays=datacenter.arrays,
    )
    tests = RecoveryTests(
        core,
        log=log,
        copies=copies,
        recoveries=recoveries,
        starting=starting,
        stopping=stopping,
        networks=IsolatedNetworks(copies.outgoing.networks.switch),
    )
    protection = GroupProtection(
        core, log=log, partner=partner, copies=copies, replication=replication
    )
    ends = GroupEnds(core, log=log, partner=partner, copies=copies, tests=tests)
    failovers = SiteFailovers(
        core,
        log=log,
        copies=copies,
        exchange=exchange,
        recoveries=recoveries,
        tests=tests,
        room=room,
        resync=resync,
    )
    roles = SiteRoles(
        core,
        log=log,
        exchange=exchange,
        copies=copies,
        replication=replication,
        ages=CopyAges(core, log=log, partner=partner),
        stopping=stopping,
        serving=GroupServing(
            core,
            log=log,
            copies=copies,
            recoveries=recoveries,
            starting=starting,
            answers=answers,
            tests=tests,
        ),
        resync=resync,
    )

    def begin() -> None:
        core.spawn(exchange.run())
        core.spawn(roles.run())
        core.spawn(ends.finish())
        if datacenter.second_site is not None:
            launch = SiteLaunch(core, datacenter, log=log, partner=partner, protection=protection)
            core.spawn(launch.run(datacenter.second_site))

    core.hooks.serving.follow(begin)
    core.published.serve(
        SitesService(
            core,
            log=log,
            partner=partner,
            protection=protection,
            ends=ends,
            failovers=failovers,
            replication=replication,
            tests=tests,
        ),
        SitePeerService(core, log=log, exchange=exchange, protection=protection, ends=ends),
        RecoveriesService(
            core,
            log=log,
            recoveries=recoveries,
            answers=answers,
            snapshots=copies.incoming.instants.log,
        ),
    )
    core.published.show(log, recoveries)
