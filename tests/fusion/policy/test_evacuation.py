"""Destinations of migrations without a given one, and plans for emptying a host."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.base.reasons import is_lack_of_room
from fusion.hosts.states import HostState
from fusion.policy.destinations import choose, why_nowhere
from fusion.policy.evacuation import EvacuationPlan, evacuation
from fusion.policy.migration_checks import check_destination
from fusion.policy.migration_facts import HostFacts, VmFacts
from fusion.policy.obstacles import obstacles_of
from fusion.policy.placement import POLICIES
from fusion.policy.rules import Tenancy, rules_of
from fusion.settings.balancing import Rule, RuleKind
from fusion.settings.migration import MigrationSettings
from fusion.spec import CpuQos, Placement
from fusion.vms.states import VmState
from tests.support.migration.migration_facts import PRODUCTION, a_host, a_vm, with_spec

BALANCE, PACK = POLICIES[Placement.BALANCE], POLICIES[Placement.PACK]

SOURCE = a_host("cna-1", used_gib=8)


def emptied(vms: list[VmFacts], hosts: list[HostFacts]) -> EvacuationPlan:
    return evacuation(
        vms, SOURCE.spec, hosts, PRODUCTION, policy=BALANCE, settings=MigrationSettings()
    )


def moves(plan: EvacuationPlan) -> list[tuple[int, str]]:
    return [(move.vm.number, move.destination) for move in plan.moves]


# --- one VM


def test_the_policy_of_the_cluster_chooses_among_those_that_pass() -> None:
    hosts = [SOURCE, a_host("cna-2", used_gib=8), a_host("cna-3", used_gib=4)]
    assert choose(a_vm(), SOURCE.spec, hosts, PRODUCTION, BALANCE).host == "cna-3"
    assert choose(a_vm(), SOURCE.spec, hosts, PRODUCTION, PACK).host == "cna-2"


def test_the_source_is_no_destination_however_empty_it_is() -> None:
    hosts = [a_host("cna-1"), a_host("cna-2", used_gib=12)]
    assert choose(a_vm(), SOURCE.spec, hosts, PRODUCTION, BALANCE).host == "cna-2"


def test_hosts_that_fail_any_check_are_left_out() -> None:
    hosts = [
        with_spec(a_host("cna-2"), cpu_generation="skylake"),
        with_spec(a_host("cna-3"), networks=("other",)),
        replace(a_host("cna-4"), state=HostState.MAINTENANCE),
        a_host("cna-5", used_gib=14),
    ]
    vm = a_vm()
    assert choose(vm, SOURCE.spec, hosts, PRODUCTION, BALANCE).host == "cna-3"
    chosen = choose(vm, SOURCE.spec, [hosts[0], *hosts[2:]], PRODUCTION, BALANCE)
    assert chosen.host == "cna-5"


def test_a_refusal_lists_the_hosts_by_failed_check() -> None:
    hosts = [
        SOURCE,
        *(a_host(f"cna-{number}", used_gib=15) for number in range(2, 7)),
        replace(a_host("cna-7"), withdrawn=True),
        with_spec(a_host("test-1"), cluster="test"),
    ]
    decision = choose(a_vm(), SOURCE.spec, hosts, PRODUCTION, BALANCE)
    assert decision.host is None
    assert decision.why == (
        "no other host in cluster production can take VM web-1 (memory: cna-2, cna-3, cna-4 and 2 "
        "more; host: cna-7)"
    )


def test_a_refusal_names_hosts_on_standby_as_such() -> None:
    hosts = [
        SOURCE,
        replace(a_host("cna-2"), standby=True),
        replace(a_host("cna-3", used_gib=15), standby=True),
    ]
    why = why_nowhere(a_vm(), SOURCE.spec, hosts, PRODUCTION)
    assert "(on standby: cna-2; memory, on standby: cna-3)" in why


def test_a_cluster_of_one_host_has_no_destination() -> None:
    assert why_nowhere(a_vm(), SOURCE.spec, [SOURCE], PRODUCTION) == (
        "cluster production has no other host for VM web-1; add one"
    )


# --- all VMs of a host


def test_the_largest_leave_first_and_the_first_of_equals() -> None:
    vms = [a_vm(1, gib=1), a_vm(4, gib=4), a_vm(3, gib=2), a_vm(2, gib=2)]
    plan = emptied(vms, [SOURCE, a_host("cna-2")])
    assert [move.vm.number for move in plan.moves] == [4, 2, 3, 1]
    assert plan.stuck == ()


def test_where_there_is_room_they_are_spread_as_the_cluster_is_set() -> None:
    plan = emptied(
        [a_vm(number) for number in range(1, 7)], [SOURCE, a_host("cna-2"), a_host("cna-3")]
    )
    assert Counter(host for _, host in moves(plan)) == {"cna-2": 3, "cna-3": 3}


def test_where_spreading_leaves_one_behind_they_are_fitted_tightly() -> None:
    """Balanced, the VM of 6 GiB takes a host with 8 GiB free, and no room is left for the second
    one of 4 GiB.
    """
    hosts = [SOURCE, a_host("cna-2", used_gib=8), a_host("cna-3", gib=20, used_gib=14)]
    vms = [a_vm(1, gib=6), a_vm(2, gib=4), a_vm(3, gib=4)]
    plan = emptied(vms, hosts)
    assert plan.stuck == ()
    assert moves(plan) == [(1, "cna-3"), (2, "cna-2"), (3, "cna-2")]
    one_by_one = [choose(vm, SOURCE.spec, hosts, PRODUCTION, BALANCE).host for vm in vms]
    assert one_by_one[0] == "cna-2"


def test_stuck_vms_have_a_reason_and_the_others_leave() -> None:
    vms = [
        replace(a_vm(1), state=VmState.PAUSED),
        a_vm(2, gpu="A100"),
        a_vm(3, gib=30),
        a_vm(4, gib=2),
        a_vm(5, gib=10),
        a_vm(6, gib=8),
    ]
    plan = emptied(vms, [SOURCE, a_host("cna-2", used_gib=4)])
    assert moves(plan) == [(5, "cna-2"), (4, "cna-2")]
    reasons = {stuck.vm.number: stuck.reason for stuck in plan.stuck}
    assert set(reasons) == {1, 2, 3, 6}
    assert "is paused" in reasons[1]
    assert "A100 GPU" in reasons[2]
    assert reasons[3] == "the other hosts need another 30 GiB of memory for VM web-3"
    assert reasons[6] == "the other hosts need another 8 GiB of memory for VM web-6"


OTHER = a_host("cna-2")


@pytest.mark.parametrize(
    ("vm", "others", "summary", "setting"),
    [
        ({"gib": 10}, [OTHER], "needs another 14 GiB of memory for 2 VMs", "memory_overcommit"),
        (
            {"gib": 17},
            [a_host("cna-3", used_gib=9), OTHER],
            "needs another 35 GiB of memory for 3 VMs",
            "memory_overcommit",
        ),
        (
            {},
            [with_spec(OTHER, vcpus_per_core=3 / OTHER.spec.cpus)],
            "needs another 3 vCPUs for 2 VMs",
            "vcpus_per_core",
        ),
        (
            {"cpu": CpuQos(shares=2000, reservation_mhz=300.0)},
            [replace(OTHER, cpu_reserved_mhz=OTHER.spec.vm_cpu_mhz - 400)],
            "needs another 500 MHz of unreserved CPU for 2 VMs",
            "cpu.reservation",
        ),
        ({"pinned_to": "cna-1"}, [OTHER], "has 3 VMs pinned to it", "pinned_to"),
        ({}, [], "has 3 VMs and no other host", "add a second host"),
        (
            {"gib": 17},
            [replace(OTHER, withdrawn=True)],
            "has 3 VMs without a destination (hosts out of service)",
            "in service",
        ),
    ],
)
def test_a_cause_is_said_once_with_its_amount_and_setting(vm, others, summary, setting) -> None:
    plan = emptied([a_vm(number, **vm) for number in (1, 2, 3)], [SOURCE, *others])
    [obstacle] = obstacles_of("cna-1", {each.vm.spec.name: each.reason for each in plan.stuck})
    assert obstacle.summary == summary
    assert setting in obstacle.reason
    assert is_lack_of_room(obstacle.reason) == summary.startswith("needs another")


Sizes = st.lists(st.integers(1, 8), max_size=12)


@given(Sizes, st.lists(st.integers(0, 16), min_size=1, max_size=4), st.integers(0, 3))
def test_all_that_leave_fit_together(sizes: list[int], used: list[int], reserved: int) -> None:
    """In addition, no VM stays that still has room elsewhere."""
    cpu = CpuQos(shares=2000, reservation_mhz=reserved * 1000.0)
    vms = [a_vm(number, gib=gib, cpu=cpu) for number, gib in enumerate(sizes, start=1)]
    hosts = [SOURCE, *(a_host(f"cna-{row}", used_gib=gib) for row, gib in enumerate(used, start=2))]
    plan = emptied(vms, hosts)
    after = {host.spec.name: host for host in hosts}
    for move in plan.moves:
        host = after[move.destination]
        checks = check_destination(move.vm, SOURCE.spec, host, PRODUCTION)
        assert all(check.passed for check in checks)
        after[move.destination] = replace(
            host,
            memory_committed_bytes=host.memory_committed_bytes + move.vm.spec.memory_bytes,
            cpu_reserved_mhz=host.cpu_reserved_mhz + move.vm.spec.cpu.reservation_mhz,
        )
    assert len(plan.moves) + len(plan.stuck) == len(vms)
    for stuck in plan.stuck:
        left = [
            check_destination(stuck.vm, SOURCE.spec, host, PRODUCTION) for host in after.values()
        ]
        assert all(any(not check.passed for check in checks) for checks in left)


# --- rules


PAIR = Rule("pair", RuleKind.TOGETHER, ("web-1", "web-2"))
SPREAD = Rule("spread", RuleKind.APART, ("web-1", "web-2"))


def under(rule: Rule, hosts: list[HostFacts], *, awaited: int = 0, **sizes: int) -> EvacuationPlan:
    """Return the plan for ``web-1`` to ``web-3``, of which the first two are under ``rule``.

    The VM ``awaited`` is not on the host, but starts at the same time.
    """
    vms = [a_vm(number, gib=sizes.get(f"web_{number}", 2)) for number in (1, 2, 3)]
    vms = [replace(vm, rules=rules_of([rule], vm.spec.name)) for vm in vms]
    return evacuation(
        [vm for vm in vms if vm.number != awaited],
        SOURCE.spec,
        hosts,
        PRODUCTION,
        policy=BALANCE,
        settings=MigrationSettings(),
        tenancy=Tenancy.of([rule], [host.spec.name for host in hosts]),
        others=[vm for vm in vms if vm.number == awaited],
    )


def test_vms_that_share_a_host_leave_for_one_with_room_for_all() -> None:
    hosts = [SOURCE, a_host("cna-2", used_gib=11), a_host("cna-3", used_gib=12)]
    assert dict(moves(under(PAIR, hosts, web_1=3))) == {1: "cna-2", 2: "cna-2", 3: "cna-3"}


def test_a_vm_leaves_for_a_host_with_room_for_one_that_starts() -> None:
    hosts = [SOURCE, a_host("cna-2", used_gib=9), a_host("cna-3", used_gib=11)]
    assert dict(moves(under(PAIR, hosts, awaited=2, web_1=1, web_2=6, web_3=1)))[1] == "cna-2"
    assert dict(moves(under(PAIR, hosts[:1] + hosts[2:], awaited=2, web_2=6)))[1] == "cna-3"


def test_vms_that_share_a_host_stay_together_if_one_cannot_leave() -> None:
    plan = under(PAIR, [SOURCE, a_host("cna-2", used_gib=12)], web_1=5)
    assert moves(plan) == [(3, "cna-2")]
    reasons = {stuck.vm.number: stuck.reason for stuck in plan.stuck}
    assert "of memory" in reasons[1]
    assert "rule pair: web-1, web-2 must be on the same host" in reasons[2]


def test_vms_that_are_kept_apart_leave_for_different_hosts() -> None:
    hosts = [SOURCE, a_host("cna-2"), a_host("cna-3", used_gib=12)]
    found = dict(moves(under(SPREAD, hosts)))
    assert {found[1], found[2]} == {"cna-2", "cna-3"}
    plan = under(SPREAD, hosts[:2])
    assert len(plan.moves) == 2
    assert "rule spread" in plan.stuck[0].reason
