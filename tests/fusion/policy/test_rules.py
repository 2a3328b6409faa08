"""Rules for the hosts of VMs: allowed hosts, preferences, and VMs that need room together."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.hosts.states import HostState
from fusion.policy.launch import empty
from fusion.policy.placement import (
    HOST_STATES,
    POLICIES,
    Decision,
    HostsSnapshot,
    PlacementRequest,
    place_all,
)
from fusion.policy.rules import NOWHERE, RuleIndex, Tenancy, rules_of, sentence, why_broken
from fusion.policy.snapshot import companions
from fusion.policy.supervised import Supervised
from fusion.settings.balancing import Across, Rule, RuleKind, Strength
from fusion.spec import Placement
from tests.support.worlds.vrm_world import host, vm

TOGETHER, APART, HOSTS = RuleKind
MUST, SHOULD, MUST_NOT, SHOULD_NOT = Strength
PAIR = Rule("pair", TOGETHER, ("db-*",))
SPREAD = Rule("spread", APART, ("db-*",))


def snapshot(*rules: Rule, hosts: int = 3, gib: int = 16) -> HostsSnapshot:
    specs = [host(f"cna-{number}", gib=gib) for number in range(1, hosts + 1)]
    now = empty(specs, np.zeros(hosts, dtype=np.bool_))
    return replace(now, tenancy=Tenancy.of(rules, now.names))


def request(name: str, rules: tuple[Rule, ...], gib: int = 2) -> PlacementRequest:
    return replace(PlacementRequest.of(vm(name, gib=gib)), rules=rules_of(rules, name))


def placed(names: list[str], *rules: Rule, hosts: int = 3) -> list[Decision]:
    now = snapshot(*rules, hosts=hosts)
    requests = [request(name, rules) for name in names]
    now = replace(now, companions=companions(requests, rules))
    return place_all(requests, now, POLICIES[Placement.BALANCE])


@pytest.mark.parametrize(
    ("rule", "possible"),
    [
        (PAIR, [True, False, False]),
        (SPREAD, [False, True, True]),
        (Rule("r", HOSTS, ("db-*",), ("cna-[12]",)), [True, True, False]),
        (Rule("r", HOSTS, ("db-*",), ("cna-3",), MUST_NOT), [True, True, False]),
        (replace(PAIR, strength=SHOULD), [True, True, True]),
        (Rule("r", HOSTS, ("db-*",), ("cna-3",), SHOULD_NOT), [True, True, True]),
    ],
)
def test_must_rules_exclude_hosts(rule: Rule, possible: list[bool]) -> None:
    tenancy = Tenancy.of([rule], ["cna-1", "cna-2", "cna-3"])
    tenancy.add([0], 0)
    assert tenancy.forbidden([0]).tolist() == [not each for each in possible]
    assert (tenancy.concessions([0]) > 0).any() != rule.strength.strict


def test_a_vm_does_not_hinder_itself() -> None:
    tenancy = Tenancy.of([PAIR, SPREAD], ["cna-1", "cna-2"])
    tenancy.add([0, 1], 0)
    assert not tenancy.forbidden([0, 1], own=0).any()


def test_vms_on_hosts_that_are_left_out_still_count() -> None:
    tenancy = Tenancy.of([PAIR], ["cna-1", "cna-2"])
    tenancy.add([0], 0)
    assert tenancy.of_hosts([1]).forbidden([0]).all()
    tenancy.add([0], 0, times=-1)
    tenancy.add([0], NOWHERE)
    assert tenancy.forbidden([0]).all()


def test_a_refusal_names_the_rule() -> None:
    *_, last = placed(["db-1", "db-2", "db-3"], SPREAD, hosts=2)
    assert last.host is None
    assert sentence(SPREAD) == "rule spread: db-* must be on different hosts"
    assert f"2 can't run it ({sentence(SPREAD)})" in last.why


def test_should_rules_yield_only_where_no_host_satisfies_them() -> None:
    spread = replace(SPREAD, strength=SHOULD)
    hosts = [decision.host for decision in placed(["db-1", "db-2", "db-3"], spread, hosts=2)]
    assert len({*hosts[:2]}) == 2
    assert hosts[2] is not None


def test_the_first_of_several_vms_leaves_room_for_the_others() -> None:
    now = snapshot(PAIR)
    now.memory_committed_bytes[:] = [9 << 30, 8 << 30, 10 << 30]
    requests = [request("db-1", (PAIR,), gib=1), request("db-2", (PAIR,), gib=7)]
    requests.append(request("web", (PAIR,), gib=6))
    now = replace(now, companions=companions(requests, [PAIR]))
    hosts = [each.host for each in place_all(requests, now, POLICIES[Placement.PACK])]
    assert hosts[:2] == ["cna-2", "cna-2"]


def test_rules_that_share_vms_need_room_for_all_of_them() -> None:
    rules = (Rule("a", TOGETHER, ("x", "y")), Rule("b", TOGETHER, ("y", "z")), SPREAD)
    requests = [request(name, rules) for name in ("x", "y", "z", "db-1")]
    found = companions(requests, rules)
    assert {rule: [each.vm for each in vms] for rule, vms in found.items()} == {
        0: ["x", "y", "z"],
        1: ["x", "y", "z"],
    }


def test_companions_follow_their_own_rules_as_well() -> None:
    licence = Rule("licence", HOSTS, ("db-2",), ("cna-3",))
    hosts = [each.host for each in placed(["db-1", "db-2"], PAIR, licence)]
    assert hosts == ["cna-3", "cna-3"]


class Stubborn:
    """Chooses the first host without looking at any rule, and tries to change the rules."""

    def place(self, request: PlacementRequest, hosts: HostsSnapshot) -> Decision:
        if hosts.tenancy is not None and hosts.tenancy.count.flags.writeable:
            hosts.tenancy.count[:] = 0
        return Decision(hosts.names[0])


def test_a_custom_policy_cannot_break_a_must_rule() -> None:
    policy = Supervised("stubborn.py:Stubborn", Stubborn(), str)
    requests = [request(name, (SPREAD,)) for name in ("db-1", "db-2")]
    first, second = place_all(requests, snapshot(SPREAD), policy)
    assert first.host == "cna-1"
    assert second.host is None
    assert "rule spread" in second.why


def test_patterns_apply_by_cluster_and_disabled_rules_to_none() -> None:
    index = RuleIndex(
        [
            ("test", SPREAD),
            ("production", replace(PAIR, enabled=False)),
            ("production", Rule("both", APART, ("db-1", "db-[0-9]", "web"))),
        ]
    )
    assert [rule.name for rule in index.rules] == ["spread", "both"]
    assert (index.of_vm("test", "db-1"), index.of_vm("production", "db-1")) == ((0,), (1,))
    assert (index.of_vm("production", "web"), index.of_vm("production", "db-10")) == ((1,), ())


@pytest.mark.parametrize(
    ("rule", "clause"),
    [
        (PAIR, "db-1 is on a, db-3 is on b"),
        (SPREAD, "db-1 is on a, db-2 is on a"),
        (Rule("r", HOSTS, ("db-*",), ("a",)), "db-3 is on b"),
        (Rule("r", HOSTS, ("db-*",), ("a",), MUST_NOT), "db-1 is on a, db-2 is on a"),
        (Rule("r", HOSTS, ("db-*",), ("[ab]",)), ""),
    ],
)
def test_broken_rules_are_explained(rule: Rule, clause: str) -> None:
    assert why_broken(rule, {"db-1": "a", "db-2": "a", "db-3": "b"}) == clause


NAMES = ("a-1", "a-2", "b-1", "b-2", "b-3")
RULES = st.lists(
    st.builds(
        Rule,
        name=st.uuids().map(str),
        kind=st.sampled_from(RuleKind),
        vms=st.lists(st.sampled_from([*NAMES, "a-*", "*"]), min_size=1, max_size=3).map(tuple),
        hosts=st.lists(st.sampled_from(["cna-1", "cna-[23]"]), min_size=1).map(tuple),
        strength=st.sampled_from([MUST, SHOULD]),
    ),
    max_size=4,
)


@given(rules=RULES, order=st.permutations(NAMES), policy=st.sampled_from(Placement))
def test_no_placement_breaks_a_must_rule(
    rules: list[Rule], order: list[str], policy: Placement
) -> None:
    now = snapshot(*rules, gib=6)
    requests = [request(name, tuple(rules)) for name in order]
    now = replace(now, companions=companions(requests, rules))
    decisions = place_all(requests, now, POLICIES[policy])
    for rule in rules:
        host_of = {
            each.vm: decision.host
            for each, decision in zip(requests, decisions, strict=True)
            if decision.host is not None and rules_of([rule], each.vm)
        }
        assert not (rule.strength.strict and why_broken(rule, host_of))


RACKS = Rule("tiers", APART, ("db-*",), across=Across.RACKS)


def in_racks(rule: Rule, *, per_rack: int = 2, racks: int = 2) -> HostsSnapshot:
    """Return hosts of cluster c in racks, and one of another cluster in a rack of its own."""
    specs = [
        replace(host(f"cna-{rack}{number}", gib=16), rack=f"rack-{rack}")
        for rack in range(racks)
        for number in range(per_rack)
    ]
    specs.append(replace(host("other", cluster="d", gib=16), rack="rack-d"))
    index = RuleIndex([(specs[0].cluster, rule)])
    now = empty(specs, np.zeros(len(specs), dtype=np.bool_))
    return replace(now, tenancy=index.tenancy(specs))


def racks_of(decisions: list[Decision]) -> list[str]:
    return [each.host[4] if each.host else "" for each in decisions]


def test_vms_that_must_be_in_different_racks_have_one_each():
    requests = [request(f"db-{number}", (RACKS,)) for number in range(3)]
    decisions = place_all(requests, in_racks(RACKS), POLICIES[Placement.PACK])
    assert racks_of(decisions) == ["0", "1", ""]
    assert "rule tiers: db-* must be in different racks" in decisions[2].why


@given(st.integers(1, 12), st.integers(2, 4), st.sampled_from(Placement))
def test_vms_that_should_be_in_different_racks_are_spread_evenly(count, racks, placement):
    rule = replace(RACKS, strength=SHOULD)
    now = in_racks(rule, racks=racks, per_rack=3)
    requests = [request(f"db-{number}", (rule,), gib=1) for number in range(count)]
    used = racks_of(place_all(requests, now, POLICIES[placement]))
    numbers = [used.count(str(rack)) for rack in range(racks)]
    assert sum(numbers) == count
    assert max(numbers) - min(numbers) <= 1


def test_a_lost_rack_does_not_keep_vms_down_that_should_be_spread():
    rule = replace(RACKS, strength=SHOULD)
    now = in_racks(rule)
    state = now.state.copy()
    state[:2] = HOST_STATES.index(HostState.FAULTY)
    requests = [request(f"db-{number}", (rule,)) for number in range(3)]
    decisions = place_all(requests, replace(now, state=state), POLICIES[Placement.BALANCE])
    assert racks_of(decisions) == ["1", "1", "1"]


def test_vms_on_hosts_that_a_table_leaves_out_still_count_for_their_rack():
    tenancy = in_racks(RACKS).tenancy
    tenancy.add([0], 0)
    assert tenancy.of_hosts([1, 2]).forbidden([0]).tolist() == [True, False]


@pytest.mark.parametrize(
    ("strength", "host_of", "clause"),
    [
        (MUST, {"db-1": "a1", "db-2": "a2"}, "db-1 and db-2 are in a"),
        (MUST, {"db-1": "a1", "db-2": "b1"}, ""),
        (SHOULD, {"db-1": "a1", "db-2": "a2"}, "db-1 and db-2 are in a"),
        (SHOULD, {"db-1": "a1", "db-2": "a2", "db-3": "b1"}, ""),
        (MUST, {"db-1": "a1", "db-2": "a2", "db-3": "a2"}, "db-1, db-2 and db-3 are in a"),
        (
            SHOULD,
            {"db-1": "a1", "db-2": "a2", "db-3": "a2", "db-4": "a1", "db-5": "b1"},
            "4 of them are in a, and 1 in b",
        ),
    ],
)
def test_broken_rules_across_racks_name_the_rack(strength, host_of, clause):
    rack_of = {"a1": "a", "a2": "a", "b1": "b"}
    assert why_broken(replace(RACKS, strength=strength), host_of, rack_of) == clause
