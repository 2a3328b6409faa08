"""Construction of the VRM: the stages of ``assembly`` build its capabilities, in this order."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from cluster.roles.vrm import recovery
from cluster.roles.vrm.accounts.service import AccountsService
from cluster.roles.vrm.accounts.store import AccountStore
from cluster.roles.vrm.agents.reports import Reports
from cluster.roles.vrm.annotations.service import AnnotationsService
from cluster.roles.vrm.api.full_names import FullNames
from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.roles.vrm.api.observation import Observation
from cluster.roles.vrm.assembly import entry_points, storage
from cluster.roles.vrm.assembly.busy_tasks import declare_busy_tasks
from cluster.roles.vrm.assembly.compute import ComputeParts
from cluster.roles.vrm.assembly.scheduling import SchedulingParts
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.roles.vrm.inventory.image_orders import image_task
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.management import build as management
from cluster.roles.vrm.management.switch import ManagementFaults
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.spawn import Spawn
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.vms.program_check import follow_programs
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.policies.interface import CustomPolicies
from cluster.runtime.power import Power
from cluster.runtime.program_data import ProgramData
from cluster.runtime.role import Endpoint
from fusion.spec import LaunchedDatacenter


class Wiring:
    """All parts of one run of the VRM; the first step raises and stores the generation."""

    def __init__(
        self,
        *,
        datacenter: LaunchedDatacenter,
        endpoint: Endpoint,
        world: str,
        clock: Clock,
        network: Network,
        power: Power,
        store: VrmStore,
        spawn: Spawn,
        policies: CustomPolicies,
        management_faults: ManagementFaults,
        speed: Callable[[], float] | None = None,
        program_data: ProgramData | None = None,
    ) -> None:
        core = self._core = Core.open(datacenter, store, clock, spawn)
        self.hooks = core.hooks
        self.events = core.events
        core.published.wraps.append(FullNames(core.inventory).wrap)
        if program_data is not None:
            follow_programs(core, program_data)
        compute = self._compute = ComputeParts(
            core,
            datacenter,
            network,
            power=power,
            policies=policies,
            lost_in_migration=self._lost_in_migration,
            restarted=self._handle_host_restart,
        )
        self.liveness = compute.liveness
        management.build(core, datacenter, compute.resync, compute.placer, management_faults)
        live = world != "simulated"
        follows_wall_clock = live and speed is None
        speed = speed or (lambda: datacenter.speed)
        clones = storage.build(
            core, datacenter, network, compute, speed=speed if live else lambda: 1.0
        )
        scheduling = self._scheduling = SchedulingParts(
            core,
            datacenter,
            network,
            compute,
            policies=policies,
            speed=datacenter.speed if follows_wall_clock else 0.0,
        )
        self._reports = Reports(
            core,
            detector=compute.detector,
            copies=compute.agents.copies,
            halted=compute.availability.failover.restart_halted,
        )
        start_failures: dict[str, str] = {}
        self.facts = VrmInspection(
            core,
            start_failures=start_failures,
            rules=compute.placer.rules,
            network=compute.networks.switch,
        )
        self.launch = entry_points.build_launch(core, datacenter.name, compute, start_failures)
        core.published.serve(
            entry_points.build_service(
                core,
                datacenter,
                network,
                endpoint=endpoint,
                world=world,
                speed=speed,
                compute=compute,
                scheduling=scheduling,
                clones=clones,
            ),
            AccountsService(AccountStore(store, clock)),
            AnnotationsService(compute.annotations, compute.resync.wait),
            entry_points.build_registry(
                core, compute, self._reports, restarted=self._handle_host_restart
            ),
        )
        # It comes last, since the others name the tasks that only wait.
        core.hooks.add_skip_conditions.follow(partial(declare_busy_tasks, core))
        #: Adds the VRM's services to a server.
        self.register = core.published.register
        #: Returns the metrics and scrape targets as they are now.
        self.view = Observation(core, endpoint).view

    def resume(self) -> None:
        """Resume all open operations after a restart, of the VRM or of the whole datacenter."""
        core = self._core
        if self.launch.resume.is_new:
            self.launch.resume.begin()
        elif core.generation == 1:
            return
        else:
            under_way = len(core.tasks.under_way())
            tasks = f"; resuming {under_way} open tasks" if under_way else ""
            core.events.emit(
                Severity.WARNING,
                "vrm.restarted",
                f"{RESTARTED}{tasks}",
            )
        recovery.resume_tasks(core)
        self._scheduling.balancing.execution.resume()

    def start_background_work(self) -> None:
        """Start the procedures that run until the VRM ends."""
        core, compute, scheduling = self._core, self._compute, self._scheduling
        core.spawn(compute.availability.restarts.run())
        core.spawn(scheduling.migration.service.run_queue())
        core.spawn(scheduling.balancing.balancer.run())
        core.spawn(scheduling.plans.schedule.run())
        core.spawn(compute.scaler.run())
        core.spawn(compute.alarm_scan.run())
        scheduling.pairs.keeper.keep([*core.inventory.vms.values()])
        core.hooks.serving()
        if compute.agents.arrays.specs:
            core.spawn(compute.vms.volumes.keep_deleting())
            core.spawn(compute.availability.detection.watch())
        if compute.agents.array_pairs is not None:
            core.spawn(compute.agents.array_pairs.run())

    def _handle_host_restart(self, host: Host) -> None:
        """Have all parts forget the last incarnation of ``host``."""
        self._compute.hibernation.procedure.handle_host_restart(host)
        self._scheduling.migration.procedure.handle_host_restart(host)
        self._reports.handle_host_restart(host)
        self._compute.availability.storage.forget(host)

    def _lost_in_migration(self, vm: Vm, cause: FailoverCause, last_seen_s: float) -> None:
        if vm.pair is not None:
            self._scheduling.pairs.keeper.host_lost(vm, cause, last_seen_s)
        elif image_task(vm) is not None:
            self._compute.hibernation.procedure.host_lost(vm, cause, last_seen_s)
        else:
            self._scheduling.migration.procedure.source_lost(vm, cause, last_seen_s)
