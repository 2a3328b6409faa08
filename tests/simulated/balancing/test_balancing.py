"""Balancing of a cluster: regular plans, recommendations, and failures on the way."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import grpc
import pytest

from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import balancing_pb2_grpc, common_pb2, vrm_pb2
from cluster.simulated.chaos import FaultRunner
from fusion.base import seeds
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.settings.balancing import Automation, VmException
from fusion.spec import PlannedVm
from tests.support.availability.ha_world import disk_vm
from tests.support.placement.balancing_world import CROWDED, INTERVAL_S, Balanced, balanced, crowded
from tests.support.worlds.site import SUCCEEDED


def refusal(attempt: object) -> grpc.aio.AioRpcError:
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        attempt()  # type: ignore[operator]
    return caught.value


def test_a_crowded_host_shares_its_vms_within_two_intervals() -> None:
    with balanced(crowded()) as cluster:
        assert set(cluster.hosts().values()) == {CROWDED}
        cluster.place.wait(2 * INTERVAL_S)
        state = cluster.state()
        assert state.furthest <= 0.1
        assert len(set(cluster.hosts().values())) == 4
        assert {each.state for each in cluster.recommendations()} == {"done"}
        for each in cluster.recommendations():
            assert each.gain_s > each.cost_s
            assert each.vm_name in each.why
            assert each.host_load_after < each.host_load_before
        cluster.place.settle()


def test_nothing_moves_once_the_load_is_even() -> None:
    with balanced(crowded()) as cluster:
        cluster.place.wait(3 * INTERVAL_S)
        before, moves = cluster.hosts(), len(cluster.recommendations())
        cluster.place.wait(10 * INTERVAL_S)
        assert cluster.hosts() == before
        assert len(cluster.recommendations()) == moves
        assert "within 10 points" in cluster.state().result


def test_an_operator_decides_in_manual_mode() -> None:
    with balanced(crowded(Automation.MANUAL)) as cluster:
        cluster.place.wait(3 * INTERVAL_S)
        assert set(cluster.hosts().values()) == {CROWDED}
        first, *others = cluster.recommendations(open_only=True)
        assert others
        numbers = {each.number for each in cluster.recommendations()}
        cluster.place.wait(2 * INTERVAL_S)  # later plans keep what still holds
        assert {each.number for each in cluster.recommendations()} == numbers
        cluster.apply(first.number)
        cluster.place.until(cluster.settled, "the move")
        moved = cluster.hosts()
        assert moved[first.vm_name] == first.destination
        assert Counter(moved.values())[CROWDED] == len(moved) - 1
        cluster.apply()
        cluster.place.until(cluster.settled, "all moves")
        assert cluster.state().furthest <= 0.1


def test_an_outdated_recommendation_is_refused_and_nothing_changes() -> None:
    with balanced(crowded(Automation.MANUAL)) as cluster:
        first, second, *_ = cluster.run()
        order = vrm_pb2.MigrateVmOrder(vm=first.vm, host=second.destination)
        cluster.place.order(lambda: cluster.place.vrm.MigrateVm(order))
        before = cluster.hosts()
        error = refusal(lambda: cluster.apply(second.number, first.number))
        assert error.code() is grpc.StatusCode.FAILED_PRECONDITION
        assert f"recommendation {first.number} is outdated" in (error.details() or "")
        cluster.place.wait(10.0)
        assert cluster.hosts() == before
        assert refusal(lambda: cluster.apply(999)).code() is grpc.StatusCode.NOT_FOUND


def test_exceptions_hold_for_their_vms() -> None:
    exceptions = (
        VmException("web-01", Automation.OFF),
        VmException("web-0*", Automation.MANUAL),
    )
    with balanced(crowded(exceptions=exceptions)) as cluster:
        cluster.place.wait(3 * INTERVAL_S)
        hosts = cluster.hosts()
        assert all(host == CROWDED for name, host in hosts.items() if name.startswith("web-0"))
        assert all(host != CROWDED for name, host in hosts.items() if name.startswith("web-1"))
        waiting = {each.vm_name for each in cluster.recommendations(open_only=True)}
        assert waiting
        assert "web-01" not in waiting


def configure(cluster: Balanced, *fields: str, **values: object) -> pb.ClusterBalancing:
    request = pb.ConfigureBalancingRequest(
        cluster="production", balancing=common_pb2.BalancingSettings(**values)
    )
    request.mask.paths.extend(fields)
    return cluster.ask(lambda: cluster.stub.ConfigureBalancing(request))


def test_settings_change_at_runtime_and_survive_a_restart() -> None:
    with balanced(crowded(Automation.OFF)) as cluster:
        cluster.place.wait(3 * INTERVAL_S)
        assert cluster.recommendations() == []
        changed = configure(cluster, "balancing.automation", automation="automatic")
        assert changed.balancing.interval_s == INTERVAL_S
        restart = Fault(FaultKind.VRM_CRASH, cluster.place.world.loop.now_s + 1.0, 2.0, ("vrm",))
        cluster.place.world.spawn(FaultRunner(cluster.place.world, [restart]).run())
        cluster.place.wait(2 * INTERVAL_S + 15.0)
        assert cluster.state().balancing.automation == "automatic"
        assert cluster.state().furthest <= 0.1


@pytest.mark.parametrize(
    ("fields", "values", "named"),
    [
        (["balancing.levels"], {"levels": [2] * 24}, "invalid level 2"),
        (["balancing.levels"], {"levels": [5]}, "expected 24, one per hour"),
        (["balancing.criterion"], {"criterion": "luck"}, "'luck' is not valid"),
        (["balancing.interval_s"], {"interval_s": 1.0}, "too short"),
        (["balancing.overload"], {"overload": "mde"}, "overload: unknown policy 'mde'"),
        (["balancing.colour"], {}, "unknown setting"),
        ([], {}, "mask: empty"),
    ],
)
def test_invalid_settings_change_nothing(
    fields: list[str], values: dict[str, object], named: str
) -> None:
    with balanced(crowded(Automation.MANUAL)) as cluster:
        before = cluster.state()
        error = refusal(lambda: configure(cluster, *fields, **values))
        assert error.code() is grpc.StatusCode.INVALID_ARGUMENT
        assert named in (error.details() or "")
        assert cluster.state().balancing == before.balancing


@pytest.mark.seeds(1)
@pytest.mark.parametrize(
    ("kind", "target"),
    [
        (FaultKind.VRM_CRASH, "vrm"),
        (FaultKind.HOST_CRASH, CROWDED),
        (FaultKind.HOST_CRASH, "cna-03"),
        (FaultKind.ARRAY_CRASH, "san-1"),
    ],
)
def test_a_failure_while_vms_move_leaves_all_running_and_balanced(
    seed: int, kind: FaultKind, target: str
) -> None:
    with balanced(crowded(), seed) as cluster:
        cluster.place.until(lambda: not cluster.settled(), "the first moves")
        at_s = cluster.place.world.loop.now_s + seeds.generator(seed, "failure").uniform(0.0, 1.0)
        runner = FaultRunner(cluster.place.world, [Fault(kind, at_s, 5.0, (target,))])
        cluster.place.world.spawn(runner.run())
        cluster.place.wait(60.0)
        cluster.place.settle()
        cluster.place.wait(4 * INTERVAL_S)
        cluster.place.until(cluster.settled, "all recommendations to end")
        assert cluster.state().furthest <= 0.1 + 1e-6
        assert all(task.status != SUCCEEDED or task.ended_s >= 0 for task in cluster.place.tasks())
        cluster.place.settle()


def test_vms_make_room_for_one_that_waits_after_a_failure() -> None:
    """Memory is left on every host, but on none enough for the largest VM of the lost one."""
    plain = crowded(hosts=3, vms=9)
    large = disk_vm("large", gib=10)
    small = [disk_vm(f"web-{k}", gib=3) for k in range(1, 7)]
    places = ["cna-01", "cna-02", "cna-02", "cna-02", "cna-03", "cna-03", "cna-03"]
    vms = tuple(
        PlannedVm(spec, "web", start=True, initial_host=host)
        for spec, host in zip([large, *small], places, strict=True)
    )
    with balanced(replace(plain, vms=vms)) as cluster:
        assert sorted(cluster.hosts().values()) == places
        world = cluster.place.world
        fault = Fault(FaultKind.HOST_CRASH, world.loop.now_s + 1.0, 300.0, ("cna-01",))
        world.spawn(FaultRunner(world, [fault]).run())
        cluster.place.wait(60.0)
        assert cluster.place.all_run()
        assert "room" in {each.reason for each in cluster.recommendations()}
        assert cluster.hosts()["large"] != "cna-01"
        cluster.place.settle()


def test_a_new_rule_is_enforced_before_the_next_interval() -> None:
    with balanced(crowded(interval_s=600.0)) as cluster:
        cluster.place.wait(150.0)  # the first plan has balanced the cluster
        before = cluster.state()
        where = cluster.hosts()
        vm = next(name for name, host in where.items() if host != "cna-02")
        rule = pb.PlacementRule(name="new", kind="vms-to-hosts", vms=[vm], hosts=["cna-02"])
        rule.enabled = True
        stub = balancing_pb2_grpc.PlacementRulesStub(cluster.place.channel)
        cluster.ask(lambda: stub.AddRule(pb.AddRuleRequest(rule=rule)))
        cluster.place.wait(130.0)
        assert cluster.hosts()[vm] == "cna-02"
        assert cluster.place.world.loop.now_s < before.next_s
