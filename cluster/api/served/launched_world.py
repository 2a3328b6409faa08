"""World of a simulated launch, at the ports and in the folders that its launcher has prepared."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import timedelta
from functools import partial
from urllib.parse import urlsplit

from cluster.api.errors import SimulationFailed
from cluster.api.served.box_files import BoxFiles
from cluster.api.served.entrance import LoopEntrance
from cluster.api.served.folder_disk import keep_power, use_folder
from cluster.api.served.guest_journal import keep_guest_record
from cluster.api.served.record import ServedRecord
from cluster.api.served.serving import Serving
from cluster.api.served.site import ServedSite
from cluster.api.served.time_service import publish_time
from cluster.api.worlds.outside_channel import OutsideNetwork
from cluster.api.worlds.simulating import launch_steps
from cluster.api.worlds.simulation import Simulation
from cluster.live.actors.stores import LiveStores
from cluster.live.guest_record.folder import read_record
from cluster.live.launch.preparation import PreparedLaunch
from cluster.live.run.disk import has_room
from cluster.live.run.origin import Origin
from cluster.live.run.permissions import create_private
from cluster.live.run.progress import LaunchProgress, LaunchStep
from cluster.live.run.saved_datacenter import save_datacenter
from cluster.live.servers import login
from cluster.live.servers.alarm_forwarder import forward_from
from cluster.live.servers.audit import AuditFile
from cluster.live.timing.page import TimePage
from cluster.runtime.log import Logger
from cluster.runtime.parties import VRM
from cluster.runtime.role import Endpoint
from cluster.simulated.world.saved_states import restore_power
from cluster.simulated.world.world import SimulatedWorld

log = Logger(__name__)

#: Number of the last failures that ``fusion status`` shows.
_FAILURES_SHOWN = 3


class LaunchedWorld:
    """Goes on after a violation, which is logged and recorded. Raises ``FusionError``."""

    def __init__(
        self, sites: Sequence[PreparedLaunch], records: Sequence[ServedRecord], page: TimePage
    ) -> None:
        first = sites[0]
        datacenter = replace(first.datacenter, faults=None)
        world = SimulatedWorld(datacenter, datacenter.seed, log_requests=True)
        for site, record in zip(world.sites, records, strict=True):
            use_folder(site, record.folder)
        if first.record.resumed_from:
            world.resume_at(first.record.began_s, read_record(records[0].folder))
            restore_power(world, LiveStores(records[0].folder))
        simulation = self._simulation = Simulation(world, alone=True)
        simulation.report_failure = self._note_failure
        self._serving = Serving(simulation, datacenter.speed, is_silent=False)
        self._serving.pacer.has_room = partial(has_room, page.file)
        self._sites = list(zip(self._serving.sites, sites, records, strict=True))
        self._boxes: list[BoxFiles] = []
        publish_time(simulation, self._serving.pacer, page)
        for served, _, record in self._sites:
            state = record.state
            served.open_grpc({name: _port(f"//{it}") for name, it in state.addresses.items()})
            served.open_metrics({name: _port(url) for name, url in state.metrics_urls.items()})
            if state.libvirt is not None:
                served.open_libvirt(state.libvirt)
            served.world.fabric.endpoints = partial(_endpoint, served)
            keep_power(simulation, served.world, record.folder)
            keep_guest_record(simulation, served.world, record.folder)
            record.follow(served)
            for party in state.metrics_urls.keys() - state.nodes.keys():
                create_private(record.folder / "logs" / f"{party}.jsonl")  # some never log
            boxes = BoxFiles(served.world, record.folder)
            self._boxes.append(boxes)
            self._serving.pacer.ticked.follow(boxes.write_if_due)
            self._serving.pacer.asked_to_pause.follow(boxes.write)

    async def launch(self, report: Callable[[LaunchProgress], None]) -> str:
        """Run as fast as possible until the VMs run; return a message on those that do not."""
        last = None
        for progress in launch_steps(self._simulation):
            if progress != last and progress.step is not LaunchStep.UP and not progress.site:
                report(progress)
            last = progress
            await asyncio.sleep(0)  # for signals
        if self._simulation.world.datacenter.programs is not None:
            _, prepared, record = self._sites[0]
            self._serving.run_programs(record.folder, prepared.published)
        self._serving.pacer.start()
        for served, prepared, record in self._sites:
            datacenter = prepared.datacenter
            if prepared.starts_now:  # the launch has taken less time than it has emulated
                passed = timedelta(seconds=self._simulation.now())
                datacenter = replace(datacenter, starts_at=Origin.now().date() - passed)
                save_datacenter(datacenter, record.folder)
            if (port := prepared.programs.api) is not None:
                audit = AuditFile(record.folder / "logs")
                first = login.read(record.folder)
                served.open_rest(record.folder, port, first, datacenter.starts_at, audit)
        if (programs := self._serving.pacer.programs) is None:
            return progress.text
        unready = await asyncio.to_thread(programs.supervisor.wait_until_ready)
        return "; ".join(filter(None, (progress.text, unready)))

    async def watch_programs(self) -> None:
        """Raise ``FusionError`` once the program supervisor has ended, if there is one."""
        if (programs := self._serving.pacer.programs) is not None:
            await programs.supervisor.watch()

    async def forward_alarms(self) -> None:
        """Send alarms to the receivers of each site, if it has any, until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for served, prepared, record in self._sites:
                if receivers := prepared.datacenter.alarms:
                    vrm = OutsideNetwork(LoopEntrance(served.entrance)).channel(VRM)
                    tasks.create_task(forward_from(vrm, record.state, receivers))

    def close(self) -> float:
        """End the world and close its ports; return its last instant."""
        with self._simulation.turn():
            for boxes in self._boxes:
                boxes.write()
        self._simulation.close()
        return self._simulation.world.loop.now_s

    def _note_failure(self, failure: SimulationFailed) -> None:
        log.error("the simulation failed", reason=str(failure), exc_info=failure.__cause__)
        for _, _, record in self._sites:
            record.update(failures=[*record.state.failures, str(failure)][-_FAILURES_SHOWN:])


def _port(url: str) -> int:
    return urlsplit(url).port or 0


def _endpoint(served: ServedSite, party: str) -> Endpoint:
    """Return the real addresses of a party. It has no process id, since it is no process."""
    return Endpoint(party, served.address_of(party), served.metrics_url_of(party), 0)
