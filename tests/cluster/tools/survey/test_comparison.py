"""Comparison of two designs: services and weak spots that come, stay and go."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.cli.terminal.text import wrapped
from cluster.tools.survey.comparison import Comparison, compared
from cluster.tools.survey.report.comparison import changes
from cluster.tools.survey.result import Surveyed, SurveyResult
from cluster.tools.survey.terminal.comparison_text import comparison_lines, saved
from cluster.tools.survey.yearly.year import Difference
from fusion.health.vm_fates.fates import FateKind, VmFate
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec
from tests.cluster.tools.survey.results import LONG, result


def with_spots(names: list[str], *about: str) -> SurveyResult:
    """Return a result with a weak spot for each of ``about``."""
    found = result(names, spots=len(about))
    spots = [
        replace(
            spot, services=tuple(replace(each, sort="room", about=what) for each in spot.services)
        )
        for spot, what in zip(found.weak_spots, about, strict=True)
    ]
    return replace(found, weak_spots=tuple(spots))


def comparison_of(before: SurveyResult, after: SurveyResult) -> Comparison:
    return compared(Surveyed(before), Surveyed(after), "new.yaml")


def findings(comparison: Comparison) -> list[list[int]]:
    lists = (comparison.gone, comparison.remaining, comparison.new, *comparison.unsure)
    return [[spot.finding for spot in spots] for spots in lists]


def test_weak_spots_are_the_same_one_if_their_remedy_is() -> None:
    found = comparison_of(with_spots(["shop"], "db", "web"), with_spots(["shop"], "app", "db"))
    assert findings(found) == [[2], [2], [1], [], []]


def test_a_weak_spot_can_remain_for_some_of_its_services() -> None:
    only_login = replace(with_spots(["login"], "db"), services=result(["shop", "login"]).services)
    found = comparison_of(with_spots(["shop", "login"], "db"), only_login)
    assert [effect.name for effect in found.gone[0].services] == ["shop"]
    assert [effect.name for effect in found.remaining[0].services] == ["login"]


def test_a_weak_spot_is_not_gone_with_its_service() -> None:
    found = comparison_of(with_spots(["shop", "login"], "db"), with_spots(["login"], "db"))
    assert findings(found) == [[], [1], [], [], []]
    assert [spot["services"] for spot in found.to_json()["not_compared"]] == [["shop"]]
    text = "\n".join(text for _, text in comparison_lines(found))
    for output in (text, "".join(changes(found, "old.yaml", ""))):
        assert "Not compared because their services or VMs are missing from that design" in output
        assert "Fixed weak spots" not in output


def shop(*groups: list[str]) -> list[ServiceSpec]:
    needs = (ServiceGroup(GroupKind.ANY, vms[0], tuple(vms)) for vms in groups)
    return [ServiceSpec("shop", tuple(needs))]


@pytest.mark.parametrize(
    ("groups", "is_gone"),
    [
        ([["db"], ["web-1", "web-2"]], True),
        ([["db-1", "db-2"], ["web-1", "web-2"]], True),
        ([["db"], ["web-1"]], True),
        ([["web-1", "web-2"]], False),
        ([["web-1", "web-2", "web-3"]], False),
    ],
)
def test_a_weak_spot_is_not_gone_with_its_vm(groups: list[list[str]], is_gone: bool) -> None:
    old = with_spots(["shop"], "db")
    spot = replace(old.weak_spots[0], vms=(VmFate("db", FateKind.STILL_DOWN, 60.0, 60.0),))
    before = Surveyed(replace(old, weak_spots=(spot,)), services=shop(["db"], ["web-1", "web-2"]))
    found = compared(before, Surveyed(with_spots(["shop"]), services=shop(*groups)), "new.yaml")
    assert (len(found.gone), len(found.not_compared)) == (is_gone, not is_gone)


def test_nothing_is_gone_that_was_not_looked_for() -> None:
    untried = replace(with_spots(["shop"]), complete=False)
    found = comparison_of(with_spots(["shop"], "db"), untried)
    assert findings(found) == [[], [], [], [1], []]
    assert found.services[0].difference is None
    assert findings(comparison_of(untried, with_spots(["shop"], "db"))) == [[], [], [], [], [1]]


def test_services_may_exist_in_one_design_only() -> None:
    found = comparison_of(result(["shop", "login"]), result(["shop", "licences"]))
    known = [(each.name, each.before is None, each.after is None) for each in found.services]
    assert known == [("shop", False, False), ("login", False, True), ("licences", True, False)]
    assert [each.difference is None for each in found.services] == [False, True, True]
    text = "\n".join(text for _, text in comparison_lines(found))
    assert "login: does not exist in that design" in text
    assert "licences: new, 10 min a year" in text
    assert "does not exist" in "".join(changes(found, "old.yaml", "changed/survey.html"))
    assert [each["after_s"] for each in found.to_json()["services"]] == [600.0, None, 600.0]


def test_the_comparison_of_many_services_fits_80_columns() -> None:
    names = [f"{LONG}-{number}" for number in range(50)]
    found = comparison_of(with_spots(names, "db"), with_spots(names[:30], "app"))
    printed = [
        line for label, text in comparison_lines(found) for line in wrapped(text, label, width=80)
    ]
    assert all(len(line) <= 80 or LONG in line for line in printed)
    assert len(printed) < 150


def test_differences_become_words() -> None:
    assert saved(Difference(-600.0, -1_800.0, -300.0)) == "10 min less (5.0 min to 30 min)"
    assert saved(Difference(60.0, 30.0, 180.0)) == "1.0 min more (30 s to 3.0 min)"
    assert saved(Difference(-6.0, -60.0, 30.0)) == "between 1.0 min less and 30 s more"
    assert saved(Difference(0.0, 0.0, 1e-9)) == "no difference"


def test_a_design_for_which_no_time_was_left_is_not_compared() -> None:
    found = comparison_of(result(["shop"]), replace(result(["shop"]), runs=0, complete=False))
    texts = [text for _, text in comparison_lines(found) if text]
    assert texts == ["new.yaml was not surveyed because the time limit was reached"]
    assert "not surveyed" in "".join(changes(found, "old.yaml", ""))
