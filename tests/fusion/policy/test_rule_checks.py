"""Mistakes in rules for the hosts of VMs, and rules that contradict each other."""

from __future__ import annotations

from dataclasses import replace
from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.policy.rule_checks import Members, rule_violations
from fusion.policy.rule_contradictions import contradictions
from fusion.policy.rules import rules_of, why_broken
from fusion.settings.balancing import Rule, RuleKind, Strength

TOGETHER, APART, HOSTS = RuleKind
MUST, SHOULD, MUST_NOT, SHOULD_NOT = Strength
NAMES = ("db-1", "db-2", "db-3", "web")
MEMBERS = Members(
    "production", ["cna-1", "cna-2", "cna-3"], dict.fromkeys(NAMES, ""), {"old": "test"}
)


def apart(*vms: str, name: str = "spread") -> Rule:
    return Rule(name, APART, vms)


def together(*vms: str, name: str = "pair") -> Rule:
    return Rule(name, TOGETHER, vms)


def on(vms: str, *hosts: str, name: str = "licence", strength: Strength = MUST) -> Rule:
    return Rule(name, HOSTS, (vms,), hosts, strength)


@pytest.mark.parametrize(
    ("rule", "field", "sentence"),
    [
        (apart("db-*", name="a:b"), "name", "'a:b' is not a valid name"),
        (apart("db-*", name=""), "name", "1 to 255 printable characters"),
        (apart("db-*", name="n" * 256), "name", "1 to 255"),
        (apart("db-1", "db-9"), "vms[1]", "VM 'db-9' not found in cluster production; did you"),
        (apart("db-1", "old"), "vms[1]", "VM old is in cluster test, not production"),
        (apart("db-1"), "vms", "a keep-apart rule needs more VMs than just db-1"),
        (apart(), "vms", "missing"),
        (on("db-*"), "hosts", "missing"),
        (on("db-*", "cna-9"), "hosts[0]", "host 'cna-9' not found in cluster production; did you"),
        (on("db-*", "x*"), "hosts[0]", "'x*' doesn't match any host"),
        (
            on("db-*", "cna-*", strength=MUST_NOT),
            "hosts",
            "excludes every host in cluster production",
        ),
        (
            replace(apart("db-*"), hosts=("cna-1",)),
            "hosts",
            "a keep-apart rule doesn't accept hosts",
        ),
        (
            replace(apart("db-*"), strength=MUST_NOT),
            "strength",
            "use must, or change the kind to keep-together",
        ),
        (
            replace(together("db-*"), strength=SHOULD_NOT),
            "strength",
            "use should, or change the kind to keep-a",
        ),
    ],
)
def test_a_mistake_has_its_place_and_a_remedy(rule: Rule, field: str, sentence: str) -> None:
    (fault,) = rule_violations(rule, MEMBERS)
    assert fault.field == field
    assert sentence in fault.sentence


@pytest.mark.parametrize(
    "rule",
    [
        apart("later-*"),
        apart("n" * 3 + "*", name="n" * 255),
        on("later-*", "cna-1", strength=SHOULD_NOT),
        on("web", "cna-*", strength=SHOULD_NOT),
    ],
)
def test_patterns_may_match_no_vm_yet(rule: Rule) -> None:
    assert not list(rule_violations(rule, MEMBERS))
    assert not contradictions([rule], MEMBERS)


@pytest.mark.parametrize(
    ("rules", "clause"),
    [
        ([apart("db-*"), together("db-1", "db-3", "web")], "db-1 and db-3 cannot do both"),
        ([apart("new-*"), together("new-*")], "a VM new-* and a VM new-* cannot do both"),
        (
            [
                together("db-1", "db-2"),
                together("db-2", "db-3", name="other"),
                apart("db-1", "db-3"),
            ],
            "db-1 and db-3 cannot do both",
        ),
        ([on("db-1", "cna-1"), on("db-*", "cna-1", name="no", strength=MUST_NOT)], "left for db-1"),
        (
            [on("db-1", "cna-1"), on("db-2", "cna-2", name="b"), together("db-1", "db-2")],
            "no host is left for db-1 and db-2",
        ),
        ([on("new-*", "cna-1"), on("new-*", "cna-2", name="b")], "no host is left for a VM new-*"),
        (
            [apart("db-1", "db-2", "db-3", "web")],
            "4 VMs each need their own host, but the rules allow only 3",
        ),
        (
            [apart("db-1", "db-2", "db-3"), on("db-*", "cna-[12]")],
            "3 VMs each need their own host, but the rules allow only 2",
        ),
    ],
)
def test_contradictions_name_all_rules(rules: list[Rule], clause: str) -> None:
    (found,) = contradictions(rules, MEMBERS)
    assert {rule.name for rule in found.rules} == {rule.name for rule in rules}
    assert all(repr(rule.name) in found.sentence for rule in rules)
    assert clause in found.sentence
    for rule in rules:
        weaker = replace(rule, strength=SHOULD_NOT if rule.strength is MUST_NOT else SHOULD)
        for other in (replace(rule, enabled=False), weaker):
            changed = [other if each is rule else each for each in rules]
            assert not contradictions(changed, MEMBERS)


def test_a_pinned_vm_can_contradict_a_rule() -> None:
    members = replace(MEMBERS, vms={"db-1": "cna-3", "db-2": ""})
    (found,) = contradictions([on("db-1", "cna-1")], members)
    assert "db-1 is pinned to cna-3" in found.sentence


RULES = st.lists(
    st.builds(
        Rule,
        name=st.uuids().map(str),
        kind=st.sampled_from(RuleKind),
        vms=st.lists(st.sampled_from(NAMES), min_size=1, max_size=3).map(tuple),
        hosts=st.lists(st.sampled_from(MEMBERS.hosts), min_size=1, max_size=2).map(tuple),
        strength=st.sampled_from([MUST, MUST_NOT]),
    ),
    max_size=5,
)


def can_hold(rules: list[Rule]) -> bool:
    """Return whether any of all placements keeps ``rules``."""
    for hosts in product(MEMBERS.hosts, repeat=len(NAMES)):
        host_of = dict(zip(NAMES, hosts, strict=True))
        if not any(
            why_broken(rule, {vm: host for vm, host in host_of.items() if rules_of([rule], vm)})
            for rule in rules
        ):
            return True
    return False


@given(RULES)
def test_contradictions_are_found_where_no_placement_keeps_the_rules(rules: list[Rule]) -> None:
    rules = [replace(rule, strength=MUST) if rule.kind is not HOSTS else rule for rule in rules]
    found = contradictions(rules, MEMBERS)
    if found:
        assert not can_hold(rules)
        assert all(not can_hold(list(each.rules)) for each in found)
    elif sum(rule.kind is APART for rule in rules) < 2:
        assert can_hold(rules)
