"""Construction of fault tolerance."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.agents.agents import Agents
from cluster.roles.vrm.agents.array_client import HomeArrayClient
from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.availability.restart_room import RestartRoom
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.fault_tolerance.clearing import HostClearing
from cluster.roles.vrm.fault_tolerance.keeper import PairKeeper
from cluster.roles.vrm.fault_tolerance.orders import PairOrders
from cluster.roles.vrm.fault_tolerance.placing import StandbyPlacing
from cluster.roles.vrm.fault_tolerance.service import FaultToleranceService
from cluster.roles.vrm.inventory.pair_log import Pair, PairLog
from cluster.roles.vrm.inventory.records import Desired
from cluster.roles.vrm.migration.build import MigrationParts
from cluster.rpc.v1.agent_pb2 import PAIR_PHASE_PROTECTED
from cluster.runtime.network import Network
from cluster.telemetry.metrics.vrm_fault_tolerance import ProtectedVm, protected_vms
from fusion.spec import LaunchedDatacenter


@dataclass(frozen=True, slots=True)
class PairParts:
    """Parts that protect VMs by standbys."""

    keeper: PairKeeper
    orders: PairOrders
    clearing: HostClearing


def build(
    core: Core,
    agents: Agents,
    *,
    datacenter: LaunchedDatacenter,
    network: Network,
    migration: MigrationParts,
    availability: HighAvailability,
    room: RestartRoom,
    resync: HostResync,
    speed: float,
) -> PairParts:
    """Return the parts. ``speed`` limits checkpoints; it is 0 where time waits for them."""
    placing = StandbyPlacing(core, migration.planner, migration.standby)
    keeper = PairKeeper(
        core,
        agents,
        arrays=HomeArrayClient(datacenter.arrays, network, limit_s=datacenter.renewal_s),
        placing=placing,
        availability=availability,
        room=room,
        resync=resync,
        lease_s=datacenter.lease_s,
        speed=speed,
        initial_standbys={
            vm.spec.name: vm.initial_standby for vm in datacenter.vms if vm.initial_standby
        },
    )
    core.hooks.pair_ended.follow(lambda vm: migration.service.queue.wake())
    core.hooks.standby_in_the_way.follow(keeper.release)
    core.hooks.vm_taken.follow(keeper.restarted)
    core.hooks.vms_specified.follow(keeper.keep)
    orders = PairOrders(
        core,
        keeper=keeper,
        placing=placing,
        planner=migration.planner,
        speed=speed,
    )
    core.published.serve(FaultToleranceService(core, orders))
    core.published.metrics(lambda: _observed(core.pairs), protected_vms)
    return PairParts(keeper, orders, HostClearing(core, keeper))


def _observed(pairs: PairLog) -> list[ProtectedVm]:
    return [_record(pair) for pair in pairs.all() if pair.vm.desired is Desired.RUNNING]


def _record(pair: Pair) -> ProtectedVm:
    settings, figures = pair.vm.spec.fault_tolerance, pair.figures
    return ProtectedVm(
        vm=pair.vm.id,
        vm_name=pair.vm.name,
        protected=pair.phase == PAIR_PHASE_PROTECTED,
        wanted_interval_s=settings.interval_s if settings is not None else 0.0,
        interval_s=figures.interval_s,
        delay_s=figures.latency_s,
        pause_s=figures.pause_s,
        sent_bytes_s=figures.wire_bytes_s,
        takeovers=pair.takeovers,
    )
