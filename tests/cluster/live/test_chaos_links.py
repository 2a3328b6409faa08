"""Network faults have the same effect on real connections as in the simulated world."""

from __future__ import annotations

import asyncio
import math
import re
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from cluster.live.network import faulty_channel
from cluster.live.network.fault_watch import FaultWatch
from cluster.live.network.link_direction import LinkDirection
from cluster.live.network.links import ProcessLinks
from cluster.live.network.network import LiveNetwork, NetworkFaults
from cluster.live.run.fault_registry import FaultRegistry
from cluster.live.timing.clock import LiveClock
from cluster.runtime.network import Plane
from cluster.simulated.network import exchange
from cluster.simulated.network.fabric import Fabric
from cluster.simulated.network.network import SimulatedNetwork
from cluster.simulated.network.wires import Quality, Wires
from cluster.simulated.time.clock import SimulatedClock
from cluster.simulated.time.loop import VirtualLoop
from cluster.simulated.time.trace import Trace
from fusion.base import seeds
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import (
    BandwidthLimit,
    Direction,
    LinkCut,
    LinkFault,
    LinkImpairment,
    MtuMismatch,
)
from fusion.chaos.faults.schedule import Fault
from fusion.errors import NotFound
from tests.support.launches.live_launch import free_address
from tests.support.rpc.rpc_calls import CASES
from tests.support.rpc.rpc_stage import SERVICE, NeverBegan, Stage, call, outcome
from tests.support.worlds.virtual_time import allow_handler_errors, in_virtual_time, virtual_loop

BOTH, OUT, IN = Direction.BOTH, Direction.OUT, Direction.IN
CLOCK = LiveClock(time.time(), 1.0)
PEERS = ("peer",)


@dataclass(frozen=True)
class Case:
    """A call under a fault; with ``heals`` it begins during the fault and ends after it."""

    fault: LinkFault
    orders: tuple[bytes, ...] = (b"one",)
    kind: str = "unary_unary"
    limit_s: float | None = None
    heals: bool = False
    arrives: int = 1  # number of times that the handler receives it


def cut(direction: Direction, *planes: str) -> LinkCut:
    return LinkCut(peers=PEERS, direction=direction, planes=planes or ("management",))


def lossy(direction: Direction) -> LinkImpairment:
    return LinkImpairment(peers=PEERS, direction=direction, loss=1.0)


LATE = LinkImpairment(peers=PEERS, latency_s=0.02, jitter_s=0.001)
DOUBLE = LinkImpairment(peers=PEERS, duplication=1.0)
NARROW = BandwidthLimit(peers=PEERS, bandwidth_bps=1e5)
NEARLY_NOTHING = BandwidthLimit(peers=PEERS, bandwidth_bps=100.0)

UNDER_FAULTS = {
    "cut": Case(cut(BOTH), limit_s=0.3, arrives=0),
    "cut on the way there": Case(cut(OUT), limit_s=0.3, arrives=0),
    "cut on the way back": Case(cut(IN), limit_s=2.0),
    "mended": Case(cut(BOTH), heals=True),
    "mended on the way back": Case(cut(IN), heals=True),
    "another plane": Case(cut(BOTH, "storage", "migration")),
    "lost": Case(lossy(OUT), limit_s=0.3, arrives=0),
    "answer lost": Case(lossy(IN), limit_s=2.0),
    "stream lost": Case(lossy(OUT), (b"one",), "unary_stream", limit_s=0.3, arrives=0),
    "stream of both lost": Case(lossy(OUT), (b"one",), "stream_stream", limit_s=0.3, arrives=0),
    "end of a stream lost": Case(lossy(IN), (b"one", b"two"), "unary_stream", 1.0, arrives=2),
    "small": Case(MtuMismatch(peers=PEERS)),
    "late": Case(LATE),
    "late and refused": Case(LATE, (b"abort",)),
    "late and failed": Case(LATE, (b"raise",)),
    "twice": Case(DOUBLE, arrives=2),
    "twice and refused": Case(DOUBLE, (b"abort",), arrives=2),
    "late answers": Case(LATE, (b"one", b"two", b"three"), "unary_stream", arrives=3),
    "late both ways": Case(LATE, (b"one", b"two"), "stream_stream", arrives=2),
    "narrow": Case(NARROW),
    "narrow and refused": Case(NARROW, (b"abort",)),
    "narrow and too late": Case(NEARLY_NOTHING, limit_s=0.3, arrives=0),
    "narrow answers": Case(NARROW, (b"one", b"two", b"three"), "unary_stream", arrives=3),
    "answers held": Case(cut(IN), (b"one", b"two"), "unary_stream", heals=True, arrives=2),
    "an abort held": Case(cut(IN), (b"one", b"abort"), "unary_stream", heals=True, arrives=2),
}


async def play(stage: Stage, case: Case, heal: Callable[[], None]) -> object:
    await stage.serve()
    try:
        calling = call(stage, case.kind, *case.orders, timeout=case.limit_s)
        ending = asyncio.ensure_future(outcome(calling))
        if case.heals:
            await asyncio.sleep(0.1)
            assert not ending.done()
            heal()
        seen = await ending
        if case.limit_s is not None and len(stage.log) < case.arrives:
            raise NeverBegan(f"{case.limit_s} s were too little")
        while len(stage.log) < case.arrives:  # noqa: ASYNC110 - in both worlds
            await asyncio.sleep(0.002)
        return seen, sorted(stage.log)
    finally:
        await stage.stop()


def links_under(*faults: LinkFault) -> ProcessLinks:
    links = ProcessLinks("client", lambda name: {name}, CLOCK, seeds.generator(1, "links"))
    links.apply([fault_of(fault) for fault in faults])
    return links


def fault_of(parameters: LinkFault, *targets: str) -> Fault:
    return Fault(FaultKind.PARTITION, 0.0, 0.0, targets or ("client",), parameters)


async def over_tcp(tmp_path: Path, case: Case) -> object:
    """Play ``case``, with a longer limit where the machine was too busy for the call to arrive."""
    for longer in (1.0, 10.0):
        with suppress(NeverBegan):
            limit_s = None if case.limit_s is None else longer * case.limit_s
            return await over_tcp_within(tmp_path, replace(case, limit_s=limit_s))
    raise NeverBegan


async def over_tcp_within(tmp_path: Path, case: Case) -> object:
    address = free_address()
    links = links_under(case.fault)
    client = LiveNetwork(lambda _: address, CLOCK, faults=faults_of(links, tmp_path))
    try:
        stage = Stage(client, LiveNetwork(lambda _: address), "peer", "stranger")

        def heal() -> None:
            links.apply([])

        return await play(stage, case, heal)
    finally:
        await client.close()


def faults_of(links: ProcessLinks, folder: Path) -> NetworkFaults:
    return NetworkFaults(links, FaultWatch(FaultRegistry(folder), "client", CLOCK))


@contextmanager
def in_memory() -> Iterator[tuple[VirtualLoop, Wires, Stage]]:
    loop = VirtualLoop()  # type: ignore[abstract]
    allow_handler_errors(loop)
    wires = Wires(loop, 1, Quality())
    fabric = Fabric(loop, wires, Trace())
    stage = Stage(SimulatedNetwork(fabric, "client"), SimulatedNetwork(fabric, "peer"), "peer", "x")
    try:
        yield loop, wires, stage
    finally:
        loop.end_party(loop.world)
        loop.drain()
        loop.close()


def simulated(case: Case) -> object:
    ways = {OUT: [("client", "peer")], IN: [("peer", "client")]}
    ways[BOTH] = ways[OUT] + ways[IN]
    fault = case.fault
    links = [(*way, Plane(plane)) for way in ways[fault.direction] for plane in fault.planes]
    with in_memory() as (loop, wires, stage):
        for link in links:
            if isinstance(fault, LinkCut):
                wires.cut(*link)
            elif isinstance(fault, BandwidthLimit):
                wires.shape(*link, Quality(bandwidth_bps=fault.bandwidth_bps))
            elif isinstance(fault, MtuMismatch):
                wires.shape(*link, Quality(drops_large=True))
            elif isinstance(fault, LinkImpairment):
                quality = Quality(
                    latency_s=fault.latency_s, loss=fault.loss, duplication=fault.duplication
                )
                wires.shape(*link, quality)

        def heal() -> None:
            for link in links:
                wires.mend(*link) if wires.is_cut(*link) else wires.shape(*link, None)

        return loop.run_until_complete(play(stage, case, heal))


@pytest.mark.parametrize("name", UNDER_FAULTS)
def test_calls_under_faults_come_to_the_same_in_both_worlds(name: str, tmp_path: Path) -> None:
    case = UNDER_FAULTS[name]
    expected = simulated(case)
    assert asyncio.run(over_tcp(tmp_path, case)) == expected


@pytest.mark.parametrize("kind", ["unary_unary", "unary_stream", "stream_stream"])
@pytest.mark.parametrize("heals", [False, True])
def test_both_worlds_stall_large_responses(kind, heals, *, tmp_path, monkeypatch):
    for module in (exchange, faulty_channel):
        monkeypatch.setattr(module, "LARGE_RESPONSES", {f"/{SERVICE}/{kind}"})
    limit_s = None if heals else 0.3
    case = Case(MtuMismatch(peers=PEERS), kind=kind, limit_s=limit_s, heals=heals, arrives=0)
    for seen, _ in (simulated(case), asyncio.run(over_tcp(tmp_path, case))):
        assert ("OK" if heals else "DEADLINE_EXCEEDED") in str(seen)


@pytest.mark.parametrize("kind", ["unary_unary", "unary_stream", "stream_stream"])
@pytest.mark.parametrize("direction", [OUT, IN])
@pytest.mark.parametrize(("losses_in_a_row", "limit_s"), [(1, None), (6, 0.3)])
def test_both_worlds_repeat_lost_packets(
    kind, direction, losses_in_a_row, limit_s, *, tmp_path, monkeypatch
):
    def losing_packets():
        draws = iter([True] * losses_in_a_row)
        return lambda *arguments: arguments[-1] > 0 and next(draws, False)

    fault = LinkImpairment(peers=PEERS, direction=direction, loss=0.02)
    case = Case(fault, kind=kind, limit_s=limit_s, arrives=0)
    monkeypatch.setattr(Wires, "chance", losing_packets())
    monkeypatch.setattr(LinkDirection, "_draw", losing_packets())
    for seen, _ in (simulated(case), asyncio.run(over_tcp(tmp_path, case))):
        assert ("DEADLINE_EXCEEDED" if limit_s else "OK") in str(seen)


# Servers do not learn of a limit that the clock keeps.
@pytest.mark.parametrize(
    "name",
    [
        name
        for name in CASES
        if re.search("unary_stream|stream_stream|deadline|time", name)
        and "time remaining" not in name
    ],
)
def test_a_calm_link_and_limits_by_the_clock_are_like_plain_grpc(name: str, tmp_path: Path) -> None:
    async def plain(faults: NetworkFaults | None) -> object:
        addresses = {"peer": free_address(), "stranger": free_address()}
        client = LiveNetwork(addresses.__getitem__, faults and CLOCK, faults=faults)
        stage = Stage(client, LiveNetwork(addresses.__getitem__), "peer", "stranger", 2.0)
        await stage.serve()
        try:
            return await CASES[name](stage)
        finally:
            await stage.stop()
            await client.close()

    async def both() -> tuple[object, object]:
        return await asyncio.gather(plain(faults_of(links_under(), tmp_path)), plain(None))

    linked, unlinked = asyncio.run(both())
    assert linked == unlinked


def test_each_side_sees_its_own_directions() -> None:
    def sides(name: str, other: str, *faults: Fault) -> tuple[bool, bool]:
        links = ProcessLinks(name, lambda name: {name}, CLOCK, seeds.generator(1, "links"))
        link = links.link(other, Plane.STORAGE)
        links.apply(faults)
        assert links.link("somebody", Plane.STORAGE).healthy
        return link.out.healthy, link.back.healthy

    to_array = fault_of(LinkCut(peers=("san",), direction=OUT), "cna-01", "cna-02")
    assert sides("cna-01", "san", to_array) == (False, True)
    assert sides("san", "cna-02", to_array) == (True, False)
    assert sides("cna-03", "san", to_array) == (True, True)
    management = fault_of(LinkCut(peers=("san",), planes=("management",)), "cna-01")
    assert sides("cna-01", "san", management) == (True, True)


def test_messages_of_one_way_share_its_bandwidth_whatever_becomes_of_it() -> None:
    async def scenario() -> list[float]:
        clock = SimulatedClock(virtual_loop())
        way = LinkDirection(seeds.generator(1, "links"), clock)
        way.set_faults(cut=False, effects=(), bandwidth_bps=8000.0)
        assert not way.healthy

        async def arrival_s(size_bytes: int) -> float:
            await way.transmit(size_bytes, loss_delay_s=0.0)
            return clock.now()

        arrivals = asyncio.gather(*map(arrival_s, (1000, 1000, 4000, 10_000)))
        await clock.sleep(8.0)
        way.set_faults(cut=False, effects=(), bandwidth_bps=math.inf)
        assert way.healthy
        return await arrivals

    # Two end while four share the bandwidth; the others end as soon as there is some again.
    assert in_virtual_time(scenario()) == pytest.approx([4.0, 4.0, 8.0, 8.0])


def test_hosts_of_one_process_share_its_links() -> None:
    processes = {name: {"chassis-0", "cna-01", "cna-02"} for name in ("cna-01", "chassis-0")}

    def sharing(name: str) -> set[str]:
        if name == "gone":
            raise NotFound(name)
        return processes.get(name, {name})

    links = ProcessLinks("chassis-0", sharing, CLOCK, seeds.generator(1, "links"))
    links.apply([fault_of(LinkCut(peers=("vrm", "gone")), "cna-01")])
    assert not links.link("vrm", Plane.MANAGEMENT).healthy
    vrm = ProcessLinks("vrm", sharing, CLOCK, seeds.generator(1, "links"))
    vrm.apply([fault_of(LinkCut(peers=("vrm",)), "cna-01")])
    assert not vrm.link("cna-02", Plane.MANAGEMENT).healthy
