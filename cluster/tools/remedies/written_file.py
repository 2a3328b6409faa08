"""The datacenter of an experiment as its user wrote it, and changes of that text."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import yaml

from cluster.files.datacenter import loader
from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.reading import document
from cluster.files.datacenter.reading.sources import read_source
from cluster.files.datacenter.schema.mistakes import place_of
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file.checks import check
from cluster.tools.chaos.file.loader import experiment_text
from cluster.tools.chaos.file.mistakes import ExperimentFileError
from cluster.tools.remedies.base_changes import BaseChanges
from cluster.tools.remedies.changes import FileChange, Place, changed, value_at

#: The cluster of a file that names none.
_DEFAULTS = {"clusters": [{"name": "default"}]}

_UNWRAPPED = 1 << 30


class WrittenDatacenter:
    """Finds entries, and gives changes the effect that they have when a user types them in."""

    def __init__(self, loaded: Loaded) -> None:
        self._loaded = loaded
        source = loaded.experiment.scenario
        self._is_packaged = not loader.is_path(source)
        # The changes of a scenario go into a new file that builds on it.
        self._source = loader.NO_FILE if self._is_packaged else source
        self._text = f"base: {source}" if self._is_packaged else read_source(source).text
        own, _ = document.parse(self._text, source)
        assert isinstance(own, dict)
        self._own: dict[str, Any] = own
        self._has_base = "base" in own
        #: Keys that the user has written, in the datacenter file or in the experiment.
        self._sections: dict[str, Any] = own | loaded.replaced
        self._nodes: dict[str, Any] = {}

    @cached_property
    def checked(self) -> loader.CheckedFile:
        """The file with the names of the hosts and VMs of each entry."""
        loaded = self._loaded
        return loader.check_file(
            self._source, datasets=loaded.datasets, replaced=loaded.replaced, keys=self._own
        )

    @cached_property
    def _merged(self) -> dict[str, Any]:
        tree = self.checked.content.tree if self._has_base else self._own
        assert isinstance(tree, dict)
        return _DEFAULTS | tree | self._loaded.replaced

    def at(self, place: Place) -> Any:
        """Return what the file or a base has at ``place``; an empty mapping if none has anything.

        The places of all changes are those of this merged tree.
        """
        return value_at(self._merged, place)

    def is_in_base(self, place: Place) -> bool:
        origins = self.checked.content.origins
        return self._has_base and origins.origin_of(place_of(place)).file is not origins.top

    def changes_only_its_entry(self, change: FileChange) -> bool:
        """Return whether a change of a group's ``count`` has no effect on other entries."""
        is_part_of_group = place_of(change.place) in self.checked.content.parts.of_groups
        return not is_part_of_group and not any(map(self._heirs, self._as_written([change])))

    def vm_entries(self, vms: Iterable[str]) -> list[Place]:
        wanted = set(vms)
        plans = enumerate(self.checked.vms)
        return [("vms", index) for index, plan in plans if not wanted.isdisjoint(plan.names)]

    def named_entries(self, place: Place, names: Iterable[str]) -> list[Place]:
        wanted = set(names)
        entries = enumerate(self.at(place))
        return [(*place, index) for index, entry in entries if str(entry.get("name")) in wanted]

    def _heirs(self, change: FileChange) -> list[Place]:
        """Return the other entries that would take the changed key over through YAML's ``<<``."""
        *above, index = change.place
        text = self._text
        if self._is_replaced(change):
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

    def load(self, changes: Sequence[FileChange]) -> Loaded:
        """Return the experiment with ``changes``. Raises ``FusionError`` if they are refused."""
        loaded = self._loaded
        sections = self._changed_sections(self._as_written(changes))
        replaced = {key: sections.get(key, value) for key, value in loaded.replaced.items()}
        own = {key: value for key, value in sections.items() if key not in replaced}
        source = self._source if own else loaded.experiment.scenario
        keys = self._own | own if own else None
        datacenter, _ = loader.load_checked(
            source, datasets=loaded.datasets, replaced=replaced, keys=keys
        )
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

    def lines(self, changes: Sequence[FileChange]) -> tuple[str, ...]:
        """Return ``changes`` as lines of YAML, each with a comment on where it belongs."""
        changes = self._as_written(changes)
        is_new_file = self._is_packaged and any(not self._is_replaced(it) for it in changes)
        lines = [f"{self._text}  # {self._on_new_file()}"] if is_new_file else []
        lines += [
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

    def _as_written(self, changes: Sequence[FileChange]) -> Sequence[FileChange]:
        """Return ``changes`` with their places in the files that the user edits."""
        if not self._has_base:
            return changes
        of_file = (change for change in changes if not self._is_replaced(change))
        own = BaseChanges(self.checked, self._merged, self._own).in_own_file(of_file)
        return [*own, *filter(self._is_replaced, changes)]

    def _is_replaced(self, change: FileChange) -> bool:
        return change.place[0] in self._loaded.replaced

    def _written_at(self, place: Place) -> Any:
        return value_at(self._sections if self._has_base else self._merged, place)

    def _changed_sections(self, changes: Sequence[FileChange]) -> dict[str, Any]:
        sections = {str(each.place[0]): self._written_at(each.place[:1]) for each in changes}
        inherited = [it._replace(place=heir) for it in changes for heir in self._heirs(it)]
        for change in (*inherited, *changes):
            sections = changed(sections, change)
        return sections

    def _in_file(self, section: str) -> str:
        """Return words on the file that has ``section``, unless that is the datacenter file."""
        if section in self._loaded.replaced:
            return f" of {self._experiment()}"
        return " of the new file" if self._is_packaged else ""

    def _on_new_file(self) -> str:
        return f"in a new file; in {self._experiment()}, replace scenario with datacenter: FILE"

    def _experiment(self) -> str:
        is_own = loader.is_path(self._loaded.source)
        return "the experiment" if is_own else "a copy of the experiment"

    def _label(self, place: Place) -> str:
        """Return the name of an entry, with its number if other entries have the same pattern."""
        index = place[-1]
        if not isinstance(index, int):
            return ""
        name = str(self._written_at(place)["name"])
        names = [entry.get("name") for entry in self._written_at(place[:-1])]
        is_shared = "{" in name and names.count(name) > 1
        return f"{name} (entry {index + 1})" if is_shared else name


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
