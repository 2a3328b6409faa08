"""Headless chromium of Debian for pages in files, shared by all tests."""

from __future__ import annotations

import base64
import json
import os
import select
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

_CHROMIUM = shutil.which("chromium")
_LIMIT_S = 120  # wall-clock time for each response, also on a busy machine

#: The browser reads commands from its file descriptor 3 and writes to 4, which are pipes.
_PIPED = 'exec "$0" "$@" 3<&0 4>&1'

needs_chromium = pytest.mark.skipif(_CHROMIUM is None, reason="there is no chromium here")


class Browser:
    """A browser with one window, controlled by the DevTools protocol. It cannot reach other
    machines.

    ``console`` has the messages of the open page, and of the browser about it, since it was loaded.
    """

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        self._process = process
        self._session: dict[str, str] = {}
        self._asked = 0
        self._unread = b""
        self._page: Path | None = None
        self._loaded = False
        self.console: list[str] = []
        window = self._ask("Target.createTarget", url="about:blank")["targetId"]
        attached = self._ask("Target.attachToTarget", targetId=window, flatten=True)
        self._session = {"sessionId": attached["sessionId"]}
        for domain in ("Page", "Log", "Runtime"):
            self._ask(f"{domain}.enable")

    def open(self, page: Path, *, width: int = 1280, dark: bool = False) -> None:
        """Open ``page`` in a window of ``width``; a page that is open is not loaded again."""
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        self._ask("Emulation.setEmulatedMedia", features=[scheme])
        size = {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False}
        self._ask("Emulation.setDeviceMetricsOverride", **size)
        if page == self._page:
            return
        self._page, self._loaded, self.console = page, False, []
        self._ask("Page.navigate", url=page.as_uri())
        while not self._loaded:
            self._hear()

    def answer(self, expression: str) -> Any:
        """Return the value of a JavaScript ``expression`` in the open page, or of its promise."""
        said = self._ask(
            "Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True
        )
        assert "exceptionDetails" not in said, said
        return said["result"].get("value")

    def picture(self, width: int, height: int) -> bytes:
        """Return a PNG of the top left corner of the open page."""
        clip = {"x": 0, "y": 0, "width": width, "height": height, "scale": 1}
        taken = self._ask("Page.captureScreenshot", clip=clip, captureBeyondViewport=True)
        return base64.b64decode(taken["data"])

    def _ask(self, method: str, **parameters: object) -> dict[str, Any]:
        self._asked += 1
        command = {"id": self._asked, "method": method, "params": parameters, **self._session}
        assert self._process.stdin is not None
        self._process.stdin.write(json.dumps(command).encode() + b"\0")
        self._process.stdin.flush()
        while (said := self._hear()).get("id") != self._asked:
            pass
        assert "result" in said, said
        result: dict[str, Any] = said["result"]
        return result

    def _hear(self) -> dict[str, Any]:
        """Return the next message, and record messages about the page."""
        assert self._process.stdout is not None
        pipe = self._process.stdout.fileno()
        while b"\0" not in self._unread:
            assert select.select([pipe], [], [], _LIMIT_S)[0], "the browser says nothing"
            more = os.read(pipe, 1 << 16)
            assert more, "the browser has ended"
            self._unread += more
        text, _, self._unread = self._unread.partition(b"\0")
        said: dict[str, Any] = json.loads(text)
        match said.get("method"):
            case "Page.loadEventFired":
                self._loaded = True
            case "Log.entryAdded" | "Runtime.consoleAPICalled" | "Runtime.exceptionThrown":
                self.console.append(json.dumps(said["params"]))
        return said


@contextmanager
def begun(folder: Path) -> Iterator[Browser]:
    """Start a browser that stores its data in ``folder``, and end it with the block."""
    assert _CHROMIUM is not None
    options = (
        "--headless",
        "--no-sandbox",
        "--disable-gpu",
        "--disable-dev-shm-usage",
        "--no-proxy-server",
        "--host-resolver-rules=MAP * ~NOTFOUND",
        f"--user-data-dir={folder}",
        "--remote-debugging-pipe",
    )
    with subprocess.Popen(
        ["sh", "-c", _PIPED, _CHROMIUM, *options],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
    ) as process:
        try:
            yield Browser(process)
        finally:
            process.kill()
