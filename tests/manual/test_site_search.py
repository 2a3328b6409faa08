"""The search field of the site, in a browser. It finds what ``fusion docs`` finds."""

from __future__ import annotations

import json
from pathlib import Path

from cluster.cli.manual.search import Index
from scripts.site.build import write_assets
from tests.manual.test_command import questions
from tests.support.browser import begun, needs_chromium

#: All that the scripts need of the theme.
PAGE = """<!doctype html><meta charset="utf-8"><nav class="md-header__inner"></nav>
<script src="assets/ranking.js"></script><script src="assets/search.js"></script>"""

TYPE = """new Promise((resolve) => {
  const [field, results] = document.querySelector(".search").children;
  const places = () => [...results.querySelectorAll("a")].map((link) => link.href.split("/").pop());
  const answer = () => resolve([results.querySelector("p").textContent, places()]);
  new MutationObserver(answer).observe(results, { childList: true, subtree: true });
  field.value = %s;
  field.dispatchEvent(new Event("input"));
})"""


@needs_chromium
def test_the_site_finds_the_same_sections(index: Index, tmp_path: Path) -> None:
    write_assets(tmp_path / "assets")
    (tmp_path / "page.html").write_text(PAGE)
    with begun(tmp_path / "browser") as browser:
        browser.open(tmp_path / "page.html")

        def search(question: str) -> tuple[str, list[str]]:
            note, links = browser.answer(TYPE % json.dumps(question))
            return note, [link.replace(".html", "") for link in links]

        for question in (*questions(), "<b>constructor</b> of a policy"):
            assert search(question)[1] == [hit.place for hit in index.search(question)[:10]]
        assert search("afinity") == ("Results for “affinity”", search("affinity")[1])
        assert search("xyzzy") == ("No page has these words.", [])
        assert browser.console == []
