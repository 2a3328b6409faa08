"""Examples: files of the documentation, packaged datacenters and packaged experiments."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from dataclasses import dataclass
from importlib import resources
from pathlib import Path

from cluster.cli.manual.pages import root
from fusion.base.names import closest
from fusion.errors import NotFound, Refused


@dataclass(frozen=True, slots=True)
class Example:
    """A file that users copy."""

    name: str
    kind: str
    file: Path

    @property
    def summary(self) -> str:
        """The question of an experiment, else the first sentence of the first comment."""
        text = self.file.read_text(encoding="utf-8")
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
    """Yield all examples: those of the documentation first, then the packaged files by name."""
    for file in sorted((root() / "examples").rglob("*.*")):
        if file.suffix in (".py", ".yaml"):
            kind = "policy" if file.suffix == ".py" else "tutorial"
            yield Example(file.name, "library" if file.parent.name == "library" else kind, file)
    for kind, package in (
        ("datacenter", "cluster.files.scenarios"),
        ("experiment", "cluster.tools.chaos.experiments"),
    ):
        for file in sorted(Path(str(resources.files(package))).glob("*.yaml")):
            yield Example(file.stem, kind, file)


def copy(name: str, folder: Path) -> Path:
    """Write the example ``name`` to ``folder`` and return its path. Raises ``FusionError``."""
    found = {each.name: each for each in examples()}
    by_file = {each.file.name: each for each in found.values()}
    example = found.get(name) or by_file.get(Path(name).name)
    if example is None:
        close = closest(name, found)
        hint = f"did you mean {close}?" if close else "'fusion example' lists all"
        raise NotFound(f"there is no example {name!r}; {hint}")
    target = folder / example.file.name
    if target.exists():
        raise Refused(f"{target} exists already, and is kept; name another folder")
    folder.mkdir(parents=True, exist_ok=True)
    target.write_text(example.file.read_text(encoding="utf-8"), encoding="utf-8")
    return target
