"""Start and supervision of the processes of a datacenter, by its launcher or its supervisor."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Mapping
from functools import partial
from typing import Any

from cluster.live.actors.stores import LiveStores
from cluster.live.chaos.taken_over import end_crashes
from cluster.live.launch.absent_hosts import AbsentHosts
from cluster.live.launch.first_failure import first_failure
from cluster.live.launch.own_services import OwnServices
from cluster.live.launch.placement import Placement
from cluster.live.launch.power_supply import PowerSupply
from cluster.live.launch.racks import OtherMachines, Racks
from cluster.live.launch.ray_connection import LiveActor, RayConnection
from cluster.live.launch.role_processes import RoleProcesses
from cluster.live.launch.run_record import RunRecord
from cluster.live.launch.terms import Terms
from cluster.live.launch.watch import LaunchWatch
from cluster.live.run.layout import ProcessLayout
from cluster.live.run.progress import LaunchProgress, LaunchStep
from cluster.roles.watchdogs import Watchdogs
from cluster.runtime.incarnations import Incarnations
from fusion.spec import Datacenter, LaunchedDatacenter, PresentDatacenter


class Supervision:
    """Power control, arbiter and processes of a datacenter; ``terms`` are those of its pairs."""

    def __init__(
        self,
        datacenter: Datacenter,
        layout: ProcessLayout,
        record: RunRecord,
        *,
        ray: RayConnection,
        placement: Placement,
        terms: Terms | None,
        machines: OtherMachines | None = None,
    ) -> None:
        self._datacenter = LaunchedDatacenter(datacenter)
        self._layout = layout
        self._record = record
        self._placement = placement
        self._terms = terms
        self._processes = RoleProcesses(datacenter, layout, record, ray, placement)
        self.end_pinned = self._processes.end_pinned
        self.services = OwnServices(layout, record, placement)
        self.supply = PowerSupply(
            layout.chassis,
            self._processes.start_chassis,
            placement.network(),
            Incarnations.open(LiveStores(record.folder)),
            record.clock.now,
            end_crashes=partial(end_crashes, record.folder, record.clock),
        )
        self._racks = Racks(
            datacenter, layout, record, self.supply, self._change_hosts, machines=machines
        )
        self._resets: set[asyncio.Task[None]] = set()  # the loop keeps no strong reference
        self._watchdogs = Watchdogs(datacenter, self.supply, record.clock, self._start_reset)
        self._absent_hosts = AbsentHosts(record, self.supply)
        self.services.besides_power += [self._watchdogs, self._absent_hosts]

    def _change_hosts(self, datacenter: PresentDatacenter) -> None:
        self._processes.change_hosts(datacenter)
        self._watchdogs.change_hosts(datacenter)

    def _start_reset(self, reset: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(reset)
        self._resets.add(task)
        task.add_done_callback(self._resets.discard)

    async def adopt_hosts(self, running: Mapping[str, LiveActor]) -> None:
        """Take over the processes of hosts among those that are ``running``."""
        for chassis in self._layout.chassis:
            if actor := running.get(chassis.name):
                self._processes.watch_death(actor, await self.supply.adopt(chassis, actor))

    async def run(self, running: Mapping[str, LiveActor]) -> None:
        """Serve, and keep the processes with stores, which may be ``running``; run until cancelled.

        Raises ``FusionError`` where the datacenter cannot go on.
        """
        await self._racks.apply()  # a resumed datacenter may have removed hosts
        await self.services.serve_power(self.supply, self._racks)
        await self.services.serve_arbiter(self._terms.witness if self._terms else None)
        work = [self._processes.keep_pinned(running)]
        if self._datacenter.shared_pools:
            work.append(self._absent_hosts.keep_recording())
        await first_failure(*work)

    async def wait_for_pinned(self) -> None:
        """Wait until the VRM, the arrays and the gateway have served."""
        await self._processes.wait_for_pinned()

    async def follow_launch(
        self, report: Callable[[LaunchProgress], None], *, resumes: bool = False
    ) -> str:
        """Report the launch until its VMs run, and return a message on those that do not, or "".

        Raises ``FusionError`` where it cannot succeed.
        """
        report(LaunchProgress(LaunchStep.VRM, 0, 1, "starting the VRM and the storage arrays"))
        await self.wait_for_pinned()
        where = self._record.state.vrm_address
        report(LaunchProgress(LaunchStep.VRM, 1, 1, f"the VRM is responding at {where}"))
        watch = LaunchWatch(
            self._datacenter, self._placement.network(), self.supply, report, self._record.clock
        )
        if resumes:
            shortfall = await watch.wait_for_resume()
        else:
            await watch.wait_for_hosts()
            shortfall = await watch.wait_for_vms()
            await watch.wait_for_date()
        return "; ".join(filter(None, (shortfall, await watch.wait_for_services())))

    def close(self) -> None:
        """Refuse further requests for power, and expect hosts to end."""
        self.supply.close()
        self._processes.stop_watching()
