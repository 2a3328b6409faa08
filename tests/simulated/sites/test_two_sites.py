"""Two datacenters in one simulated world, and the line between them."""

from __future__ import annotations

import csv
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import grpc
import pytest

from cluster.rpc.v1 import vrm_pb2, vrm_pb2_grpc
from cluster.runtime.parties import VRM, at_site
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.runs.disturbances import schedule_of, second_schedule_of
from cluster.simulated.runs.provenance import Provenance
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest, run
from cluster.simulated.world.world import SimulatedWorld
from fusion.availability.sites import LineSpec, SecondSite
from fusion.chaos.faults.drawing import draw
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.plan import random_plan
from fusion.chaos.faults.schedule import Fault
from fusion.errors import NotFound
from fusion.hosts.states import HostState
from fusion.spec import Datacenter
from tests.support.worlds.small_worlds import small_datacenter

DELAY_S = 0.02


def paris() -> Datacenter:
    first = small_datacenter()
    lyon = replace(first, name="lyon", vms=())
    return replace(first, name="paris", second_site=SecondSite(lyon, LineSpec(DELAY_S)))


@pytest.fixture
def world() -> Iterator[SimulatedWorld]:
    with SimulatedWorld(paris(), seed=1) as world:
        world.launch()
        world.run_until(20.0)
        yield world


def located(world: SimulatedWorld, vrm: str) -> float:
    """Ask a VRM from the first site; return how long that took."""

    async def ask() -> float:
        began_s = world.clock.now()
        stub = vrm_pb2_grpc.VrmStub(world.network("peer").channel(vrm))
        await stub.Locate(vrm_pb2.LocateRequest(vms=["web-01"]), timeout=5.0)
        return world.clock.now() - began_s

    return world.run(ask())


def test_both_datacenters_run_on_one_clock(world: SimulatedWorld) -> None:
    assert [site.datacenter.name for site in world.sites] == ["paris", "lyon"]
    for site, vms in zip(world.sites, (6, 0), strict=True):
        assert site.vrm_facts is not None
        assert {host.state for host in site.vrm_facts.hosts()} == {HostState.NORMAL}
        assert len(site.vrm_facts.vms()) == vms


def test_messages_take_the_delay_of_the_line(world: SimulatedWorld) -> None:
    assert located(world, "vrm") < DELAY_S
    assert 2 * DELAY_S <= located(world, at_site(VRM, "lyon")) < 2.2 * DELAY_S


def test_no_message_passes_a_line_that_is_cut(world: SimulatedWorld) -> None:
    assert world.site_line is not None
    with world.site_line.cut():
        with pytest.raises(grpc.aio.AioRpcError) as failure:
            located(world, at_site(VRM, "lyon"))
        assert failure.value.code() is grpc.StatusCode.DEADLINE_EXCEEDED
    assert located(world, at_site(VRM, "lyon")) < 2.2 * DELAY_S


def test_a_name_of_another_site_must_exist(world: SimulatedWorld) -> None:
    with pytest.raises(NotFound, match="component 'cna-09' not found"):
        world.network("vrm").channel(at_site("cna-09", "lyon"))
    with pytest.raises(NotFound, match="site 'nice' not found"):
        world.network("vrm").channel(at_site(VRM, "nice"))


def test_a_seed_has_one_digest() -> None:
    request = RunRequest(paris(), for_s=30.0)
    first, again, other = run(request), run(request), run(request.with_seed(2))
    assert first.sound
    assert first.digest == again.digest != other.digest


def test_faults_strike_each_site_at_its_own_time() -> None:
    from fusion.chaos.faults.plan import random_plan

    request = RunRequest(replace(paris(), faults=random_plan()), for_s=3600.0)
    here, there = schedule_of(request), second_schedule_of(request)
    assert here
    assert there
    assert not {fault.at_s for fault in here} & {fault.at_s for fault in there}


def strike(world: SimulatedWorld, kind: FaultKind, site: str, lasts_s: float) -> FaultRunner:
    runner = FaultRunner(world, ())
    runner.add(Fault(kind, world.loop.now_s, lasts_s, (site,)))
    return runner


def test_a_site_is_lost_and_returns(world: SimulatedWorld) -> None:
    runner = strike(world, FaultKind.SITE_LOSS, "paris", 30.0)
    world.run_until(25.0)
    first, second = world.sites
    assert not first.vrm_alive
    assert not any(first.supply.powered.values())
    assert second.vrm_alive
    assert all(second.supply.powered.values())
    with pytest.raises(grpc.aio.AioRpcError):
        located(world, "vrm")
    located(world, at_site(VRM, "lyon"))
    world.run_until(80.0)
    assert runner.healed_at_s is not None
    assert first.vrm_alive
    assert all(first.supply.powered.values())


def test_a_fault_of_the_second_site_leaves_the_first_one(world: SimulatedWorld) -> None:
    strike(world, FaultKind.SITE_LOSS, "lyon", 10.0)
    world.run_until(25.0)
    assert world.vrm_alive
    assert world.second_site is not None
    assert not world.second_site.vrm_alive


def test_the_line_is_cut_while_any_fault_lasts(world: SimulatedWorld) -> None:
    strike(world, FaultKind.SITE_PARTITION, "paris", 10.0)
    strike(world, FaultKind.SITE_PARTITION, "lyon", 20.0)
    world.run_until(35.0)
    assert world.site_line is not None
    assert world.site_line.is_cut
    world.run_until(41.0)
    assert not world.site_line.is_cut


def test_random_faults_include_those_of_sites() -> None:
    plan = random_plan()
    kinds = {fault.kind for fault in draw(plan, paris(), 20 * 3600.0, 1)}
    alone = {fault.kind for fault in draw(plan, small_datacenter(), 20 * 3600.0, 1)}
    assert kinds - alone == {FaultKind.SITE_LOSS, FaultKind.SITE_PARTITION}


def test_tables_have_both_sites(tmp_path: Path) -> None:
    record(RunRequest(paris(), for_s=10.0), tmp_path / "run", Provenance("", None, {}, ()))
    with (tmp_path / "run" / "hosts.csv").open(encoding="utf-8") as file:
        hosts = {row["host"] for row in csv.DictReader(file)}
    assert hosts == {f"cna-{k:02d}{site}" for k in (1, 2, 3) for site in ("", "@lyon")}
