"""A recorded run as one HTML file with its data, which opens without the emulator.

Modules import each other by bare names there, which an import map leads to ``data:`` addresses. All
else that users named is deflated and in base64, so that no name can end an element.
"""

from __future__ import annotations

import base64
import hashlib
import html
import json
import posixpath
import re
import zlib
from collections.abc import Mapping, Sequence
from typing import Any

from starlette.requests import Request
from starlette.responses import HTMLResponse, Response

from cluster.telemetry.state_history.health.tables import with_health
from cluster.telemetry.state_history.history_file import summary
from cluster.tools.console.app import PAGE
from cluster.tools.console.catalog import Recording
from cluster.tools.console.final_frames import FinalFrames
from cluster.tools.console.guard import Handler
from cluster.tools.console.live import LiveState

_IMPORT = re.compile(r"""(\bfrom\s*|\bimport\s*\(?\s*)(["'])(\.{1,2}/[^"']+)\2""")


def page_of(runs: Mapping[str, Recording]) -> str:
    """Return the page with ``runs``, by their names: one, or two that are compared."""
    found = list(runs.values())
    data = json.dumps(
        {
            "runs": [{"key": key, **summary(run.document)} for key, run in runs.items()],
            "shown": list(runs),
            "pictures": [_packed(run.document) for run in found],
            "chunks": [
                {
                    int(number): _base64(run.chunk(int(number)) or b"")
                    for number, *_ in run.document["chunks"]
                }
                for run in found
            ],
        },
        ensure_ascii=True,
    )
    title = " and ".join(dict.fromkeys(run.document["about"]["datacenter"] for run in found))
    return _document(f"{title} · Fusion", data.replace("<", "\\u003c"))


def saved(live_state: LiveState) -> Handler:
    """Return the handler for the page with everything that is known of a running datacenter."""

    async def answer(_: Request) -> Response:
        copy = _Copy(live_state)
        return HTMLResponse(page_of({copy.document["about"]["datacenter"]: copy}))

    return answer


class _Copy:
    """A running datacenter up to this second."""

    def __init__(self, live_state: LiveState) -> None:
        final = FinalFrames(live_state.document, live_state.history.chunk)
        document = with_health(final.document)  # each outage from its true beginning
        self.document = {
            **document,
            "about": {**document["about"], "source": "recorded run", "orders": False},
        }
        self.chunk = final.chunk


def _document(title: str, data: str) -> str:
    style = (PAGE / "page.css").read_text("utf-8")
    imports = json.dumps({"imports": _modules()})
    start = 'import "main.js";'
    policy = "; ".join(
        [
            "default-src 'none'",
            f"script-src data: {_allowed([imports, start])}",
            f"style-src {_allowed([style])}",
            "img-src data:",
            "base-uri 'none'",
            "form-action 'none'",
        ]
    )
    return f"""<!doctype html>
<html lang="en" data-source="file">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="{policy}">
<title>{html.escape(title)}</title>
<link rel="icon" href="data:,">
<style>{style}</style>
<script type="application/json" id="data">{data}</script>
<script type="importmap">{imports}</script>
<script type="module">{start}</script>
<div id="page"></div>
</html>
"""


def _modules() -> dict[str, str]:
    """Return all modules of the page, with bare names, as ``data:`` addresses."""
    found = {}
    for path in sorted(PAGE.rglob("*.js")):
        name = path.relative_to(PAGE).as_posix()
        folder = posixpath.dirname(name)

        def bare(match: re.Match[str], folder: str = folder) -> str:
            before, quote, relative = match.groups()
            return f"{before}{quote}{posixpath.normpath(posixpath.join(folder, relative))}{quote}"

        text = _IMPORT.sub(bare, path.read_text("utf-8"))
        found[name] = f"data:text/javascript;base64,{_base64(text.encode())}"
    return found


def _allowed(texts: Sequence[str]) -> str:
    """Return what lets a policy accept just these texts."""
    digests = (hashlib.sha256(text.encode()).digest() for text in texts)
    return " ".join(f"'sha256-{_base64(digest)}'" for digest in digests)


def _packed(document: dict[str, Any]) -> str:
    text = json.dumps(document, ensure_ascii=False, separators=(",", ":"), allow_nan=False)
    packer = zlib.compressobj(9, zlib.DEFLATED, -15)
    return _base64(packer.compress(text.encode()) + packer.flush())


def _base64(data: bytes) -> str:
    return base64.b64encode(data).decode()
