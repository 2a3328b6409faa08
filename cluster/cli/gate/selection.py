"""Finds the files that several arguments and folders stand for.

A file is skipped only if it is clearly of another kind. In doubt it is checked, and then refused,
since a broken experiment that is skipped would let a build pass.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Sequence
from enum import Enum, auto
from pathlib import Path

import yaml

from cluster.cli.terminal import output
from cluster.files.datacenter.loader import MAX_FILE_BYTES, scenarios
from cluster.files.datacenter.reading import document
from cluster.files.datacenter.reading.similar_files import SUFFIXES
from cluster.files.datacenter.reading.text import read_text
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.tools.chaos.recognition import is_experiment
from fusion.errors import InvalidInput

#: Keys of datacenter files and experiments that files of other tools rarely have at their top.
_TYPICAL_KEYS = {
    *("datacenter", "clusters", "vms", "experiment", "question", "scenario"),
    *("faults", "orders", "hypotheses", "expectations"),
}


class _Kind(Enum):
    DATACENTER = auto()
    FOREIGN = auto()
    EXPERIMENT_OR_BROKEN = auto()


def is_single(sources: Sequence[str], packaged: Collection[str]) -> bool:
    """Return whether ``sources`` are one file or packaged name, which needs no summary."""
    return len(sources) == 1 and not _is_folder(sources[0], packaged)


class Selection:
    """Files in the order of the arguments, and by name within a folder; each of them once."""

    def __init__(
        self, sources: Sequence[str], packaged: Collection[str], *, only_experiments: bool
    ) -> None:
        #: Inputs that get a verdict, each with the reason if it is refused already.
        self.sources: dict[str, str] = {}
        #: Files and folders that get none, with what they are.
        self.skipped: dict[str, str] = {}
        self._only_experiments = only_experiments
        self._seen: set[tuple[str, str]] = set()
        wanted = "experiment" if only_experiments else "datacenter file or experiment"
        for source in sources:
            if not _is_folder(source, packaged):
                self._add_file(source, is_named=True)
            elif not self._add_folder(Path(source), ()):
                self.sources[source] = (
                    f"no {wanted} found in {source}; specify a folder that contains .yaml or .yml "
                    "files"
                )
        if not self.sources:
            raise InvalidInput(
                "these are all datacenter files; specify an experiment or a folder of experiments"
            )

    def _add_folder(self, folder: Path, above: tuple[Path, ...]) -> bool:
        """Add all that is below ``folder``; return whether any of it gets a verdict."""
        if folder.resolve() in above:  # a link leads back
            return False
        try:
            entries = sorted(each for each in folder.iterdir() if not each.name.startswith("."))
        except OSError as error:
            self.sources[str(folder)] = f"{folder} cannot be read: {error.strerror}"
            return True
        if above and folder / "pyvenv.cfg" in entries:  # it may have the packaged experiments
            self.skipped[str(folder)] = "a Python environment"
            return False
        found = False
        for entry in entries:
            if entry.is_dir():
                found |= self._add_folder(entry, (*above, folder.resolve()))
            elif above and entry.match("finding-*.yaml") and folder / "survey.json" in entries:
                self.skipped[str(entry)] = "part of a survey report"
            elif entry.suffix.lower() in SUFFIXES:
                found |= self._add_file(str(entry), is_named=False)
        return found

    def _add_file(self, source: str, *, is_named: bool) -> bool:
        """Add a file or a packaged name; return whether it gets a verdict."""
        kind = _kind_of(source)
        if kind is _Kind.DATACENTER and self._only_experiments:
            self.skipped[source] = "a datacenter file"
            return False
        if kind is _Kind.FOREIGN and not is_named:
            self.skipped[source] = "neither a datacenter file nor an experiment"
            return False
        # A link in another folder is another experiment: it names the datacenter file there.
        identity = os.path.realpath(source), os.path.realpath(Path(source).parent)
        if identity not in self._seen:
            self._seen.add(identity)
            self.sources[source] = ""
        return True


def _is_folder(source: str, packaged: Collection[str]) -> bool:
    found = os.path.isdir(source)  # noqa: PTH112 - an empty argument is not the current folder
    if found and source in packaged:
        output.note(f"note: {source} refers to the packaged file; for the folder, use {source}/")
        return False
    return found


def _kind_of(source: str, built_on_it: tuple[Path, ...] = ()) -> _Kind:
    text = ""
    try:
        if not Path(source).is_file() or is_experiment(source):
            return _Kind.EXPERIMENT_OR_BROKEN
        text = read_text(Path(source), MAX_FILE_BYTES)
        tree, _ = document.parse(text, source)
    except InvalidInput, OSError:
        tree = None
    if isinstance(tree, dict):
        chain = (*built_on_it, Path(source).resolve())
        if "hosts" in tree or "resolved" in tree or _has_base(tree, chain):
            return _Kind.DATACENTER
    keys = _top_keys(text)
    return _Kind.FOREIGN if keys and keys.isdisjoint(_TYPICAL_KEYS) else _Kind.EXPERIMENT_OR_BROKEN


def _has_base(tree: dict[object, object], chain: tuple[Path, ...]) -> bool:
    """Return whether ``tree``, the last file of ``chain``, builds on a datacenter.

    Files of other tools have a base too.
    """
    if "base" not in tree:
        return False
    base = str(tree["base"])
    if base in scenarios() or tree.keys() <= DatacenterFile.key_names():
        return True
    file = chain[-1].parent / base
    try:
        is_new_file = file.is_file() and file.resolve() not in chain
    except OSError:  # the text cannot be the name of a file
        return False
    return is_new_file and _kind_of(str(file), chain) is _Kind.DATACENTER


def _top_keys(text: str) -> set[str]:
    """Return the outermost keys of any YAML, which may have lists, tags and several documents."""
    try:
        roots = list(yaml.compose_all(text, yaml.SafeLoader))
    except yaml.YAMLError, RecursionError:
        return set()
    items = [item for root in roots if isinstance(root, yaml.SequenceNode) for item in root.value]
    mappings = [each for each in (*roots, *items) if isinstance(each, yaml.MappingNode)]
    keys = (key for each in mappings for key, _ in each.value)
    return {key.value.lower() for key in keys if isinstance(key, yaml.ScalarNode)}
