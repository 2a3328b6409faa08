"""Rules for the hosts of VMs, in a whole datacenter: starts, restarts, migrations, changes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import grpc
import pytest

from cluster.rpc.balancing import rule_to_message
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.balancing_pb2_grpc import BalancingStub, PlacementRulesStub
from cluster.runtime.parties import VRM
from cluster.simulated.network.network import SimulatedNetwork
from fusion.settings.balancing import (
    Automation,
    BalancingSettings,
    Rule,
    RuleKind,
    Strength,
)
from fusion.spec import ClusterSpec, Datacenter
from tests.support.availability.ha_world import disk_vm, ended, in_a_datacenter, place, stored
from tests.support.worlds.virtual_time import until
from tests.support.worlds.vrm_world import STOPPED, World

TOGETHER, APART, HOSTS = RuleKind


def facts(*rules: Rule, vms: Sequence[str] = ("db-1", "db-2"), hosts: int = 3) -> Datacenter:
    cluster = ClusterSpec("production", rules=rules)
    return stored([disk_vm(name) for name in vms], hosts=hosts, cluster=cluster)


def rules(world: World) -> PlacementRulesStub:
    return PlacementRulesStub(SimulatedNetwork(world._fabric, "operator").channel(VRM))


@pytest.mark.parametrize("kind", [TOGETHER, APART])
def test_vms_follow_their_rule_at_the_launch_and_after_a_failure(kind: RuleKind) -> None:
    async def scenario(world: World) -> None:
        hosts = {await place(world, name) for name in ("db-1", "db-2")}
        assert len(hosts) == (1 if kind is TOGETHER else 2)
        await world.off(min(hosts))
        await ended(world, 2 if kind is TOGETHER else 1)
        hosts = {await place(world, name) for name in ("db-1", "db-2")}
        assert len(hosts) == (1 if kind is TOGETHER else 2)

    in_a_datacenter(facts(Rule("pair", kind, ("db-*",))), scenario)


def test_a_must_rule_keeps_a_vm_down_and_gives_the_reason() -> None:
    async def scenario(world: World) -> None:
        await world.off(await place(world, "db-1"))

        async def waits() -> bool:
            return any(
                event.kind == "vm.failover.waits" and "rule spread" in event.message
                for event in await world.events()
            )

        await until(waits)
        assert await world.state("db-1") == STOPPED
        await rules(world).EnableRule(pb.EnableRuleRequest(name="spread", enabled=False))
        await ended(world)
        assert await place(world, "db-1") == await place(world, "db-2")

    in_a_datacenter(facts(Rule("spread", APART, ("db-*",)), hosts=2), scenario)


def test_a_should_rule_yields_with_an_event() -> None:
    async def scenario(world: World) -> None:
        await world.off(await place(world, "db-1"))
        await ended(world)
        (event,) = [each for each in await world.events() if each.kind == "vm.rule-yielded"]
        assert "db-1" in event.message
        assert "rule spread: db-* should be on different hosts" in event.message

    spread = Rule("spread", APART, ("db-*",), strength=Strength.SHOULD)
    in_a_datacenter(facts(spread, hosts=2), scenario)


def test_an_evacuation_keeps_vms_together() -> None:
    async def scenario(world: World) -> None:
        source = await place(world, "db-1")
        order = vrm_pb2.MaintenanceOrder(host=source, vms=vrm_pb2.VMS_OF_HOST_MIGRATE)
        task = await world.end(await world.stub.EnterMaintenance(order))
        assert task.status == vrm_pb2.TASK_STATUS_SUCCEEDED, task.reason
        assert await place(world, "db-1") == await place(world, "db-2") != source

    in_a_datacenter(facts(Rule("pair", TOGETHER, ("db-*",))), scenario)


def test_a_migration_against_a_rule_is_refused_with_its_name() -> None:
    async def scenario(world: World) -> None:
        order = vrm_pb2.MigrateVmOrder(vm="db-1", host=await place(world, "db-2"))
        with pytest.raises(grpc.aio.AioRpcError, match="rule spread"):
            await world.stub.MigrateVm(order)
        plan = await world.stub.PlanMigration(order)
        assert [check.name for check in plan.checks if not check.passed] == ["rules"]
        plan = await world.stub.PlanMigration(vrm_pb2.MigrateVmOrder(vm="db-1"))
        assert all(check.passed for check in plan.checks)

    in_a_datacenter(facts(Rule("spread", APART, ("db-*",))), scenario)


@pytest.mark.parametrize("named", [False, True])
def test_vms_that_share_a_host_migrate_together(named: bool) -> None:
    async def scenario(world: World) -> None:
        source = await place(world, "db-1")
        target = min({*await world.hosts()} - {source})
        order = vrm_pb2.MigrateVmOrder(vm="db-1", host=target if named else "")
        with pytest.raises(grpc.aio.AioRpcError, match="rule pair"):
            await world.stub.MigrateVm(order)
        order.together.extend(["db-2", "unknown"])
        first = await world.stub.MigrateVm(order)
        order.vm, order.together[0] = "db-2", "db-1"
        for task in (first, await world.stub.MigrateVm(order)):
            assert (await world.end(task)).status == vrm_pb2.TASK_STATUS_SUCCEEDED
        assert await place(world, "db-1") == await place(world, "db-2") != source

    in_a_datacenter(facts(Rule("pair", TOGETHER, ("db-*",))), scenario)


def test_a_recommendation_for_one_of_them_moves_all() -> None:
    async def scenario(world: World) -> None:
        source = await place(world, "db-1")
        licence = Rule("licence", HOSTS, ("db-1",), (source,), Strength.MUST_NOT)
        added = await rules(world).AddRule(pb.AddRuleRequest(rule=rule_to_message(licence, "")))
        assert added.broken == f"db-1 is on {source}"
        stub = BalancingStub(SimulatedNetwork(world._fabric, "operator").channel(VRM))
        found = (await stub.RunBalancing(pb.RunBalancingRequest())).recommendations
        assert sorted(each.vm_name for each in found) == ["db-1", "db-2"]
        await stub.ApplyRecommendations(pb.ApplyRecommendationsRequest(numbers=[found[0].number]))

        async def moved() -> bool:
            return source not in {await place(world, name) for name in ("db-1", "db-2")}

        await until(moved)
        assert await place(world, "db-1") == await place(world, "db-2")

    manual = BalancingSettings(Automation.MANUAL)
    pair = facts(Rule("pair", TOGETHER, ("db-*",)))
    clusters = (replace(pair.clusters[0], balancing=manual),)
    in_a_datacenter(replace(pair, clusters=clusters), scenario)


def test_rules_can_be_changed_and_outlive_the_vrm() -> None:
    async def scenario(world: World) -> None:
        stub = rules(world)
        licence = Rule("licence", HOSTS, ("db-1",), ("cna-0[12]",))
        await stub.AddRule(pb.AddRuleRequest(rule=rule_to_message(licence, "")))
        await stub.RemoveRule(pb.RemoveRuleRequest(name="spread"))
        world.vrm.kill()
        await world.vrm_on()
        found = (await stub.ListRules(pb.ListRulesRequest())).rules
        assert [rule_to_message(licence, "production")] == list(found)

    in_a_datacenter(facts(Rule("spread", APART, ("db-*",))), scenario)
