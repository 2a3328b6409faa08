"""Tests of views find mistakes that are planted in a copy of the page."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from cluster.tools.console import app
from tests.browser.browser import Page, needs_chromium
from tests.browser.test_views import FAILOVER_S, check_views

pytestmark = needs_chromium


#: File, what it says, a mistake in place of that, and what the tests say of it.
MISTAKES = {
    "error": (
        "views/storage.js",
        "export function main(",
        "export const main = () => missing;\nfunction unused(",
        "missing is not defined",
    ),
    "width": ("page.css", "\nheader {", "\nheader { width: 1600px;", "wider than the window"),
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_a_mistake_in_the_page_is_found(
    page: Page, run_url: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mistake: str
) -> None:
    file, right, wrong, found = MISTAKES[mistake]
    copy = tmp_path / "page"
    shutil.copytree(app.PAGE, copy)
    text = (copy / file).read_text("utf-8")
    assert right in text
    (copy / file).write_text(text.replace(right, wrong, 1), "utf-8")
    monkeypatch.setattr(app, "PAGE", copy)
    page.expected.append("missing is not defined")
    with pytest.raises(AssertionError, match=found):
        check_views(page, run_url, 1400, FAILOVER_S)
