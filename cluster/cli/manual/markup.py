"""Headings, anchors and links in the Markdown of a page."""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

LINK = re.compile(r"\[([^\]]+)\]\(([^)\s]+)\)")

_HEADING = re.compile(r"(#+) +(.+)")
_COMMENT = re.compile(r"^<!--.*?-->\n*", re.MULTILINE | re.DOTALL)
_PICTURE = re.compile(rf"!{LINK.pattern}")


@dataclass(frozen=True, slots=True)
class Section:
    """A heading and the text up to the next heading. ``text`` begins with the heading's line."""

    level: int
    heading: str
    anchor: str
    text: str

    @property
    def body(self) -> str:
        return self.text.partition("\n")[2].strip()


def sections(text: str) -> list[Section]:
    """Return the sections of a page; anchors that repeat are numbered, as on GitHub."""
    found: list[tuple[re.Match[str], list[str]]] = []
    fenced = False
    for line in text.splitlines():
        fenced ^= line.startswith("```")
        if not fenced and (heading := _HEADING.fullmatch(line)):
            found.append((heading, []))
        if found:
            found[-1][1].append(f"{line}\n")
    result, seen = [], Counter[str]()
    for heading, lines in found:
        anchor = anchor_of(heading[2])
        numbered = f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
        seen[anchor] += 1
        result.append(Section(len(heading[1]), heading[2], numbered, "".join(lines)))
    return result


def anchors(text: str) -> list[str]:
    """Return the anchors of all headings of a page."""
    return [each.anchor for each in sections(text)]


def anchor_of(heading: str) -> str:
    """Return the anchor of a heading, as GitHub makes it."""
    return re.sub(r"[^\w\- ]", "", plain(heading).lower()).strip().replace(" ", "-")


def plain(text: str) -> str:
    """Return ``text`` without the targets of its links, and without the marks of code."""
    return LINK.sub(r"\1", text).replace("`", "")


def for_terminal(text: str) -> str:
    """Return ``text`` with links as a terminal can show them: the name of the page in brackets."""

    def shown(link: re.Match[str]) -> str:
        words, target = link[1], link[2]
        page, _, anchor = target.partition("#")
        if "://" in target:
            return link[0]
        if not page.endswith(".md"):
            return words
        name = Path(page).stem.lower() + (f"#{anchor}" if anchor else "")
        return words if words.lower() == name else f"{words} ({name})"

    return LINK.sub(shown, _PICTURE.sub(r"(Picture: \1)", _COMMENT.sub("", text)))
