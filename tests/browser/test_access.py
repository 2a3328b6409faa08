"""Who may see and change a datacenter, as browsers ask for it."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from starlette.applications import Starlette
from starlette.responses import HTMLResponse
from starlette.routing import Route

from tests.browser.browser import ELSEWHERE, Page, needs_chromium
from tests.browser.server import VIEWER, Server
from tests.browser.simulated import LiveDatacenter

pytestmark = needs_chromium

STOP = '{"do": "vm.force-stop", "vm": "web-01", "request": "r1"}'

#: Sends an order from the open page, if the browser lets it. Returns the status or the error.
SEND = """
const [url, body, mode, done] = arguments;
const headers = mode === "cors" ? {"Content-Type": "application/json"} : {};
fetch(url, {method: "POST", credentials: "include", mode, headers, body})
  .then((answer) => done(answer.status), (error) => done(String(error)));
"""

READ = """
const [url, done] = arguments;
fetch(url, {credentials: "include"})
  .then((answer) => done(answer.status), (error) => done(String(error)));
"""


@pytest.fixture
def foreign_url() -> Iterator[str]:
    """Address of a page that has nothing to do with the console."""
    page = HTMLResponse('<link rel="icon" href="data:,"><p>another page</p>')
    server = Server(lambda _: Starlette(routes=[Route("/", lambda _: page)]))
    try:
        yield f"http://127.0.0.1:{server.port}/"
    finally:
        server.close()


def running_vms(live: LiveDatacenter) -> int:
    live.wait(5)
    return int(live.picture.history.counts[-1][1])


def test_nothing_is_shown_without_a_token(page: Page, live: LiveDatacenter) -> None:
    page.expected += ["401"]
    address = f"http://127.0.0.1:{live.server.port}/"
    for wrong in (address, f"{address}?token=wrong"):
        page.driver.get(wrong)
        page.shows("Log in to this datacenter")
        assert page.driver.execute_async_script(READ, f"{address}stream") == 401
    assert "halle" not in page.driver.page_source


def test_another_name_of_this_machine_is_refused(page: Page, live: LiveDatacenter) -> None:
    page.expected += ["403", "Cross-Origin-Opener-Policy"]
    page.driver.get(live.url.replace("127.0.0.1", ELSEWHERE))
    page.shows(f"localhost, not {ELSEWHERE}")


@pytest.mark.parametrize("mode", ["cors", "no-cors"])
def test_another_page_changes_nothing(
    page: Page, live: LiveDatacenter, foreign_url: str, mode: str
) -> None:
    page.expected += ["CORS policy", "ERR_FAILED", "403", "ERR_BLOCKED_BY_RESPONSE"]
    page.open(live.url)
    address = page.driver.current_url.partition("#")[0]  # for which the browser has the cookie
    page.driver.get(foreign_url)
    page.driver.execute_async_script(SEND, f"{address}orders", STOP, mode)
    assert "TypeError" in page.driver.execute_async_script(READ, f"{address}chunks/0")
    assert running_vms(live) == 17


def test_other_ports_get_no_cookie(page: Page, live: LiveDatacenter, foreign_url: str) -> None:
    page.open(live.url)
    own = page.driver.current_url
    for address, count in ((own, 1), (foreign_url, 0), (f"{foreign_url}s/other/", 0)):
        found = page.driver.execute_cdp_cmd("Network.getCookies", {"urls": [address]})["cookies"]
        assert [each["name"] for each in found].count(live.server.cookie["name"]) == count


def test_an_order_of_the_page_itself_is_carried_out(page: Page, live: LiveDatacenter) -> None:
    """Else the test before would show nothing."""
    page.open(live.url)
    assert page.driver.execute_async_script(SEND, "orders", STOP, "cors") == 200
    assert running_vms(live) == 16


def test_a_viewer_can_look_and_change_nothing(page: Page, live: LiveDatacenter) -> None:
    page.expected += ["403"]
    page.driver.execute_cdp_cmd("Network.setCookie", {**VIEWER, **live.server.cookie})
    page.open(live.url.partition("?")[0], "map?host=cna-01")
    page.shows("VMs 17/17", "header")
    page.shows("cna-01", "aside")
    page.shows("You have read-only access.", ".note")
    page.settle()
    assert "faults…" not in page.text()
    assert page.driver.execute_async_script(SEND, "orders", STOP, "cors") == 403
    assert running_vms(live) == 17
