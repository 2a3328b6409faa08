"""Order of the user's rules in a replay, and the rules that it can't test."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cluster.telemetry.observe.own_rules import RuleFile
from cluster.tools.observe.grid import ScrapeGrid
from cluster.tools.observe.rule_plan import MOST_EVALUATIONS, all_steps, own_steps
from cluster.tools.observe.rules import Rule, rules_of
from cluster.tools.observe.untested_rules import untested_rules

#: Evaluations every second are as many as a replay allows, or one more.
GRID = ScrapeGrid(first_s=0.5, interval_s=1.0, count=MOST_EVALUATIONS, first_ms=0)
LONGER = replace(GRID, count=MOST_EVALUATIONS + 1)


def steps_of(*rules, grid=GRID, **group):
    file = RuleFile(Path("mine.yaml"), [{"name": "g", "rules": list(rules), **group}])
    return own_steps([file], "lab", grid)


def obstacles_of(*rules, **keys):
    return {it.name: it.obstacle for step in steps_of(*rules, **keys) for it in step if it.obstacle}


def test_a_rule_follows_those_that_it_reads():
    steps = steps_of(
        {"alert": "Meta", "expr": 'ALERTS{alertname=~"Hi.*"}'},
        {"alert": "High", "expr": "sum by (a) (rate(b:c[1m:5s])) > 1e3"},
        {"record": "b:c", "expr": '{__name__="a"}'},
        {"record": "a", "expr": "up"},
    )
    assert [step[0].name for step in steps] == ["a", "b:c", "High", "Meta"]


@pytest.mark.parametrize(
    "rule",
    [
        {"record": "host", "expr": 'sum by (host) (up{host="host"}) # host'},
        {"record": "host", "expr": 'label_replace(up, "host", "}", "a", "#") * on (host) up'},
        {"record": "process_up", "expr": 'process_up{a="1"}', "labels": {"a": "2"}},
        {"record": "rate", "expr": "rate (up[1s1ms])"},
        {"record": "a", "expr": 'a{level="1"}', "labels": {"level": "2"}},
        {"alert": "A", "expr": 'count(ALERTS{alertname!="A"})'},
        {"alert": "A", "expr": 'ALERTS{severity="info"}', "labels": {"severity": "page"}},
        {"alert": "A", "expr": "max_over_time(up[1s] @ 100)"},
        {"alert": "A", "expr": "up", "labels": {"a": "at {{ $labels.host }}"}},
        {"alert": "A", "expr": "up", "annotations": {"a": "{{ $value | humanize }}"}},
    ],
)
def test_these_rules_are_accepted(rule):
    assert obstacles_of(rule) == {}


@pytest.mark.parametrize(
    ("rule", "reason"),
    [
        ({"record": "a", "expr": "up or a"}, "reads its own results"),
        ({"alert": "A", "expr": "count(ALERTS) > 3"}, 'ALERTS{alertname!="A"}'),
        ({"alert": "A", "expr": "ALERTS_FOR_STATE{alertname=~`A|B`}"}, "reads its own results"),
        ({"alert": "A", "expr": "up", "labels": {"a": "{{ $value }}"}}, "its label a uses"),
        ({"alert": "A", "expr": "up @ end()"}, "@ end()"),
        ({"alert": "A", "expr": "absent(scrape_samples_scraped)"}, "has scrape_samples_scraped"),
        ({"alert": "A", "expr": 'rate(up{a="}"}[1s])'}, "[1s] needs two samples"),
    ],
)
def test_these_rules_are_skipped(rule, reason):
    found = obstacles_of(rule, {"record": "z", "expr": "up"})
    assert reason in found.pop(rule.get("alert") or rule["record"])
    assert found == {}


def test_only_the_rules_of_a_cycle_are_skipped():
    found = obstacles_of({"record": "a", "expr": "b"}, {"record": "b", "expr": "a"})
    assert "its own results through b" in found["a"]
    assert "its own results through a" in found["b"]
    reader = {"alert": "B", "expr": 'ALERTS{alertname="A"}'}
    assert list(obstacles_of(reader, {"alert": "A", "expr": '{__name__=~".+"}'})) == ["A"]


def test_groups_are_skipped_for_too_many_evaluations_and_unknown_keys():
    rule = {"record": "a", "expr": "up"}
    assert not obstacles_of(rule, interval="1s")
    assert "evaluations" in obstacles_of(rule, interval="1s", grid=LONGER)["a"]
    assert "query_offset" in obstacles_of(rule, query_offset="1m")["a"]


@pytest.mark.parametrize(
    ("expression", "missing"),
    [
        ("SUM by (a) (up offset 5m) > bool Inf or up * on (a) group_left up unless up", []),
        ("pve_up == 0 or rate(typo[1m]) > pve_up", ["pve_up", "typo"]),
        ('up{job="node",a="b"} or up{job=~"fusion-.*"}', ['up{job="node"}']),
        ('{__name__=~"pve_.*"} or {__name__=~"u."}', ['{__name__=~"pve_.*"}']),
    ],
)
def test_metrics_that_are_not_served_are_named(expression, missing):
    found = untested_rules(steps_of({"alert": "A", "expr": expression}), {("up", "fusion-lab")})
    assert [each.missing_metrics for each in found] == [missing] * bool(missing)


@pytest.mark.parametrize(
    ("expression", "is_tested"),
    [
        ("up == 1 or pve_up == 0", True),
        ('absent(up{a=")"}) or (up unless up) or pve_up', True),
        ("absent(node_x)", False),
        ("up > 1 or absent_over_time(sum(node_x)[1m:])", False),
        ("up unless on (a) node_x", False),
        ("up and on () (node_x or vector(0)) == 0", False),
    ],
)
def test_an_alert_that_fired_was_tested_unless_an_absence_can_fire_it(expression, is_tested):
    steps = steps_of({"alert": "A", "expr": expression})
    found = untested_rules(steps, {("up", "fusion-lab")}, {("A", steps[0][0].file)})
    assert [each.missing_metrics for each in found] == ([] if is_tested else [["node_x"]])


def test_a_rule_is_untested_if_one_that_it_reads_is():
    sources = {"a": "pve_up", "b": "up @ end()", "c": "up"}
    rules = [{"record": name, "expr": text} for name, text in sources.items()]
    rules += [{"alert": name.upper(), "expr": name} for name in sources]
    found = untested_rules(steps_of(*rules), {("up", "fusion-lab")})
    assert {each.rule for each in found} == {"a", "b", "A", "B"}


def test_a_built_in_alert_shares_the_step_of_its_name():
    built_in = [Rule("a", False, "up"), Rule("A", True, "up"), Rule("B", True, "up")]
    own = steps_of({"record": "a", "expr": "up"}, {"alert": "A", "expr": "a"})
    files = [[(rule.name, rule.file) for rule in step] for step in all_steps(built_in, own)]
    assert files == [
        [("a", "")],
        [("B", "")],
        [("a", "mine.yaml")],
        [("A", "mine.yaml"), ("A", "")],
    ]


def test_a_built_in_alert_follows_the_namesake_of_an_alert_that_it_reads():
    reader = {"alert": "B", "expr": 'up unless ALERTS{alertname="A"}'}
    built_in = rules_of([{"name": "g", "rules": [{"alert": "A", "expr": "up"}, reader]}], "")
    steps = all_steps(list(built_in), steps_of({"alert": "A", "expr": "up"}))
    assert [step[0].name for step in steps] == ["A", "B"]
