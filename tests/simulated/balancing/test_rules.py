"""Rules for the hosts of VMs under faults: of hosts, of the VRM, and during migrations."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import pytest

from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.balancing_pb2 import EnableRuleRequest
from cluster.rpc.v1.balancing_pb2_grpc import PlacementRulesStub
from fusion.settings.balancing import (
    Across,
    Automation,
    BalancingSettings,
    Rule,
    RuleKind,
    Strength,
)
from fusion.spec import ClusterSpec, Datacenter, Placement
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.placement.ruled_datacenter import ruled_datacenter
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.worlds.site import SUCCEEDED, Site, site
from tests.support.worlds.trial import STORED_PLAN, run_trial

TOGETHER, APART, _ = RuleKind
PAIR = Rule("pair", TOGETHER, ("db-*",))
SPREAD = Rule("spread", APART, ("db-*",))


def facts(rule: Rule, *, gib: Sequence[int] = (2, 2), hosts: int = 3) -> Datacenter:
    """Return VMs ``db-0``, ``db-1``, … of these sizes on hosts of 16 GiB with slow links."""
    vms = [replace(disk_vm(f"db-{k}", gib=each, vcpus=1)) for k, each in enumerate(gib)]
    cluster = ClusterSpec("production", placement=Placement.PACK, rules=(rule,))
    slow = stored(vms, hosts=hosts, cluster=cluster)
    return replace(slow, hosts=tuple(replace(each, migration_bps=1e9) for each in slow.hosts))


def hosts_of(place: Site) -> list[str]:
    return [vm.host for _, vm in sorted(place.vms().items()) if vm.spec.name.startswith("db-")]


def empty(place: Site, host: str) -> vrm_pb2.Task:
    order = vrm_pb2.MaintenanceOrder(host=host, vms=vrm_pb2.VMS_OF_HOST_MIGRATE)
    return place.ask(lambda: place.vrm.EnterMaintenance(order))


@pytest.mark.seeds(1)
@pytest.mark.parametrize("aimed", rest_at_night([False, True]), ids=["random", "aimed"])
def test_must_rules_hold_under_faults_and_operators(aimed: bool, seed: int) -> None:
    trial = run_trial(seed, ruled_datacenter(), plan=STORED_PLAN, aimed=aimed)
    assert not trial.found


def test_vms_that_fail_together_get_a_host_with_room_for_all() -> None:
    with site(facts(PAIR, gib=(6, 6, 3), hosts=4)) as place:
        (first,) = {*hosts_of(place)}
        others = [name for name in place.host_states() if name != first]
        # The policy prefers full hosts, and only one of them has room for all three.
        for name, gib in zip(others, (4, 1, 8), strict=True):
            spec = vrm_pb2.CreateVmRequest(start=True)
            spec.spec.CopyFrom(place.vms()["db-0"].spec)
            spec.spec.name, spec.spec.memory_bytes, spec.spec.pinned_to = name, gib << 30, name
            place.order(lambda spec=spec: place.vrm.CreateVm(spec))
        place.world.kill_host(first)
        place.wait(5.0)
        place.settle()
        assert {*hosts_of(place)} == {others[1]}


def test_a_second_failure_and_a_restart_of_the_vrm_during_the_first() -> None:
    with site(facts(PAIR, gib=(2, 2, 2))) as place:
        (first,) = {*hosts_of(place)}
        place.world.kill_host(first)
        place.until(lambda: {*hosts_of(place)} - {first, ""}, "the first restart")
        (second,) = {*hosts_of(place)} - {first, ""}
        place.world.kill_vrm()
        place.wait(2.0)
        place.world.run(place.world.start_vrm())
        place.wait(2.0)
        place.world.kill_host(second)
        place.wait(20.0)
        place.settle()
        (last,) = {*hosts_of(place)}
        assert last not in (first, second)


@pytest.mark.parametrize("after_s", [0.5, 7.0])
def test_a_destination_that_dies_separates_no_vms(after_s: float) -> None:
    """Some have moved by then, and others have not."""
    with site(facts(PAIR, gib=(1, 2, 3))) as place:
        (source,) = {*hosts_of(place)}
        task = empty(place, source)
        place.wait(after_s)
        (destination,) = {each.destination for each in migrations(place) if each.destination} or {
            source
        }
        place.world.kill_host(destination)
        place.end(task)
        place.wait(30.0)
        place.settle()
        assert len({*hosts_of(place)}) == 1


def migrations(place: Site) -> list[vrm_pb2.MigrationRecord]:
    async def asked() -> list[vrm_pb2.MigrationRecord]:
        answer = await place.vrm.ListMigrations(vrm_pb2.ListMigrationsQuery())
        return list(answer.migrations)

    return place.world.run(asked())


def test_a_vm_that_migrates_counts_on_both_hosts() -> None:
    with site(facts(SPREAD, gib=(4,), hosts=2)) as place:
        (source,) = hosts_of(place)
        (other,) = {*place.host_states()} - {source}
        order = vrm_pb2.MigrateVmOrder(vm="db-0", host=other)
        task = place.ask(lambda: place.vrm.MigrateVm(order))
        place.wait(1.0)
        create = vrm_pb2.CreateVmRequest(start=True)
        create.spec.CopyFrom(place.vms()["db-0"].spec)
        create.spec.name = "db-9"
        refused = place.end(place.ask(lambda: place.vrm.CreateVm(create)))
        assert "2 can't run it (rule spread" in refused.reason
        assert place.end(task).status == SUCCEEDED
        place.order(lambda: place.vrm.StartVm(vrm_pb2.VmOrder(vm="db-9")))
        assert place.vms()["db-9"].host == source


def in_two_racks(rule: Rule, **settings: Any) -> Datacenter:
    """Return four web VMs on hosts 1 and 2 of rack a, or 3 and 4 of rack b."""
    vms = [disk_vm(f"web-{k}", gib=2, vcpus=1) for k in range(4)]
    cluster = ClusterSpec("production", placement=Placement.PACK, rules=(rule,), **settings)
    plain = stored(vms, hosts=4, cluster=cluster)
    hosts = (replace(host, rack="a" if k < 2 else "b") for k, host in enumerate(plain.hosts))
    return replace(plain, hosts=tuple(hosts))


def racks(place: Site) -> list[str]:
    rack_of = {host.name: host.rack for host in place.world.datacenter.hosts}
    return sorted(rack_of.get(vm.host, "") for vm in place.vms().values())


def test_half_of_a_tier_runs_on_while_a_rack_is_lost() -> None:
    rule = Rule("tiers", APART, ("web-*",), strength=Strength.SHOULD, across=Across.RACKS)
    with site(in_two_racks(rule)) as place:
        assert racks(place) == ["a", "a", "b", "b"]
        for host in place.world.datacenter.hosts[:2]:
            place.world.kill_host(host.name)
        place.wait(5.0)
        place.settle()
        assert racks(place) == ["b"] * 4
        assert place.finish() == []


def test_balancing_spreads_a_tier_once_a_rule_demands_it() -> None:
    rule = Rule("tiers", APART, ("web-*",), strength=Strength.SHOULD, across=Across.RACKS)
    drs = BalancingSettings(Automation.AUTOMATIC, interval_s=60.0)
    with site(in_two_racks(replace(rule, enabled=False), balancing=drs)) as place:
        assert racks(place) == ["a"] * 4
        order = EnableRuleRequest(name=rule.name, enabled=True)
        stub = PlacementRulesStub(place.channel)
        place.ask(lambda: stub.EnableRule(order))
        place.until(lambda: racks(place) == ["a", "a", "b", "b"], "the VMs to be spread")
        place.wait(300.0)
        assert racks(place) == ["a", "a", "b", "b"]
        assert place.found == []
