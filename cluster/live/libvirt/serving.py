"""Sockets of the hosts of an agent, in a thread beside its role."""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import Callable, Sequence
from pathlib import Path

from cluster.frontends.libvirt.emulated.host import EmulatedHost
from cluster.frontends.libvirt.emulated.hosts import EmulatedHosts
from cluster.frontends.libvirt.emulated.manager import Manager
from cluster.live.libvirt.sockets import HostSockets
from cluster.live.libvirt.thread import SocketThread
from cluster.live.run.libvirt_places import LibvirtPlaces
from cluster.roles.agent.agent import Agent
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from cluster.runtime.network import Network
from fusion.spec import HostSpec

log = Logger(__name__)

_RETRY_S = 1.0


class ServedHosts:
    """Sockets of the hosts of ``agent`` in the running loop. Each is open while its host is on."""

    def __init__(
        self,
        agent: Agent,
        specs: Sequence[HostSpec],
        manager: Manager,
        *,
        datacenter: str,
        places: LibvirtPlaces,
        hangs: Callable[[], bool] = bool,
    ) -> None:
        Path(places.folder).mkdir(parents=True, exist_ok=True)
        loop = asyncio.get_running_loop()
        self._hosts = EmulatedHosts(
            agent, specs, datacenter, manager, loop=loop, host_at=places.host_at
        )
        self._sockets = {
            host.name: HostSockets(
                host, places.socket(host.name), places.ports.get(host.name), hangs
            )
            for host in self._hosts.hosts
        }
        #: Tasks that open sockets.
        self.opening: set[asyncio.Task[None]] = set()
        self._hosts.power_changed.follow(self._switch)
        self._hosts.begin()

    async def run(self) -> None:
        """Ask the VRM for VMs that are off, until cancelled."""
        while True:
            try:
                await self._hosts.keep_asking()
            except Exception as error:
                log.error("asking for VMs that are off failed", exc_info=error)
                await asyncio.sleep(_RETRY_S)

    def close(self) -> None:
        """Close all sockets for good, as the end of the agent's process does."""
        self._hosts.power_changed.unfollow(self._switch)
        for task in self.opening:
            task.cancel()
        for sockets in self._sockets.values():
            sockets.close()

    def _switch(self, host: EmulatedHost, on: bool) -> None:
        if on:
            task = asyncio.create_task(self._sockets[host.name].open())
            self.opening.add(task)
            task.add_done_callback(self.opening.discard)
        else:
            self._sockets[host.name].close()


def new_request_id() -> str:
    return secrets.token_hex(16)


def serve_hosts(
    agent: Agent,
    specs: Sequence[HostSpec],
    network: Network,
    loop: asyncio.AbstractEventLoop,
    *,
    datacenter: str,
    places: LibvirtPlaces,
    clock: Clock,
    speed: float,
) -> None:
    """Serve the hosts of ``agent`` until the process ends.

    ``network`` belongs to ``loop``, the event loop of the agent.
    """

    async def serve() -> None:
        manager = Manager(network, loop, clock=clock, speed=speed, new_id=new_request_id)
        await ServedHosts(agent, specs, manager, datacenter=datacenter, places=places).run()

    SocketThread().run(serve())
