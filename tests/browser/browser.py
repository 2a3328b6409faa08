"""Debian's Chromium with one page of the console, as a person uses it."""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from selenium.common.exceptions import StaleElementReferenceException, WebDriverException
from selenium.webdriver import ActionChains, Chrome, ChromeOptions, Keys
from selenium.webdriver.chrome.service import Service
from selenium.webdriver.common.by import By
from selenium.webdriver.remote.webelement import WebElement

_CHROMIUM, _DRIVER = shutil.which("chromium"), shutil.which("chromedriver")

needs_chromium = pytest.mark.skipif(
    not (_CHROMIUM and _DRIVER), reason="there is no chromium with chromedriver here"
)

#: Seconds for whatever a page has to show, also on a busy machine.
PATIENCE_S = 30.0

#: Another name of this machine, for this browser alone.
ELSEWHERE = "elsewhere.test"

#: Elements that have texts of their own, and those within which texts are looked for.
_WITH_TEXT = """
const [selector, wanted] = arguments;
const own = (found) => [...found.childNodes].filter((child) => child.nodeType === 3)
  .map((text) => text.data).join("").trim();
return [...document.querySelectorAll(selector)].find((found) =>
  [found.textContent.trim(), own(found)].includes(wanted) && found.getClientRects().length) ?? null;
"""


class Page:
    """The open page. What it does not show yet is waited for."""

    def __init__(self, driver: Chrome) -> None:
        self.driver = driver
        #: Messages of the browser about the page that are expected, by a part of their text.
        self.expected: list[str] = []
        self._messages: list[str] = []

    def open(self, address: str, fragment: str = "", width: int = 1400, height: int = 900) -> None:
        """Load the page at ``address`` anew, and wait until it shows something."""
        self.driver.get("about:blank")  # else a change of the fragment alone loads nothing
        self.resize(width, height)
        self.driver.get(f"{address}#{fragment}" if fragment else address)
        self.until("the page is ready", "document.documentElement.dataset.ready === 'yes'")

    def leave(self) -> None:
        """Close all connections of the page."""
        self.messages()
        self.driver.get("about:blank")

    def show(self, fragment: str) -> None:
        """Follow a link within the page."""
        self.run("location.hash = arguments[0]", fragment)

    def resize(self, width: int, height: int) -> None:
        size = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)

    def prefer(self, scheme: str) -> None:
        """Set the colours that the browser's user prefers: ``light`` or ``dark``."""
        feature = {"name": "prefers-color-scheme", "value": scheme}
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [feature]})

    # --- what is to be seen

    def run(self, script: str, *arguments: object) -> Any:
        return self.driver.execute_script(script, *arguments)

    def value(self, expression: str) -> Any:
        return self.run(f"return ({expression})")

    def until(self, what: str, expression: str) -> Any:
        """Return the first true value of a JavaScript expression."""
        return eventually(what, lambda: self.value(expression), self.text)

    def text(self, selector: str = "body") -> str:
        """Return the visible text of the first match, with common spaces; empty without one."""
        found = self.run("return document.querySelector(arguments[0])?.innerText ?? ''", selector)
        return " ".join(str(found).split())

    def shows(self, text: str, within: str = "body") -> None:
        """Wait until ``text`` is there."""
        eventually(f"{text!r} in {within}", lambda: text in self.text(within), self.text)

    def lacks(self, text: str, within: str = "body") -> None:
        """Wait until ``text`` is gone."""
        eventually(f"no {text!r} in {within}", lambda: text not in self.text(within), self.text)

    @property
    def address(self) -> str:
        return str(self.driver.current_url)

    def settle(self) -> None:
        """Wait until the browser has shown what the page has drawn last."""
        frames = (
            "const done = arguments[0]; requestAnimationFrame(() => requestAnimationFrame(done))"
        )
        self.driver.execute_async_script(frames)

    def shows_time(self, clock: str) -> None:
        """Wait until the page shows the instant ``clock``."""
        eventually(f"the time {clock}", lambda: self.text("span.clock") == clock, self.text)

    # --- what people do

    def click(self, text: str, selector: str = "button") -> None:
        """Click on the element that is labelled ``text``."""

        def clicked() -> bool:
            found: WebElement | None = self.run(_WITH_TEXT, selector, text)
            if found is not None:
                found.click()
            return found is not None

        eventually(f"{selector} {text!r}", clicked, self.text)

    def double_click(self, text: str, selector: str = "button") -> None:
        """Click twice at the place of that element, whatever is there after the first click."""
        found = eventually(text, lambda: self.run(_WITH_TEXT, selector, text), self.text)
        ActionChains(self.driver, duration=0).click(found).pause(0.1).click().perform()

    def click_on(self, selector: str, x: float = 0.5, y: float = 0.5) -> None:
        """Click on the first match, at a share of its width and height."""
        found = self.driver.find_element(By.CSS_SELECTOR, selector)
        size = found.size
        away = round((x - 0.5) * size["width"]), round((y - 0.5) * size["height"])
        ActionChains(self.driver, duration=0).move_to_element_with_offset(
            found, *away
        ).click().perform()

    def press(self, *keys: str) -> None:
        """Press keys one after another, wherever the focus is."""
        ActionChains(self.driver, duration=0).send_keys(*keys).perform()

    def press_with_shift(self, key: str) -> None:
        chain = ActionChains(self.driver, duration=0)
        chain.key_down(Keys.SHIFT).send_keys(key).key_up(Keys.SHIFT).perform()

    # --- evidence

    def messages(self) -> list[str]:
        """Return what the browser has said about the page, except for what is expected."""
        self._messages += [entry["message"] for entry in self.driver.get_log("browser")]  # type: ignore[no-untyped-call]
        # Without a network, Chromium complains about its own first tab.
        of_page = (text for text in self._messages if not text.startswith("chrome://"))
        return [text for text in of_page if not any(part in text for part in self.expected)]

    def forget(self) -> None:
        """Leave the page, and all that was said about it."""
        self.driver.execute_cdp_cmd("Network.clearBrowserCookies", {})  # of all paths
        self.leave()
        self._messages, self.expected = [], []
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": []})


@contextmanager
def begun(folder: Path) -> Iterator[Page]:
    """Start a browser that stores its data in ``folder``, and end it with the block.

    It reaches this machine only.
    """
    options = ChromeOptions()
    options.binary_location = _CHROMIUM or ""
    arguments = [
        "--headless=new",
        "--disable-gpu",
        "--disable-dev-shm-usage",
        "--disable-background-networking",
        "--no-first-run",
        "--no-proxy-server",
        f"--host-resolver-rules=MAP {ELSEWHERE} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
        f"--user-data-dir={folder}",
    ]
    if os.geteuid() == 0:
        arguments.append("--no-sandbox")  # Chromium has none for root
    for argument in arguments:
        options.add_argument(argument)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    driver = Chrome(options=options, service=Service(_DRIVER))
    try:
        driver.set_page_load_timeout(2 * PATIENCE_S)
        driver.set_script_timeout(2 * PATIENCE_S)
        yield Page(driver)
    finally:
        driver.quit()


def eventually[T](what: str, condition: Callable[[], T], evidence: Callable[[], str]) -> T:
    """Return the first true result of ``condition``; fail with ``evidence`` if there is none."""
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            if answer := condition():
                return answer
        except StaleElementReferenceException:
            pass  # the page has drawn it anew
        except WebDriverException as error:
            if "not clickable" not in str(error) and "not interactable" not in str(error):
                raise
        assert time.monotonic() < deadline, f"{what}: not within {PATIENCE_S} s; {evidence()}"
        time.sleep(0.02)
