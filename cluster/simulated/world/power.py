"""Power control of hosts in the simulated world: it starts and ends the agents' processes."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, NamedTuple

import grpc

from cluster.roles.agent.agent import Agent
from cluster.roles.agent.host.surroundings import Surroundings
from cluster.rpc.errors import error_of
from cluster.rpc.v1 import power_pb2, power_pb2_grpc
from cluster.runtime.clock import Clock
from cluster.runtime.hooks import Event
from cluster.runtime.network import Network, Plane
from cluster.runtime.power import PowerLosses, PowerOn, SitePower
from cluster.simulated.time.party import Party
from cluster.simulated.world.power_history import SimulatedPowerHistory
from cluster.simulated.world.process import SimulatedProcess
from fusion.errors import FusionError, NotFound, Refused
from fusion.hosts.changes import HostChange, changes_of, with_changes
from fusion.hosts.chassis import Chassis, chassis_of
from fusion.hosts.heartbeats import POWER_ON_S, delays_s
from fusion.spec import Datacenter, HostSpec, PresentDatacenter

#: Longest delay of a host behind others that were switched on with it.
LONGEST_DELAY_S = 1.0

#: Time limit for a packed host's process to switch it; a process that hangs does not.
SWITCH_TIMEOUT_S = 10.0


class _Delay(NamedTuple):
    """Delays of a chassis: of its start, and of its first regular heartbeat after that."""

    power_s: float
    heartbeat_s: float


def _delays(datacenter: Datacenter, chassis: Iterable[str]) -> dict[str, _Delay]:
    """Return a delay for each of ``chassis``.

    The delay of the start is bounded also for long intervals: the VMs would miss the first samples
    of their loads.
    """
    names, interval_s = list(chassis), datacenter.heartbeat_interval_s
    delays = {}
    # In part of a datacenter, hosts keep the delays that they have in the whole.
    kept = datacenter.process_numbers[: len(names)]
    numbers = [*kept, *range(len(kept), len(names))]
    late = delays_s(datacenter.seed, interval_s, max(numbers, default=0) + 1)[numbers].tolist()
    for name, late_s in zip(names, late, strict=True):
        power_s = late_s * min(1.0, LONGEST_DELAY_S / interval_s)
        delays[name] = _Delay(power_s, late_s - power_s)
    return delays


class SimulatedPowerSupply:
    """Switches hosts: one process per chassis, and each host separately within a packed one.

    ``incarnations`` counts the power-ons of every host, and ``requested`` has the last request for
    its power; ``agents`` has the last one started for each chassis, by name.
    """

    def __init__(
        self,
        datacenter: Datacenter,
        make_process: Callable[[str], SimulatedProcess],
        clock: Clock,
        network: Network,
    ) -> None:
        self._datacenter = datacenter
        # No pages are sampled: their compressibility was measured, and their content is known.
        self._surroundings = replace(Surroundings.of(datacenter), sample=0.0)
        self._make_process = make_process
        self._clock = clock
        self._network = network
        self._chassis = {h.name: c for c in chassis_of(datacenter) for h in c.hosts}
        self._processes: dict[str, SimulatedProcess] = {}
        self._switching = {host: asyncio.Lock() for host in self._chassis}
        self._starting = {c.name: asyncio.Lock() for c in self._chassis.values()}
        self._delays = _delays(datacenter, self._starting)
        self._cuts = dict.fromkeys(self._chassis, 0)
        self._losses = PowerLosses()
        self.history = SimulatedPowerHistory(datacenter.arrays, clock)
        #: Whether processes take no time to start.
        self.starts_at_once = False
        self.incarnations: dict[str, int] = dict.fromkeys(self._chassis, 0)
        self.powered: dict[str, bool] = dict.fromkeys(self._chassis, False)
        self.requested: dict[str, bool] = dict.fromkeys(self._chassis, False)
        self.agents: dict[str, Agent] = {}
        #: Called with every new agent and its process, before it runs.
        self.agent_started = Event[[SimulatedProcess, Agent]]()
        #: Called with every host that has come on.
        self.came_on = Event[[str]]()
        #: Called before a host is switched or removed on request, rather than by a fault.
        self.taken_over = Event[[str]]()
        #: Called when a host gets or loses power, hangs or continues.
        self.working_changed = Event[[]]()
        #: Called with the datacenter after each addition or removal of a host, and with its name.
        self.hosts_changed = Event[[PresentDatacenter, str]]()
        self._present = {host.name for host in datacenter.hosts}

    async def change_hosts(self, changes: Sequence[HostChange]) -> None:
        """Apply the new entries of ``changes``, which has all changes since the launch."""
        for count in range(len(changes_of(self._datacenter)), len(changes)):
            name = changes[count].name
            datacenter = self._datacenter = with_changes(self._datacenter, changes[: count + 1])
            self._present = {host.name for host in datacenter.hosts}
            self._surroundings = replace(Surroundings.of(datacenter), sample=0.0)
            self._chassis = {h.name: c for c in chassis_of(datacenter) for h in c.hosts}
            if name not in self._cuts:
                self._switching[name], self._starting[name] = asyncio.Lock(), asyncio.Lock()
                self._delays[name] = _delays(datacenter, self._starting)[name]
                self._cuts[name] = self.incarnations[name] = 0
                self.powered[name] = self.requested[name] = False
            self.taken_over(name)
            self.hosts_changed(datacenter, name)
        for host in [host for host, on in self.requested.items() if on]:
            if host not in self._present:  # the end of a fault has switched it on meanwhile
                await self.off(host)

    @property
    def without_power(self) -> list[str]:
        """Names of hosts that are off, and that are not being switched on."""
        return [host for host, on in self.requested.items() if not on and host in self._present]

    @property
    def not_working(self) -> set[str]:
        """Names of hosts that are off or hang."""

        def works(host: str) -> bool:
            process = self.process(host)
            return self.powered[host] and process is not None and not process.party.frozen

        return {host for host in self._present if not works(host)}

    def check_present(self, host: str) -> None:
        """Raise ``NotFound`` unless ``host`` exists, and was not removed."""
        if host not in self._present:
            raise NotFound(f"host {host!r} not found")

    def chassis(self, host: str) -> Chassis:
        """Return the chassis of ``host``. Raises ``NotFound``."""
        chassis = self._chassis.get(host)
        if chassis is None:
            raise NotFound(f"host {host!r} not found")
        return chassis

    def living_agents(self) -> list[Agent]:
        return [self.agents[name] for name, process in self._processes.items() if process.alive]

    def working_agents(self) -> list[Agent]:
        """Return the living agents that don't hang."""
        processes = self._processes.items()
        return [self.agents[name] for name, it in processes if it.alive and not it.party.frozen]

    def process(self, host: str) -> SimulatedProcess | None:
        """Return the living process of ``host``, if there is one."""
        process = self._processes.get(self.chassis(host).name)
        return process if process is not None and process.alive else None

    async def on(self, host: str) -> int:
        """Switch ``host`` on. Raises ``FusionError`` where its power was cut before it came on."""
        self.check_present(host)
        chassis = self.chassis(host)
        self.requested[host] = True
        async with self._switching[host]:
            async with self._starting[chassis.name]:  # its first host starts the process
                self.check_present(host)
                process = running = self.process(host)
                if process is not None and self.powered[host]:
                    return self.incarnations[host]
                self.incarnations[host] += 1
                cuts = self._cuts[host]
                if process is None:
                    await self._clock.sleep(self._start_s(chassis))
                    self._check_power(host, cuts)
                    process = await self._start(chassis, host)
            if running is not None:
                await self._request_switch(host, lambda stub: stub.On)
            self._check_power(host, cuts)
            if not process.alive:
                raise FusionError(f"host {host}: its process died while powering on")
            self.powered[host] = True
            self._losses.note_power_on(host, self.incarnations[host], self._clock.now())
            self.came_on(host)
            self.working_changed()
            return self.incarnations[host]

    async def off(self, host: str) -> int:
        """Cut the power of ``host`` alone, immediately, also while it is coming on."""
        packed = len(self.chassis(host).hosts) > 1
        process = self.process(host)
        self.requested[host] = False
        self._cuts[host] += 1
        if process is not None and packed:
            await self._request_switch(host, lambda stub: stub.Off)
        elif process is not None:
            process.kill()
        self._note_loss(host)
        return self.incarnations[host]

    async def reset(self, host: str) -> int:
        await self.off(host)
        return await self.on(host)

    def has_power(self, host: str, incarnation: int) -> bool:
        return self.powered.get(host, False) and self.incarnations[host] == incarnation

    async def reset_expired(self, hosts: Mapping[str, int], cut: Callable[[str], None]) -> None:
        """See ``cluster.roles.watchdogs.WatchedPower``."""
        cuts = {host: self._cuts[host] for host in hosts if self.has_power(host, hosts[host])}
        first = next(iter(hosts))
        others = (spec.name for spec in self.chassis(first).hosts if spec.name not in cuts)
        process, is_shared = self.process(first), any(self.requested[host] for host in others)
        if process is not None and not is_shared:
            process.kill()

        async def reset(host: str) -> None:
            if is_shared:
                await self._request_switch(host, lambda stub: stub.Off)
            if self.has_power(host, hosts[host]):
                self._note_loss(host)
                cut(host)
            if self.requested[host] and self._cuts[host] == cuts[host]:
                with suppress(Refused, NotFound):  # its power was cut as it came on
                    await self.on(host)

        for result in await asyncio.gather(*map(reset, cuts), return_exceptions=True):
            if result is not None:
                raise result

    def crash(self, host: str) -> None:
        """Kill the process of ``host`` with all its hosts, including those that are starting."""
        process = self.process(host)
        for spec in self.chassis(host).hosts:
            self._cuts[spec.name] += 1
            self._note_loss(spec.name)
        if process is not None:
            process.kill()

    def lost_ago_s(self, host: str, incarnation: int) -> float | None:
        """Return how long ago an incarnation lost its power; ``None`` where nothing is recorded."""
        self.chassis(host)  # raises NotFound
        return self._losses.ago_s(host, incarnation, self._clock.now())

    def power_ons(self) -> list[PowerOn]:
        return self._losses.power_ons(set(self.without_power), self._clock.now())

    def _start_s(self, chassis: Chassis) -> float:
        return 0.0 if self.starts_at_once else POWER_ON_S + self._delays[chassis.name].power_s

    def _note_loss(self, host: str) -> None:
        if self.powered[host]:
            self._losses.add(host, self.incarnations[host], self._clock.now())
        self.powered[host] = False
        self.working_changed()

    def _check_power(self, host: str, cuts: int) -> None:
        if self._cuts[host] != cuts:
            raise Refused(f"host {host} lost power while powering on")

    async def _start(self, chassis: Chassis, host: str) -> SimulatedProcess:
        process = self._processes[chassis.name] = self._make_process(chassis.name)
        process.changed.follow(self.working_changed)
        hosts = [(spec, self.incarnations[host] * (spec.name == host)) for spec in chassis.hosts]
        await process.start(lambda process: self._agent(process, hosts))
        return process

    def _agent(self, process: SimulatedProcess, hosts: Sequence[tuple[HostSpec, int]]) -> Agent:
        agent = self.agents[process.name] = Agent(
            hosts=hosts,
            endpoint=process.endpoint,
            tick_s=self._datacenter.tick_s,
            heartbeat_interval_s=self._datacenter.heartbeat_interval_s,
            clock=process.clock,
            network=process.network,
            surroundings=self._surroundings,
            first_heartbeat_s=self._delays[process.name].heartbeat_s,
            box_files=process.box_files,
        )
        self.agent_started(process, agent)
        return agent

    async def _request_switch(
        self,
        host: str,
        method: Callable[[power_pb2_grpc.PowerStub], Callable[..., Awaitable[object]]],
    ) -> None:
        """Send a power request to the process of a packed host."""
        stub = power_pb2_grpc.PowerStub(self._network.channel(host, Plane.BMC))
        request = power_pb2.PowerRequest(host=host, incarnation=self.incarnations[host])
        try:
            await method(stub)(request, timeout=SWITCH_TIMEOUT_S)
        except grpc.aio.AioRpcError as failure:
            raise error_of(failure, "the BMC") from failure


class SimulatedPower:
    """``cluster.runtime.power.Power`` for one incarnation of a role. Its requests outlive it."""

    def __init__(
        self, supply: SimulatedPowerSupply, outside: Callable[..., asyncio.Task[int]], party: Party
    ) -> None:
        self._supply = supply
        self._outside = outside
        self._party = party

    async def on(self, host: str) -> int:
        return await self._switch(self._supply.on, host)

    async def off(self, host: str) -> int:
        return await self._switch(self._supply.off, host)

    async def reset(self, host: str) -> int:
        return await self._switch(self._supply.reset, host)

    async def without_power(self) -> Sequence[str]:
        return self._supply.without_power

    async def site_power(self) -> SitePower:
        return self._supply.history.site_power()

    async def lost_ago_s(self, host: str, incarnation: int) -> float | None:
        return self._supply.lost_ago_s(host, incarnation)

    async def change_hosts(self, changes: Sequence[HostChange]) -> None:
        async def change(_: str) -> int:
            await self._supply.change_hosts(changes)
            return 0

        await self._run(change, "")

    async def _switch(self, switch: Callable[[str], Awaitable[int]], host: str) -> int:
        async def take_over(_: str) -> int:
            self._supply.taken_over(host)
            return await switch(host)

        return await self._run(take_over, host)

    async def _run(self, switch: Callable[[str], Coroutine[Any, Any, int]], host: str) -> int:
        if self._party.dead:
            raise asyncio.CancelledError
        switching = self._outside(switch(host))
        switching.add_done_callback(_note_failure)  # the caller may be dead by then
        return await asyncio.shield(switching)


def _note_failure(switching: asyncio.Task[int]) -> None:
    if not switching.cancelled():
        switching.exception()
