"""Rules for all pages. Each test lists every place that breaks its rule."""

from __future__ import annotations

import re
from collections import Counter
from pathlib import Path

import pytest

from cluster.cli.manual import markup, pages
from scripts import write_command_reference
from scripts.site.build import navigation

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"
TEXTS = {file: file.read_text("utf-8") for file in (*ROOT.glob("*.md"), *DOCS.rglob("*.md"))}
MANUAL = {file: text for file, text in TEXTS.items() if DOCS in file.parents}

#: How a figure was measured, and what earlier versions did, belongs to internals or to commits.
DIARY = re.compile(
    r"(?<![\w/-])tests/|`pytest [^`]*(?:benchmark| -s)|busy cores|load average"
    r"|(?:earlier|older|previous) versions? (?:wrote|had|did)",
    re.IGNORECASE,
)


def prose(text: str) -> str:
    """Return ``text`` without its blocks of code."""
    return re.sub(r"^```.*?^```", "", text, flags=re.MULTILINE | re.DOTALL)


def links(file: Path) -> list[tuple[str, Path, str]]:
    """Return each link within the repository as it is written, with its file and its anchor."""
    found = []
    for target in re.findall(r"\]\(([^)\s]+)\)", prose(TEXTS[file])):
        path, _, anchor = target.partition("#")
        if "://" not in target:
            found.append((target, (file.parent / path).resolve() if path else file, anchor))
    return found


def test_names_are_unique_across_folders() -> None:
    names = Counter(file.stem.lower() for file in TEXTS)
    assert [name for name, count in names.items() if count > 1] == []


def test_the_index_lists_every_page_once() -> None:
    commands = set(DOCS.glob("reference/cli/fusion-*.md"))
    listed = [DOCS / entry.path for entry in pages.index()]
    assert sorted(listed) == sorted(set(MANUAL) - commands - {DOCS / "index.md"})


def test_the_navigation_of_the_site_has_every_page_once() -> None:
    listed = re.findall(r"'([\w/-]+\.md)'", repr(navigation()))
    assert sorted(DOCS / path for path in listed) == sorted(MANUAL)


def test_every_link_leads_somewhere() -> None:
    anchors = {file: markup.anchors(text) for file, text in TEXTS.items()}
    assert [
        f"{file.name}: {target}"
        for file in TEXTS
        for target, there, anchor in links(file)
        if not there.exists() or (anchor and anchor not in anchors.get(there, ()))
    ] == []


def test_no_link_leads_out_of_the_manual() -> None:
    """The site and the package do not have the other files."""
    assert [
        f"{file.name}: {target}"
        for file in MANUAL
        for target, there, _ in links(file)
        if DOCS not in there.parents
    ] == []


def test_no_page_loads_a_picture_from_elsewhere() -> None:
    pattern = r"!\[[^\]]*\]\(\w+://|<(?:img|script|iframe)\b"
    assert [file.name for file, text in MANUAL.items() if re.search(pattern, prose(text))] == []


def test_a_page_has_one_title_and_no_heading_twice() -> None:
    """GitHub and the site number repeated anchors in different ways."""
    wrong = []
    for file, text in MANUAL.items():
        title, *others = markup.sections(text)
        assert title.level == 1, file.name
        wrong += [
            f"{file.name}: {each.heading}"
            for each in others
            if each.level == 1 or each.anchor != markup.anchor_of(each.heading)
        ]
    assert wrong == []


def test_every_column_of_a_table_has_a_heading() -> None:
    assert [
        f"{file.name}: {headings}"
        for file, text in TEXTS.items()
        for headings in re.findall(r"^ *(\|.*\|)\n *\|[ :|-]+\|$", prose(text), re.MULTILINE)
        if re.search(r"\| *\|", headings)
    ] == []


def test_pages_for_users_have_no_diary() -> None:
    assert [
        f"{file.name}: {found}"
        for file, text in MANUAL.items()
        if file.parent.name != "internals"
        for found in DIARY.findall(" ".join(text.split()))
    ] == []


@pytest.mark.parametrize(
    "text", ["see `tests/live`", "on two busy cores", "Earlier versions wrote", "`pytest a.py -s`"]
)
def test_a_diary_is_found(text: str) -> None:
    assert DIARY.search(text)


def test_the_reference_of_commands_is_up_to_date() -> None:
    written = {file.name: text for file, text in MANUAL.items() if file.parent.name == "cli"}
    assert written == write_command_reference.reference(), "run 'make references'"
