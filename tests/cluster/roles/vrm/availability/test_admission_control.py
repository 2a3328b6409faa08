"""Hosts and VMs that admission control counts, and the requests that it checks."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from fusion.errors import Refused
from fusion.hosts.states import HostState
from fusion.spec import GIB, Admission, AdmissionKind, ClusterSpec, VmSpec
from fusion.vms.states import VmState
from tests.support.migration.migration_facts import a_host, a_vm
from tests.support.stand_ins import stands_in_for

HALF = Admission(AdmissionKind.PERCENTAGE, cpu_percent=0.0, memory_percent=50.0)
STANDBY = {"state": HostState.POWERED_OFF, "switched_off": True, "standby": True}


@stands_in_for(Inventory)
class Cluster:
    """Inventory with a host for each of ``hosts``. Under ``HALF`` each admits 8 GiB."""

    def __init__(
        self, *hosts: dict[str, Any], admission: Admission = HALF, ha: bool = True
    ) -> None:
        self.spec = ClusterSpec("production", admission=admission, ha=ha)
        self.clusters = {"production": self.spec}
        self.hosts = [
            Host(row, a_host(f"cna-{row}").spec, **{"state": HostState.NORMAL, **fields})
            for row, fields in enumerate(hosts)
        ]
        self.vms: dict[int, Vm] = {}
        self.own_vms = SimpleNamespace(wanted_on=lambda host: [])
        self.control = AdmissionControl(self, SimpleNamespace(over=True))

    def cluster(self, name: str) -> ClusterSpec:
        return self.clusters[name]

    def hosts_of(self, cluster: str) -> list[Host]:
        return self.hosts


def sized(gib: int) -> VmSpec:
    return a_vm(gib=gib).spec


def add_vm(cluster: Cluster, gib: int, **fields: Any) -> Vm:
    number = len(cluster.vms) + 1
    usual = {"spec": sized(gib), "group": "", "desired": Desired.RUNNING, "state": VmState.RUNNING}
    return cluster.vms.setdefault(number, Vm(number, **usual | fields))


def admits(check: Callable[..., None], *arguments: object) -> bool:
    try:
        check(*arguments)
    except Refused:
        return False
    return True


@pytest.mark.parametrize(
    ("host", "now", "soon"),
    [
        ({}, True, True),
        (STANDBY, False, True),
        ({"state": HostState.BOOTING}, False, True),
        ({"state": HostState.FAULTY}, False, False),
        ({"maintenance": True}, False, False),
    ],
)
def test_hosts_count_if_they_are_in_use_or_can_be_soon(
    host: dict[str, Any], now: bool, soon: bool
) -> None:
    cluster = Cluster({}, host)
    assert admits(cluster.control.check, sized(16)) == soon
    assert not admits(cluster.control.check, sized(17))
    vm = add_vm(cluster, 16)
    assert list(cluster.control.refuse([vm])) == ([] if now else [1])
    assert list(cluster.control.refuse([vm], with_standby=True)) == ([] if soon else [1])
    assert list(cluster.control.shortages()) == ([] if soon else ["production"])


@pytest.mark.parametrize(
    ("fields", "counts"),
    [
        ({}, True),
        ({"state": VmState.STOPPED}, False),
        ({"state": VmState.STOPPED, "failing_over": True}, True),
        ({"state": VmState.STOPPED, "failing_over": True, "desired": Desired.STOPPED}, False),
        ({"spec": a_vm(cluster="test").spec}, False),
    ],
)
def test_vms_count_on_hosts_and_while_they_await_a_restart(
    fields: dict[str, Any], counts: bool
) -> None:
    cluster = Cluster({})
    add_vm(cluster, 2, **fields)
    assert admits(cluster.control.check, sized(8)) != counts


def test_vms_are_admitted_in_their_order_by_their_own_cluster() -> None:
    cluster = Cluster({})
    vms = [add_vm(cluster, 4, state=VmState.STOPPED) for _ in range(4)]
    vms[0].configure(replace(vms[0].spec, cluster="test"))
    assert list(cluster.control.refuse(vms)) == [4]


@pytest.mark.parametrize("settings", [{"ha": False}, {"admission": Admission()}])
def test_nothing_is_kept_free_without_ha_or_a_policy(settings: dict[str, Any]) -> None:
    cluster = Cluster({}, {}, STANDBY, **settings)
    vm, control = add_vm(cluster, 16), cluster.control
    control.resync.over = False
    assert admits(control.check_change, vm, sized(30))
    assert admits(control.check_without, cluster.hosts[0])
    assert control.hosts_for_change(vm, sized(30)) == []
    assert control.spares(cluster.spec) == 1


@pytest.mark.parametrize(
    ("state", "gib", "new_gib", "all_reported", "admitted"),
    [
        (VmState.RUNNING, 4, 8, True, True),
        (VmState.RUNNING, 4, 9, True, False),
        (VmState.RUNNING, 4, 5, False, False),
        (VmState.RUNNING, 12, 12, False, True),
        (VmState.STOPPED, 4, 12, False, True),
    ],
)
def test_a_change_is_checked_if_it_needs_more_on_a_host(
    state: VmState, gib: int, new_gib: int, all_reported: bool, admitted: bool
) -> None:
    cluster = Cluster({})
    cluster.control.resync.over = all_reported
    vm = add_vm(cluster, gib, state=state)
    assert admits(cluster.control.check_change, vm, sized(new_gib)) == admitted


@pytest.mark.parametrize(
    ("gib", "new_gib", "rows"), [(4, 16, []), (4, 17, [3]), (4, 25, [3, 2]), (25, 25, [])]
)
def test_a_change_wakes_the_fewest_hosts_that_boot_soonest(
    gib: int, new_gib: int, rows: list[int]
) -> None:
    cluster = Cluster({}, {"state": HostState.BOOTING}, STANDBY, STANDBY)
    cluster.hosts[2].spec = replace(cluster.hosts[2].spec, boot_s=3600.0)
    woken = cluster.control.hosts_for_change(add_vm(cluster, gib), sized(new_gib))
    assert [host.row for host in woken] == rows


@pytest.mark.parametrize(("gib", "spares"), [(16, 1), (17, 0)])
def test_a_host_may_leave_if_the_others_keep_the_reserve(gib: int, spares: int) -> None:
    cluster = Cluster({}, {}, {}, STANDBY)
    add_vm(cluster, gib)
    assert cluster.control.spares(cluster.spec) == spares
    assert admits(cluster.control.check_without, cluster.hosts[0]) == bool(spares)


def test_a_spare_host_may_not_leave() -> None:
    cluster = Cluster(
        {}, {}, admission=Admission(AdmissionKind.SPARE_HOSTS, spare_hosts=("cna-1",))
    )
    assert [admits(cluster.control.check_without, host) for host in cluster.hosts] == [True, False]


BY_RESERVATIONS = replace(HALF, counts_reservations=True)


def test_counted_reservations_decide_orders_and_the_alarm_but_not_the_room_for_a_failure() -> None:
    cluster = Cluster({}, {}, admission=BY_RESERVATIONS)
    control, host = cluster.control, cluster.hosts[0]
    add_vm(cluster, 12)
    add_vm(cluster, 12)
    assert admits(control.check, sized(4))
    assert not control.shortages()
    assert admits(control.check_without, host)
    assert not control.missing_reserve(cluster.spec, without=host.name)

    assert control.spares(cluster.spec) == 0
    assert control.missing_reserve(cluster.spec, counts_memory=True)
    with pytest.raises(Refused):
        control.check_without(host, counts_memory=True)


def test_only_a_larger_reservation_is_refused_where_reservations_are_short() -> None:
    cluster = Cluster({}, admission=BY_RESERVATIONS)
    vm = add_vm(cluster, 12, spec=replace(sized(12), memory_reservation_bytes=9 * GIB))
    assert cluster.control.shortages()
    assert admits(cluster.control.check_change, vm, replace(vm.spec, memory_bytes=14 * GIB))
    more_reserved = replace(vm.spec, memory_reservation_bytes=10 * GIB)
    assert not admits(cluster.control.check_change, vm, more_reserved)


@pytest.mark.parametrize(("gib", "woken"), [(8, 0), (9, 1)])
def test_an_admitted_start_wakes_the_hosts_that_its_memory_needs(gib: int, woken: int) -> None:
    cluster = Cluster({}, STANDBY, STANDBY, admission=BY_RESERVATIONS)
    vm = add_vm(cluster, gib, state=VmState.STARTING)
    assert not cluster.control.refuse([vm])
    assert sum(len(hosts) for _, hosts in cluster.control.hosts_for_starts([vm])) == woken
