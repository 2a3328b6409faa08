"""First stage of the VRM: the capabilities that run VMs on hosts."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.vrm.agents import agents
from cluster.roles.vrm.alarms import build as alarms
from cluster.roles.vrm.annotations.store import AnnotationStore
from cluster.roles.vrm.availability import build as availability
from cluster.roles.vrm.availability.liveness import Liveness
from cluster.roles.vrm.availability.reserve_watch import ReserveWatch
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation import build as hibernation
from cluster.roles.vrm.hot_plug import build as hot_plug
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.networks import build as networks
from cluster.roles.vrm.placement import build as placement
from cluster.roles.vrm.pools import build as pools
from cluster.roles.vrm.services import build as services
from cluster.roles.vrm.vms import build as vms
from cluster.roles.vrm.waits import build as waits
from cluster.runtime.network import Network
from cluster.runtime.policies.interface import CustomPolicies
from cluster.runtime.power import Power
from fusion.policy.availability.detector import detector_of
from fusion.spec import LaunchedDatacenter


class ComputeParts:
    """Agents, placement, networks, high availability and the life cycle of VMs.

    All later stages build on these. ``lost_in_migration`` and ``restarted`` lead to later stages:
    they are called with a VM whose host is lost while it moves, and with a host that has restarted.
    """

    def __init__(
        self,
        core: Core,
        datacenter: LaunchedDatacenter,
        network: Network,
        *,
        power: Power,
        policies: CustomPolicies,
        lost_in_migration: Callable[[Vm, FailoverCause, float], None],
        restarted: Callable[[Host], None],
    ) -> None:
        self.alarm_scan = alarms.build(core)
        detector = self.detector = detector_of(
            datacenter.detector,
            len(core.inventory.hosts),
            interval_s=core.interval_s,
            misses=datacenter.heartbeat_misses,
        )
        core.hooks.hosts_changed.follow(lambda _: detector.grow(len(core.inventory.hosts)))
        resync = self.resync = HostResync(core.inventory)
        self.placer = placement.build(core, policies)
        self.liveness = Liveness(core, detector=detector)
        self.agents = agents.build(core, datacenter, network, lost=self.liveness.disconnect)
        self.annotations = AnnotationStore(core.store)
        core.hooks.hosts_changed.follow(self._forget_labels)
        self.networks = networks.build(core, datacenter, self.annotations)
        networks.serve(core, datacenter, network, self.networks)
        services.build(core, datacenter)
        core.hooks.check_conditions.follow(ReserveWatch(core, resync).check)
        self.availability = availability.build(
            core,
            self.agents,
            datacenter,
            placer=self.placer,
            detector=detector,
            liveness=self.liveness,
            network=network,
            power=power,
            resynced=lambda: resync.over,
            lost_in_migration=lost_in_migration,
            restarted=restarted,
        )
        waits.build(core, power, self.availability, self.agents.without_witness)
        self.pools = pools.build(
            core, datacenter, network, self.availability.failover, self.agents.copying
        )
        self.vms = vms.build(
            core,
            self.agents,
            self.placer,
            self.availability.restarts,
            resync,
            probes=self.availability.probes,
            given_up=self.availability.given_up,
            kept=self.availability.detection.kept,
            retry_s=datacenter.renewal_s,
            check_cards=self.networks.check_cards,
            cards_changed=self.networks.connect_cards,
        )
        self.scaler = hot_plug.build(core, self.vms.configuration, self.networks.switch, resync)
        self.hibernation = hibernation.build(
            core,
            self.agents,
            datacenter,
            placer=self.placer,
            resync=resync,
            failover=self.availability.failover,
            network=network,
            lost=self.liveness.disconnect,
        )

    def _forget_labels(self, host: Host) -> None:
        if host.removed:
            self.annotations.forget(f"hosts:{host.name}")
