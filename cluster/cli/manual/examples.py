"""Examples: files of the documentation, packaged datacenters and packaged experiments."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from dataclasses import dataclass
from importlib import resources
from pathlib import Path

from cluster.cli.manual.pages import root
from cluster.cli.schema import FileKind, schema_text
from fusion.base.names import closest
from fusion.errors import NotFound, Refused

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
        """The kind of a YAML file; ``None`` for a program."""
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
        if file.suffix in (".py", ".yaml")
    ]
    for kind, package in (
        ("datacenter", "cluster.files.scenarios"),
        ("experiment", "cluster.tools.chaos.experiments"),
    ):
        files = sorted(Path(str(resources.files(package))).glob("*.yaml"))
        found += [Example(file.stem, kind, file) for file in files]
    yield from sorted(found, key=_rank)


def _rank(example: Example) -> tuple[int, bool, bool]:
    """Put a datacenter before its experiments, and the datacenter for a first look before all."""
    after_datacenter = example.kind == "tutorial" and example.format != "datacenter"
    return list(HEADINGS).index(example.kind), after_datacenter, example.name != "demo"


def find(name: str) -> Example:
    """Return the example ``name``, with or without its ending. Raises ``NotFound``."""
    found = list(examples())
    written = Path(name).name.replace(".yml", ".yaml")
    for example in found:
        if written in (example.file.name, example.file.stem):
            return example
    close = closest(name, [each.name for each in found])
    hint = f"did you mean {close}?" if close else "'fusion example' lists all"
    raise NotFound(f"there is no example {name!r}; {hint}")


def copy(example: Example, folder: Path) -> tuple[Path, str]:
    """Write ``example`` to ``folder``, and the JSON Schema beside a YAML file.

    Return the path of the copy, and a note on the schema if there is any. Raises ``Refused``.
    """
    target, text, note = folder / example.file.name, example.text, ""
    if target.exists() or target.is_symlink():
        raise Refused(f"{target} exists already, and is kept; name another folder")
    folder.mkdir(parents=True, exist_ok=True)
    if example.format is not None:
        schema = folder / f"{example.format}.schema.json"
        note = _write_schema(example.format, schema)
        text = f"# yaml-language-server: $schema={schema.name}\n{text}"
    target.write_text(text, encoding="utf-8")
    return target, note


def _write_schema(kind: FileKind, path: Path) -> str:
    """Write a schema unless ``path`` exists; return a note on it, or nothing if it is as wanted."""
    wanted = schema_text(kind).encode()
    try:
        with path.open("xb") as file:
            file.write(wanted)
    except FileExistsError:
        if path.is_file() and path.read_bytes() == wanted:
            return ""
        return f"{path} differs from this version's schema, and is kept; see 'fusion schema {kind}'"
    return f"{path} lets your editor complete and check the file"
