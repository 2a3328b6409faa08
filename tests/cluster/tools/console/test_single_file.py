"""A recorded run as one HTML file."""

from __future__ import annotations

import base64
import hashlib
import json
import re
from html.parser import HTMLParser
from typing import Any

import pytest

from cluster.tools.console.single_file import page_of

#: Texts that would end an element, begin one, or leave a script.
NAMES = ["</script><script>alert(1)</script>", "<!--<script>", "</style>", "]]>", "\u2028", "ü😀"]


class Parts(HTMLParser):
    """Elements of a page, with the texts of scripts and styles."""

    def __init__(self, page: str) -> None:
        super().__init__()
        self._ended = True
        self.parts: list[tuple[str, dict[str, str | None], str]] = []
        self.feed(page)

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.parts.append((tag, dict(attrs), ""))
        self._ended = False

    def handle_endtag(self, tag: str) -> None:
        self._ended = True

    def handle_data(self, data: str) -> None:
        if not self._ended:
            tag, attributes, text = self.parts[-1]
            self.parts[-1] = tag, attributes, text + data

    def texts(self, tag: str) -> list[str]:
        return [text for name, _, text in self.parts if name == tag]


class Run:
    """A run whose names are ``name``."""

    def __init__(self, name: str) -> None:
        self.document: dict[str, Any] = {
            "about": {"datacenter": name, "hosts": [name]},
            "tables": {"vms": {"0": [name, 1]}},
            "counts": [],
            "chunks": [[7, 0.0, 1.0]],
        }

    def chunk(self, number: int) -> bytes | None:
        return {7: b"frames"}.get(number)


@pytest.mark.parametrize("name", NAMES)
def test_no_name_ends_an_element(name: str) -> None:
    page = Parts(page_of({name: Run(name)}))
    plain = Parts(page_of({"run": Run("run")}))
    assert [part[0] for part in page.parts] == [part[0] for part in plain.parts]
    data = json.loads(page.texts("script")[0])
    assert data["shown"] == [name]
    assert base64.b64decode(data["chunks"][0]["7"]) == b"frames"


def test_modules_find_each_other_in_the_file() -> None:
    page = Parts(page_of({"run": Run("run")}))
    imports = json.loads(page.texts("script")[1])["imports"]
    for address in imports.values():
        text = base64.b64decode(address.partition(",")[2]).decode()
        wanted = re.findall(r"""^(?:import|export|\}).*?\bfrom\s*["']([^"']+)["']""", text, re.M)
        assert set(wanted) <= set(imports)
    assert "main.js" in imports


def test_the_policy_allows_just_what_is_in_the_file() -> None:
    page = Parts(page_of({"run": Run("run")}))
    policy = next(
        each["content"]
        for tag, each, _ in page.parts
        if tag == "meta" and each.get("http-equiv") == "Content-Security-Policy"
    )
    assert policy and "unsafe" not in policy and "http" not in policy
    for text in [*page.texts("script")[1:], *page.texts("style")]:
        digest = base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()
        assert f"'sha256-{digest}'" in policy
