"""Sockets of the hosts of a process, in a thread beside its role."""

from __future__ import annotations

import asyncio
import secrets
from collections.abc import Sequence
from pathlib import Path

import structlog

from cluster.frontends.libvirt.emulated.host import EmulatedHost
from cluster.frontends.libvirt.emulated.hosts import EmulatedHosts
from cluster.frontends.libvirt.emulated.manager import Manager
from cluster.live.libvirt.sockets import HostSockets
from cluster.live.libvirt.thread import SocketThread
from cluster.live.run.libvirt_places import LibvirtPlaces
from cluster.roles.agent.agent import Agent
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from fusion.spec import HostSpec

_RETRY_S = 1.0

log = structlog.get_logger()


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

    thread = SocketThread()

    async def begin() -> None:
        manager = Manager(
            network, loop, clock=clock, speed=speed, new_id=lambda: secrets.token_hex(16)
        )
        hosts = EmulatedHosts(
            agent, specs, datacenter, manager, loop=thread.loop, host_at=places.host_at
        )
        sockets = {
            host.name: HostSockets(host, places.socket(host.name), places.ports.get(host.name))
            for host in hosts.hosts
        }
        opening: set[asyncio.Task[None]] = set()

        def switch(host: EmulatedHost, on: bool) -> None:
            if on:
                task = asyncio.create_task(sockets[host.name].open())
                opening.add(task)
                task.add_done_callback(opening.discard)
            else:
                sockets[host.name].close()

        hosts.power_changed.follow(switch)
        hosts.begin()
        while True:
            try:
                await hosts.keep_asking()
            except Exception as error:
                log.error("asking for VMs that are off failed", exc_info=error)
                await asyncio.sleep(_RETRY_S)

    Path(places.folder).mkdir(parents=True, exist_ok=True)
    thread.run(begin())
