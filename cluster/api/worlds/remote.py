"""Connection to a datacenter of this machine's records, over real ports."""

from __future__ import annotations

import asyncio
import uuid
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from functools import cached_property
from typing import TYPE_CHECKING

from cluster.api import connection
from cluster.api.deployment import Deployment
from cluster.api.errors import Unreachable
from cluster.api.worlds.silence import find_living, killed, remedy_of_silence
from cluster.live.network.network import LiveNetwork
from cluster.live.network.tls import Tls
from cluster.live.run import processes
from cluster.live.run.run_state import RunState
from cluster.live.timing.clock import LiveClock
from cluster.runtime.parties import VRM
from fusion.errors import FusionError, NothingRuns

if TYPE_CHECKING:
    from cluster.runtime.faults import FaultControl


class RemoteConnection(connection.Connection):
    """Connection to ``run``. It waits by the wall clock, so that a pause does not hang it."""

    def __init__(self, run: RunState, network: LiveNetwork) -> None:
        super().__init__(run.datacenter, network, LiveClock(run.launched_at, 1.0), uuid.uuid4().hex)
        self.run = run
        #: What has to end with the connection.
        self.held = AsyncExitStack()

    @cached_property
    def faults(self) -> FaultControl:
        from cluster.api.worlds.fault_control import fault_control  # most commands do without
        from cluster.live.network.beside import network_beside

        network = network_beside(self.run)
        self.held.push_async_callback(network.close)
        control = fault_control(self.run, network)
        self.held.push_async_callback(control.close)
        return control

    @cached_property
    def deployment(self) -> Deployment:
        from cluster.api.worlds.run_deployment import RunDeployment  # most commands need none

        return RunDeployment(self.run)

    @property
    def sites(self) -> connection.SiteDirectory:
        from cluster.api.worlds.remote_sites import RunningSites  # most commands need none

        return RunningSites(connect, self.name)

    async def wait_until_ready(self, patience_s: float) -> None:
        try:
            await asyncio.wait_for(self.channel.channel_ready(), patience_s)
        except TimeoutError:
            raise self.unreachable() from None

    def unreachable(self) -> FusionError:
        name = self.name
        if not processes.alive(self.run.launcher):
            return killed(self.run)
        if self.run.phase == "launching":
            return NothingRuns(f"datacenter {name} is still being launched; try again in a moment")
        return Unreachable(
            f"the VRM of {name} at {self.run.vrm_address} is not responding; "
            f"{remedy_of_silence(self.run, VRM)}"
        )


@asynccontextmanager
async def opened(run: RunState) -> AsyncIterator[RemoteConnection]:
    """Yield a connection to ``run``, whether its VRM answers or not. Raises ``NothingRuns``."""
    addresses = {**run.addresses, VRM: run.vrm_address}
    network = LiveNetwork(addresses.__getitem__, tls=Tls.recorded(run.tls))
    try:
        found = RemoteConnection(run, network)
        async with found.held:
            yield found
    finally:
        await network.close()


@asynccontextmanager
async def connect(datacenter: str | None) -> AsyncIterator[RemoteConnection]:
    """Connect to the VRM of ``datacenter``, or of the only one that runs.

    Raises ``NothingRuns`` where there is none, ``Unreachable`` where the VRM does not answer.
    """
    async with opened(find_living(datacenter)) as found:
        await found.wait_until_ready(connection.CONNECT_TIMEOUT_S)
        yield found
