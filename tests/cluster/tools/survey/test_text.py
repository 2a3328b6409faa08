"""A survey in the columns of a terminal, whatever the names are."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.cli.terminal.text import wrapped
from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.result import SurveyResult, Verdict, YearlyCause
from cluster.tools.survey.terminal.text import lines
from cluster.tools.survey.terminal.words import headline, often, share, span
from tests.cluster.tools.survey.results import LONG, result, service


def test_a_command_stays_on_one_line() -> None:
    found = [
        line for label, text in lines(result(["shop"]), f"my {LONG}") for line in (label, text)
    ]
    assert f"repeat: fusion chaos run 'my {LONG}/finding-1.yaml'" in found


def printed(found: SurveyResult) -> list[str]:
    return [line for label, text in lines(found, "out") for line in wrapped(text, label, width=80)]


@pytest.mark.parametrize("names", [["shop"], [LONG, f"{LONG}-2"], [f"s-{n}" for n in range(50)]])
def test_lines_fit_80_columns_unless_a_single_name_is_longer(names: list[str]) -> None:
    for line in printed(result(names, spots=30)):
        assert len(line) <= 80 or LONG in line


def test_of_many_services_the_first_are_shown_and_the_others_counted() -> None:
    text = "\n".join(printed(result([f"service-{number}" for number in range(50)])))
    assert "service-0: 99.99" in text
    assert "service-49:" not in text
    assert "and 42 other services: objective met for 42" in text


def test_many_failures_of_one_kind_hide_no_other_kind() -> None:
    found = result(["a", "b", "c"], failures=50)
    last = replace(found.singles[-1], failure="host cna-0049 hangs")
    text = printed(replace(found, singles=(*found.singles, last), services_from=Basis.VMS))
    assert text[20].startswith("  - host cna-0049 hangs")
    assert text[21] == "  and 31 more with an effect; --report lists all"


def test_weak_spots_are_numbered_in_the_order_in_which_they_are_shown() -> None:
    text = printed(result(["shop"], spots=3))
    heads = [line for line in text if line.strip()[:1].isdigit() and "loses power" in line]
    assert [int(line.split()[0]) for line in heads] == [1, 2, 3]


@pytest.mark.parametrize(
    ("verdicts", "words"),
    [
        ([Verdict.MET, Verdict.MET], "All services meet their objectives"),
        ([Verdict.MISSED, Verdict.MET], "s-0 will miss its objective"),
        ([Verdict.MISSED, Verdict.MISSED, Verdict.MET], "s-0 and s-1 will miss their objectives"),
        ([Verdict.MISSED] * 3 + [Verdict.MET], "3 of 4 services will miss their objectives"),
        ([Verdict.UNKNOWN, Verdict.UNKNOWN], "Not every failure was tested"),
        ([Verdict.UNCERTAIN, Verdict.MET], "s-0 may miss its objective"),
    ],
)
def test_the_headline_is_the_worst_verdict(verdicts: list[Verdict], words: str) -> None:
    assert headline([service(f"s-{n}", each) for n, each in enumerate(verdicts)]) == words


def test_numbers_become_words() -> None:
    assert [span(each) for each in (0.0, 0.01, 4.26, 59.0, 600.0, 7_200.0, 200_000.0)] == [
        *("0 s", "0 s", "4.3 s", "59 s", "10 min", "2.0 h", "2.3 d"),
    ]
    assert [often(each) for each in (12.0, 1.0, 0.1)] == [
        *("12 times a year", "once a year", "every 10 years"),
    ]
    assert [share(each) for each in (0.0, 600.0)] == ["100 %", "99.9981 %"]


def test_the_shares_of_the_causes_that_are_shown_add_up() -> None:
    causes = tuple(YearlyCause(f"host h{n} dies", 1.0, 60.0, ()) for n in range(10))
    text = printed(replace(result([]), services=(replace(service("shop"), causes=causes),)))
    shares = [int(line.split()[0]) for line in text if line.split()[1:2] == ["%"]]
    assert shares == [10, 10, 10, 10, 60]
    assert any("6 other causes" in line for line in text)
