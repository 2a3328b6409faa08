"""Write docs/reference/library-reference.md from the docstrings and comments of the library."""

from __future__ import annotations

import ast
import inspect
import re
import sys
from collections.abc import Iterator
from enum import Enum
from functools import cache
from pathlib import Path
from types import ModuleType

import cluster
from cluster.api import public

PAGE = Path(__file__).parent.parent / "docs" / "reference/library-reference.md"

_HEAD = """\
<!-- Written by scripts/write_library_reference.py from the docstrings. Do not edit. -->

# Library reference

This page lists everything available through `from cluster import …`.
For an introduction, see [the library guide](../guides/library.md).

The library doesn't replace any functions, loggers, signal handlers or environment variables, and
doesn't print anything; it logs to the `fusion` logger. Its ports keep working if you mock `time` or
use freezegun. It limits gRPC logging to errors, unless you open a gRPC channel or server first, or
set `GRPC_VERBOSITY`.

Ctrl-C or pytest-timeout interrupts the current call at the next emulated second, and you can
continue the simulation afterwards. If your own policy is blocking, only a second Ctrl-C interrupts
it. A policy must not import a module that starts the simulation on import.

With `multiprocessing`, prefer the `spawn` start method. A forked child gets copies of the parent's
simulations, except those with open ports or real programs. It can't use gRPC if the parent has a
launched or connected datacenter.
"""


def modules() -> list[ModuleType]:
    """Return the modules whose names are exported: that of ``Datacenter`` first."""
    imports = [each for each in _source(public)[0].body if isinstance(each, ast.ImportFrom)]
    return [sys.modules[str(each.module)] for each in imports]


def counterparts() -> dict[str, str]:
    """Return what the library has for each command."""
    tables = (getattr(module, "COMMANDS", {}) for module in modules())
    return {command: name for table in tables for command, name in table.items()}


def reference() -> str:
    """Return the text of the page."""
    names = {name: module for module in modules() for name in module.__all__}
    kinds = {name: getattr(cluster, name) for name in sorted(names, key=_datacenter_first)}
    classes = {name: kind for name, kind in kinds.items() if inspect.isclass(kind)}
    errors = {name: kind for name, kind in classes.items() if issubclass(kind, Exception)}
    words = {name: kind for name, kind in classes.items() if issubclass(kind, Enum)}
    lines = [_HEAD, "## Classes\n"]
    for name, kind in classes.items():
        if name not in errors and name not in words:
            lines += _class(name, kind)
    lines += ["## States and kinds\n", "Each member compares equal to its string value.\n"]
    lines += _table("name", "members")
    for name, kind in words.items():
        lines.append(f"| `{name}` | {', '.join(f'`{each.value}`' for each in kind)} |")
    lines += ["\n## Exceptions\n", *_table("name", "extends", "meaning")]
    for name, kind in errors.items():
        bases = ", ".join(f"`{base.__name__}`" for base in kind.__bases__)
        lines.append(f"| `{name}` | {bases} | {_text(inspect.getdoc(kind))} |")
    lines += ["\n## Types\n", *_table("name", "meaning")]
    lines += [
        f"| `{name}` | {_alias(names[name], name)} |" for name in kinds if name not in classes
    ]
    lines += ["\n## Commands\n", *_table("command", "library")]
    lines += [f"| `fusion {each}` | `{name}` |" for each, name in sorted(counterparts().items())]
    return "\n".join(lines) + "\n"


def _datacenter_first(name: str) -> tuple[bool, str]:
    return name != "Datacenter", name


def _table(*heads: str) -> list[str]:
    return [f"| {' | '.join(heads)} |", "|---" * len(heads) + "|"]


def _class(name: str, kind: type) -> Iterator[str]:
    bases = [each for each in kind.__mro__[1:] if hasattr(cluster, each.__name__)]
    lead = "".join(f" Extends [`{each.__name__}`](#{each.__name__.lower()})." for each in bases[:1])
    yield f"### {name}\n\n{_text(inspect.getdoc(kind))}{lead}\n"
    members: dict[str, str] = {}
    for owner in kind.__mro__:
        is_inherited = bases and owner in bases[0].__mro__  # that has a section of its own
        if owner.__module__.startswith("cluster.") and not is_inherited:
            members |= {key: line for key, line in _members(owner) if key not in members}
    if members:
        attributes_first = sorted(members, key=lambda key: members[key].startswith(f"- `{key}("))
        yield "\n".join(members[key] for key in attributes_first) + "\n"


def _members(kind: type) -> Iterator[tuple[str, str]]:
    """Yield the name and the line of each public attribute and method that ``kind`` defines."""
    tree, lines = _source(sys.modules[kind.__module__])
    body = next(each for each in tree.body if getattr(each, "name", "") == kind.__name__)
    for node in getattr(body, "body", ()):
        if isinstance(node, ast.AnnAssign):
            name = ast.unparse(node.target)
            head, about = f"{name}: {ast.unparse(node.annotation)}", _comment(lines, node.lineno)
        elif isinstance(node, ast.FunctionDef) and (about := ast.get_docstring(node) or ""):
            name, head = node.name, _signature(node)
        else:
            continue
        if not name.startswith("_"):
            yield name, f"- `{head}`{about and f' — {_text(about)}'}"


def _signature(node: ast.FunctionDef) -> str:
    result = ast.unparse(node.returns) if node.returns else "None"
    if any(ast.unparse(each) == "property" for each in node.decorator_list):
        return f"{node.name}: {result}"
    parameters = re.sub(r"^(self|cls)(, )?(/, )?", "", ast.unparse(node.args))
    return f"{node.name}({parameters.replace('=', ' = ')}) -> {result}"


def _alias(module: ModuleType, name: str) -> str:
    tree, lines = _source(module)
    for node in tree.body:
        if isinstance(node, ast.ImportFrom) and name in [each.name for each in node.names]:
            return _alias(sys.modules[str(node.module)], name)
    definition = re.compile(rf"(type )?{name}\b")
    number = next(at for at, line in enumerate(lines, 1) if definition.match(line))
    return _text(_comment(lines, number))


def _comment(lines: list[str], number: int) -> str:
    """Return the comment that documents the line ``number``."""
    above = lines[number - 2].strip()
    return f"{_comment(lines, number - 1)} {above[2:]}" if above.startswith("#:") else ""


def _text(docstring: str | None) -> str:
    return " ".join((docstring or "").split()).replace("``", "`")


@cache
def _source(module: ModuleType) -> tuple[ast.Module, list[str]]:
    text = inspect.getsource(module)
    return ast.parse(text), text.splitlines()


if __name__ == "__main__":
    PAGE.write_text(reference(), encoding="utf-8")
