"""Processes with a role in the datacenter: VRM, arrays, gateway and hosts."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster.live.actors.active_standby import ArrayNodeActor, VrmNodeActor
from cluster.live.actors.actors import ArrayActor, ChassisActor, GatewayActor, VrmActor
from cluster.live.actors.crash_delay import CrashDelay
from cluster.live.launch.first_failure import first_failure
from cluster.live.launch.placement import Placement
from cluster.live.launch.power_supply import ChassisProcess
from cluster.live.launch.ray_connection import LiveActor, RayConnection, last_ray_error
from cluster.live.launch.run_record import RunRecord
from cluster.live.run.layout import ChassisLayout, NodeLayout, PinnedProcess, ProcessLayout
from cluster.live.run.process_table import alive, parent
from cluster.live.timing.members import member_name
from cluster.live.timing.patience import Patience
from cluster.roles.agent.host.surroundings import Surroundings
from cluster.runtime.log import Logger
from cluster.runtime.parties import GATEWAY, LAUNCHER
from cluster.telemetry.metrics.discovery import Target
from fusion.errors import FusionError
from fusion.spec import Datacenter, HostSpec

log = Logger(__name__)

_START_S = 120.0  # time limit for the start of a process that all others need
_AGAIN_S = 1.0  # pause before a lost one is started again


@dataclass(frozen=True, slots=True)
class _PinnedActor:
    """Actor of a process with a store, or of a ``node`` of its pair; ``args`` follow settings."""

    pinned: PinnedProcess
    node: NodeLayout | None
    actor_class: type
    args: tuple[Any, ...]

    @property
    def name(self) -> str:
        return (self.node or self.pinned).name


class RoleProcesses:
    """Starts the processes of a datacenter as actors of Ray, and watches them."""

    def __init__(
        self,
        datacenter: Datacenter,
        layout: ProcessLayout,
        record: RunRecord,
        ray: RayConnection,
        placement: Placement,
    ) -> None:
        self._datacenter = datacenter
        self._layout = layout
        self._record = record
        self._ray = ray
        self._placement = placement
        self._watchers: set[asyncio.Task[None]] = set()
        self._pinned = list(self._pinned_actors())
        self._actors: dict[str, LiveActor] = {}  # of those with stores
        self._served = {each.name: asyncio.Event() for each in self._pinned}

    def change_hosts(self, datacenter: Datacenter) -> None:
        """Start processes of hosts with the hosts of ``datacenter`` around them from now on."""
        self._datacenter = datacenter

    async def keep_pinned(self, running: Mapping[str, LiveActor]) -> None:
        """Start the processes with stores, unless they are ``running``; run until cancelled.

        Raises ``FusionError`` where one cannot be kept.
        """
        await first_failure(*(self._keep(each, running.get(each.name)) for each in self._pinned))

    async def wait_for_pinned(self) -> None:
        """Wait until each process with a store has served."""
        for served in self._served.values():
            await served.wait()

    async def end_pinned(self, name: str) -> None:
        """End a process with a store. A supervisor starts it again where its placement says."""
        await self._actors[name].kill()

    async def start_chassis(
        self,
        chassis: ChassisLayout,
        hosts: tuple[tuple[HostSpec, int], ...],
        died: Callable[[], None],
    ) -> ChassisProcess:
        """Start the process of one or more hosts; ``died`` is called at its end."""
        datacenter = self._datacenter
        node, setting = await self._placement.place_chassis(chassis)
        args = (
            setting,
            hosts,
            datacenter.tick_s,
            datacenter.heartbeat_interval_s,
            Surroundings.of(datacenter),
        )
        with self._starting(chassis.name):
            actor = await self._ray.create(
                chassis.name, ChassisActor, args, node, only_watched=True
            )
        self._record.add_actor(actor.start)
        self.watch_death(actor, died)
        return actor

    def watch_death(self, actor: LiveActor, died: Callable[[], None]) -> None:
        """Call ``died`` at the end of a process of hosts."""

        async def watch() -> None:
            if actor.start is None:  # an earlier supervisor has started it
                with suppress(FusionError):
                    await actor.wait_until_restarted()
                self._record.add_actor(actor.start)
            reason = await actor.wait_until_ended()
            log.info("process ended", process_name=actor.name, reason=reason)
            self._record.remove_actor(actor.start)
            died()

        task = asyncio.create_task(watch())
        self._watchers.add(task)
        task.add_done_callback(self._watchers.discard)

    def stop_watching(self) -> None:
        """Expect hosts to end from here on."""
        for task in self._watchers:
            task.cancel()

    def _pinned_actors(self) -> Iterator[_PinnedActor]:
        datacenter, layout, neighbours = self._datacenter, self._layout, self._neighbours()
        for node in layout.vrm.nodes:
            urls = self._record.state.metrics_urls
            others = (each.name for each in layout.vrm.nodes if each != node)
            standby = (Target("standby", name, urls[name]) for name in others)
            yield _PinnedActor(layout.vrm, node, VrmNodeActor, (node, (*neighbours, *standby)))
        if not layout.vrm.nodes:
            yield _PinnedActor(layout.vrm, None, VrmActor, (neighbours,))
        for pinned, spec in zip(layout.arrays, datacenter.arrays, strict=True):
            for node in pinned.nodes:
                yield _PinnedActor(pinned, node, ArrayNodeActor, (node,))
            if not pinned.nodes:
                args = spec, datacenter.lease_s, datacenter.renewal_s, datacenter.standby_vrm
                yield _PinnedActor(pinned, None, ArrayActor, args)
        if layout.gateway is not None:
            measured = datacenter.clients, datacenter.services, datacenter.traffic.requests
            interval_s = datacenter.heartbeat_interval_s
            yield _PinnedActor(
                layout.gateway, None, GatewayActor, (measured, interval_s, bool(datacenter.pools))
            )

    def _neighbours(self) -> tuple[Target, ...]:
        """Return the targets of Prometheus besides the VRM and its hosts."""
        arrays, gateway = self._layout.arrays, self._layout.gateway
        roles = [("array", each.name) for array in arrays for each in array.nodes or (array,)]
        roles += [(GATEWAY, gateway.name)] if gateway else []
        roles.append((LAUNCHER, LAUNCHER))
        urls = self._record.state.metrics_urls
        return tuple(Target(role, name, urls[name]) for role, name in roles)

    async def _keep(self, wanted: _PinnedActor, actor: LiveActor | None) -> None:
        """Run one process with a store. A supervisor starts it again after the loss of its node."""
        nodes = wanted.pinned.nodes
        if nodes and wanted.node != nodes[0] and self._record.state.phase != "up":
            await self._served[nodes[0].name].wait()  # so that the first node is the active one
        while True:
            try:
                await self._supervise(actor or await self._start_one(wanted))
            except FusionError as error:
                if not (self._record.state.supervisor and self._record.state.phase == "up"):
                    raise
                log.error("process is lost", process_name=wanted.name, reason=str(error))
            actor = None
            await asyncio.sleep(_AGAIN_S)

    async def _supervise(self, actor: LiveActor) -> None:
        """Record the new process whenever Ray has restarted ``actor``.

        Raises ``FusionError`` when Ray cannot.
        """
        self._actors[actor.name] = actor
        await actor.wait_until_restarted()
        while True:
            raylet = actor.process and parent(actor.process, "raylet")
            self._record.add_actor(actor.start)
            self._served[actor.name].set()
            log.info(f"{actor.name} is up", pid=actor.start and actor.start.process.pid)
            reason = await actor.wait_until_ended()
            log.error(f"the {actor.name} process died; Ray is restarting it", reason=reason)
            self._record.remove_actor(actor.start)
            is_node_lost = raylet is not None and not alive(raylet)  # then no start is under way
            with nullcontext() if is_node_lost else self._starting(actor.name):
                await actor.wait_until_restarted()

    def _starting(self, name: str) -> AbstractContextManager[object]:
        """Have time wait for the start of a process, so that a slow start is no outage."""
        clock = self._record.clock
        delay = CrashDelay(self._record.folder, name, clock)
        member = member_name(self._datacenter.name, name)
        return clock.wait_for_start(member, delay.is_kept_down)

    async def _start_one(self, wanted: _PinnedActor) -> LiveActor:
        node, setting = await self._placement.place_pinned(wanted.pinned, wanted.node)
        try:
            async with Patience(self._record.clock).timeout(_START_S):
                with self._starting(wanted.name):
                    return await self._ray.create(
                        wanted.name,
                        wanted.actor_class,
                        (setting, *wanted.args),
                        node,
                        restarts=-1,
                        only_watched=True,
                    )
        except TimeoutError:
            raise FusionError(self._start_timeout_message(wanted.name)) from None

    def _start_timeout_message(self, name: str) -> str:
        """Return the message for a process that does not serve after ``_START_S``."""
        late = f"{name} is not up after {_START_S:.0f} s"
        log_file = self._record.folder / "logs" / f"{name}.jsonl"
        if log_file.exists():
            return f"{late}, though its process is running; see {log_file}"
        if self._record.state.ray_address:
            return (
                f"{late}: Ray has not started its process; see the Ray logs on that node (Ray "
                "kills processes when a machine is low on memory, for example)"
            )
        complaint = last_ray_error(Path(self._record.state.ray_folder))
        return f"{late}: Ray has not started its process{complaint and f' ({complaint})'}"
