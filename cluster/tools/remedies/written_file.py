"""The datacenter of an experiment as its user wrote it, and changes of that text."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any, NamedTuple

import yaml

from cluster.files.datacenter import loader
from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.reading import document
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file.checks import check
from cluster.tools.chaos.file.loader import experiment_text
from cluster.tools.chaos.file.mistakes import ExperimentFileError

#: Keys and indexes that lead from the top of a file to one of its mappings or lists.
Place = tuple[str | int, ...]

#: The cluster of a file that names none.
_DEFAULTS = {"clusters": [{"name": "default"}]}

_UNWRAPPED = 1 << 30


class Change(NamedTuple):
    """A value for a key of the mapping at ``place``. Without a key, it is a new entry of a list."""

    place: Place
    key: str
    value: Any


class WrittenDatacenter:
    """Finds entries, and gives changes the effect that they have when a user types them in."""

    def __init__(self, loaded: Loaded) -> None:
        self._loaded = loaded
        self._source = loaded.experiment.scenario
        self._text = loader.source_files(self._source)[0].text
        own, _ = document.parse(self._text, self._source)
        assert isinstance(own, dict)
        self._sections: dict[str, Any] = own | loaded.replaced
        self._nodes: dict[str, Any] = {}

    @cached_property
    def checked(self) -> loader.CheckedFile:
        """The file with the names of the hosts and VMs of each entry."""
        loaded = self._loaded
        return loader.check_file(self._source, datasets=loaded.datasets, replaced=loaded.replaced)

    def at(self, place: Place) -> Any:
        """Return what is written at ``place``; an empty mapping if nothing is."""
        found: Any = _DEFAULTS | self._sections
        for step in place:
            found = found[step] if isinstance(step, int) else found.get(step) or {}
        return found

    def vm_entries(self, vms: Iterable[str]) -> list[Place]:
        wanted = set(vms)
        plans = enumerate(self.checked.vms)
        return [("vms", index) for index, plan in plans if not wanted.isdisjoint(plan.names)]

    def named_entries(self, place: Place, names: Iterable[str]) -> list[Place]:
        wanted = set(names)
        entries = enumerate(self.at(place))
        return [(*place, index) for index, entry in entries if str(entry.get("name")) in wanted]

    def heirs(self, change: Change) -> list[Place]:
        """Return the other entries that would take the changed key over through YAML's ``<<``."""
        *above, index = change.place
        text = self._text
        if change.place[0] in self._loaded.replaced:
            text = experiment_text(self._loaded.source)
        if not isinstance(index, int) or "<<" not in text:
            return []
        if text not in self._nodes:
            self._nodes[text] = yaml.compose(text, yaml.SafeLoader)
        node = self._nodes[text]
        for step in above:
            if step not in _values(node):
                return []
            node = _values(node)[str(step)]
        return [
            (*above, other)
            for other, entry in enumerate(node.value)
            if other != index and _inherits(entry, node.value[index], change.key)
        ]

    def load(self, changes: Sequence[Change]) -> Loaded:
        """Return the experiment with ``changes``. Raises ``FusionError`` if they are refused."""
        loaded = self._loaded
        replaced = loaded.replaced | self._changed_sections(changes)
        datacenter = loader.load(self._source, datasets=loaded.datasets, replaced=replaced)
        mistakes = Mistakes()
        check(loaded.experiment, datacenter, mistakes, [each.name for each in loaded.checks])
        if mistakes.sentences:
            raise ExperimentFileError(mistakes.sentences)
        # Options of the command may have replaced these automations of the file.
        clusters = tuple(
            replace(new, balancing=old.balancing, power=old.power)
            for new, old in zip(datacenter.clusters, loaded.datacenter.clusters, strict=True)
        )
        datacenter = replace(datacenter, clusters=clusters, seed=loaded.datacenter.seed)
        return replace(loaded, datacenter=datacenter, replaced=replaced)

    def lines(self, changes: Sequence[Change]) -> tuple[str, ...]:
        """Return ``changes`` as lines of YAML, each with a comment on where it belongs."""
        lines = [
            f"{_pair(name, value)}  # at the top level{self._in_file(name)}"
            for name, value in self._changed_sections(changes).items()
            if name not in self._sections
        ]
        entries: dict[tuple[str, str], list[str]] = {}
        for place, key, value in (each for each in changes if each.place[0] in self._sections):
            text = _pair(key, value) if key else f"- {_flow(value)}"
            section = ".".join(step for step in place if isinstance(step, str))
            where = f"{'in' if key else 'at the end of'} {section}{self._in_file(str(place[0]))}"
            entries.setdefault((text, where), []).append(self._label(place))
        for (text, where), labels in entries.items():
            which = f": {', '.join(labels)}" if any(labels) else ""
            lines.append(f"{text}  # {where}{which}")
        return tuple(lines)

    def _changed_sections(self, changes: Sequence[Change]) -> dict[str, Any]:
        sections = {str(each.place[0]): self.at(each.place[:1]) for each in changes}
        inherited = [it._replace(place=heir) for it in changes for heir in self.heirs(it)]
        for change in (*inherited, *changes):
            sections = _changed(sections, change)
        return sections

    def _in_file(self, section: str) -> str:
        """Return words on the file that has ``section``, unless that is the datacenter file."""
        if section in self._loaded.replaced:
            is_own = loader.is_path(self._loaded.source)
            return " of the experiment" if is_own else " of a copy of the experiment"
        return "" if loader.is_path(self._source) else f" of a copy of scenario {self._source}"

    def _label(self, place: Place) -> str:
        """Return the name of an entry, with its number if other entries have the same pattern."""
        index = place[-1]
        if not isinstance(index, int):
            return ""
        name = str(self.at(place)["name"])
        is_shared = "{" in name and len(self.named_entries(place[:-1], [name])) > 1
        return f"{name} (entry {index + 1})" if is_shared else name


def _changed(tree: Any, change: Change) -> Any:
    """Return a changed copy of ``tree``, whose parts aliases and the parser's cache share."""
    if not change.place:
        return {**tree, change.key: change.value} if change.key else [*tree, change.value]
    step = change.place[0]
    copy = tree.copy()
    copy[step] = _changed(tree[step], change._replace(place=change.place[1:]))
    return copy


def _values(mapping: yaml.Node) -> dict[str, yaml.Node]:
    return {key.value: value for key, value in mapping.value}


def _inherits(entry: yaml.Node, origin: yaml.Node, key: str) -> bool:
    values = _values(entry)
    if key in values or "<<" not in values:
        return False
    merged = values["<<"]
    parents = merged.value if isinstance(merged, yaml.SequenceNode) else [merged]
    return any(parent is origin or _inherits(parent, origin, key) for parent in parents)


def _pair(key: str, value: object) -> str:
    return _flow({key: value})[1:-1]


def _flow(value: object) -> str:
    text = yaml.safe_dump(
        value, default_flow_style=True, sort_keys=False, allow_unicode=True, width=_UNWRAPPED
    )
    return text.strip()
