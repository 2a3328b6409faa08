"""Examples: files of the documentation, packaged datacenters and packaged experiments."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from dataclasses import dataclass
from importlib import resources
from pathlib import Path
from typing import TYPE_CHECKING

from cluster.cli.manual.pages import root
from fusion.base.names import closest
from fusion.errors import NotFound, Refused

if TYPE_CHECKING:
    from cluster.cli.schema import FileKind

#: Headings of the kinds of examples, in the order of the list.
HEADINGS = {
    "tutorial": "Tutorial",
    "datacenter": "Datacenters",
    "experiment": "Experiments",
    "policy": "Placement policies",
    "library": "Python library and pytest",
}
#: Kinds by the folders in ``examples``; the other folders belong to tutorials.
_KINDS = {"agents": "policy", "policies": "policy", "library": "library"}
#: Files beside an example that it needs.
_NEEDS = {
    "consolidator.py": ("consolidator.npz",),
    "shop-demo.yaml": ("shop.yaml",),
    "train.py": ("consolidator.py", "training.yaml"),
}
#: Examples that come first in their kinds, in this order.
_FIRST = (
    *("pve.json", "database.yaml", "host-crash.yaml", "shop.yaml"),
    *("demo", "best_fit.py", "peaks.py"),
)
#: Summaries of the examples in JSON, which has no comments.
_SUMMARIES = {
    "pve.json": "A sample export from a three-node Proxmox VE cluster, for 'fusion import'."
}
_STRESS_TEST = "Stress test"


@dataclass(frozen=True, slots=True)
class Example:
    """A file that users copy."""

    name: str
    kind: str
    file: Path

    @property
    def text(self) -> str:
        return self.file.read_text(encoding="utf-8")

    @property
    def format(self) -> FileKind | None:
        """The kind of a YAML file; ``None`` for a program or an export."""
        if self.file.suffix != ".yaml":
            return None
        return "experiment" if re.search("^question:", self.text, re.MULTILINE) else "datacenter"

    @property
    def is_stress_test(self) -> bool:
        """Whether it serves to search for defects of the emulator itself."""
        return self.summary.startswith(_STRESS_TEST)

    @property
    def summary(self) -> str:
        """The question of an experiment, else the first sentence of the first comment."""
        if self.name in _SUMMARIES:
            return _SUMMARIES[self.name]
        text = self.text
        question = re.search(r"^question: *(.+)$", text, re.MULTILINE)
        if question is not None:
            return question[1].strip("'\"")
        if self.file.suffix == ".py":
            comment = ast.get_docstring(ast.parse(text)) or ""
        else:
            lines = re.match(r"(?:#.*\n)*", text)
            comment = re.sub(r"^# ?", "", lines[0] if lines else "", flags=re.MULTILINE)
        paragraph = " ".join(comment.split("\n\n")[0].split())
        return re.split(r"(?<=[.?!]) (?=[A-Z0-9])", paragraph)[0]


def examples() -> Iterator[Example]:
    """Yield all examples, in the order of ``HEADINGS``."""
    found = [
        Example(file.name, _KINDS.get(file.parent.name, "tutorial"), file)
        for file in sorted((root() / "examples").rglob("*.*"))
        if file.suffix in (".py", ".yaml") or file.name in _SUMMARIES
    ]
    for kind, package in (
        ("datacenter", "cluster.files.scenarios"),
        ("experiment", "cluster.tools.chaos.experiments"),
    ):
        files = sorted(Path(str(resources.files(package))).glob("*.yaml"))
        found += [Example(file.stem, kind, file) for file in files]
    yield from sorted(found, key=_rank)


def _rank(example: Example) -> tuple[int, int]:
    place = _FIRST.index(example.name) if example.name in _FIRST else len(_FIRST)
    return list(HEADINGS).index(example.kind), place


def find(name: str) -> Example:
    """Return the example ``name``, with or without its ending. Raises ``NotFound``."""
    found = list(examples())
    written = Path(name).name.replace(".yml", ".yaml")
    for example in found:
        if written in (example.file.name, example.file.stem):
            return example
    close = closest(name, [each.name for each in found])
    hint = f"did you mean {close}?" if close else "'fusion example' lists all examples"
    raise NotFound(f"example {name!r} not found; {hint}")


def copy(example: Example, folder: Path) -> tuple[Path, list[str]]:
    """Write ``example`` to ``folder``, with the files that it needs, and the schema of a YAML file.

    Return the path of the copy, and notes on the other files. Raises ``Refused``.
    """
    from cluster.cli.schema import schema_text  # it imports typer, which completion does without

    target, text = folder / example.file.name, example.text
    if target.exists() or target.is_symlink():
        raise Refused(f"{target} already exists and was not overwritten; choose another folder")
    folder.mkdir(parents=True, exist_ok=True)
    notes = [
        _write_beside(
            folder / name, example.file.with_name(name).read_bytes(), "the example needs it"
        )
        for name in _NEEDS.get(example.file.name, ())
    ]
    if example.format is not None:
        schema, content = folder / f"{example.format}.schema.json", schema_text(example.format)
        notes.append(_write_beside(schema, content.encode(), "editors use it to check the file"))
        text = f"# yaml-language-server: $schema={schema.name}\n{text}"
    target.write_text(text, encoding="utf-8")
    return target, [note for note in notes if note]


def _write_beside(path: Path, content: bytes, purpose: str) -> str:
    """Write a file unless it exists. Return a note on it, or nothing if it had that content."""
    try:
        with path.open("xb") as file:
            file.write(content)
    except FileExistsError:
        if path.is_file() and path.read_bytes() == content:
            return ""
        return f"{path} already exists with different content and was not overwritten"
    return f"{path} also written; {purpose}"
