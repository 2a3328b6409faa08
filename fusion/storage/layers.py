"""Layers of volumes: blocks that were frozen by a snapshot, and that later layers refer to.

The layers of a volume form a tree whose leaves include the volume itself. Reading a block finds the
nearest layer that has it, on the way to the root. A layer whose snapshot was deleted remains while
several others need its blocks.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import takewhile
from typing import TYPE_CHECKING, NamedTuple

from fusion.errors import InvalidInput, Refused
from fusion.storage.blocks import Blocks

if TYPE_CHECKING:
    from fusion.storage.datastores import Datastore
    from fusion.storage.volumes import Disk, Volume

#: Lowest number of a snapshot that an array takes for itself, and shows to nobody.
FIRST_HIDDEN = 1 << 62


@dataclass(slots=True, eq=False)
class Layer:
    """Frozen blocks of a volume.

    ``number`` identifies the layer on its array. ``place`` identifies the stored blocks, which a
    layer may take over from another. ``snapshot`` is 0 once it was deleted. It is one of the volume
    ``alone``, or else of all volumes of its VM.
    """

    vm_number: int
    disk: Disk
    datastore: Datastore
    blocks: Blocks
    number: int
    place: int
    parent: Layer | None
    snapshot: int
    alone: bool = False
    children: dict[Node, None] = field(default_factory=dict)
    #: Whether its snapshot only marks the instant of a copy to another site.
    for_copy: bool = False
    changed_bytes: int = 0  # as in ``Volume``
    grown_bytes: int = 0  # as in ``Volume``
    #: Space for a template's own copy of the data.
    copy_bytes: int = 0

    @property
    def grows(self) -> bool:
        """Whether later writes of a disk load take space. Copies only track them."""
        return 0 < self.snapshot < FIRST_HIDDEN and not self.for_copy

    @property
    def stored_bytes(self) -> int:
        """Size of its snapshot for operators: its blocks, and its growth by disk loads."""
        return self.blocks.total_bytes + self.merge_bytes

    @property
    def merge_bytes(self) -> int:
        """Growth of its snapshot by disk loads, which a deletion has to merge."""
        return _grown_above(self) if self.grows else 0

    def set_copy(self, size_bytes: int) -> None:
        """Take that much space for a template. Raises ``DatastoreFull``."""
        self.datastore.take(size_bytes - self.copy_bytes, waits=False)
        self.copy_bytes = size_bytes

    @property
    def allocated_bytes(self) -> int:
        return allocated_bytes(self)

    @property
    def clones(self) -> int:
        """Number of volumes of other VMs that read this layer."""
        return sum(child.vm_number != self.vm_number for child in self.children)


type Node = Layer | Volume


class Moved(NamedTuple):
    """Blocks of a volume that belong to another place now.

    They replace those that are there, or else fill the gaps between them.
    """

    vm_number: int
    volume: int  # its index
    from_place: int
    to_place: int
    replace: bool


class Freed(NamedTuple):
    """Blocks that nothing needs any longer; all of the place if ``offsets`` is ``None``."""

    vm_number: int
    volume: int  # its index
    place: int
    offsets: tuple[int, ...] | None = None


class Copied(NamedTuple):
    """Volume that got a copy of each block that can be read through ``source``."""

    volume: Volume
    source: Layer


class Filled(NamedTuple):
    """Volume that got copies of the blocks that it lacked.

    They are those of ``layers``, the nearest first: each is a VM number and a position.
    """

    volume: Volume
    layers: tuple[tuple[int, int], ...]


@dataclass(slots=True)
class Changes:
    """Changes of layers, for the store: first ``blocks`` in their order, then the others."""

    blocks: list[Moved | Freed | Copied | Filled] = field(default_factory=list)
    created: list[Volume] = field(default_factory=list)
    emptied: list[Volume] = field(default_factory=list)
    written: dict[Node, None] = field(default_factory=dict)
    removed: list[Layer] = field(default_factory=list)

    def write(self, *nodes: Node) -> None:
        self.written.update(dict.fromkeys(nodes))

    def remove(self, layer: Layer) -> None:
        self.written.pop(layer, None)
        self.removed.append(layer)


def position(index: int, place: int) -> int:
    """Return the number under which the blocks of a place are stored, among those of the VM.

    A volume without history has place 0, and its index as the position.
    """
    return place << 32 | index


def allocated_bytes(node: Node) -> int:
    """Return the space of a layer: a thick volume reserves its size with the oldest one."""
    block_bytes = node.disk.size_bytes if _reserves(node) else node.blocks.total_bytes
    return block_bytes + node.grown_bytes + node.copy_bytes


def growth_left_bytes(node: Node) -> int | None:
    """Return the space that a disk load can still take for a snapshot; None without any.

    Since the last snapshot of the volume, a load takes at most the size of the volume.
    """
    left_bytes = node.disk.size_bytes - node.grown_bytes
    layer = node.parent
    while layer is not None and layer.vm_number == node.vm_number:
        if layer.grows:
            return left_bytes
        left_bytes -= layer.grown_bytes
        layer = layer.parent
    return None


def _grown_above(layer: Layer) -> int:
    """Return the space that disk loads have taken between ``layer`` and the next snapshots."""
    own = [child for child in layer.children if child.vm_number == layer.vm_number]
    between = (child for child in own if isinstance(child, Layer) and not child.grows)
    return sum(child.grown_bytes for child in own) + sum(map(_grown_above, between))


def changed_bytes(node: Node, since: Layer | None) -> int:
    """Return the bytes that disk loads have changed after ``since``, or else all that are known."""
    later = takewhile(lambda each: each is not since, chain(node))
    return min(sum(each.changed_bytes for each in later), node.disk.size_bytes)


def _reserves(node: Node) -> bool:
    return node.parent is None and not node.disk.thin


def chain(node: Node) -> Iterator[Node]:
    """Iterate from a layer to its root."""
    at: Node | None = node
    while at is not None:
        yield at
        at = at.parent


def written_since(node: Node, since: Layer) -> list[Node]:
    """Return the layers with what was written after ``since``, the nearest first.

    Raises ``Refused`` if ``node`` does not come from there: its volume has returned to an earlier
    snapshot, or is another one.
    """
    nodes = list(chain(node))
    if since not in nodes:
        raise Refused("the volume was restored to a snapshot that is older than the copy")
    return nodes[: nodes.index(since)]


def visible(node: Node) -> Blocks:
    """Return all blocks that can be read through a layer."""
    found = Blocks()
    for each in reversed(list(chain(node))):
        for run in each.blocks.runs():
            found.put_run(*run)
    return found


def place_under(node: Node, parent: Layer | None) -> None:
    """Make a layer the child of ``parent`` instead of its present one."""
    if node.parent is not None:
        del node.parent.children[node]
    node.parent = parent
    if parent is not None:
        parent.children[node] = None


def tidy(layer: Layer | None, changes: Changes) -> None:
    """Free what is no longer needed of ``layer`` and of those below, as far as they are deleted."""
    while layer is not None and not layer.snapshot:
        parent = layer.parent
        if not layer.children:
            _remove(layer, changes)
        elif len(layer.children) == 1:
            _merge(layer, changes)
        else:
            _prune(layer, changes)
        layer = parent


def release_growth(deleted: Layer, volume: Volume, changes: Changes) -> None:
    """Free the space that disk loads have taken only because of a snapshot that is deleted.

    What they have written becomes data of the ``volume``, as far as that was not full.
    """
    for child in deleted.children:
        left_bytes = growth_left_bytes(child)
        excess_bytes = child.grown_bytes if left_bytes is None else -left_bytes
        if excess_bytes > 0:
            child.grown_bytes -= excess_bytes
            child.datastore.take(-excess_bytes)
            if left_bytes is None and child in chain(volume):
                room_bytes = (
                    max(volume.datastore.free_bytes, 0) if volume.disk.thin else excess_bytes
                )
                volume.set_data(volume.data_bytes + min(excess_bytes, room_bytes))
                changes.write(volume)
            changes.write(child)
        if isinstance(child, Layer) and not child.grows:
            release_growth(child, volume, changes)


def write_over(volume: Volume, sizes: Mapping[int, int], growth_bytes: int) -> list[Freed]:
    """Write blocks to a volume above other layers; return older ones that only it still needed.

    Raises ``InvalidInput`` or ``DatastoreFull``; then nothing is written.
    """
    if 0 in sizes.values():
        raise InvalidInput("a block of 0 bytes cannot be written to a volume with snapshots")
    unneeded = list(_needed_only_by(volume, sizes))
    for layer, offset in unneeded:
        if not _reserves(layer):
            growth_bytes -= layer.blocks.size_at(offset)
    volume.datastore.take(growth_bytes)
    for offset, size_bytes in sizes.items():
        volume.blocks.put(offset, size_bytes)
    for layer, offset in unneeded:
        layer.blocks.put(offset, 0)
    return [
        Freed(layer.vm_number, layer.disk.index, layer.place, (offset,))
        for layer, offset in unneeded
    ]


def _needed_only_by(volume: Volume, offsets: Iterable[int]) -> Iterator[tuple[Layer, int]]:
    """Iterate over blocks of deleted snapshots that nothing else reads."""
    for offset in offsets:
        node: Node = volume
        layer = volume.parent
        while layer is not None and not layer.snapshot:
            if not all(each is node or _covers(each, offset) for each in layer.children):
                break
            if layer.blocks.size_at(offset):
                yield layer, offset
            node, layer = layer, layer.parent


def _covers(node: Node, offset: int) -> bool:
    """Return whether nothing above ``node`` reads the block at ``offset`` from below it."""
    if node.blocks.size_at(offset):
        return True
    if not isinstance(node, Layer) or node.snapshot:
        return False
    return all(_covers(child, offset) for child in node.children)


def _remove(layer: Layer, changes: Changes) -> None:
    layer.datastore.take(-layer.allocated_bytes)
    place_under(layer, None)
    changes.blocks.append(Freed(layer.vm_number, layer.disk.index, layer.place))
    changes.remove(layer)


def _merge(layer: Layer, changes: Changes) -> None:
    """Give the blocks of ``layer`` to its only child, where that has none of its own.

    The smaller set of blocks moves, so that a large one costs nothing.
    """
    (child,) = layer.children
    before_bytes = layer.allocated_bytes + child.allocated_bytes
    child_moves = len(child.blocks) < len(layer.blocks)
    fewer, more = (child, layer) if child_moves else (layer, child)
    for offset, size_bytes in fewer.blocks.items():
        if child_moves or not more.blocks.size_at(offset):
            more.blocks.put(offset, size_bytes)
    changes.blocks.append(
        Moved(layer.vm_number, layer.disk.index, fewer.place, more.place, replace=child_moves)
    )
    child.blocks, child.place = more.blocks, more.place
    child.changed_bytes = min(child.changed_bytes + layer.changed_bytes, child.disk.size_bytes)
    child.grown_bytes += layer.grown_bytes
    parent = layer.parent
    place_under(layer, None)
    place_under(child, parent)
    child.datastore.take(child.allocated_bytes - before_bytes)
    changes.remove(layer)
    changes.write(child)
    if isinstance(child, Layer) and not child.snapshot:
        _prune(child, changes)


def _prune(layer: Layer, changes: Changes) -> None:
    """Free the blocks of a deleted snapshot that no child needs."""
    offsets = tuple(
        offset for offset in layer.blocks if all(_covers(child, offset) for child in layer.children)
    )
    if not offsets:
        return
    before_bytes = layer.allocated_bytes
    for offset in offsets:
        layer.blocks.put(offset, 0)
    layer.datastore.take(layer.allocated_bytes - before_bytes)
    changes.blocks.append(Freed(layer.vm_number, layer.disk.index, layer.place, offsets))
