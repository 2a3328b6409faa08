"""Rules by which the headline of a comparison counts a design as better or worse."""

from __future__ import annotations

from dataclasses import replace
from math import inf
from typing import Any

import pytest

from cluster.tools.survey.designs.capacity import Redundancy, Shortage, Usage
from cluster.tools.survey.designs.changes import changes_of
from cluster.tools.survey.designs.column import Column
from cluster.tools.survey.findings.worst_cases import (
    FailureKind,
    Interruption,
    SideEffect,
    WorstCase,
)
from fusion.units import GIB
from tests.cluster.tools.survey.columns import ARRAY, column

Fields = dict[str, Any]


def verdicts(before: Column, after: Column) -> set[str]:
    return {f"{each.direction} {each.topic}" for each in changes_of(before, after)}


def restarts(longest_s: float) -> Fields:
    return {"restarted": Interruption(9, longest_s)}


def after_failure(resource: str, share: float, **more: Any) -> Fields:
    return {"capacity": {f"{resource}_after_failure": Usage(share), **more}}


@pytest.mark.parametrize(
    ("good", "bad", "topic"),
    [
        ({}, {}, None),
        (restarts(20.0), restarts(24.9), None),
        (restarts(20.0), restarts(25.0), "downtime"),
        (restarts(181.0), restarts(200.0), None),
        (restarts(180.0), restarts(200.0), "downtime"),
        ({"affected": 2}, {"affected": 4}, None),
        ({"affected": 2}, {"affected": 5}, "affected"),
        ({"affected": 31}, {"affected": 40}, None),
        ({"affected": 30}, {"affected": 40}, "affected"),
        ({"affected": 0}, {"affected": 1}, "affected"),
        ({}, {"staying_down": 1}, "staying-down"),
        ({}, {"lost_writes_s": 900.0}, "lost-writes"),
        ({}, {"loses_data": True}, "lost-writes"),
        ({}, {"services_down_s": {"shop": 4.9}}, None),
        ({}, {"services_down_s": {"shop": 5.0}}, "services-down"),
        ({"services_down_s": {"shop": 60.0}}, {"services_down_s": {"shop": inf}}, "services-down"),
        ({"services_down_s": {"shop": inf}}, {"services_down_s": {"shop": inf}}, None),
        ({}, {"side_effects": (SideEffect.NO_QUORUM,)}, "side-effects"),
        ({}, {"redundancy": Redundancy(1_799.0)}, None),
        ({}, {"redundancy": Redundancy(1_800.0)}, "redundancy"),
        ({"redundancy": Redundancy(9e4)}, {"redundancy": Redundancy(inf)}, "redundancy"),
        ({"redundancy": Redundancy(None)}, {"redundancy": Redundancy(inf)}, None),
        ({}, after_failure("memory", 0.549), None),
        ({}, after_failure("memory", 0.55), "memory"),
        ({}, after_failure("storage", 0.549), None),
        ({}, after_failure("storage", inf), "storage"),
        ({}, {"capacity": {"vms_without_ha": 1}}, "vms-without-ha"),
        ({}, {"capacity": {"intolerant": ("c",)}}, "tolerates-host-failure"),
    ],
)
def test_a_difference_counts_both_ways_unless_it_is_noise(
    good: Fields, bad: Fields, topic: str | None
) -> None:
    one, other = column("a", **good), column("b", **bad)
    assert verdicts(one, other) == ({f"worse {topic}"} if topic else set())
    assert verdicts(other, one) == ({f"better {topic}"} if topic else set())


@pytest.mark.parametrize(
    ("lack", "expected"),
    [
        ({"setup": {"vms": ("db", "web", "wiki", "more")}}, {"better downtime"}),
        ({"setup": {"vms": ("db", "web")}}, {"worse vms", "not_compared vms"}),
        ({"setup": {"vms": ("db", "web", "other")}}, {"worse vms", "not_compared vms"}),
        ({"capacity": {"shortage": Shortage(1, GIB, "")}}, {"worse vms", "not_compared vms"}),
        ({"tried": 3}, {"not_compared tried"}),
        ({"staying_down": 1}, {"worse staying-down"}),
    ],
)
def test_a_quicker_restart_counts_only_if_all_vms_took_part(
    lack: Fields, expected: set[str]
) -> None:
    assert verdicts(column("old"), column(**restarts(10.0), **lack)) == expected


def test_harm_that_incomplete_trials_have_shown_is_still_worse() -> None:
    partly = column(tried=1, staying_down=2)
    assert verdicts(column("old"), partly) == {"worse staying-down", "not_compared tried"}
    assert verdicts(column("old", tried=1), column(staying_down=2)) == {"not_compared tried"}


def test_a_slower_restart_is_worse_even_if_fewer_vms_stay_down() -> None:
    before, after = column("old", staying_down=2), column(staying_down=1, **restarts(130.0))
    assert verdicts(before, after) == {"better staying-down", "worse downtime"}


def test_vms_that_stay_down_are_not_also_reported_as_affected() -> None:
    assert verdicts(column("old"), column(affected=35, staying_down=35)) == {"worse staying-down"}


def test_an_outage_is_not_gone_with_its_service() -> None:
    before = column("old", services_down_s={"shop": inf})
    assert verdicts(before, column(setup={"services": ("mail",)})) == {"not_compared services"}


def test_vms_that_stay_down_do_not_save_writes() -> None:
    before = column("old", lost_writes_s=900.0)
    assert verdicts(before, column(staying_down=9)) == {"worse staying-down"}


def test_memory_is_not_compared_across_rules() -> None:
    lenient = column(setup={"memory_rules": ("other",)}, **after_failure("memory", 0.1))
    assert verdicts(column("old"), lenient) == {"not_compared memory"}


@pytest.mark.parametrize(("gib", "verdict"), [(90, "better"), (89, "not_compared")])
def test_storage_is_not_better_for_lack_of_data(gib: int, verdict: str) -> None:
    emptier = column(**after_failure("storage", 0.1, storage_used_bytes=gib * GIB))
    assert verdicts(column("old"), emptier) == {f"{verdict} storage"}


def test_storage_is_not_better_for_lack_of_copies() -> None:
    emptier = column(**after_failure("storage", 0.1, lacks_space_for_copies=True))
    assert verdicts(column("old"), emptier) == {"worse storage", "not_compared storage"}


def test_a_design_without_an_array_is_spared_its_failure() -> None:
    with_array = column("old", others={FailureKind.ARRAY: ARRAY})
    assert verdicts(with_array, column()) == {"better tried"}
    assert verdicts(column(), with_array) == {"worse staying-down"}
    untried = column("old", others={FailureKind.ARRAY: WorstCase(1)})
    assert verdicts(untried, column()) == verdicts(column(), untried) == {"not_compared tried"}


def test_a_file_without_networks_is_not_spared_the_failure_of_switches() -> None:
    with_switch = column("old", others={FailureKind.SWITCH: replace(ARRAY, assumed=())})
    assert verdicts(with_switch, column()) == {"not_compared tried"}
    assert verdicts(column(), with_switch) == {"not_compared tried"}
