"""The table of a comparison of designs, on the terminal, on the page and in JSON."""

from __future__ import annotations

import json
from dataclasses import replace
from math import inf

import pytest

from cluster.cli.chaos.survey_designs import distinct_names
from cluster.cli.chaos.survey_table import side_by_side_lines
from cluster.cli.terminal.text import width_of
from cluster.tools.survey.designs.capacity import Redundancy, Shortage, Usage
from cluster.tools.survey.designs.column import Column
from cluster.tools.survey.designs.document import document_of
from cluster.tools.survey.designs.rows import sections_of
from cluster.tools.survey.designs.side_by_side import SideBySide
from cluster.tools.survey.findings.worst_cases import FailureKind, WorstCase
from cluster.tools.survey.report.designs import designs_page
from tests.cluster.tools.survey.columns import ARRAY, SETUP, column


def cells(design: Column, kind: FailureKind = FailureKind.HOST) -> dict[str, str]:
    """Return the cells of ``design`` beside one that has every kind of failure."""
    first = column("old", others={FailureKind.ARRAY: ARRAY, FailureKind.SWITCH: ARRAY})
    [section] = [each for each in sections_of([first, design]) if each.kind is kind]
    return {row.label.strip(): row.cells[1].text for row in section.rows}


@pytest.mark.parametrize(
    ("design", "affected", "staying_down"),
    [
        (column(), "9", "none"),
        (column(tried=3), "at least 9", "unknown"),
        (column(others={FailureKind.HOST: WorstCase(4)}), "not tested", "not tested"),
    ],
)
def test_only_a_complete_result_says_none(design: Column, affected: str, staying_down: str) -> None:
    found = cells(design)
    assert (found["VMs affected"], found["stay down"]) == (affected, staying_down)
    assert found["Writes lost"] == found["Services down"] == staying_down


@pytest.mark.parametrize(
    ("capacity", "text", "note"),
    [
        ({"vms_without_ha": 1}, "yes", "except VMs without HA"),
        ({"intolerant": ("c",), "why_intolerant": "no quorum"}, "no", "no quorum"),
        ({"doubtful": ("c",), "why_intolerant": "little room"}, "doubtful", "little room"),
        ({"shortage": Shortage(0, 0, "no space")}, "no", "VMs don't fit"),
    ],
)
def test_the_verdict_on_a_host_failure_has_its_reason(capacity, text: str, note: str) -> None:
    rows = (row for part in sections_of([column(capacity=capacity)]) for row in part.rows)
    [[cell]] = (row.cells for row in rows if row.label == "Can lose a host")
    assert (cell.text, cell.note) == (text, note)


def test_a_missing_array_cannot_fail_but_undescribed_switches_can() -> None:
    assert set(cells(column(), FailureKind.ARRAY).values()) == {"no array", "-"}
    assert cells(column(), FailureKind.SWITCH)["stay down"] == "not tested"


@pytest.mark.parametrize(
    ("redundancy", "text"),
    [
        (Redundancy(), "no copy lost"),
        (Redundancy(900.0), "after 15m"),
        (Redundancy(23_820.0, is_assumed=True), "after 6h37m*"),
        (Redundancy(inf), "never"),
        (Redundancy(None), "unknown"),
    ],
)
def test_redundancy_in_words(redundancy: Redundancy, text: str) -> None:
    assert cells(column(redundancy=redundancy))["Redundancy restored"] == text


@pytest.mark.parametrize("is_assumed", [True, False])
def test_times_without_a_source_are_marked_and_explained(is_assumed: bool) -> None:
    design = column(setup={"timers": replace(SETUP.timers, is_failover_assumed=is_assumed)})
    assert cells(design)["restart"] == "9 for 40s" + "*" * is_assumed
    text = "\n".join(side_by_side_lines(SideBySide.of([column("old"), design]), 80))
    assert ("* This time depends on" in text) is is_assumed


@pytest.mark.parametrize(("designs", "tables"), [(2, 1), (4, 1), (5, 2), (7, 2), (8, 3)])
def test_designs_that_do_not_fit_80_columns_get_another_table(designs: int, tables: int) -> None:
    names = [f"{number}-数据中心-with-a-long-name.yaml" for number in range(designs)]
    columns = [column(name, others={FailureKind.ARRAY: ARRAY}) for name in names]
    lines = list(side_by_side_lines(SideBySide.of(columns), 80))
    assert max(map(width_of, lines)) <= 80
    platforms = [line.count("vSphere") for line in lines if line.startswith("Platform")]
    assert (len(platforms), sum(platforms)) == (tables, designs - 1 + tables)


def test_the_page_escapes_what_users_wrote() -> None:
    tag = "<img src=x>"
    design = column(
        tag,
        setup={"services": (tag,), "vms": (tag,)},
        capacity={"warnings": (tag,), "assumptions": (tag,), "memory": Usage(0.1, tag)},
        services_down_s={tag: inf},
        worst=tag,
    )
    for columns in ([design, column()], [column(), design]):
        page = designs_page(SideBySide.of(columns), tag, {})
        assert "<img" not in page
        assert "&lt;img src=x&gt;" in page


def test_an_assumption_is_said_once_for_all_designs_that_have_it() -> None:
    own = {"a": ("own", "common"), "b": ("Common.", "shared"), "c": ("shared", "common")}
    columns = [column(name, capacity={"assumptions": its}) for name, its in own.items()]
    assert list(SideBySide.of(columns).assumptions().items()) == [
        (("a", "b", "c"), ["Common."]),
        (("a",), ["Own."]),
        (("b", "c"), ["Shared."]),
    ]


def test_json_has_no_infinity_and_no_values_of_untried_failures() -> None:
    design = column(
        capacity={"memory_after_failure": Usage(inf)},
        redundancy=Redundancy(inf),
        services_down_s={"shop": inf},
        others={FailureKind.RACK: WorstCase(2)},
    )
    text = json.dumps(document_of(SideBySide.of([column("old"), design])), allow_nan=False)
    failures = json.loads(text)["designs"][1]["failures"]
    assert failures["host"]["redundancy"]["never"]
    assert failures["host"]["worst"]["services"] == [
        {"name": "shop", "down_s": None, "stays_down": True}
    ]
    assert (failures["rack"]["complete"], failures["rack"]["worst"]) == (False, None)
    assert failures["array"] is None


@pytest.mark.parametrize(
    ("sources", "names"),
    [
        (["a/x.yaml", "b/y.yaml"], ["x.yaml", "y.yaml"]),
        (["a/x.yaml", "b/x.yaml", "c/y.yaml"], ["a/x.yaml", "b/x.yaml", "y.yaml"]),
        (["a/x.yaml", "a/x.yaml"], ["x.yaml", "x.yaml (2)"]),
        (["x.yaml", "./x.yaml"], ["x.yaml", "x.yaml (2)"]),
    ],
)
def test_each_design_gets_a_name_of_its_own(sources: list[str], names: list[str]) -> None:
    assert [name.replace("\\", "/") for name in distinct_names(sources)] == names
