"""Metrics and events of clusters that are balanced."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from google.protobuf.field_mask_pb2 import FieldMask
from prometheus_client import CollectorRegistry

from cluster.rpc.v1 import balancing_pb2, balancing_pb2_grpc, vrm_pb2
from cluster.simulated.network.network import SimulatedNetwork
from fusion.settings.balancing import Automation, BalancingSettings
from fusion.spec import ClusterSpec, Datacenter
from tests.support.availability.ha_world import disk_vm, in_a_datacenter, stored
from tests.support.worlds.virtual_time import until
from tests.support.worlds.vrm_world import World


def crowded(automation: Automation, **settings: Any) -> Datacenter:
    """Return three hosts, of which the first has all eight VMs, each with 10 % of its capacity."""
    vms = [replace(disk_vm(f"web-{n}", gib=1), **settings) for n in range(8)]
    balancing = BalancingSettings(automation, interval_s=60.0)
    facts = stored(vms, cluster=ClusterSpec("production", balancing=balancing))
    planned = tuple(replace(each, initial_host="cna-01") for each in facts.vms)
    return replace(facts, vms=planned)


async def in_view(condition: Callable[[], bool]) -> None:
    """Wait until ``condition`` is true of the metrics, which change with every heartbeat."""

    async def met() -> bool:
        await asyncio.sleep(1.0)
        return condition()

    await until(met)


class Scrape:
    """Metrics of the VRM about the cluster, at the instant of each call."""

    def __init__(self, world: World) -> None:
        self._registry = CollectorRegistry()
        for collector in world.role.collectors():
            self._registry.register(collector)

    def __call__(self, name: str, **labels: str) -> float:
        """Return the value of a series; -1 if there is none."""
        of = {"datacenter": "lab", "cluster": "production", **labels}
        value = self._registry.get_sample_value(f"fusion_vrm_{name}", of)
        return -1.0 if value is None else value


def test_moves_are_counted_and_loads_get_even() -> None:
    async def scenario(world: World) -> None:
        shows = Scrape(world)
        await in_view(lambda: shows("balancing_load_distance_ratio") > 0.5)
        assert shows("balancing_load_mean_ratio") > 0.25
        for reason in ("rule", "room", "overload", "balance", "underload"):
            assert shows("balancing_moves_total", reason=reason) == 0
        assert shows("power_switches_total", action="power-off", reason="underload") == 0
        assert shows("balancing_gain_seconds_total") == 0
        assert (shows("balancing_level"), shows("balancing_last_plan_seconds")) == (5, -1)

        await in_view(lambda: shows("balancing_plans_total", result="balanced") > 0)
        assert 0 <= shows("balancing_load_distance_ratio") <= 0.1
        assert shows("balancing_plans_total", result="recommends") >= 1
        moves = shows("balancing_moves_total", reason="balance")
        assert moves + shows("balancing_moves_total", reason="overload") >= 4
        assert shows("recommendations", state="open") == 0
        assert shows("balancing_cost_seconds_total") > 0
        assert shows("balancing_last_plan_seconds") > 0
        assert shows("balancing_unbalanced") == 0

    in_a_datacenter(crowded(Automation.AUTOMATIC), scenario)


def test_recommendations_for_an_operator_are_open() -> None:
    async def scenario(world: World) -> None:
        shows = Scrape(world)
        await in_view(lambda: shows("recommendations", state="open") >= 4)
        assert shows("recommendations", state="applied") == 0
        assert shows("balancing_plans_total", result="recommends") == 1

    in_a_datacenter(crowded(Automation.MANUAL), scenario)


def test_clusters_that_are_not_planned_have_no_metrics() -> None:
    async def scenario(world: World) -> None:
        shows = Scrape(world)
        await world.vrm.clock.sleep(70.0)
        assert shows("balancing_level") == shows("recommendations", state="open") == -1

    in_a_datacenter(crowded(Automation.OFF), scenario)


def test_an_imbalance_against_which_no_move_helps_is_reported_until_it_ends() -> None:
    async def scenario(world: World) -> None:
        shows = Scrape(world)
        await in_view(lambda: shows("balancing_plans_total", result="no-move-helps") == 2)
        assert "drs.unbalanced" not in await world.kinds()
        await in_view(lambda: shows("balancing_unbalanced") == 1)
        assert shows("balancing_plans_total", result="no-move-helps") == 3
        (event,) = [each for each in await world.events() if each.kind == "drs.unbalanced"]
        assert event.severity == vrm_pb2.SEVERITY_WARNING
        assert event.message.startswith("cluster production has been unbalanced for 2m: no move")

        world.vrm.kill()  # a later VRM knows that it was reported
        await world.vrm_on()
        later = Scrape(world)
        await in_view(lambda: later("balancing_unbalanced") == 1)
        await in_view(lambda: later("balancing_plans_total", result="no-move-helps") == 4)
        for n in range(8):
            await world.stub.StopVm(vrm_pb2.VmOrder(vm=f"web-{n}"))
        await in_view(lambda: later("balancing_unbalanced") == 0)
        kinds = [each for each in await world.kinds() if "balanced" in each]
        assert kinds == ["drs.unbalanced", "drs.balanced"]

    in_a_datacenter(crowded(Automation.AUTOMATIC, pinned_to="cna-01"), scenario)


def test_an_imbalance_ends_when_nobody_wants_balance_any_more() -> None:
    async def scenario(world: World) -> None:
        shows = Scrape(world)
        await in_view(lambda: shows("balancing_unbalanced") == 1)
        channel = SimulatedNetwork(world._fabric, "operator").channel("vrm")
        request = balancing_pb2.ConfigureBalancingRequest(
            cluster="production", mask=FieldMask(paths=["balancing.automation"])
        )
        request.balancing.automation = "off"
        await balancing_pb2_grpc.BalancingStub(channel).ConfigureBalancing(request)
        await in_view(lambda: shows("balancing_unbalanced") == 0)
        assert (await world.events())[-1].kind == "drs.balanced"
        assert shows("balancing_plans_total", result="no-move-helps") == 3  # counters remain

    in_a_datacenter(crowded(Automation.AUTOMATIC, pinned_to="cna-01"), scenario)
