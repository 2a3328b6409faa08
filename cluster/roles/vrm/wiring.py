"""Construction of the VRM: each capability is built from ``Core`` and earlier capabilities."""

from __future__ import annotations

from cluster.roles.vrm import recovery
from cluster.roles.vrm.accounts.service import AccountsService
from cluster.roles.vrm.accounts.store import AccountStore
from cluster.roles.vrm.agents import agents
from cluster.roles.vrm.agents.host_notices import HostNotices
from cluster.roles.vrm.agents.registry import Registry
from cluster.roles.vrm.agents.reports import Reports
from cluster.roles.vrm.alarms import build as alarms
from cluster.roles.vrm.annotations.service import AnnotationsService
from cluster.roles.vrm.annotations.store import AnnotationStore
from cluster.roles.vrm.api.host_memory import HostMemoryClient
from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.roles.vrm.api.observation import Observation
from cluster.roles.vrm.api.service import VrmService
from cluster.roles.vrm.api.shared_memory import SharedMemoryClient
from cluster.roles.vrm.api.vm_lists import VmLists
from cluster.roles.vrm.availability import build as availability
from cluster.roles.vrm.availability.liveness import Liveness
from cluster.roles.vrm.availability.reserve_watch import ReserveWatch
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.balancing import build as balancing
from cluster.roles.vrm.clones import build as clones
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.datastores import build as datastores
from cluster.roles.vrm.export_import import build as transfers
from cluster.roles.vrm.fault_tolerance import build as fault_tolerance
from cluster.roles.vrm.guest_clusters import build as guest_clusters
from cluster.roles.vrm.hibernation import build as hibernation
from cluster.roles.vrm.hibernation.plans import build as hibernation_plans
from cluster.roles.vrm.hosts import build as hosts
from cluster.roles.vrm.hosts.launch import DatacenterLaunch
from cluster.roles.vrm.hot_plug import build as hot_plug
from cluster.roles.vrm.inventory.failover_log import Cause
from cluster.roles.vrm.inventory.image_orders import image_task
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.migration import build as migration
from cluster.roles.vrm.networks import build as networks
from cluster.roles.vrm.placement import build as placement
from cluster.roles.vrm.services import build as services
from cluster.roles.vrm.site_replication import build as copies
from cluster.roles.vrm.sites import build as sites
from cluster.roles.vrm.snapshots import build as snapshots
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.spawn import Spawn
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.vms import build as vms
from cluster.roles.vrm.vms.deployment import GroupDeployment
from cluster.roles.vrm.vms.faulty_guests import FaultyGuests
from cluster.roles.vrm.vms.lifetimes import VmLifetimes
from cluster.roles.vrm.vms.recovery import VmRecovery
from cluster.roles.vrm.volumes import build as volumes
from cluster.rpc.v1 import vrm_pb2
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.policies.interface import CustomPolicies
from cluster.runtime.power import Power
from cluster.runtime.role import Endpoint
from cluster.telemetry.metrics.vrm import Lateness, heartbeat_lateness
from fusion.policy.availability.detector import Detector, detector_of
from fusion.spec import Datacenter


class Wiring:
    """All parts of one run of the VRM; the first step raises and stores the generation."""

    def __init__(
        self,
        *,
        datacenter: Datacenter,
        endpoint: Endpoint,
        world: str,
        clock: Clock,
        network: Network,
        power: Power,
        store: VrmStore,
        spawn: Spawn,
        policies: CustomPolicies,
    ) -> None:
        core = self._core = Core.open(datacenter, store, clock, spawn)
        self.events = core.events
        self._alarm_scan = alarms.build(core)
        detector = detector_of(
            datacenter.detector,
            len(core.inventory.hosts),
            interval_s=core.interval_s,
            misses=datacenter.heartbeat_misses,
        )
        resync = HostResync(core.inventory)
        self._placer = placement.build(core, policies)
        self.liveness = Liveness(core, detector=detector)
        self._agents = agents.build(core, datacenter, network, lost=self.liveness.disconnect)
        annotated = AnnotationStore(core.store)
        self._networks = networks.build(core, datacenter, annotated)
        networks.serve(core, datacenter, network, self._networks)
        services.build(core, datacenter)
        core.hooks.look_at_conditions.follow(ReserveWatch(core, resync).check)
        self._availability = availability.build(
            core,
            self._agents,
            datacenter,
            placer=self._placer,
            detector=detector,
            liveness=self.liveness,
            network=network,
            power=power,
            resynced=lambda: resync.over,
            lost_in_migration=self._lost_in_migration,
            restarted=self._handle_host_restart,
        )
        restarts = self._availability.restarts
        self._vms = vms.build(
            core,
            self._agents,
            self._placer,
            restarts,
            resync,
            retry_s=datacenter.renewal_s,
            check_cards=self._networks.check_cards,
            cards_changed=self._networks.connect_cards,
        )
        self._scaler = hot_plug.build(core, self._vms.configuration, self._networks.switch, resync)
        self._hibernation = hibernation.build(
            core,
            self._agents,
            datacenter,
            placer=self._placer,
            resync=resync,
            failover=self._availability.failover,
            network=network,
            lost=self.liveness.disconnect,
        )
        snapshot_log = SnapshotLog(core)
        self._snapshots = snapshots.build(
            core,
            self._agents,
            datacenter,
            network,
            log=snapshot_log,
            hibernation=self._hibernation.service,
        )
        self._clones = clones.build(
            core,
            self._agents,
            datacenter,
            network,
            log=snapshot_log,
            snapshots=self._snapshots,
            vms=self._vms,
            hibernation=self._hibernation.service,
            resolver=self._availability.resolver,
            check_cards=self._networks.check_cards,
        )
        transfers.build(
            core,
            self._agents,
            datacenter,
            network,
            networks=self._networks,
            vms=self._vms,
            snapshots=self._snapshots,
        )
        volumes.build(
            core,
            self._agents,
            datacenter,
            network,
            images=snapshot_log,
            vm_snapshots=self._snapshots,
            clones=self._clones,
            vms=self._vms,
            lost=self.liveness.disconnect,
            speed=1.0 if world == "simulated" else datacenter.speed,
        )
        datastores.build(core, self._agents, datacenter, network)
        guest_clusters.build(core, datacenter, network)
        group_copies = copies.build(
            core,
            self._agents,
            datacenter,
            network,
            networks=self._networks,
            vms=self._vms,
            snapshots=self._snapshots,
            clones=self._clones.clones,
        )
        sites.build(
            core,
            datacenter,
            network,
            copies=group_copies,
            hibernation=self._hibernation.service,
            speed=1.0 if world == "simulated" else datacenter.speed,
            vms=self._vms,
            resolver=self._availability.resolver,
            resync=resync,
        )
        VmRecovery(core, self._vms, self._availability.resolver).register(core.kinds)
        self._migration = migration.build(
            core, self._agents, self._availability.failover, self._placer, resync
        )
        self._pairs = fault_tolerance.build(
            core,
            self._agents,
            datacenter=datacenter,
            network=network,
            migration=self._migration,
            availability=self._availability.failover,
            room=self._availability.room,
            resync=resync,
            speed=0.0 if world == "simulated" else datacenter.speed,
        )
        self._hosts = hosts.build(
            core,
            availability=self._availability,
            migration=self._migration,
            pairs=self._pairs.clearing,
            vms=self._vms,
            resync=resync,
            placer=self._placer,
        )
        core.hooks.room_made.follow(restarts.retry_now)
        self._plans = hibernation_plans.build(
            core, datacenter, network, hibernation=self._hibernation.service, resync=resync
        )
        self._balancing = balancing.build(
            core,
            datacenter,
            placer=self._placer,
            migration=self._migration,
            hosts=self._hosts,
            pairs=self._pairs,
            restarts=restarts,
            resync=resync,
            planned=self._plans.planned,
            custom=policies,
        )
        self._reports = Reports(
            core,
            detector=detector,
            copies=self._agents.copies,
            halted=self._availability.failover.restart_halted,
        )
        start_failures: dict[str, str] = {}
        self.facts = VrmInspection(
            core,
            start_failures=start_failures,
            rules=self._placer.rules,
            network=self._networks.switch,
        )
        deployment = GroupDeployment(
            core,
            starter=self._vms.starter,
            start_failures=start_failures,
            resolver=self._availability.resolver,
            volumes=self._vms.volumes,
            launching=self._placer.rules.launching,
        )
        self.launch = DatacenterLaunch(
            core.inventory,
            deployment,
            self._availability.host_power,
            resync,
            VmLifetimes(core, deployment=deployment, lifecycle=self._vms.lifecycle),
        )
        core.published.serve(
            self._build_service(datacenter, endpoint, world, network),
            AccountsService(AccountStore(store, clock)),
            AnnotationsService(annotated, resync.wait),
            self._build_registry(detector),
        )
        #: Adds the VRM's services to a server.
        self.register = core.published.register
        #: Returns the metrics and scrape targets as they are now.
        self.view = Observation(core, endpoint).view

    def resume(self) -> None:
        """Resume all open operations after a restart."""
        core = self._core
        if core.generation == 1:
            return
        under_way = len(core.tasks.under_way())
        tasks = f"; {under_way} open tasks continue" if under_way else ""
        core.events.emit(
            Severity.WARNING,
            "vrm.restarted",
            f"{RESTARTED} (generation {core.generation}){tasks}",
        )
        recovery.resume_tasks(core)
        self._balancing.execution.resume()

    def start_background_work(self) -> None:
        """Start the procedures that run until the VRM ends."""
        core = self._core
        core.spawn(self._availability.restarts.run())
        core.spawn(self._migration.service.run_queue())
        core.spawn(self._balancing.balancer.run())
        core.spawn(self._plans.schedule.run())
        core.spawn(self._scaler.run())
        core.spawn(self._alarm_scan.run())
        self._pairs.keeper.keep([*core.inventory.vms.values()])
        core.hooks.serving()
        if self._agents.arrays.specs:
            core.spawn(self._vms.volumes.keep_deleting())
            core.spawn(self._availability.detection.watch())
        if self._agents.array_pairs is not None:
            core.spawn(self._agents.array_pairs.run())

    def _handle_host_restart(self, host: Host) -> None:
        """Have all parts forget the last incarnation of ``host``."""
        self._hibernation.procedure.handle_host_restart(host)
        self._migration.procedure.handle_host_restart(host)
        self._reports.handle_host_restart(host)
        self._availability.storage.forget(host)

    def _lost_in_migration(self, vm: Vm, cause: Cause, last_seen_s: float) -> None:
        if vm.pair is not None:
            self._pairs.keeper.host_lost(vm, cause, last_seen_s)
        elif image_task(vm) is not None:
            self._hibernation.procedure.host_lost(vm, cause, last_seen_s)
        else:
            self._migration.procedure.source_lost(vm, cause, last_seen_s)

    def _build_registry(self, detector: Detector) -> Registry:
        for prepare in (
            self._availability.host_power.notify_ready,
            self._vms.configuration.resend,
            self._agents.copies.discard,
            self._availability.restarts.host_returned,
        ):
            self._core.hooks.host_ready.follow(prepare)
        lateness, published = Lateness(), self._core.published
        registry = Registry(
            self._core,
            reports=self._reports,
            copies=self._agents.copies,
            notices=HostNotices(
                self._core,
                missed_arrays=self._availability.storage.apply_report,
                faulty=FaultyGuests(
                    self._core,
                    self._agents.client,
                    self._vms.lifecycle,
                    self._availability.failover,
                ).respond,
            ),
            detector=detector,
            lateness=lateness,
            network_revision=self._networks.revision,
            ports_counted=self._networks.counters.apply,
            lost=self._handle_host_restart,
            ready=self._core.hooks.host_ready,
        )
        text = "Reports received from agents' processes"
        published.counter("fusion_vrm_reports", text, lambda: registry.reports_total)
        text = "Longest delay of a heartbeat since the VRM started (emulated seconds)"
        published.gauge("fusion_vrm_heartbeat_lateness_max_seconds", text, lambda: lateness.max_s)
        published.metrics(lateness.read, heartbeat_lateness)
        return registry

    def _build_service(
        self, datacenter: Datacenter, endpoint: Endpoint, world: str, network: Network
    ) -> VrmService:
        about = vrm_pb2.Status(
            datacenter=datacenter.name,
            world=world,
            speed=datacenter.speed,
            vrm_address=endpoint.address,
            vrm_pid=endpoint.pid,
            vrm_metrics_url=endpoint.metrics_url,
            vrm_generation=self._core.generation,
        )
        shared_memory = SharedMemoryClient(network, limit_s=self._core.interval_s)
        return VrmService(
            self._core,
            about=about,
            lifecycle=self._vms.lifecycle,
            configuration=self._vms.configuration,
            hibernation=self._hibernation.service,
            client_requests=self._plans.client_requests,
            hosts=self._hosts,
            migration_service=self._migration.service,
            arrays=self._agents.arrays,
            shared_memory=shared_memory,
            host_memory=HostMemoryClient(network, limit_s=self._core.interval_s),
            vm_lists=VmLists(self._core, self._networks, self._clones.template_log, shared_memory),
        )
