"""The page of branches: complete, with users' names as text, and readable with many branches."""

from __future__ import annotations

from cluster.tools.branches.comparison import compared
from cluster.tools.branches.report import page
from tests.cluster.tools.branches.results import branch, fault, outcome
from tests.cluster.tools.survey.test_page import EVIL, Outline


def test_names_stay_text_wherever_they_are_shown() -> None:
    original = branch("original", found=outcome(lost_s={EVIL: 1.0}), vms={EVIL: ("running", EVIL)})
    changed = branch(EVIL, fault(20.0, EVIL), found=outcome(lost_s={EVIL: 9.0}))
    outline = Outline(
        page([compared(original, changed)], EVIL, EVIL, {"python": "3.11"}, "run.html")
    )
    assert outline.names.count("script") == 1  # the cursor of all reports
    assert "b" not in outline.names
    assert sum(EVIL in text for text in outline.text) > 5


def test_a_branch_without_a_difference_has_a_page_too() -> None:
    text = page([compared(branch("original"), branch("same"))], "run", "fusion replay", {})
    assert "<h1>Nothing differs from the original</h1>" in text


def test_every_branch_has_a_row_beside_the_original() -> None:
    original = branch("original", found=outcome([5.0]))
    branches = [branch(f"b-{number}", found=outcome([5.0] * number)) for number in range(10)]
    outline = Outline(page([compared(original, each) for each in branches], "run", "fusion", {}))
    assert outline.text.count("Failovers") == 1
    for number in range(10):
        assert f"b-{number}" in outline.text
    assert outline.text.count("+1 failover") == 1
