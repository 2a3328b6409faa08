"""Frame of all reports: a page without external resources."""

from __future__ import annotations

import base64
import hashlib
import re
from collections.abc import Mapping
from importlib.resources import files

from cluster.files.reports.charts.elements import Child, Markup, element, joined
from fusion.base.host_names import HostNames

#: Beginning of the content security policy of each report.
_NO_RESOURCES = "default-src 'none'; img-src data:;"
_CODE = re.compile(r"(<style>.*?</style>|<script>.*?</script>)", re.DOTALL)


def document(title: str, *content: Child, more_style: str = "") -> Markup:
    """Return a page with the style and script of all reports, and pictures that it contains. It
    loads nothing else.
    """
    style, script = _resource("page.css") + more_style, _resource("cursor.js")
    digest = base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()
    policy = f"{_NO_RESOURCES} style-src 'unsafe-inline'; script-src 'sha256-{digest}'"
    return Markup(
        "<!doctype html>\n"
        '<html lang="en"><head><meta charset="utf-8">'
        f'<meta http-equiv="Content-Security-Policy" content="{policy}">'
        '<meta name="viewport" content="width=device-width, initial-scale=1">'
        '<meta name="color-scheme" content="light dark">'
        f"{element('title', title)}<style>{style}</style></head>\n"
        f"<body>{element('main', *content)}<script>{script}</script></body></html>\n"
    )


def without_shared_domain(page: str, hosts: HostNames) -> Markup:
    """Return a page of ``document`` that leaves out the domain that all ``hosts`` share."""
    # The style and the script must stay as they are: the page has the digest of the script.
    parts = _CODE.split(page)
    parts[::2] = map(hosts.shorten, parts[::2])
    return Markup("".join(parts))


def section(title: str, content: Child, note: str = "") -> Markup:
    heading = element("h2", title, element("small", note) if note else None)
    return element("section", heading, content, aria_label=title)


def timers_note(timers: str, of: str = "") -> Markup | None:
    """Return the line that says whose timers a result used, which may be one ``of`` several."""
    return (
        element("p", f"{of}: {timers}." if of else f"The {timers}.", class_="note")
        if timers
        else None
    )


def provenance(command: str, facts: Mapping[str, str]) -> Markup:
    """Return the command that repeats the experiment, and the versions behind its result."""
    rows = [
        element("div", element("dt", name), element("dd", fact)) for name, fact in facts.items()
    ]
    return joined(
        [
            element("pre", element("code", command), tabindex="0"),
            element("dl", rows, class_="provenance"),
        ]
    )


def _resource(name: str) -> str:
    return files(__package__).joinpath(name).read_text(encoding="utf-8")
