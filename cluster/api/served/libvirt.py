"""Sockets at which the hosts of a simulated site answer clients of libvirt."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial

from cluster.api.served.entrance import LoopEntrance, SiteEntrance
from cluster.api.served.ports import free_port
from cluster.api.worlds.outside_channel import OutsideNetwork
from cluster.frontends.libvirt.emulated.manager import Manager
from cluster.live.libvirt.serving import ServedHosts, new_request_id
from cluster.live.run.libvirt_places import LibvirtPlaces
from cluster.live.timing.clock import LiveClock
from cluster.roles.agent.agent import Agent
from cluster.runtime import wall_clock
from fusion.spec import HostSpec

#: The living agents with their hosts, by the names of their processes.
_Agents = Mapping[str, tuple[Agent, Sequence[HostSpec]]]


class _WorldClock(LiveClock):
    """Shows the time of the world, and waits by the wall clock, also in a pause."""

    def __init__(self, now: Callable[[], float], speed: float) -> None:
        super().__init__(wall_clock.unix(), speed)
        self._now = now

    def now(self) -> float:
        return self._now()


class SiteLibvirt:
    """Serves each agent in ``loop`` while it lives."""

    def __init__(
        self,
        entrance: SiteEntrance,
        loop: asyncio.AbstractEventLoop,
        places: LibvirtPlaces,
    ) -> None:
        self.places = places
        self._entrance, self._loop = entrance, loop
        self._served: dict[Agent, tuple[ServedHosts, asyncio.Task[None]]] = {}

    def follow(self) -> None:
        """Note the agents that live now; the caller holds the world."""
        site = self._entrance.site
        agents = {
            name: (agent, site.supply.chassis(agent.view.hosts.names[0]).hosts)
            for name, agent in site.supply.agents.items()
            if name in site.fabric.services
        }
        if ports := self.places.ports:
            for host in site.supply.powered.keys() - ports.keys():  # added since
                ports = {**ports, host: free_port(ports.values())}
                self.places = replace(self.places, ports=ports)
        self._loop.call_soon_threadsafe(self._serve, agents)

    async def wait_until_open(self) -> None:
        await asyncio.gather(
            *(task for hosts, _ in self._served.values() for task in hosts.opening)
        )

    async def close(self) -> None:
        self._serve({})

    def _serve(self, agents: _Agents) -> None:
        living = [agent for agent, _ in agents.values()]
        for agent in self._served.keys() - living:
            hosts, asking = self._served.pop(agent)
            asking.cancel()
            hosts.close()
        for name, (agent, specs) in agents.items():
            if agent not in self._served:
                hosts = self._hosts(name, agent, specs)
                self._served[agent] = hosts, asyncio.create_task(hosts.run())

    def _hosts(self, name: str, agent: Agent, specs: Sequence[HostSpec]) -> ServedHosts:
        entrance, speed = self._entrance, self._entrance.pacer.speed
        manager = Manager(
            OutsideNetwork(LoopEntrance(entrance, speed)),
            None,
            clock=_WorldClock(entrance.site.clock.now, speed),
            speed=speed,
            new_id=new_request_id,
        )
        return ServedHosts(
            agent,
            specs,
            manager,
            datacenter=entrance.site.datacenter.name,
            places=self.places,
            hangs=partial(entrance.hangs, name),
        )
