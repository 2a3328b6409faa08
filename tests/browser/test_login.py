"""Login of users on the page."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from starlette.applications import Starlette

from cluster.tools.console.access import Access
from cluster.tools.console.app import build
from tests.browser.browser import Page, needs_chromium
from tests.browser.feeder import Feeder
from tests.browser.server import Server
from tests.cluster.tools.console.test_users import Site

pytestmark = needs_chromium

LOG_IN = """
const [user, password] = arguments;
document.querySelector("[name=user]").value = user;
document.querySelector("[name=password]").value = password;
document.querySelector("#login button").click();
"""


@pytest.fixture
def url(tmp_path: Path) -> Iterator[str]:
    """Address of a datacenter that is open to users only."""
    feeder, site = Feeder(4, 12), Site(tmp_path)

    def application(given: Access) -> Starlette:
        port = int(given.cookie.removeprefix("fusion-"))
        return build(feeder.picture, Access("", port, users=site.users), users=site.users)

    server = Server(application)
    try:
        yield f"http://127.0.0.1:{server.port}/"
    finally:
        server.close()
        feeder.close()


def test_a_user_logs_in_and_out(page: Page, url: str) -> None:
    page.expected += ["401"]
    page.driver.get(f"{url}#storage")
    page.driver.execute_script(LOG_IN, "eva", "wrong")
    page.shows("Wrong user name or password")
    page.driver.execute_script(LOG_IN, "eva", "right")
    page.shows("synthetic", "header")
    assert re.fullmatch(rf"{url}s/\w+/#storage", page.driver.current_url.partition("?")[0])
    page.open(url)  # the plain address leads back to the page
    page.driver.execute_script("document.querySelector('[aria-label^=User]').click()")
    page.shows("Logged in as eva")
    page.driver.execute_script("document.getElementById('out').click()")
    page.shows("Log in to this datacenter")
