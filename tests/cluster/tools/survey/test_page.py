"""The page of a survey: complete, without a network, and with users' names as text."""

from __future__ import annotations

import re
from html.parser import HTMLParser

from cluster.tools.survey.comparison import compared
from cluster.tools.survey.report.page import page
from cluster.tools.survey.result import Surveyed, SurveyResult, Verdict
from tests.cluster.tools.survey.results import result

EVIL = "</style><script>alert(1)</script><b title=\"'&amp;"

#: Elements without an end.
_EMPTY = {"meta"}


class Outline(HTMLParser):
    """Elements of a page; it fails if one is closed before those within it."""

    def __init__(self, markup: str) -> None:
        super().__init__()
        self.names: list[str] = []
        self.text: list[str] = []
        self._open: list[str] = []
        self.feed(markup)
        assert not self._open

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.names.append(tag)
        if tag not in _EMPTY:
            self._open.append(tag)

    def handle_endtag(self, tag: str) -> None:
        assert self._open.pop() == tag

    def handle_data(self, data: str) -> None:
        self.text.append(data)


def paged(found: SurveyResult, name: str = "shop.yaml") -> str:
    return page(found, name, f"fusion chaos survey {name}", {"python": "3.11"})


def test_names_stay_text_wherever_they_are_shown() -> None:
    outline = Outline(paged(result([EVIL, "shop"], verdict=Verdict.MISSED), EVIL))
    assert outline.names.count("script") == 1  # the cursor of all reports
    assert "b" not in outline.names
    assert sum(EVIL in text for text in outline.text) > 5


def test_names_of_compared_designs_stay_text_too() -> None:
    before, after = Surveyed(result([EVIL, "shop"])), Surveyed(result(["shop"], spots=1))
    comparison = compared(before, after, f"{EVIL}.yaml")
    outline = Outline(page(before.result, EVIL, "fusion", {}, comparison))
    assert outline.names.count("script") == 1
    assert "b" not in outline.names
    assert f"{EVIL}.yaml" in outline.text


def test_the_page_loads_nothing_from_elsewhere() -> None:
    markup = paged(result(["shop"]))
    assert not re.search(r"""(src|href)=|url\(|@import|https?://""", markup)


def test_each_weak_spot_has_the_command_that_repeats_it() -> None:
    markup = paged(result(["shop"], spots=3))
    assert re.findall(r"fusion chaos run finding-(\d+)\.yaml", markup) == ["1", "2", "3"]


def test_1000_failures_and_25_services_make_a_page_of_a_few_megabytes() -> None:
    markup = paged(result([f"service-{number}" for number in range(25)], 1_000, spots=60))
    rows = re.findall(r"<tr><th scope=\"row\">host cna-", markup)
    assert len(rows) == 1_000
    assert len(markup) < 3e6


def test_equal_results_have_equal_pages() -> None:
    assert paged(result(["shop"])) == paged(result(["shop"]))
