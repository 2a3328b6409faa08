"""Each amount and rule that limits placement, for single VMs and for batches."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from fusion.hosts.states import HostState
from fusion.policy.availability.restarts import Waiting, next_turns
from fusion.policy.destinations import choose
from fusion.policy.migration_facts import snapshot_of
from fusion.policy.placement import POLICIES, HostsSnapshot, PlacementRequest, place_all
from fusion.policy.rules import RuleIndex, Tenancy, matches, why_broken
from fusion.policy.snapshot import broken_rule, companions, fitting, near_memory, possible
from fusion.settings.balancing import Across, Rule, RuleKind, Strength
from fusion.spec import GIB, Placement, RestartPriority
from tests.support.migration.migration_facts import PRODUCTION, a_host, a_vm, with_spec

BALANCE, PACK = POLICIES[Placement.BALANCE], POLICIES[Placement.PACK]
WEB = PlacementRequest("web", "production", 2, GIB, 20_000.0, 0.0, expected_mhz=1000.0)
TOGETHER = Rule("together", RuleKind.TOGETHER, ("*",))
APART = Rule("apart", RuleKind.APART, ("*",))
ONLY_B = np.array([False, True])

#: Needs of a request, each with what hosts have left of it.
AMOUNTS = {
    "functions": "functions_free",
    "gpus": "gpus_free",
    "vcpus_in_all": "vcpus_free",
    "memory_reserved_bytes": "memory_unreserved_bytes",
}


def two_hosts(**columns: Any) -> HostsSnapshot:
    """Return the hosts a and b, with 8 cores, 20 GHz and 16 GiB each."""
    return replace(snapshot_of([a_host("a"), a_host("b")], np.zeros(2, dtype=bool)), **columns)


def packed(requests: list[PlacementRequest], hosts: HostsSnapshot) -> str:
    return "".join(each.host or "-" for each in place_all(requests, hosts, PACK))


def should(rule: Rule) -> Rule:
    return replace(rule, strength=Strength.SHOULD)


@pytest.mark.parametrize(("need", "left"), AMOUNTS.items())
@pytest.mark.parametrize("step_bytes", [0, 1], ids=["alike", "different"])
def test_an_amount_is_given_away_once(need: str, left: str, step_bytes: int) -> None:
    requests = [replace(WEB, memory_bytes=GIB + n * step_bytes, **{need: 3}) for n in range(4)]
    hosts = two_hosts(**{left: np.array([6, 5])})
    assert packed(requests, hosts) == "aab-"
    assert getattr(hosts, left).tolist() == [6, 5]
    assert packed(requests, two_hosts(**{left: None})) == "aaaa"


@pytest.mark.parametrize(("need", "left"), AMOUNTS.items())
def test_a_batch_tells_all_needs_apart(need: str, left: str) -> None:
    requests = [replace(WEB, **{need: amount}) for amount in (2, 5)]
    assert packed(requests, two_hosts(**{left: np.array([6, 5])})) == "ab"


def test_a_lack_of_what_a_vm_does_not_need_excludes_no_host() -> None:
    assert packed([WEB], two_hosts(memory_unreserved_bytes=np.array([-1, 0]))) == "a"


def test_pack_tells_expected_loads_apart() -> None:
    requests = [replace(WEB, expected_mhz=mhz) for mhz in (6000.0, 7000.0, 8000.0)]
    assert packed(requests, two_hosts()) == "aab"


@pytest.mark.parametrize("limit", [{"rules": (0,)}, {"allowed": ONLY_B}, {"wanted": ONLY_B}])
def test_vms_with_different_hosts_are_not_alike(limit: dict[str, Any]) -> None:
    other = replace(WEB, **limit)
    assert (WEB.like(other), other.like(WEB), WEB.like(replace(WEB))) == (False, False, True)


@pytest.mark.parametrize(("vcpus", "host"), [(8, "b"), (9, "-")])
def test_an_allowed_host_needs_a_core_for_each_vcpu(vcpus: int, host: str) -> None:
    assert packed([replace(WEB, vcpus=vcpus, allowed=ONLY_B)], two_hosts()) == host


def test_all_memory_is_near_on_hosts_without_nodes() -> None:
    assert near_memory(WEB, two_hosts()).tolist() == [True, True]


def test_a_batch_counts_the_vms_of_rules_in_its_own_table() -> None:
    requests, tenancy = [replace(WEB, rules=(0,)) for _ in range(3)], Tenancy.of([APART], "ab")
    assert packed(requests, two_hosts(tenancy=tenancy)) == "ab-"
    assert not tenancy.in_use(0)
    assert packed(requests, two_hosts()) == "aaa"


def test_only_must_rules_forbid_and_only_should_rules_are_conceded() -> None:
    tenancy = Tenancy.of([should(APART), APART], "ab")
    tenancy.add((0, 1), 0)
    assert tenancy.concessions((1, 0)).tolist() == [1, 0]
    assert tenancy.broken((0, 1), 0) == [APART, should(APART)]
    hosts = two_hosts(tenancy=tenancy)
    assert [broken_rule(replace(WEB, rules=(n,)), hosts, 0) for n in (0, 1)] == [None, APART]


def test_room_for_companions_is_sought_only_by_the_first_and_only_on_its_hosts() -> None:
    tenancy, first = Tenancy.of([should(TOGETHER)], "ab"), replace(WEB, rules=(0,))
    awaited = companions([first, replace(first, vm="db")], tenancy.rules)
    hosts = two_hosts(tenancy=tenancy, companions=awaited, memory_bytes=np.array([GIB, 2 * GIB]))
    assert possible(first, hosts).all()
    assert fitting(first, hosts).tolist() == [False, True]
    assert fitting(replace(first, allowed=~ONLY_B), hosts).tolist() == [True, False]
    tenancy.add((0,), 0)
    assert fitting(first, hosts).tolist() == [True, False]


def test_a_migration_prefers_a_host_with_room_for_those_that_follow() -> None:
    vm, other = (replace(a_vm(number), rules=(0,)) for number in (1, 2))
    facts = vm, a_host("source").spec, [a_host("a", used_gib=13), a_host("b")], PRODUCTION, PACK
    assert choose(*facts, others=[other]).host == "a"
    assert choose(*facts, others=[other], tenancy=Tenancy.of([TOGETHER], "ab")).host == "b"


def in_racks(strength: Strength, rows: list[int]) -> Tenancy:
    """Return VMs on ``rows``: two hosts of one rack, one of another, one of another cluster."""
    hosts = [replace(a_host(f"cna-{row}").spec, rack=rack) for row, rack in enumerate("xxyz")]
    hosts[3] = replace(hosts[3], cluster="test")
    rule = replace(APART, across=Across.RACKS, strength=strength)
    tenancy = RuleIndex([("production", rule)]).tenancy(hosts)
    for row in rows:
        tenancy.add((0,), row)
    return tenancy


def test_a_should_rule_fills_the_racks_of_its_cluster_evenly() -> None:
    tenancy = in_racks(Strength.SHOULD, [0, 1, 2])
    assert tenancy.concessions((0,)).tolist() == [1, 1, 0, 0]
    assert [len(tenancy.broken((0,), row)) for row in range(3)] == [1, 1, 0]
    assert Tenancy.of(tenancy.rules, "ab").named.all()


@pytest.mark.parametrize(
    ("strength", "rows", "crowded"),
    [
        (Strength.MUST, [0, 2], 0),
        (Strength.MUST, [0, 1, 2], 2),
        (Strength.SHOULD, [0, 1, 2], 0),
        (Strength.SHOULD, [0, 0, 1, 2], 3),
    ],
)
def test_vms_break_a_rule_in_a_rack_with_too_many(
    strength: Strength, rows: list[int], crowded: int
) -> None:
    assert in_racks(strength, rows).sharing(0, np.array(rows)).sum() == crowded


def test_vms_on_hosts_that_a_table_leaves_out_still_count() -> None:
    part = in_racks(Strength.MUST, [0, 1, 2]).of_hosts([1, 2, 3])
    assert part.elsewhere.tolist() == [1]
    assert part.sharing(0, np.array([0, 1])).tolist() == [True, False]
    assert part.of_hosts([2]).in_use(0)


def test_a_rule_without_vms_is_not_broken() -> None:
    assert not why_broken(replace(APART, across=Across.RACKS), {})


def test_a_name_with_brackets_matches_itself() -> None:
    assert matches(["web[1]"], "web[1]")


@pytest.mark.parametrize(
    ("changes", "turns"),
    [
        ({}, []),
        ({"cluster": "test"}, ["c"]),
        ({"cluster": "dead"}, [None]),
        ({"allowed": np.arange(4) == 1, "bound": "pinned"}, [None]),
    ],
)
def test_a_restart_waits_for_busy_hosts_only_if_it_may_have_one(
    changes: dict[str, Any], turns: list[str | None]
) -> None:
    faulty = replace(a_host("b"), state=HostState.FAULTY)
    facts = [
        a_host("a"),
        faulty,
        with_spec(a_host("c"), cluster="test"),
        with_spec(faulty, name="d", cluster="dead"),
    ]
    requests = replace(WEB, vcpus=99), replace(WEB, **changes)
    waiting = [Waiting(number, RestartPriority.HIGH, each) for number, each in enumerate(requests)]
    hosts, booting = snapshot_of(facts, np.zeros(4, dtype=bool)), np.array([1, 0, 0, 0])
    found = next_turns(waiting, hosts, booting, policy=BALANCE, restarts_per_host=1, now_s=0.0)
    assert [turn.host for turn in found] == turns


def test_vms_that_need_different_hosts_may_share_a_rack() -> None:
    tenancy = replace(Tenancy.of([APART], "ab"), rack=np.array([0, 0]))
    assert tenancy.sharing(0, np.array([0, 0, 1])).tolist() == [True, True, False]
