"""Incarnations of roles in the simulated world, each of which starts, hangs and dies as one."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextvars import copy_context

from cluster.runtime.hooks import Event
from cluster.runtime.role import Role
from cluster.simulated.network.fabric import Fabric
from cluster.simulated.network.network import SimulatedNetwork
from cluster.simulated.time.clock import SimulatedClock, SteadyClock
from cluster.simulated.time.loop import RunFailed, VirtualLoop
from cluster.simulated.time.party import PARTY, Party
from cluster.simulated.world.black_box_files import SimulatedBoxFiles
from cluster.simulated.world.stores import MemoryDisk, SimulatedStores
from fusion.errors import FusionError


class SimulatedProcess:
    """A role and the seams that end with it. ``node`` is its place in the network."""

    def __init__(self, name: str, fabric: Fabric, disk: MemoryDisk) -> None:
        self.name = name
        self.party = Party(fabric.full_name(name))
        self.clock = SteadyClock(fabric.loop)
        #: Clock of a VRM, which goes on while quiet time is skipped.
        self.calendar = SimulatedClock(fabric.loop)
        self.network = SimulatedNetwork(fabric, name)
        self.stores = SimulatedStores(disk)
        self.endpoint = fabric.endpoints(name)
        self.box_files = SimulatedBoxFiles(name, disk, self.clock)
        #: Further networks, which end with the process.
        self.networks: list[SimulatedNetwork] = []
        #: Called after it hangs, wakes or dies.
        self.changed = Event[[]]()
        self._fabric = fabric
        self._loop: VirtualLoop = fabric.loop
        self._serving: asyncio.Future[bool] = fabric.loop.create_future()
        self._task: asyncio.Task[None] | None = None

    @property
    def alive(self) -> bool:
        return self._task is not None and not self.party.dead

    async def start(self, make: Callable[[SimulatedProcess], Role]) -> None:
        """Run the role that ``make`` builds on this process's seams; return once it serves.

        Raises ``FusionError`` where it was killed before that.
        """
        context = copy_context()
        context.run(PARTY.set, self.party)
        role = context.run(make, self)
        self._task = self._loop.create_task(role.run(self._serves), context=context)
        self._task.add_done_callback(self._ended)
        self._fabric.population += 1
        if not await self._serving:
            raise FusionError(f"{self.name} was killed before it served")

    def _serves(self) -> None:
        self._set_serving(True)

    def _set_serving(self, serving: bool) -> None:
        if not self._serving.done():
            self._serving.set_result(serving)

    def _ended(self, task: asyncio.Task[None]) -> None:
        if self.party.dead:
            return
        error = None if task.cancelled() else task.exception()
        failure = RunFailed(f"at {self._loop.now_s:.3f} s: {self.name} ended by itself: {error!r}")
        failure.__cause__ = error
        self._loop.fail(failure)

    def hang(self) -> None:
        """Act as SIGSTOP: the process lives, its connections stand, and none of its code runs."""
        self.box_files.hang()
        self._loop.freeze(self.party)
        self._fabric.population += 1
        self._fabric.watch_silence()
        self.changed()

    def wake(self) -> None:
        """Act as SIGCONT: the process continues with everything that it had queued."""
        self.box_files.wake()
        self._loop.thaw(self.party)
        self._fabric.population += 1
        self.changed()

    def kill(self) -> None:
        """Act as SIGKILL: close all seams first, then end the tasks without effect."""
        if self.party.dead:
            return
        self.party.dead = True
        self._fabric.population += 1
        for network in (self.network, *self.networks):
            network.cut()
        self.clock.cut()
        self.calendar.cut()
        self.stores.cut()
        self.box_files.cut()
        self._fabric.end_party(self.party, self.name)
        self._loop.end_party(self.party)
        self._set_serving(False)
        self.changed()
