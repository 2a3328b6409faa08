"""Hosts on standby for VMs that run: migrations, maintenance, and standbys of protected VMs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from itertools import product

import grpc
import pytest

from cluster.rpc.convert import pair_to_message
from cluster.rpc.v1 import common_pb2, pairs_pb2, vrm_pb2
from cluster.rpc.v1.agent_pb2 import PAIR_PHASE_PROTECTED
from cluster.rpc.v1.balancing_pb2 import RemoveRuleRequest
from cluster.rpc.v1.balancing_pb2_grpc import PlacementRulesStub
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from fusion.base import seeds
from fusion.errors import Refused
from fusion.settings.balancing import Rule, RuleKind, Strength
from fusion.settings.fault_tolerance import PairSettings
from fusion.spec import ClusterSpec
from tests.simulated.balancing.test_standby_hosts import (
    BOOT_S,
    BOOTING,
    FAULTY,
    managed,
    put_on_standby,
    standby,
)
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.placement.power_management import PowerManagement, power_management
from tests.support.worlds.site import NORMAL, SUCCEEDED, Site, site

PROTECTED = PAIR_PHASE_PROTECTED
MAINTENANCE = common_pb2.HOST_STATE_MAINTENANCE


def migrate(here: Site, vm: str, host: str = "") -> vrm_pb2.Task:
    order = vrm_pb2.MigrateVmOrder(request_id=f"{vm} {host}", vm=vm, host=host)
    return here.ask(lambda: here.vrm.MigrateVm(order))


def empty(here: Site, host: str) -> vrm_pb2.Task:
    order = vrm_pb2.MaintenanceOrder(host=host, vms=vrm_pb2.VMS_OF_HOST_MIGRATE)
    return here.ask(lambda: here.vrm.EnterMaintenance(order))


def reason(here: Site, task: vrm_pb2.Task) -> str:
    (found,) = [each for each in here.tasks() if each.id == task.id]
    return found.reason


def disturb(here: Site, second: str) -> None:
    """Have something else fail while a host boots."""
    here.until(lambda: BOOTING in here.host_states().values(), "a host to boot")
    here.wait(BOOT_S / 2)
    if second == "host":
        (booting,) = [name for name, state in here.host_states().items() if state == BOOTING]
        here.world.kill_host(booting)
    elif second == "vrm":
        here.world.kill_vrm()
        here.world.run(here.world.start_vrm())


@pytest.mark.parametrize("named", [False, True])
def test_a_vm_migrates_to_a_host_on_standby_if_no_other_has_room(named: bool) -> None:
    with managed(hosts=2, vms=3) as (here, power):
        put_on_standby(here, power, "cna-01")
        order = vrm_pb2.MigrateVmOrder(vm="web-0", host="cna-01" if named else "")

        async def plan() -> vrm_pb2.MigrationPlan:
            return await here.vrm.PlanMigration(order)

        planned = here.world.run(plan())
        assert planned.destination == "cna-01"
        assert all(check.passed for check in planned.checks)
        task = migrate(here, "web-0", order.host)
        here.wait(BOOT_S / 2)
        assert reason(here, task) == "no active host can take it; waiting for host cna-01"
        assert here.end(task).status == SUCCEEDED
        assert here.vms()["web-0"].host == "cna-01"
        here.settle()


@pytest.mark.seeds(1)
@pytest.mark.parametrize("second", ["none", "host", "vrm"])
def test_a_host_is_emptied_onto_hosts_on_standby(second: str, seed: int) -> None:
    with managed(hosts=5, vms=6, seed=seed) as (here, power):
        put_on_standby(here, power, "cna-01", "cna-02", "cna-03")  # the others are full
        task = empty(here, "cna-04")
        disturb(here, second)
        assert here.end(task).status == SUCCEEDED, reason(here, task)
        assert here.host_states()["cna-04"] == MAINTENANCE
        assert len(standby(here)) == (1 if second == "host" else 2), "one host has room for all"
        here.settle()


def test_an_evacuation_tries_all_hosts_on_standby() -> None:
    with managed(hosts=7, vms=6) as (here, power):
        put_on_standby(here, power, *(f"cna-0{n}" for n in range(1, 6)))  # the others are full
        task = empty(here, "cna-06")
        for count in range(1, 5):
            here.until(lambda: BOOTING in here.host_states().values(), "a host to boot")
            (booting,) = [name for name, state in here.host_states().items() if state == BOOTING]
            here.world.kill_host(booting)
            here.until(
                lambda count=count: list(here.host_states().values()).count(FAULTY) == count,
                "the VRM to notice",
            )
        assert here.end(task).status == SUCCEEDED, reason(here, task)
        here.settle()


def test_vms_that_rules_keep_apart_get_a_host_each() -> None:
    rule = Rule("apart", RuleKind.APART, ("web-0", "web-1"))
    with managed(hosts=4, vms=2, cluster=ClusterSpec("production", rules=(rule,))) as (here, power):
        hosts = [vm.host for vm in here.vms().values()]
        others = [name for name in here.host_states() if name not in hosts]
        put_on_standby(here, power, *others)
        for host in hosts:
            assert here.end(empty(here, host)).status == SUCCEEDED
        assert {vm.host for vm in here.vms().values()} == set(others)


def test_vms_that_rules_keep_together_get_one_host() -> None:
    rule = Rule("pair", RuleKind.TOGETHER, ("web-0", "web-1"))
    with managed(hosts=3, vms=5, cluster=ClusterSpec("production", rules=(rule,))) as (here, power):
        host = here.vms()["web-0"].host
        asleep = next(name for name in here.host_states() if name != host)
        put_on_standby(here, power, asleep)  # the last host has room for one VM at most
        assert here.end(empty(here, host)).status == SUCCEEDED
        assert here.vms()["web-0"].host == here.vms()["web-1"].host == asleep


def test_no_host_is_switched_on_so_that_another_can_go_on_standby() -> None:
    with managed(hosts=3, vms=6) as (here, power):
        put_on_standby(here, power, free := "cna-03")  # three VMs fit on each of the others
        with pytest.raises(Refused, match="can't be evacuated"):
            power.put_on_standby(here, here.vms()["web-0"].host)
        assert standby(here) == [free]


@contextmanager
def protected(
    hosts: int, *, vms: int = 1, per_host: int = 4, seed: int = 1
) -> Iterator[tuple[Site, PowerManagement]]:
    specs = [
        replace(disk_vm(f"db-{n}", gib=1, vcpus=1), fault_tolerance=PairSettings())
        for n in range(vms)
    ]
    cluster = ClusterSpec("production", protected_vms_per_host=per_host)
    plain = stored(specs, hosts=hosts, cluster=cluster)
    slow = tuple(replace(host, boot_s=BOOT_S) for host in plain.hosts)
    with power_management() as managing, site(replace(plain, hosts=slow), seed) as here:
        here.until(lambda: count(here, "vm.protected") == vms, "the standbys")
        yield here, managing


def count(here: Site, kind: str) -> int:
    return sum(event.kind == kind for event in here.events())


@pytest.mark.parametrize(
    ("lost", "second"), [*product(("primary", "standby"), ("none", "host", "vrm"))]
)
def test_a_protected_vm_gets_its_next_standby_on_a_host_that_was_off(
    lost: str, second: str
) -> None:
    with protected(hosts=4) as (here, power):
        states = here.host_states()
        primary = here.vms()["db-0"].host
        (event,) = [event for event in here.events() if event.kind == "vm.protected"]
        both = {primary, event.message.rsplit(" ", 1)[1]}
        put_on_standby(here, power, *(name for name in states if name not in both))
        here.world.kill_host(primary if lost == "primary" else (both - {primary}).pop())
        disturb(here, second)
        here.until(lambda: count(here, "vm.protected") == 2, "another standby")
        assert len(standby(here)) == (0 if second == "host" else 1)
        here.settle()


def test_standbys_of_many_vms_get_all_their_hosts_at_once() -> None:
    with protected(hosts=6, vms=2, per_host=1) as (here, power):
        pairs = [event.message for event in here.events() if event.kind == "vm.protected"]
        standbys = {message.rsplit(" ", 1)[1] for message in pairs}
        used = {vm.host for vm in here.vms().values()} | standbys
        put_on_standby(here, power, *({*here.host_states()} - used))
        for host in standbys:
            here.world.kill_host(host)
        here.until(lambda: count(here, "host.requested") == len(standbys) == 2, "both hosts")
        here.wait(BOOT_S / 2)
        assert count(here, "vm.protected") == 2, "both boot at the same time"
        here.until(lambda: count(here, "vm.protected") == 4, "other standbys")
        here.settle()


def test_a_vm_can_be_protected_while_all_other_hosts_are_on_standby() -> None:
    with managed(hosts=2, vms=1) as (here, power):
        (other,) = {*here.host_states()} - {here.vms()["web-0"].host}
        put_on_standby(here, power, other)
        stub = FaultToleranceStub(here.channel)
        order = pairs_pb2.ProtectVmOrder(vm="web-0", settings=pair_to_message(PairSettings()))
        assert here.order(lambda: stub.ProtectVm(order)).status == SUCCEEDED
        assert here.host_states()[other] == NORMAL


def test_a_host_stays_on_until_the_vm_that_it_was_switched_on_for_arrives() -> None:
    with managed(hosts=2, vms=2, migration_bps=2e9) as (here, power):
        put_on_standby(here, power, "cna-01")
        tasks = [migrate(here, f"web-{n}") for n in range(2)]
        here.until(lambda: here.host_states()["cna-01"] == NORMAL, "the host to be on")
        with pytest.raises(Refused, match="about to receive VMs"):
            power.put_on_standby(here, "cna-01")
        for task in tasks:
            assert here.end(task).status == SUCCEEDED


def _unprotected(here: Site) -> list[str]:
    """Return the VMs without a complete standby, with the reasons."""
    stub = FaultToleranceStub(here.channel)

    async def ask() -> pairs_pb2.ListPairsAnswer:
        return await stub.ListPairs(pairs_pb2.ListPairsQuery())

    pairs = here.world.run(ask()).pairs
    return [f"{each.vm_name}: {each.reason}" for each in pairs if each.phase != PROTECTED]


@pytest.mark.seeds(1)
def test_vms_get_hosts_whatever_happens_to_theirs(seed: int) -> None:
    """Hosts die for good or leave for maintenance, one after the other, until three are left."""
    rng = seeds.generator(seed, "hosts")
    with protected(hosts=7, vms=3, seed=seed) as (here, power):
        for host in rng.permutation([*here.host_states()])[:4].tolist():
            with suppress(Refused):  # the VMs of this one have no other
                power.put_on_standby(here, host)
        here.wait(float(rng.uniform(0.0, 2 * BOOT_S)))
        emptied = list[vrm_pb2.Task]()
        for _ in range(4):
            here.until(lambda: NORMAL in here.host_states().values(), "a host in use")
            in_use = [host for host, state in here.host_states().items() if state == NORMAL]
            host = in_use[int(rng.integers(len(in_use)))]
            if rng.random() < 0.5:
                here.world.kill_host(host)
            else:
                with suppress(grpc.aio.AioRpcError):  # its last VMs have yet to arrive
                    emptied.append(empty(here, host))
            here.wait(float(rng.choice([0.0, 5.0, BOOT_S / 2, 2 * BOOT_S])))
            if rng.random() < 0.3:
                here.world.kill_vrm()
                here.wait(float(rng.uniform(0.0, 5.0)))
                here.world.run(here.world.start_vrm())
                here.until(lambda: NORMAL in here.host_states().values(), "hosts to report")
        for task in emptied:
            here.end(task)
        here.settle()
        here.until(lambda: not _unprotected(here), "all standbys")
        here.settle()


def test_rules_may_change_while_vms_wait_for_a_host() -> None:
    kept = Rule("kept", RuleKind.HOSTS, ("db-*",), ("cna-01",), strength=Strength.SHOULD)
    removed = replace(kept, name="removed", vms=("web-0",))
    cluster = ClusterSpec("production", rules=(kept, removed))
    with managed(hosts=2, vms=3, cluster=cluster) as (here, power):
        put_on_standby(here, power, "cna-01")
        first = migrate(here, "web-0", "cna-01")
        here.until(lambda: BOOTING in here.host_states().values(), "the host to boot")
        rules = PlacementRulesStub(here.channel)
        here.ask(lambda: rules.RemoveRule(RemoveRuleRequest(name="removed")))
        second = migrate(here, "web-1", "cna-01")
        assert [here.end(task).status for task in (first, second)] == [SUCCEEDED] * 2
        assert here.finish() == []
