"""Order of the user's rules in a replay, and the rules that it refuses."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cluster.telemetry.observe.own_rules import RuleFile
from cluster.tools.observe.grid import ScrapeGrid
from cluster.tools.observe.rule_plan import MOST_EVALUATIONS, all_steps, own_steps
from cluster.tools.observe.rules import Rule, rules_of
from fusion.errors import InvalidInput

#: Evaluations every second are as many as a replay allows, or one more.
GRID = ScrapeGrid(first_s=0.5, interval_s=1.0, count=MOST_EVALUATIONS, first_ms=0)
LONGER = replace(GRID, count=MOST_EVALUATIONS + 1)


def steps_of(*rules, grid=GRID, **group):
    file = RuleFile(Path("mine.yaml"), [{"name": "g", "rules": list(rules), **group}])
    return own_steps([file], "lab", grid)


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
    assert len(steps_of(rule)) == 1


@pytest.mark.parametrize(
    ("rule", "reason"),
    [
        ({"record": "a", "expr": "up or a"}, "reads its own results"),
        ({"alert": "A", "expr": "count(ALERTS) > 3"}, 'ALERTS{alertname!="A"}'),
        ({"alert": "A", "expr": "ALERTS_FOR_STATE{alertname=~`A|B`}"}, "reads its own results"),
        ({"alert": "A", "expr": "up", "labels": {"a": "{{ $value }}"}}, "its label a uses"),
        ({"alert": "A", "expr": "up @ end()"}, "@ end()"),
        ({"alert": "A", "expr": 'rate(up{a="}"}[1s])'}, "[1s] needs two samples"),
    ],
)
def test_these_rules_are_refused(rule, reason):
    with pytest.raises(InvalidInput, match=r"^--rules mine\.yaml: a replay cannot") as raised:
        steps_of(rule)
    assert reason in str(raised.value)


def test_rules_that_read_each_other_are_refused():
    with pytest.raises(InvalidInput, match="its own results through"):
        steps_of({"record": "a", "expr": "b"}, {"record": "b", "expr": "a"})


def test_groups_are_refused_for_too_many_evaluations_and_unknown_keys():
    rule = {"record": "a", "expr": "up"}
    assert steps_of(rule, interval="1s")
    with pytest.raises(InvalidInput, match="evaluations"):
        steps_of(rule, interval="1s", grid=LONGER)
    with pytest.raises(InvalidInput, match="query_offset"):
        steps_of(rule, query_offset="1m")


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
