"""Construction of the parts for moves of running VMs' volumes, and for evacuations."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.volumes.evacuation import Evacuations
from cluster.roles.vrm.volumes.evacuation_service import EvacuationService
from cluster.roles.vrm.volumes.live_moves import PAUSE_S, LiveMoves
from cluster.roles.vrm.volumes.move_clients import MoveHomeArrays, MoveHosts, RemainsClient
from cluster.roles.vrm.volumes.orders import VolumeOrders
from cluster.runtime.network import Network
from fusion.spec import LaunchedDatacenter


def build_live_moves(
    core: Core,
    datacenter: LaunchedDatacenter,
    network: Network,
    *,
    lost: Callable[[Host, str], None],
    speed: Callable[[], float],
) -> LiveMoves:
    """Return the part for running VMs. Messages are not faster at a higher ``speed``."""
    live = LiveMoves(
        core,
        hosts=MoveHosts(core, network=network, seed=datacenter.seed, lost=lost),
        home_arrays=MoveHomeArrays(network, limit_s=datacenter.renewal_s),
        pause_s=lambda: PAUSE_S * max(speed(), 1.0),
    )
    core.published.gauge(
        "fusion_vrm_volume_move_pause_max_seconds",
        "Longest guest pause for a volume move since the VRM started",
        lambda: live.longest_pause_s,
    )
    return live


def build_evacuations(
    core: Core,
    agents: Agents,
    datacenter: LaunchedDatacenter,
    network: Network,
    orders: VolumeOrders,
) -> None:
    """Serve evacuations, and publish their figures and those of moves."""
    moves, published = orders.moves, core.published
    evacuations = Evacuations(
        core,
        log=orders.log,
        orders=orders,
        datastores=agents.datastores,
        room=moves.room,
        remains=RemainsClient(network, limit_s=datacenter.renewal_s),
    )
    published.serve(EvacuationService(core, evacuations))
    published.show(moves)
    text = "Finished volume moves, by method and outcome"
    published.counter("fusion_vrm_volume_moves", text, lambda: moves.totals, "way", "outcome")
    text = "Volumes left on a datastore that is being evacuated"
    published.gauge("fusion_vrm_evacuation_volumes", text, evacuations.volumes_left, "datastore")
