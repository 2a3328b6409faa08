"""Memory of a page that stays open."""

from __future__ import annotations

import pytest

from tests.browser.browser import Page, needs_chromium
from tests.browser.feeder import feeding

pytestmark = needs_chromium

#: Enough for everything that the page keeps to be replaced several times.
UPDATES = 20_000


def heap_bytes(page: Page) -> float:
    """Return the size of all objects that the page still needs."""
    page.driver.execute_cdp_cmd("HeapProfiler.collectGarbage", {})
    metrics = page.driver.execute_cdp_cmd("Performance.getMetrics", {})["metrics"]
    return next(metric["value"] for metric in metrics if metric["name"] == "JSHeapUsedSize")


@pytest.mark.timeout(600)
def test_memory_of_a_page_does_not_grow(page: Page) -> None:
    with feeding(hosts=100, vms=1000) as feeder:
        page.open(feeder.url)
        page.driver.execute_cdp_cmd("Performance.enable", {})
        sizes = []
        for updates in UPDATES // 10, UPDATES - UPDATES // 10:
            feeder.send(updates)
            last = f"document.querySelector('[role=slider]').ariaValueMax >= {feeder.now_s}"
            page.until("the last update", last)
            sizes.append(heap_bytes(page))
        page.driver.get("about:blank")  # before its server ends
    first, last = sizes
    assert last <= 1.2 * first
