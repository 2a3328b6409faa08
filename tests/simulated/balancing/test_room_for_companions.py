"""VMs that wait for a host because those with which they share one are where room lacks."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

import numpy as np
import pytest

from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.settings.balancing import Rule, RuleKind, Strength
from fusion.spec import ClusterSpec, Placement
from tests.simulated.balancing.test_standby_hosts import managed, put_on_standby
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.worlds.site import RUNNING, SUCCEEDED, Site, site

TRIO = Rule("trio", RuleKind.TOGETHER, ("db-*",))


@contextmanager
def trio(rule: Rule = TRIO, *, hosts: int = 2) -> Iterator[Site]:
    """Yield hosts of 16 GiB with three VMs of 4 GiB on the first, and 6 GiB in use on the second.

    So the second host has room for two of the three.
    """
    vms = [disk_vm(f"db-{k}", gib=4, vcpus=1) for k in range(3)]
    other = replace(disk_vm("other", gib=6, vcpus=1), pinned_to="cna-02")
    cluster = ClusterSpec("production", placement=Placement.PACK, rules=(rule,))
    plain = stored([*vms, other], hosts=hosts, cluster=cluster)
    slow = tuple(replace(each, migration_bps=4e9) for each in plain.hosts)
    first = tuple(
        replace(each, initial_host="" if each.spec is other else "cna-01") for each in plain.vms
    )
    with site(replace(plain, hosts=slow, vms=first)) as place:
        assert hosts_of(place) == ["cna-01"] * 3
        yield place


def hosts_of(place: Site) -> list[str]:
    return [vm.host for name, vm in sorted(place.vms().items()) if name.startswith("db-")]


def running(place: Site) -> list[str]:
    return [name for name, vm in sorted(place.vms().items()) if vm.state == RUNNING]


def switch_on(place: Site, host: str) -> None:
    place.world.run(place.world.supply.on(host))


def tasks(place: Site, kind: str) -> list[vrm_pb2.Task]:
    return [task for task in place.tasks() if task.kind == kind]


def test_a_vm_without_room_runs_once_a_host_has_room_for_all() -> None:
    with trio() as place:
        place.world.kill_host("cna-01")
        place.until(lambda: hosts_of(place).count("cna-02") == 2, "two of them to be restarted")
        place.wait(30.0)
        assert len(running(place)) == 3
        switch_on(place, "cna-01")
        place.settle()
        assert hosts_of(place) == ["cna-01"] * 3
        assert place.finish(settled=True) == []


def test_a_second_failure_while_they_move() -> None:
    with trio() as place:
        place.world.kill_host("cna-01")
        place.until(lambda: hosts_of(place).count("cna-02") == 2, "two of them to be restarted")
        switch_on(place, "cna-01")
        place.until(lambda: tasks(place, "vm.migrate"), "their migration")
        place.wait(1.0)
        place.world.kill_host("cna-01")
        place.wait(30.0)
        switch_on(place, "cna-01")
        place.settle()
        assert len({*hosts_of(place)}) == 1
        assert place.finish(settled=True) == []


@pytest.mark.parametrize(("leave", "back"), [("StopVm", "StartVm"), ("HibernateVm", "WakeVm")])
def test_companions_move_for_a_vm_that_is_to_start(leave: str, back: str) -> None:
    with trio(hosts=4) as place:
        place.order(lambda: getattr(place.vrm, leave)(vrm_pb2.VmOrder(vm="db-2")))
        spec = common_pb2.VmSpec()
        spec.CopyFrom(place.vms()["other"].spec)
        spec.name, spec.pinned_to = "new", "cna-01"
        place.order(lambda: place.vrm.CreateVm(vrm_pb2.CreateVmRequest(spec=spec, start=True)))
        place.order(lambda: getattr(place.vrm, back)(vrm_pb2.VmOrder(vm="db-2")))
        assert len({*hosts_of(place)} - {"cna-01", "cna-02"}) == 1
        (reunion,) = tasks(place, "vm.reunite")
        assert reunion.status == SUCCEEDED
        assert place.finish(settled=True) == []


def test_a_rule_that_yields_moves_nobody() -> None:
    with trio(replace(TRIO, strength=Strength.SHOULD), hosts=3) as place:
        place.world.kill_host("cna-01")
        place.wait(5.0)
        place.settle()
        assert not tasks(place, "vm.reunite")
        assert not tasks(place, "vm.migrate")


def test_a_host_on_standby_comes_for_all_of_them() -> None:
    """Three VMs fit on each host, and power management has switched off those without any."""
    rule = Rule("trio", RuleKind.TOGETHER, ("web-*",))
    with managed(vms=3, cluster=ClusterSpec("production", rules=(rule,))) as (place, power):
        (first,) = {vm.host for vm in place.vms().values()}
        place.order(lambda: place.vrm.StopVm(vrm_pb2.VmOrder(vm="web-2")))
        spec = common_pb2.VmSpec()
        spec.CopyFrom(place.vms()["web-0"].spec)
        spec.name, spec.pinned_to = "other", first
        place.order(lambda: place.vrm.CreateVm(vrm_pb2.CreateVmRequest(spec=spec, start=True)))
        put_on_standby(place, power, *(host for host in place.host_states() if host != first))
        place.order(lambda: place.vrm.StartVm(vrm_pb2.VmOrder(vm="web-2")))
        (second,) = {vm.host for name, vm in place.vms().items() if name != "other"}
        assert second != first
        assert place.finish(settled=True) == []


@pytest.mark.seeds(1)
def test_all_run_again_whatever_sequence_hosts_fail_and_return_in(seed: int) -> None:
    """Each host has room for the group beside the VM that is pinned to it."""
    rng = np.random.default_rng(seed)
    names = [f"cna-{n:02}" for n in range(1, int(rng.integers(3, 6)))]
    pinned = [replace(disk_vm(f"of-{name}", gib=4), pinned_to=name) for name in names]
    group = [disk_vm(f"db-{k}", gib=gib) for k, gib in enumerate(rng.integers(1, 5, 3).tolist())]
    cluster = ClusterSpec("production", rules=(TRIO,))
    with site(stored([*pinned, *group], hosts=len(names), cluster=cluster), seed) as place:
        off: list[str] = []
        for _ in range(6):
            on = [name for name in names if name not in off]
            if off and (len(on) == 1 or rng.random() < 0.5):
                switch_on(place, off.pop(0))
            else:
                off.append(on[int(rng.integers(len(on)))])
                place.world.kill_host(off[-1])
            place.wait(float(rng.exponential(20.0)))
        for name in off:
            switch_on(place, name)
        place.wait(10.0)
        place.settle()
        assert place.finish(settled=True) == []
        assert len({*hosts_of(place)}) == 1
