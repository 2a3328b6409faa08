"""The worked example of docs/internals/new-capability.md fits the code that it extends."""

from __future__ import annotations

import ast
import re
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs" / "internals/new-capability.md").read_text(encoding="utf-8")

#: A new file by its path, as a line of its own; or a block of code, which belongs to the last file.
PARTS = re.compile(r"^`(?P<new>[\w/.]+)`, new$|^```(?P<kind>\w+)\n(?P<code>.*?)^```$", re.M | re.S)

#: Changes of an existing file in a patch, after its path.
FILES = re.compile(r"^--- (.+)\n", re.M)


def test_every_block_applies() -> None:
    files = changed_files()
    assert len(files) > 10
    for path, text in files.items():
        if path.endswith(".py"):
            check_imports(path, text)


def changed_files() -> dict[str, str]:
    """Return the files that the page adds or changes, by their paths."""
    files: dict[str, str] = {}
    path = ""
    for part in PARTS.finditer(PAGE):
        if part["new"]:
            path = part["new"]
            assert not (ROOT / path).exists(), path
        elif part["kind"] == "diff":
            _, *changes = FILES.split(part["code"])
            for name, lines in zip(changes[::2], changes[1::2], strict=True):
                files[name] = changed(name, lines.splitlines(keepends=True))
        else:
            files[path] = part["code"]
    return files


def changed(path: str, lines: list[str]) -> str:
    """Return the text of ``path`` with the lines that a patch adds.

    Imports have no context, since ruff sorts them. The text has to have the other lines once.
    """
    imports = [line for line in lines if line.startswith("+from ")]
    others = [line for line in lines if line not in imports]
    before = "\n" + "".join(line[1:] for line in others if line[0] == " ")
    after = "\n" + "".join(line[1:] for line in others)
    text = (ROOT / path).read_text(encoding="utf-8")
    assert text.count(before) == 1, f"{path} does not have once:\n{before}"
    added = "".join(line[1:] for line in imports)
    return text.replace(before, after).replace("\nfrom cluster.", f"\n{added}from cluster.", 1)


def check_imports(path: str, text: str) -> None:
    """Check that the modules which ``path`` needs have the names that it imports."""
    for node in ast.walk(ast.parse(text, path)):
        if not isinstance(node, ast.ImportFrom) or node.module == "__future__":
            continue
        for name in (each.name for each in node.names):
            if "beacon" not in f"{node.module}.{name}":  # which the page adds itself
                imported = import_module(str(node.module))
                there = hasattr(imported, name) or find_spec(f"{node.module}.{name}")
                assert there, f"{path}: {node.module} has no {name}"
