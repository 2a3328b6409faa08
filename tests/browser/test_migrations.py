"""The view of migrations shows the result that the terminal prints."""

from __future__ import annotations

import json
import shutil

from tests.browser import recorded
from tests.browser.browser import needs_chromium

pytestmark = needs_chromium

AFTERWARDS = f"moves?at={recorded.END_S - 2}"


def test_a_result_has_the_words_of_its_event(page, run_url, run_folder):
    picture = (run_folder / "picture.json").read_text("utf-8")
    (move,) = json.loads(picture)["tables"]["moves"].values()
    transfer = ", ".join(move["result"]["transfer"])
    assert f"downtime; {transfer}" in picture  # the event
    page.open(run_url, AFTERWARDS)
    page.shows(f"in {round(1000 * move['result']['took'])} ms, with", ".say")
    page.shows(transfer[1:], ".say")
    page.shows("Zero pages", ".rounds")


def test_a_record_without_results_claims_no_compression(page, run_folder, tmp_path):
    older = shutil.copytree(run_folder, tmp_path / "run")
    picture = json.loads((older / "picture.json").read_text("utf-8"))
    for move in picture["tables"]["moves"].values():
        del move["result"]
        move["rounds"] = [each[:3] for each in move["rounds"]]
    (older / "picture.json").write_text(json.dumps(picture | {"format": 1}), "utf-8")
    with recorded.served(older) as url:
        page.open(url, AFTERWARDS)
        page.shows("of downtime.", ".say")
        page.shows("Sent", ".rounds")
        page.lacks("Zero pages", ".rounds")
        page.lacks("ompress", "main")
        page.leave()
