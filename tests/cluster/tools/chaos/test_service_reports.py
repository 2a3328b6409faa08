"""Reports say when services were down or degraded, and because of which group."""

from __future__ import annotations

from cluster.cli.chaos.summary import lines_of
from cluster.tools.chaos.report.page import page
from tests.support.experiments.chaos_evidence import EMPTY, passed, with_services


def test_a_page_shows_services_and_names_stay_text() -> None:
    markup = page(with_services())
    assert "1 other up throughout" in markup
    assert "any &lt;b&gt;web&lt;/b&gt;-*" in markup
    assert "0.61 % of its 30-day error budget (43m12s at 99.9 %)" in markup
    assert "84.25 %" in markup
    assert markup.count("30-day error budget (") == 1
    assert "at least 0s" not in markup
    assert "<b>" not in markup
    assert "probe stopped sending requests for a while" in markup
    assert "Services" not in page(passed())


def test_a_terminal_shows_those_that_were_down_or_are_unknown() -> None:
    words = " ".join(" ".join(lines_of(with_services(), EMPTY, verbose=True)).split())
    assert "also down: shop 16s objective: shop used 0.61 % of its 30-day error budget" in words
    assert "service shop: down for 15.8s, starting at 23s" in words
    assert "shop: degraded for 10s without any cache-*" in words
    assert "search: probe stopped sending requests for a while" in words
    assert "login" not in words
