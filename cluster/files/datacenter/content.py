"""The tree of a datacenter file, which is merged with its bases if it has any."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from cluster.files.datacenter.expansion.group_parts import GroupParts
from cluster.files.datacenter.expansion.traces import TraceFinder
from cluster.files.datacenter.reading import document
from cluster.files.datacenter.reading.origins import Origins
from cluster.files.datacenter.reading.sources import Source


class FileContent:
    """Unchecked values of the file ``top``, and the origin of each.

    The keys ``replaced`` get their values elsewhere, and ``keys`` take the place of those in the
    text of the file. Raises ``DatacenterFileError`` if there is no tree.
    """

    def __init__(
        self,
        top: Source,
        *,
        datasets: Path | None = None,
        replaced: Collection[str] = (),
        keys: Mapping[str, Any] | None = None,
    ) -> None:
        self.origins = Origins(top, replaced)
        self.parts = GroupParts()
        self._datasets = datasets
        self._finders: dict[Path | None, TraceFinder] = {}
        self.tree: object
        self.tree, found = document.parse(top.text, top.name) if keys is None else ({**keys}, ())
        #: Mistakes that leave a tree to be checked.
        self.mistakes = list(found)
        if isinstance(self.tree, dict) and has_base(self.tree):
            self._merge(self.tree, replaced)

    def finder_at(self, place: str) -> TraceFinder:
        """Return the finder for the traces that the value at ``place`` names."""
        return self._finder_of(self.origins.origin_of(place).file)

    def folder_at(self, place: str) -> Path:
        """Return the folder from which a path at ``place`` counts."""
        return self.origins.origin_of(place).file.folder or Path()

    def _finder_of(self, file: Source) -> TraceFinder:
        if file.folder not in self._finders:
            places = [
                it.absolute() for it in (file.folder, self._datasets, Path()) if it is not None
            ]
            self._finders[file.folder] = TraceFinder(places)
        return self._finders[file.folder]

    def _merge(self, tree: dict[Any, Any], replaced: Collection[str]) -> None:
        from cluster.files.datacenter.bases.chain import Layer, read_chain  # few files have a base
        from cluster.files.datacenter.bases.merging import Merger

        merger = Merger(self.origins, self._finder_of)
        chain = read_chain(Layer(self.origins.top, tree, self.mistakes), self.origins)
        self.tree = merger.merge(chain, replaced)
        self.mistakes = merger.mistakes
        self.parts = merger.parts


def has_base(tree: object) -> bool:
    """Return whether ``tree`` is that of a datacenter file with a base, and not an experiment."""
    return isinstance(tree, dict) and "base" in tree and "question" not in tree


def files_of(top: Source) -> list[Source]:
    """Return ``top``, its base, the base of that, and so on. Raises ``DatacenterFileError``."""
    tree, _ = document.parse(top.text, top.name)
    if not (isinstance(tree, dict) and has_base(tree)):
        return [top]
    from cluster.files.datacenter.bases.chain import Layer, read_chain  # few files have a base

    return [layer.file for layer in reversed(read_chain(Layer(top, tree), Origins(top)))]
