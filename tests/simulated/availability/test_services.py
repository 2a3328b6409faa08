"""Services of a datacenter, as the VRM has them while it runs."""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

import grpc
import pytest

from cluster.cli.sim.summary import outcome_lines
from cluster.files.datacenter import load
from cluster.roles.vrm.services.watch import ServiceWatch
from cluster.rpc.v1 import alarms_pb2
from cluster.rpc.v1 import services_pb2 as pb
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from cluster.rpc.v1.services_pb2_grpc import ServiceReportsStub, ServicesStub
from cluster.runtime.parties import GATEWAY, VRM
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.runs.run import RunRequest, run
from cluster.simulated.runs.service_measures import ServiceMeasures, service_measures
from cluster.simulated.runs.summary import document_of
from cluster.simulated.world.world import SimulatedWorld
from fusion.availability.services.outages import outages
from fusion.base import seeds
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault

FILE = """
datacenter: shop
hosts: [{name: "a{}", count: 4, cores: 8, mhz: 2600, memory: 32GiB}]
storage: {arrays: [{name: san-1, datastores: [{name: gold, capacity: 2TiB}]}]}
vms:
  - {name: "web-{}", count: 2, boot: 5s, initial_host: [a1, a2], vcpus: 1, mhz: 2000, memory: 2GiB}
  - {name: "app-{}", count: 2, boot: 5s, initial_host: [a2, a3], vcpus: 1, mhz: 2000, memory: 2GiB}
  - {name: "db-{}", count: 2, boot: 5s, initial_host: [a4, a3], vcpus: 1, mhz: 2000, memory: 2GiB}
  - {name: cache, boot: 5s, initial_host: a3, vcpus: 1, mhz: 2000, memory: 2GiB}
traffic: [{name: calls, from: "web-{}", to: "app-{}", every: 200ms, time_limit: 500ms}]
services:
"""

WEB = '{name: web, needs: [{any: "web-*", takeover: 3s}]}'
DATA = '{name: data, needs: [{primary: "db-*", takeover: 5s}]}'
BOTH_WEB = '{name: web, needs: [{all: "web-*"}]}'

UP, DEGRADED = pb.SERVICE_STATE_UP, pb.SERVICE_STATE_DEGRADED
UNKNOWN, DOWN = pb.SERVICE_STATE_UNKNOWN, pb.SERVICE_STATE_DOWN
PARTLY_DOWN = pb.SERVICE_STATE_PARTLY_DOWN


class Shop:
    """A simulated datacenter, and an operator who looks at its services."""

    def __init__(self, world: SimulatedWorld) -> None:
        self.world = world

    def wait(self, duration_s: float) -> None:
        self.world.run_until(self.world.clock.now() + duration_s)

    def fail(self, fault: Fault) -> None:
        self.world.spawn(FaultRunner(self.world, (fault,)).run())

    def read(self) -> dict[str, pb.Service]:
        async def ask() -> pb.ListServicesResponse:
            stub = ServicesStub(self.world.network("operator").channel(VRM))
            return await stub.ListServices(pb.ListServicesRequest())

        return {service.name: service for service in self.world.run(ask()).services}

    def alarms(self, *, active: bool = True) -> dict[str, alarms_pb2.Alarm]:
        """Return the alarms about services, by their objects."""
        status = alarms_pb2.ALARM_STATUS_ACTIVE if active else alarms_pb2.ALARM_STATUS_ANY

        async def ask() -> alarms_pb2.ListAlarmsAnswer:
            stub = AlarmsStub(self.world.network("operator").channel(VRM))
            return await stub.ListAlarms(
                alarms_pb2.ListAlarmsQuery(status=status, name="service.*")
            )

        return {alarm.object: alarm for alarm in self.world.run(ask()).alarms}


@contextmanager
def shop(folder: Path, *services: str) -> Iterator[Shop]:
    """Launch a datacenter with ``services``, and wait until they are up."""
    file = folder / "shop.yaml"
    file.write_text(FILE + "".join(f"  - {service}\n" for service in services), encoding="utf-8")
    with SimulatedWorld(load(str(file)), seed=1) as world:
        place = Shop(world)
        world.launch()
        world.run_until(1.0)
        assert {service.state for service in place.read().values()} == {UNKNOWN}
        world.run_until(20.0)
        assert {service.state for service in place.read().values()} == {UP}
        yield place


def test_a_lost_host_takes_a_service_down_until_its_vms_run_again(tmp_path: Path) -> None:
    with shop(tmp_path, WEB, BOTH_WEB.replace("web,", "both,")) as place:
        place.world.kill_host("a1")
        place.wait(2.5)
        found = place.read()
        assert (found["web"].state, found["web"].answered_share) == (PARTLY_DOWN, 0.5)
        both = found["both"]
        assert (both.state, both.reason, both.answered_share) == (DOWN, "all web-*", 0.0)
        assert [(each.vm, each.host) for each in both.silent] == [("web-1", "a1")]
        assert both.since_s == pytest.approx(20.25, abs=0.3)
        place.wait(2.5)
        assert place.read()["web"].state == UP
        alarms = place.alarms(active=False)
        assert list(alarms) == ["both"]  # a takeover has ended the outage of the other one
        assert "web-1 (a1)" in alarms["both"].message
        place.wait(20.0)
        found = place.read()
        assert {service.state for service in found.values()} == {UP}
        assert found["web"].lost_s == pytest.approx(1.5, abs=0.1)
        assert found["both"].lost_s == pytest.approx(13.0, abs=1.5)
        assert place.alarms() == {}


def test_a_restarted_vrm_keeps_the_beginning_of_an_outage(tmp_path: Path) -> None:
    with shop(tmp_path, BOTH_WEB) as place:
        place.world.kill_host("a1")
        place.wait(3.0)
        before, [raised] = place.read()["web"], place.alarms().values()
        place.world.kill_vrm()
        place.wait(4.0)
        place.world.run(place.world.start_vrm())
        assert place.read()["web"].state == UNKNOWN
        place.wait(2.0)
        after, [alarm] = place.read()["web"], place.alarms().values()
        assert after.state == DOWN
        assert after.since_s == pytest.approx(before.since_s, abs=0.1)
        assert after.lost_s == pytest.approx(before.lost_s + 6.0, abs=0.5)
        assert (alarm.serial, alarm.times) == (raised.serial, 1)


def test_without_a_gateway_nobody_knows(tmp_path: Path) -> None:
    with shop(tmp_path, BOTH_WEB, WEB.replace("web,", "any,")) as place:
        place.world.kill_host("a1")
        place.wait(6.0)
        before = place.read()["web"]
        place.world.kill_gateway()
        place.wait(6.0)
        assert {service.state for service in place.read().values()} == {UNKNOWN}
        assert list(place.alarms()) == ["web"]
        place.world.run(place.world.start_gateway())
        place.wait(1.0)
        assert {service.state for service in place.read().values()} == {UNKNOWN}
        place.wait(20.0)
        found = place.read()
        assert {service.state for service in found.values()} == {UP}
        # The VM was restarted meanwhile; nobody knows when.
        assert found["web"].lost_s == pytest.approx(before.lost_s, abs=1.0)
        assert found["web"].unmeasured_s == pytest.approx(8.0, abs=1.0)
        assert place.alarms() == {}
        assert [alarm.times for alarm in place.alarms(active=False).values()] == [1]


def test_a_gateway_that_stood_still_blames_no_service(tmp_path: Path) -> None:
    with shop(tmp_path, BOTH_WEB, '{name: app, needs: [{all: "app-*", over: calls}]}') as place:
        place.fail(Fault(FaultKind.GATEWAY_HANG, 21.0, 10.0, (GATEWAY,)))
        place.wait(8.0)
        assert {service.state for service in place.read().values()} == {UNKNOWN}
        place.wait(12.0)
        found = place.read()
        assert {service.state for service in found.values()} == {UP}
        assert [service.lost_s for service in found.values()] == [0.0, 0.0]
        assert place.alarms(active=False) == {}


def test_vms_count_by_the_requests_of_others(tmp_path: Path) -> None:
    with shop(tmp_path, '{name: app, needs: [{all: "app-*", over: calls}]}') as place:
        place.world.kill_host("a3")
        place.wait(4.0)
        found = place.read()["app"]
        assert (found.state, [each.vm for each in found.silent]) == (DOWN, ["app-2"])
        assert list(place.alarms()) == ["app"]
        place.wait(20.0)
        assert place.read()["app"].state == UP


def test_an_outage_while_the_vrm_was_away_counts_afterwards(tmp_path: Path) -> None:
    with shop(tmp_path, BOTH_WEB) as place:
        place.fail(Fault(FaultKind.VRM_CRASH, 21.0, 12.0, (VRM,)))
        place.fail(Fault(FaultKind.HOST_HANG, 23.0, 5.0, ("a1",)))
        place.wait(20.0)
        found = place.read()["web"]
        assert found.state == UP
        assert found.lost_s == pytest.approx(5.0, abs=1.0)
        assert place.alarms(active=False) == {}


@pytest.mark.seeds(0)
def test_states_agree_with_the_log_of_all_clients(
    seed: int, tmp_path: Path, is_listed: bool
) -> None:
    """Hosts fail at random, and some of them while others do."""
    generator = seeds.generator(seed, "services")
    with shop(tmp_path, WEB, DATA, BOTH_WEB.replace("web,", "both,")) as place:
        for _ in range(4):
            at_s, lasts_s = generator.uniform(21.0, 70.0), generator.uniform(2.0, 20.0)
            host = str(generator.choice(["a1", "a2", "a3", "a4"]))
            place.fail(Fault(FaultKind.HOST_CRASH, at_s, lasts_s, (host,)))
        place.wait(100.0)
        gateway, found = place.world.gateway, place.read()
        assert gateway is not None and gateway.facts is not None
        silent = {}
        for client, attempts in zip(gateway.facts.clients, gateway.facts.attempts(), strict=True):
            gaps = gateway.facts.gaps(attempts, 120.0).longer_than(
                client.every_s + client.time_limit_s
            )
            periods = zip((gaps.from_s + client.every_s).tolist(), gaps.to_s.tolist(), strict=True)
            silent[client.vm, ""] = list(periods)
        expected = outages(place.world.datacenter.services, silent, 120.0)
        lost_s = {name: outage.within(20.0, 120.0) for name, outage in expected.items()}
        if is_listed:
            assert sum(lost_s.values()) > 5.0
        assert {name: found[name].lost_s for name in lost_s} == pytest.approx(lost_s, abs=0.2)


def test_the_counter_of_lost_time_survives_a_restart_of_the_vrm(tmp_path: Path) -> None:
    with shop(tmp_path, BOTH_WEB) as place:

        def lost_s() -> list[float]:
            """Return what a scrape would find."""
            vrm = place.world.vrm
            assert vrm is not None and vrm.facts is not None
            return [*vrm.facts.part(ServiceWatch).lost_s().values()]

        place.world.kill_host("a1")
        place.wait(9.0)
        [before_s] = lost_s()
        assert before_s > 5.0
        place.world.kill_vrm()
        place.wait(1.0)
        place.world.run(place.world.start_vrm())
        assert lost_s() == [before_s]
        place.wait(2.0)
        [after_s] = lost_s()
        assert after_s > before_s


def test_a_run_has_the_downtime_of_each_service(tmp_path: Path) -> None:
    with shop(tmp_path, BOTH_WEB, DATA) as place:
        place.world.kill_host("a1")
        place.wait(25.0)
        web, data = service_measures(place.world)
    assert (web.name, web.state, data) == (
        "web",
        "up",
        ServiceMeasures("data", "up", 0, 0, 1296, 2_592_000, 0),
    )
    assert web.lost_s == pytest.approx(13.0, abs=1.5)

    outcome = run(RunRequest(load(str(tmp_path / "shop.yaml")), 20.0))
    assert document_of(outcome)["services"][1] == {
        "name": "data",
        "state": "up",
        "lost_s": 0.0,
        "unmeasured_s": 0.0,
        "error_budget_s": 1296.0,
        "error_budget_period_s": 2_592_000.0,
        "error_budget_used": 0.0,
    }
    assert list(outcome_lines(outcome))[-3] == "services      no downtime"
    struck = replace(outcome, services=(web, data))
    assert list(outcome_lines(struck))[-3].startswith("services      web was down for 1")
    assert f"({web.lost_s / 12.96:.2f} % of its 30-day" in list(outcome_lines(struck))[-3]


@pytest.mark.parametrize(
    "report",
    [
        pb.ServiceChanges(changes=[{"service": "other"}], now_s=20.0),
        pb.ServiceChanges(changes=[{"service": "web", "lost_s": math.nan}], now_s=20.0),
        pb.ServiceChanges(now_s=math.inf),
    ],
)
def test_a_report_without_sense_changes_nothing(report: pb.ServiceChanges, tmp_path: Path) -> None:
    with shop(tmp_path, BOTH_WEB) as place:
        stub = ServiceReportsStub(place.world.network("stranger").channel(VRM))

        async def send() -> grpc.StatusCode:
            with pytest.raises(grpc.aio.AioRpcError) as refused:
                await stub.ReportServices(pb.ReportServicesRequest(states=report))
            return refused.value.code()

        assert place.world.run(send()) is grpc.StatusCode.INVALID_ARGUMENT
        assert place.read()["web"].state == UP
