"""Power control of all hosts: a host that is on has a process."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Protocol

import grpc

from cluster.live.actors.power import LivePower
from cluster.live.run.layout import ChassisLayout
from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.site_power import site_power_to_message
from cluster.rpc.v1 import power_pb2 as pb
from cluster.rpc.v1 import power_pb2_grpc
from cluster.runtime.incarnations import Incarnations
from cluster.runtime.log import Logger
from cluster.runtime.network import Network
from cluster.runtime.power import PowerLosses, PowerOn, SitePower
from fusion.errors import FusionError, NotFound, Refused
from fusion.spec import HostSpec

log = Logger(__name__)

_FORWARDED_S = 10.0  # time limit for a request to a running process


class ChassisProcess(Protocol):
    """A started process of a chassis."""

    async def kill(self) -> None:
        """End the process, and return when it has ended."""
        ...


#: Starts the process of a chassis with its hosts and their incarnations (0: powered off). The last
#: argument is called when that process dies.
StartChassis = Callable[
    [ChassisLayout, tuple[tuple[HostSpec, int], ...], Callable[[], None]], Awaitable[ChassisProcess]
]


@dataclass(slots=True)
class _Slot:
    """One chassis with its process, if it has one, and the hosts that are on."""

    chassis: ChassisLayout
    process: ChassisProcess | None = None
    on: dict[str, int] = field(default_factory=dict)  # host: incarnation
    changing: asyncio.Lock = field(default_factory=asyncio.Lock)


class PowerSupply:
    """Implements ``cluster.runtime.power.Power`` by starting and ending processes.

    A host with a process of its own starts and ends with it. Packed hosts share a process, which
    starts with the first of them; the Power service of that process then switches each of them.
    ``end_crashes`` is called for a host without power that is switched or removed.
    """

    def __init__(
        self,
        chassis: tuple[ChassisLayout, ...],
        start: StartChassis,
        network: Network,
        incarnations: Incarnations,
        now_s: Callable[[], float],
        *,
        end_crashes: Callable[[str], Awaitable[None]],
    ) -> None:
        self._end_crashes = end_crashes
        self._now_s = now_s
        slots = [_Slot(one) for one in chassis]
        self._slots = {host.name: slot for slot in slots for host in slot.chassis.hosts}
        self._start = start
        self._network = network
        self._incarnations = incarnations
        self._closed = False
        self._removed: frozenset[str] = frozenset()
        self._losses = PowerLosses()
        #: Reasons why hosts could not be switched on, in order.
        self.failures: list[str] = []
        #: Processes that died without a request, in order.
        self.deaths: list[str] = []

    def close(self) -> None:
        """Refuse all further requests."""
        self._closed = True

    async def change_hosts(self, chassis: Sequence[ChassisLayout], present: Set[str]) -> None:
        """Take the processes of all hosts; those that are not ``present`` stay without power."""
        for one in chassis:
            slot = self._slots.setdefault(one.hosts[0].name, _Slot(one))
            slot.chassis = one
        self._removed = frozenset(self._slots.keys() - present)
        for host in sorted(self._removed):
            slot = self._slots[host]
            if host in slot.on or slot.changing.locked():  # the end of a fault has switched it on
                await self.off(host)
            await self._end_crashes(host)

    async def adopt(self, chassis: ChassisLayout, process: ChassisProcess) -> Callable[[], None]:
        """Take over a process that an earlier supply started; return the callback for its death."""
        slot, known = self._slot(chassis.hosts[0].name), self._incarnations
        slot.on = {host.name: known.last(host.name) for host in chassis.hosts}
        slot.on = {host: number for host, number in slot.on.items() if known.is_wanted(host)}
        if slot.on or chassis.packed:
            slot.process = process
        else:
            await process.kill()
        return lambda: self._forget(slot) if slot.process is process else None

    async def restore(self, chassis: ChassisLayout) -> None:
        """Switch on the hosts of ``chassis`` that lost their power without a request."""
        for host in (each.name for each in chassis.hosts):
            slot = self._slot(host)
            async with slot.changing:
                if host not in slot.on and self._incarnations.is_wanted(host):
                    with suppress(FusionError):  # it is logged, and the host stays wanted
                        await self._switch_on(slot, host)

    async def on(self, host: str) -> int:
        slot = self._slot(host)
        async with slot.changing:
            if host in slot.on and await self._still_on(slot, host):
                return slot.on[host]
            return await self._switch_on(slot, host)

    async def off(self, host: str) -> int:
        slot = self._slot(host)
        async with slot.changing:
            return await self._switch_off(slot, host)

    async def reset(self, host: str) -> int:
        slot = self._slot(host)
        async with slot.changing:
            await self._switch_off(slot, host)
            return await self._switch_on(slot, host)

    def has_power(self, host: str, incarnation: int) -> bool:
        slot = None if self._closed else self._slots.get(host)
        return slot is not None and slot.on.get(host) == incarnation

    async def reset_expired(self, hosts: Mapping[str, int], cut: Callable[[str], None]) -> None:
        """See ``cluster.roles.watchdogs.WatchedPower``."""
        slot = self._slot(next(iter(hosts)))
        async with slot.changing:
            expired = [host for host in hosts if self.has_power(host, hosts[host])]
            if expired and len(expired) == len(slot.on) and slot.process is not None:
                process, slot.process = slot.process, None
                await process.kill()
            for host in expired if slot.process is not None else ():
                await self._switches_of(slot).off(host)
            for host in expired:
                self._losses.add(host, slot.on.pop(host, hosts[host]), self._now_s())
                cut(host)
            for host in expired:
                with suppress(FusionError):  # it is logged, and the host stays wanted
                    await self._switch_on(slot, host)

    def lost_ago_s(self, host: str, incarnation: int) -> float | None:
        """Return the emulated time since an incarnation lost its power, ``None`` if unknown."""
        self._slot(host)
        return self._losses.ago_s(host, incarnation, self._now_s())

    def power_ons(self) -> list[PowerOn]:
        return self._losses.power_ons(set(self.without_power), self._now_s())

    @property
    def crashed(self) -> list[str]:
        """Names of hosts that are off because their process died."""
        return [host for host in self.without_power if self._incarnations.is_wanted(host)]

    @property
    def without_power(self) -> list[str]:
        """Names of hosts that are off, and that are not being switched on."""
        slots = (each for each in self._slots.items() if each[0] not in self._removed)
        return [host for host, slot in slots if host not in slot.on and not slot.changing.locked()]

    def down_hosts(self, stopped: Set[str]) -> list[str]:
        """Return the hosts that are not on, or whose processes are among the ``stopped`` ones."""
        slots = self._slots.items()
        return [host for host, slot in slots if host not in slot.on or slot.chassis.name in stopped]

    def check_present(self, host: str) -> None:
        """Raise ``NotFound`` if ``host`` was removed."""
        if host in self._removed:
            raise NotFound(f"host {host!r} not found")

    def _slot(self, host: str) -> _Slot:
        if self._closed:
            raise Refused("the datacenter is being shut down")
        slot = self._slots.get(host)
        if slot is None:
            raise NotFound(f"host {host!r} not found")
        return slot

    async def _still_on(self, slot: _Slot, host: str) -> bool:
        """Return whether ``host`` is on, since its process may have switched it off directly."""
        if not slot.chassis.packed:
            return True
        try:
            await self._switches_of(slot).on(host, slot.on[host])
        except Refused:  # this incarnation has ended
            return False
        except FusionError:
            pass  # a process that does not answer is still on
        return True

    async def _switch_on(self, slot: _Slot, host: str) -> int:
        self.check_present(host)
        await self._end_crashes(host)
        incarnation = self._incarnations.next(host)
        try:
            if slot.process is None:
                await self._start_process(slot, host, incarnation)
            else:
                await self._switches_of(slot).on(host, incarnation)
                if slot.process is None:
                    raise FusionError("its process died during the request; see its log")
        except FusionError as error:
            self.failures.append(f"host {host} cannot be started: {error}")
            log.error("host cannot be started", host=host, reason=str(error))
            raise
        slot.on[host] = incarnation
        self._losses.note_power_on(host, incarnation, self._now_s())
        log.info("host is on", host=host, incarnation=incarnation)
        return incarnation

    async def _start_process(self, slot: _Slot, host: str, incarnation: int) -> None:
        hosts = tuple(
            (spec, incarnation if spec.name == host else 0) for spec in slot.chassis.hosts
        )
        lost = False

        def died() -> None:
            nonlocal lost
            lost = True
            if slot.process is process:
                self._forget(slot)

        process: ChassisProcess | None = None
        process = await self._start(slot.chassis, hosts, died)
        if lost:
            raise FusionError("its process died immediately; see its log")
        slot.process = process

    def _switches_of(self, slot: _Slot) -> LivePower:
        return LivePower(self._network, slot.chassis.name, _FORWARDED_S)

    def _forget(self, slot: _Slot) -> None:
        name = slot.chassis.name
        self.deaths.append(name)
        log.error("process died", process_name=name, hosts_lost=sorted(slot.on))
        slot.process = None
        for host, incarnation in slot.on.items():
            self._losses.add(host, incarnation, self._now_s())
        slot.on.clear()

    async def _switch_off(self, slot: _Slot, host: str) -> int:
        self._incarnations.end(host)
        if host in slot.on:
            self._losses.add(host, slot.on[host], self._now_s())
        else:  # faults only switch off hosts that have power
            await self._end_crashes(host)
        last = slot.on.pop(host, 0) or self._incarnations.last(host)
        process = slot.process
        if process is None:
            return last
        if slot.chassis.packed:
            await self._switches_of(slot).off(host)
        else:
            slot.process = None
            await process.kill()
        log.info("host is off", host=host, incarnation=last)
        return last


class PowerService(power_pb2_grpc.PowerServicer, power_pb2_grpc.PowerLogServicer):
    """gRPC service of the power supply; requests continue when their caller disconnects."""

    def __init__(self, supply: PowerSupply, site_power: Callable[[], SitePower]) -> None:
        self._supply = supply
        self._site_power = site_power
        self._changes: set[asyncio.Task[int]] = set()

    def register(self, server: grpc.aio.Server) -> None:
        add_services(server, self)

    @unary
    async def On(self, request: pb.PowerRequest) -> pb.PowerReply:
        return await self._complete(self._supply.on(request.host))

    @unary
    async def Off(self, request: pb.PowerRequest) -> pb.PowerReply:
        return await self._complete(self._supply.off(request.host))

    @unary
    async def Reset(self, request: pb.PowerRequest) -> pb.PowerReply:
        return await self._complete(self._supply.reset(request.host))

    @unary
    async def ReadLoss(self, request: pb.PowerRequest) -> pb.PowerLoss:
        return pb.PowerLoss(ago_s=self._supply.lost_ago_s(request.host, request.incarnation))

    @unary
    async def ListOff(self, request: pb.PowerListRequest) -> pb.PowerList:
        power_ons = self._supply.power_ons() if request.with_power_ons else ()
        return pb.PowerList(
            hosts=self._supply.without_power,
            crashes=(pb.PowerList.Crash(host=host) for host in self._supply.crashed),
            power_ons=(pb.PowerList.PowerOn(**each._asdict()) for each in power_ons),
        )

    @unary
    async def ReadSitePower(self, request: pb.PowerListRequest) -> pb.SitePower:
        return site_power_to_message(self._site_power())

    async def _complete(self, change: Coroutine[Any, Any, int]) -> pb.PowerReply:
        task = asyncio.create_task(change)
        self._changes.add(task)  # the loop keeps no strong reference
        task.add_done_callback(self._changes.discard)
        return pb.PowerReply(incarnation=await asyncio.shield(task))
