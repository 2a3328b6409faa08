"""Construction of the parts that hibernate VMs and wake them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.agents.array_client import HomeArrayClient
from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.clients import ImageOrderClient
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.hibernation.procedure import ImageProcedure
from cluster.roles.vrm.inventory.image_orders import ImageOrderLog
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.placement.placer import Placer
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter


@dataclass(frozen=True, slots=True)
class HibernationParts:
    """Parts that hibernate VMs and wake them."""

    service: Hibernation
    procedure: ImageProcedure
    client: ImageOrderClient


def build(
    core: Core,
    agents: Agents,
    datacenter: LaunchedDatacenter,
    *,
    placer: Placer,
    resync: HostResync,
    failover: HighAvailability,
    network: Network,
    lost: Callable[[Host, str], None],
) -> HibernationParts:
    """Return the parts. VMs whose host is lost before their array has an image are left to
    ``failover``; ``lost`` is called with a host that does not answer, and the reason.
    """
    orders = ImageOrderLog(core.store, core.inventory, core.tasks)
    client = ImageOrderClient(core, network=network, seed=datacenter.seed, lost=lost)
    procedure = ImageProcedure(
        core,
        orders=orders,
        agents=client,
        arrays=HomeArrayClient(datacenter.arrays, network, limit_s=datacenter.renewal_s),
        copies=agents.copies,
        availability=failover,
    )
    service = Hibernation(core, orders=orders, procedure=procedure, placer=placer, resync=resync)
    return HibernationParts(service, procedure, client)
