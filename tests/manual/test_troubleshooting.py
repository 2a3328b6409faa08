"""The messages that the page on troubleshooting quotes are those of the source."""

from __future__ import annotations

import re
from collections.abc import Iterator

from tests.manual.test_pages import DOCS, ROOT, TEXTS, prose

#: Commands and options, which stand in code as messages do.
COMMAND = re.compile(r"fusion |kubectl |sudo |ray |helm |-")

#: Parts of a message that vary, and the punctuation at which the source joins its clauses.
VARIABLE = re.compile(r"\S*\d\S*|\b(?:demo|big|default)\b|[:;,.()…]")


def phrases(page: str) -> Iterator[str]:
    """Yield each constant part of a quoted message that has at least three words."""
    inline = re.findall(r"`([^`]+)`", prose(page))
    for quoted in (*inline, *re.findall(r"^    (\S.*)", page, re.M)):
        if not COMMAND.match(quoted):
            yield from (part.strip() for part in VARIABLE.split(quoted) if len(part.split()) >= 3)


def test_quoted_messages_are_in_the_source() -> None:
    files = (*(ROOT / "cluster").rglob("*.py"), *(ROOT / "fusion").rglob("*.py"))
    code = "\n".join(file.read_text("utf-8") for file in files)
    strings = re.sub(r'"\n *f?"', "", code)  # joins a string that continues on the next line
    quoted = list(phrases(TEXTS[DOCS / "guides" / "troubleshooting.md"]))
    assert len(quoted) > 30
    assert [phrase for phrase in quoted if phrase not in strings] == []


def test_only_the_constant_parts_of_messages_are_compared() -> None:
    page = "Run `fusion vm list`.\n\n    VM big (i-03) did not start: no host of cluster default\n"
    assert list(phrases(page)) == ["did not start", "no host of cluster"]
