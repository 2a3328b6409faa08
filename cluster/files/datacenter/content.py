"""The tree of a datacenter file, which is merged with its bases if it has any."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster.files.datacenter.expansion.group_parts import GroupParts
from cluster.files.datacenter.expansion.traces import TraceFinder
from cluster.files.datacenter.reading import document
from cluster.files.datacenter.reading.origins import Origins
from cluster.files.datacenter.reading.sources import Source
from fusion.spec import Trace

if TYPE_CHECKING:
    from cluster.files.datacenter.bases.chain import Layer
    from cluster.files.datacenter.carried import CarriedData, Dropped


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
        #: Recorded loads that the tree names, but that are in no file.
        self.traces: dict[str, Trace] = {}
        #: For a design: the data that its VMs bring, and what they have left behind.
        self.data: CarriedData | None = None
        self.dropped: Sequence[Dropped] | None = None
        self.has_new_hosts = False
        #: If it is a list, the checks add each lack of room to it, and accept the file.
        self.shortfalls: list[str] | None = None
        #: The file and its bases, the lowest first; none for a file that stands alone.
        self.layers: Sequence[Layer] = ()
        self._datasets = datasets
        self._finders: dict[Path | None, TraceFinder] = {}
        self.tree: object
        self.tree, found = document.parse(top.text, top.name) if keys is None else ({**keys}, ())
        #: Mistakes that leave a tree to be checked.
        self.mistakes = list(found)
        if isinstance(self.tree, dict) and (has_base(self.tree) or _is_design(self.tree)):
            from cluster.files.datacenter.bases.chain import Layer, read_chain  # few files have one

            self._take(read_chain(Layer(top, self.tree, self.mistakes), self.origins), replaced)

    @property
    def has_design(self) -> bool:
        """Whether the file or a base has ``replaces``. The loader then has the layers merged."""
        return any(_is_design(layer.tree) for layer in self.layers)

    def of_layers(self, layers: Sequence[Layer]) -> FileContent:
        """Return the content of the lowest ``layers``, whose mistakes are named as here."""
        lower = FileContent(self.origins.top, datasets=self._datasets, keys={})
        lower.origins.default = layers[-1].file
        lower._take(layers, ())
        return lower

    def finder_at(self, place: str) -> TraceFinder:
        """Return the finder for the traces that the value at ``place`` names."""
        return self._finder_of(self.origins.origin_of(place).file)

    def folder_at(self, place: str) -> Path:
        """Return the folder from which a path at ``place`` counts."""
        return self.origins.origin_of(place).file.folder or Path()

    def merge(self, layers: Sequence[Layer], replaced: Collection[str]) -> None:
        """Make the tree of ``layers``, without the keys ``replaced``."""
        from cluster.files.datacenter.bases.merging import Merger

        merger = Merger(self.origins, self._finder_of)
        self.tree = merger.merge(layers, replaced)
        self.mistakes = merger.mistakes
        self.parts = merger.parts

    def _take(self, layers: Sequence[Layer], replaced: Collection[str]) -> None:
        self.layers = layers
        if not self.has_design:
            self.merge(layers, replaced)

    def _finder_of(self, file: Source) -> TraceFinder:
        if file.folder not in self._finders:
            places = [
                it.absolute() for it in (file.folder, self._datasets, Path()) if it is not None
            ]
            self._finders[file.folder] = TraceFinder(places, self.traces)
        return self._finders[file.folder]


def _is_design(tree: Mapping[Any, Any]) -> bool:
    return "replaces" in tree and "question" not in tree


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
