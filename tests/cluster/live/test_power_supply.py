"""Power control of hosts as processes, with simulated processes."""

from __future__ import annotations

import asyncio
import sqlite3
import time
from collections.abc import Callable
from dataclasses import dataclass, field

import pytest

from cluster.live.actors.power import LivePower
from cluster.live.launch.power_supply import ChassisProcess, PowerService, PowerSupply
from cluster.live.launch.ray_connection import LiveActor
from cluster.live.network.network import LiveNetwork
from cluster.live.run.layout import ChassisLayout
from cluster.runtime.incarnations import STEPS, Incarnations
from cluster.runtime.network import Plane
from cluster.runtime.power import SitePower
from fusion.errors import FusionError, NotFound, Refused
from fusion.spec import HostSpec
from tests.support.launches.live_launch import free_address
from tests.support.stand_ins import stands_in_for


def host(name: str) -> HostSpec:
    return HostSpec(name, "c", "r", 1, 4, 2000.0, 8 << 30)


CHASSIS = tuple(ChassisLayout(name, (host(name),), 0, 0, packed=False) for name in ("a", "b"))


@stands_in_for(LiveActor)
@dataclass
class Pretended:
    """A process that exists only as this object."""

    hosts: tuple[tuple[HostSpec, int], ...]
    died: Callable[[], None]
    killed: bool = False

    async def kill(self) -> None:
        await asyncio.sleep(0)
        self.killed = True
        self.died()


@dataclass
class Workshop:
    """Starts simulated processes; ``broken`` is the reason if it cannot."""

    started: list[Pretended] = field(default_factory=list)
    broken: str = ""
    held: asyncio.Event | None = None

    async def start(
        self,
        chassis: ChassisLayout,
        hosts: tuple[tuple[HostSpec, int], ...],
        died: Callable[[], None],
    ) -> ChassisProcess:
        if self.held is not None:
            await self.held.wait()
        if self.broken:
            raise FusionError(self.broken)
        self.started.append(Pretended(hosts, died))
        return self.started[-1]


@pytest.fixture
def workshop() -> Workshop:
    return Workshop()


@pytest.fixture
def supply(workshop: Workshop) -> PowerSupply:
    return supply_with(workshop, new_store())


def new_store() -> sqlite3.Connection:
    store = sqlite3.connect(":memory:")
    store.executescript("".join(STEPS))
    return store


def supply_with(
    workshop: Workshop, store: sqlite3.Connection, ended: list[str] | None = None
) -> PowerSupply:
    async def end_crashes(name: str) -> None:
        if ended is not None:
            ended.append(name)

    network = LiveNetwork(lambda name: f"nowhere for {name}")
    return PowerSupply(
        CHASSIS,
        workshop.start,
        network,
        Incarnations(store),
        time.monotonic,
        end_crashes=end_crashes,
    )


def test_on_starts_one_process_and_repeats_its_answer(
    supply: PowerSupply, workshop: Workshop
) -> None:
    async def twice_at_once() -> list[int]:
        return list(await asyncio.gather(supply.on("a"), supply.on("a")))

    assert asyncio.run(twice_at_once()) == [1, 1]
    assert [process.hosts for process in workshop.started] == [((host("a"), 1),)]


def test_off_ends_the_process_and_tells_what_ended(supply: PowerSupply, workshop: Workshop) -> None:
    async def play() -> list[int]:
        return [await supply.off("a"), await supply.on("a"), await supply.off("a")]

    assert asyncio.run(play()) == [0, 1, 1]
    assert workshop.started[0].killed
    assert supply.deaths == []  # it was switched off on purpose


@pytest.mark.parametrize(
    ("steps", "crashed", "crashes_ended"),
    [
        ("die", ["a"], []),
        ("off", [], []),
        ("on", [], []),
        ("die off", [], ["a"]),
        ("die on", [], ["a"]),
        ("die on die", ["a"], ["a"]),
        ("die remove", [], ["a"]),
    ],
)
def test_a_crash_lasts_until_the_host_is_switched_or_removed(
    workshop: Workshop, steps: str, crashed: list[str], crashes_ended: list[str]
) -> None:
    store, ended = new_store(), list[str]()
    supply = supply_with(workshop, store, ended)

    async def play() -> None:
        await supply.on("a")
        ended.clear()
        for step in steps.split():
            if step == "die":
                workshop.started[-1].died()
            elif step == "remove":
                hosts = {each.name for chassis in CHASSIS for each in chassis.hosts}
                await supply.change_hosts(CHASSIS, hosts - {"a"})
            else:
                await getattr(supply, step)("a")

    asyncio.run(play())
    assert (supply.crashed, ended) == (crashed, crashes_ended)
    if crashed:
        assert supply_with(workshop, store).crashed == crashed


def test_hosts_without_power_are_listed(supply: PowerSupply, workshop: Workshop) -> None:
    async def play() -> list[list[str]]:
        found = [supply.without_power]
        await supply.on("a")
        found.append(supply.without_power)
        workshop.held = asyncio.Event()
        starts = asyncio.create_task(supply.on("b"))
        await asyncio.sleep(0)
        found.append(supply.without_power)
        workshop.held.set()
        await starts
        workshop.started[0].died()
        return [*found, supply.without_power]

    assert asyncio.run(play()) == [["a", "b"], ["b"], [], ["a"]]


def test_every_power_on_is_a_new_incarnation_also_after_a_restart(workshop: Workshop) -> None:
    store = new_store()
    supply = supply_with(workshop, store)

    async def play() -> list[int]:
        return [await supply.on("a"), await supply.reset("a"), await supply.on("b")]

    assert asyncio.run(play()) == [1, 2, 1]
    assert asyncio.run(supply_with(workshop, store).on("a")) == 3


def test_a_death_is_noted_and_the_host_can_come_back(
    supply: PowerSupply, workshop: Workshop
) -> None:
    asyncio.run(supply.on("a"))
    workshop.started[0].died()
    assert supply.deaths == ["a"]
    assert asyncio.run(supply.on("a")) == 2


def test_word_of_an_old_death_does_not_touch_the_new_process(
    supply: PowerSupply, workshop: Workshop
) -> None:
    async def play() -> int:
        await supply.on("a")
        await supply.reset("a")
        workshop.started[0].died()
        return await supply.on("a")

    assert asyncio.run(play()) == 2
    assert supply.deaths == []


def test_a_host_that_does_not_start_says_why(supply: PowerSupply, workshop: Workshop) -> None:
    workshop.broken = "the port is in use"
    with pytest.raises(FusionError, match="the port is in use"):
        asyncio.run(supply.on("a"))
    assert supply.failures == ["host a cannot be started: the port is in use"]
    workshop.broken = ""
    assert asyncio.run(supply.on("a")) == 2


def test_unknown_hosts_and_orders_after_the_end_are_refused(supply: PowerSupply) -> None:
    with pytest.raises(NotFound, match="host 'c' not found"):
        asyncio.run(supply.on("c"))
    supply.close()
    with pytest.raises(Refused, match="shut down"):
        asyncio.run(supply.on("a"))


def test_over_the_wire_an_order_goes_on_when_its_caller_gives_up(
    supply: PowerSupply, workshop: Workshop
) -> None:
    async def play() -> int:
        workshop.held = asyncio.Event()
        network = LiveNetwork({"bmc": free_address()}.__getitem__)
        service = PowerService(supply, lambda: SitePower({}, []))
        server = await network.serve("bmc", service.register, Plane.BMC)
        with pytest.raises(FusionError, match="the BMC didn't respond in time"):
            await LivePower(network, timeout_s=0.2).on("a")
        workshop.held.set()
        incarnation = await LivePower(network).on("a")
        with pytest.raises(NotFound, match="host 'c' not found"):
            await LivePower(network).off("c")
        await server.stop()
        await network.close()
        return incarnation

    assert asyncio.run(play()) == 1
    assert len(workshop.started) == 1


def test_hosts_that_lost_their_power_unasked_are_restored(
    supply: PowerSupply, workshop: Workshop
) -> None:
    async def play() -> list[str]:
        await supply.on("a")
        await supply.on("b")
        for process in workshop.started:
            process.died()
        await supply.off("b")
        for chassis in CHASSIS:
            await supply.restore(chassis)
        return supply.without_power

    assert asyncio.run(play()) == ["b"]
    assert workshop.started[-1].hosts == ((host("a"), 2),)


def test_a_later_supply_adopts_processes_and_ends_those_that_were_to_end(
    workshop: Workshop,
) -> None:
    store = new_store()

    async def play() -> tuple[int, list[str], list[str]]:
        first, later = supply_with(workshop, store), supply_with(workshop, store)
        await first.on("a")
        await first.on("b")
        Incarnations(store).end("b")  # the first one died while it switched b off
        died, _ = [await later.adopt(*pair) for pair in zip(CHASSIS, workshop.started, strict=True)]
        found = await later.on("a"), later.without_power
        died()
        return *found, later.without_power

    assert asyncio.run(play()) == (1, ["b"], ["a", "b"])
    assert [process.killed for process in workshop.started] == [False, True]
