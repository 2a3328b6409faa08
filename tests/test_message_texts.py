"""Source reads the fields of events and alarms, so that their wording is free to change."""

import ast

import pytest

from tests.test_repository import ROOT, SOURCE

#: Readers of old records, in which only the text has some facts.
OLDER_READERS = "state_history/health/older_*.py"

SPLITTING = {"split", "rsplit", "partition", "rpartition", "removeprefix", "removesuffix"}
SEARCHING = {"startswith", "endswith", "find", "rfind", "index", "rindex", "count"}
MATCHING = {"match", "fullmatch", "search", "findall", "finditer", "sub", "fnmatch", "fnmatchcase"}
PARSING = SPLITTING | SEARCHING | MATCHING


def is_message(node):
    match node:
        case ast.Attribute(attr="message") | ast.Subscript(slice=ast.Constant("message")):
            return True
        case ast.Call(func=ast.Attribute(value=text, attr="lower" | "casefold" | "strip")):
            return is_message(text)
    return False


def parses_a_message(node):
    match node:
        case ast.Call(func=ast.Attribute(value=owner, attr=name)) if name in PARSING:
            return any(map(is_message, (owner, *node.args)))
        case ast.Call(func=ast.Name(name)) if name in MATCHING:
            return any(map(is_message, node.args))
        case ast.Compare(ops=[ast.In() | ast.NotIn()], comparators=[right]):
            return is_message(node.left) or is_message(right)
        case ast.Compare(comparators=[ast.Constant(str()) | ast.JoinedStr()]):
            return is_message(node.left)
    return False


def parsing_lines(source):
    if ".message" not in source and '["message"]' not in source:
        return []
    return [node.lineno for node in ast.walk(ast.parse(source)) if parses_a_message(node)]


def test_no_source_matches_or_splits_a_message():
    files = [file for package in SOURCE for file in (ROOT / package).rglob("*.py")]
    assert len(files) > 100
    assert [
        f"{file.relative_to(ROOT)}:{line}"
        for file in files
        if not file.match(OLDER_READERS)
        for line in parsing_lines(file.read_text("utf-8"))
    ] == []


@pytest.mark.parametrize(
    ("source", "is_refused"),
    [
        ('re.match("datastore (.+) ", event.message)', True),
        ('fnmatch(event.message, "VM *")', True),
        ("event.message.split()[1]", True),
        ('row["message"].startswith("VM")', True),
        ('"fenced" in event.message.lower()', True),
        ('event.message == f"{host} is dead"', True),
        ("print(event.message)", False),
        ('event.kind.startswith("vm.") and event.message', False),
    ],
)
def test_planted_parsing_is_found(source, is_refused):
    assert bool(parsing_lines(source)) == is_refused
