"""Protected VMs whose hosts die: clients lose nothing, and notice a short delay."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from itertools import pairwise

import pytest

from cluster.rpc.balancing import rule_to_message
from cluster.rpc.v1 import agent_pb2, balancing_pb2, balancing_pb2_grpc, vrm_pb2, vrm_pb2_grpc
from cluster.runtime.network import Plane
from cluster.simulated.invariants import Violation
from cluster.simulated.world.world import SimulatedWorld
from fusion.availability.fault_tolerance.primary import Phase
from fusion.settings.balancing import Automation, BalancingSettings, Rule, RuleKind
from fusion.settings.guest_faults import HANG_DETECTED_S, GuestFaultResponse
from fusion.spec import GIB, ClusterSpec, Constant, Datacenter, Durability, StorageFault
from fusion.vms.states import vm_number
from tests.support.availability.protected_datacenter import (
    PROTECTED,
    SETTINGS,
    Protected,
    protected_datacenter,
    watched,
)

#: Longest gap that a client may see.
GAP_S = SETTINGS.timeout_s + 2 * SETTINGS.interval_s + 0.2


@contextmanager
def protected(datacenter: Datacenter | None = None) -> Iterator[Protected]:
    """Run a datacenter whose VM has a standby, and check all invariants."""
    found: list[Violation] = []
    with watched(datacenter or protected_datacenter(), found) as site:
        yield site
    assert found == []


def test_three_hosts_die_in_turn() -> None:
    with protected(protected_datacenter(hosts=5)) as site:
        for takeovers in range(1, 4):
            site.world.kill_host(site.pair().primary)
            site.run_for(3.0)
            assert site.until_protected().takeovers == takeovers
        changes = site.pair().changes
        lasted_s = [
            after.at_s - change.at_s
            for change, after in pairwise(changes)
            if change.phase == agent_pb2.PAIR_PHASE_CHANGING
        ]
        assert len(lasted_s) == 3
        assert all(SETTINGS.timeout_s <= each_s < GAP_S for each_s in lasted_s)
        assert site.longest_gap_s() < GAP_S
        assert site.lost() == 0


def test_a_standby_takes_over_without_the_vrm() -> None:
    with protected() as site:
        before = site.pair()
        site.world.kill_vrm()
        site.run_for(1.0)
        site.world.kill_host(before.primary)
        site.run_for(5.0)
        site.world.run(site.world.start_vrm())
        site.run_for(3.0)
        after = site.until_protected()
        assert (after.primary, after.takeovers) == (before.standby, 1)
        assert site.longest_gap_s() < GAP_S
        assert site.lost() == 0


def test_a_standby_reports_its_takeover_while_the_array_is_down() -> None:
    with protected() as site:
        before = site.pair()
        site.world.kill_host(before.primary)
        site.run_for(0.7)
        site.world.kill_array("san-1")
        site.run_for(4.0)
        assert site.events("vm.taken-over")
        site.world.run(site.world.start_array("san-1"))
        site.run_for(3.0)
        assert site.until_protected().primary == before.standby
        assert site.lost() == 0


def test_a_primary_reports_the_end_of_its_pair_while_the_array_is_down() -> None:
    with protected() as site:
        before, world = site.pair(), site.world
        (primary,) = world.agent(before.primary).pairs.primaries()
        world.kill_host(before.standby)
        while primary.state.phase is not Phase.ALONE:
            site.run_for(1e-4)
        world.kill_array("san-1")
        site.run_for(1.0)
        assert site.events("vm.unprotected")
        world.run(world.start_array("san-1"))
        assert site.until_protected().primary == before.primary


def test_the_last_host_gets_no_standby_while_it_is_silent() -> None:
    with protected(protected_datacenter(hosts=2)) as site:
        before = site.pair()
        begun = site.pairs_begun()
        site.world.kill_host(before.primary)
        site.run_for(10.0)
        assert (site.pair().takeovers, site.pairs_begun()) == (1, begun)
        assert "hasn't responded since" in site.events("vm.unprotected")[0]
        assert site.lost() == 0


def test_a_vm_gets_a_new_standby() -> None:
    with protected() as site:
        before = site.pair()
        site.world.kill_host(before.standby)
        site.run_for(3.0)
        after = site.until_protected()
        assert (after.primary, after.takeovers) == (before.primary, 0)
        assert after.standby != before.standby
        assert site.longest_gap_s() < GAP_S
        assert site.lost() == 0


def test_a_standby_without_storage_is_replaced() -> None:
    with protected() as site:
        before = site.pair()
        site.world.wires.cut(before.standby, "san-1", Plane.STORAGE)
        site.run_for(15.0)
        after = site.until_protected()
        assert (after.primary, after.takeovers) == (before.primary, 0)
        assert after.standby != before.standby
        assert site.events("vm.unprotected")
        assert site.longest_gap_s() < GAP_S
        assert site.lost() == 0


def test_a_standby_obeys_later_rules() -> None:
    """Another VM moves to its host, and must then be kept apart from the protected one."""
    plain = protected_datacenter()
    (one,) = plain.vms
    other = replace(one, spec=replace(one.spec, name="db-02", fault_tolerance=None))
    with protected(replace(plain, vms=(one, other))) as site:
        before, network = site.pair(), site.world.network("operator")
        vrm = vrm_pb2_grpc.VrmStub(network.channel("vrm"))
        balancing = balancing_pb2_grpc.PlacementRulesStub(network.channel("vrm"))

        async def order() -> None:
            if (await vrm.ListVms(vrm_pb2.ListVmsQuery(vms=["db-02"]))).vms[0].host != there:
                await vrm.MigrateVm(vrm_pb2.MigrateVmOrder(vm="db-02", host=there))

        async def separate() -> None:
            rule = Rule("apart", RuleKind.APART, ("db-*",))
            request = balancing_pb2.AddRuleRequest(rule=rule_to_message(rule, ""))
            await balancing.AddRule(request)

        there = before.standby
        site.world.run(order())
        site.run_for(10.0)
        assert site.pair().standby == there
        site.world.run(separate())
        site.run_for(3.0)
        after = site.until_protected()
        assert after.primary == before.primary
        assert after.standby not in (there, after.primary)
        assert any("would violate rule apart" in text for text in site.events("vm.unprotected"))
        assert site.lost() == 0


def test_standbys_of_vms_that_are_kept_apart_are_apart() -> None:
    """The emptiest host would be the best for both."""
    plain = protected_datacenter()
    (one,) = plain.vms
    large = replace(one.spec, name="web", memory_bytes=10 * GIB, fault_tolerance=None)
    vms = (
        *(replace(one, spec=replace(one.spec, name=f"db-{k}")) for k in (1, 2)),
        replace(one, spec=large),
    )
    vms = tuple(replace(vm, initial_host=f"cna-0{place}") for place, vm in enumerate(vms))
    clusters = (ClusterSpec("production", rules=(Rule("apart", RuleKind.APART, ("db-*",)),)),)
    with SimulatedWorld(replace(plain, clusters=clusters, vms=vms, clients=()), seed=1) as world:
        world.launch()
        world.run_until(10.0)
        pairs = Protected(world).pairs()
    assert len({host for pair in pairs for host in (pair.primary, pair.standby)}) == 4


def test_a_vm_that_lost_both_hosts_is_restarted() -> None:
    with protected() as site:
        before = site.pair()
        site.world.kill_host(before.standby)
        site.world.kill_host(before.primary)
        site.run_for(45.0)
        assert site.until_protected().primary not in (before.primary, before.standby)
        events = site.events("vm.unprotected")
        assert any("both of its hosts were lost" in text for text in events)


def test_the_loss_of_memory_is_reported_if_no_host_could_take_a_standby() -> None:
    with protected(protected_datacenter(hosts=2)) as site:
        before = site.pair()
        site.world.kill_host(before.standby)
        site.run_for(8.0)
        site.world.kill_host(before.primary)
        site.run_for(8.0)
        assert sum("its memory is lost" in text for text in site.events("vm.unprotected")) == 1


def test_the_loss_of_memory_is_reported_if_the_vrm_was_dead_meanwhile() -> None:
    """The failover ends before all hosts have registered again."""
    with protected() as site:
        before = site.pair()
        site.world.kill_vrm()
        site.world.kill_host(before.primary)
        site.run_for(3.0)
        site.world.kill_host(before.standby)
        site.run_for(3.0)
        site.world.run(site.world.start_vrm())
        site.run_for(20.0)
        assert site.until_protected().primary not in (before.primary, before.standby)
        assert sum("its memory is lost" in text for text in site.events("vm.unprotected")) == 1


def test_pairs_that_fail_at_once_are_begun_less_and_less_often() -> None:
    with protected(protected_datacenter(hosts=3)) as site:
        primary = site.pair().primary
        links = [(primary, host, Plane.MIGRATION) for host in site.hosts if host != primary]
        for link in links:
            site.world.wires.cut(*link)
        first = site.pairs_begun()
        site.run_for(60.0)
        assert 3 <= site.pairs_begun() - first <= 8
        for link in links:
            site.world.wires.mend(*link)
        assert site.until_protected().primary == primary


@pytest.mark.parametrize("fault", ["hang_guest", "crash_guest"])
def test_a_faulty_guest_that_is_left_alone_keeps_its_standby(fault: str) -> None:
    datacenter = protected_datacenter()
    (planned,) = datacenter.vms
    left = replace(planned.spec, on_guest_fault=GuestFaultResponse.LEAVE)
    with protected(replace(datacenter, vms=(replace(planned, spec=left),))) as site:
        pair, first = site.pair(), site.pairs_begun()
        agent = site.world.agent(pair.primary)
        assert agent is not None
        getattr(agent, fault)(pair.primary, vm_number(pair.vm))
        site.run_for(HANG_DETECTED_S + 5.0)
        assert site.pairs_begun() == first
        site.world.kill_host(pair.primary)
        site.run_for(3.0)
        assert site.until_protected().primary == pair.standby


@pytest.mark.parametrize("broken", ["standby", "link"])
def test_a_vm_that_is_lost_while_it_has_no_standby_is_restarted(broken: str) -> None:
    with protected(protected_datacenter(durability=Durability.DISK)) as site:
        before = site.pair()
        if broken == "standby":
            site.world.kill_host(before.standby)
        else:  # the copy there is out of date from then on
            site.cut_pair()
        site.run_for(0.8)
        holder = before.standby if site.events("vm.taken-over") else before.primary
        site.world.kill_host(holder)
        site.run_for(20.0)
        assert site.until_protected().primary != holder
        assert any(f"{holder} was lost" in text for text in site.events("vm.unprotected"))
        assert site.lost() == 0


@pytest.mark.parametrize("strategy", list(StorageFault))
def test_a_vm_without_storage_waits_or_is_restarted(strategy: StorageFault) -> None:
    plain = protected_datacenter()
    clusters = tuple(replace(cluster, storage_fault=strategy) for cluster in plain.clusters)
    with protected(replace(plain, clusters=clusters)) as site:
        before = site.pair()
        hosts = {before.primary, before.standby}
        for host in hosts:
            site.world.wires.cut(host, "san-1", Plane.STORAGE)
        site.run_for(30.0)
        assert site.pair().takeovers == 0
        for host in hosts:
            site.world.wires.mend(host, "san-1", Plane.STORAGE)
        site.run_for(5.0)
        stays = strategy is StorageFault.WAIT
        assert (site.until_protected().primary in hosts) is stays
        assert (site.lost() == 0) is stays


def test_hosts_have_few_protected_vms() -> None:
    plain = protected_datacenter(hosts=3)
    (one,) = plain.vms
    vms = [replace(one, spec=replace(one.spec, name=f"db-{k}", vcpus=k)) for k in (1, 2, 3)]
    cluster = ClusterSpec("production", protected_vms_per_host=1, protected_vcpus_per_host=2)
    limited = replace(plain, clusters=(cluster,), vms=tuple(vms), clients=())
    with SimulatedWorld(limited, seed=1) as world:
        world.launch()
        world.run_until(15.0)
        pairs = Protected(world).pairs()
    assert sum(pair.phase == PROTECTED for pair in pairs) == 1
    reasons = [pair.reason for pair in pairs if pair.phase != PROTECTED]
    assert any("within the limits" in reason or "its limit of 1" in reason for reason in reasons)
    assert any("has 3 vCPUs" in reason for reason in reasons)


def test_a_vm_whose_hosts_only_look_dead_is_restarted() -> None:
    with protected() as site:
        before = site.pair()
        hosts = {before.primary, before.standby}
        reconnect = site.disconnect(*hosts)
        site.run_for(60.0)
        assert site.until_protected().primary not in hosts
        reconnect()
        site.run_for(20.0)
        assert site.until_protected().primary not in hosts


def test_an_operator_switches_a_vm_over_and_ends_its_protection() -> None:
    with protected() as site:
        before = site.pair()
        assert site.order("SwitchVm").status == vrm_pb2.TASK_STATUS_SUCCEEDED
        after = site.until_protected()
        assert (after.primary, after.takeovers) == (before.standby, 1)
        began_s = site.world.loop.now_s
        assert site.order("UnprotectVm").status == vrm_pb2.TASK_STATUS_SUCCEEDED
        assert site.world.loop.now_s - began_s < 0.5  # without waiting for a heartbeat
        assert site.pairs() == []
        site.run_for(2.0)
        assert site.longest_gap_s() < GAP_S
        assert site.lost() == 0


def test_balancing_lets_standbys_continue_vms_of_a_loaded_host() -> None:
    plain = protected_datacenter(hosts=3)
    (one,) = plain.vms
    busy = replace(one.spec, workload=Constant(100.0), vcpus=2)
    vms = [
        replace(one, spec=replace(busy, name=f"db-{k}", **changed), initial_host="cna-00")
        for k, changed in enumerate(({}, {}, {"pinned_to": "cna-00", "fault_tolerance": None}))
    ]
    vms[2] = replace(vms[2], spec=replace(vms[2].spec, vcpus=4, vcpu_mhz=2000.0))
    drs = BalancingSettings(Automation.AUTOMATIC, interval_s=20.0)
    clusters = (ClusterSpec("production", balancing=drs),)
    balanced = replace(plain, clusters=clusters, vms=tuple(vms), clients=())
    with SimulatedWorld(balanced, seed=1) as world:
        world.launch()
        world.run_until(90.0)
        pairs = Protected(world).pairs()
    assert all(pair.phase == PROTECTED for pair in pairs)
    assert "cna-00" not in {pair.primary for pair in pairs}
    assert all(pair.takeovers for pair in pairs)


def test_a_vm_can_leave_for_the_host_of_its_standby() -> None:
    """The standby takes the room that the VM will need there."""
    plain = protected_datacenter(hosts=2)
    (one,) = plain.vms
    large = replace(one, spec=replace(one.spec, memory_bytes=10 * GIB))
    with protected(replace(plain, vms=(large,))) as site:
        before = site.pair()
        assert site.maintain(before.primary).status == vrm_pb2.TASK_STATUS_SUCCEEDED
        after = site.pair()
        assert (after.primary, after.takeovers) == (before.standby, 1)
        assert site.lost() == 0


def test_a_vm_can_leave_for_the_host_of_an_incomplete_standby() -> None:
    """Its offer arrives there before the end of the pair."""
    with protected(protected_datacenter(hosts=3)) as site:
        before = site.pair()
        assert site.maintain(before.standby).status == vrm_pb2.TASK_STATUS_SUCCEEDED
        until_s = site.world.loop.now_s + 5.0
        while (pair := site.pair()).phase != agent_pb2.PAIR_PHASE_COPYING:
            assert site.world.loop.now_s < until_s, pair
            site.run_for(0.05)
        assert site.maintain(before.primary).status == vrm_pb2.TASK_STATUS_SUCCEEDED
        after = site.pair()
        assert (after.primary, after.takeovers) == (pair.standby, 0)
        assert "failed to migrate" not in " ".join(site.events("vm.migrate"))
        assert site.lost() == 0


def test_hosts_in_maintenance_keep_no_part_of_a_pair() -> None:
    with protected() as site:
        before = site.pair()
        assert site.maintain(before.standby).status == vrm_pb2.TASK_STATUS_SUCCEEDED
        assert site.pair().standby != before.standby
        moved = site.until_protected()
        assert (moved.primary, moved.takeovers) == (before.primary, 0)
        assert moved.standby != before.standby
        assert site.maintain(before.primary).status == vrm_pb2.TASK_STATUS_SUCCEEDED
        assert site.pair().primary == moved.standby
        after = site.until_protected()
        assert {after.primary, after.standby}.isdisjoint({before.primary, before.standby})
        assert site.lost() == 0
