"""Layers of one volume on its array: its snapshots are taken, restored and deleted (merged).

There is no message and no fault, except a restart of the array during a merge.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, NamedTuple

from tests.protocol_models.engine import Model, Rule, Step, put

Blocks = tuple[int, int]


class Config(NamedTuple):
    """Bounds of a search: numbers of orders and writes."""

    take: int
    restore: int
    delete: int
    writes: int


class Layer(NamedTuple):
    number: int
    parent: int
    blocks: Blocks  # 0: as in the parent


class State(NamedTuple):
    layers: tuple[Layer, ...]
    live: int  # the layer that the guest writes to
    content: Blocks  # what the guest wrote, and must read
    kept: tuple[tuple[int, Blocks], ...]  # snapshots, and what they must contain for ever
    last: int  # last number of a layer
    left: Config  # orders and writes that may still come


class Layers(Model):
    """The two blocks of one volume, in a tree of layers."""

    RULES: ClassVar = {
        "one-transaction": Rule(
            "a merge changes blocks, parents and the row in one transaction",
            "cluster/roles/storage/snapshot_controller.py:SnapshotController.drop",
        ),
        "all-children": Rule(
            "the blocks of a deleted snapshot stay for all layers that read them",
            "fusion/storage/layers.py:tidy",
        ),
        "fill-only": Rule(
            "they fill only what a child has not written itself",
            "fusion/storage/layers.py:_merge",
        ),
    }
    CONFIGS: ClassVar = {"tree": Config(3, 1, 2, 3)}

    config: Config

    def first(self) -> State:
        return State((Layer(1, 0, (0, 0)),), 1, (0, 0), (), 1, self.config)

    def steps(self, s: State) -> Iterator[Step]:
        if s.left.writes:
            yield from self.write(s)
        if s.left.take:
            after = self.above(self.less(s, "take"), s.live)
            after = after._replace(kept=(*s.kept, (s.live, s.content)))
            yield Step(f"snapshot {s.live} is taken", after, False)
        for number, content in s.kept:
            if s.left.restore:
                layers = tuple(layer for layer in s.layers if layer.number != s.live)
                after = self.less(s, "restore")._replace(layers=layers, content=content)
                yield Step(f"snapshot {number} is restored", self.above(after, number), False)
            if s.left.delete:
                kept = tuple(each for each in s.kept if each[0] != number)
                after = self.less(self.merge(s, number), "delete")._replace(kept=kept)
                yield Step(f"snapshot {number} is deleted", after, False)

    def less(self, s: State, what: str) -> State:
        """Count an order or a write that has come."""
        return s._replace(left=s.left._replace(**{what: getattr(s.left, what) - 1}))

    def write(self, s: State) -> Iterator[Step]:
        for block in (0, 1):
            value = 1 + self.config.writes - s.left.writes
            layers = tuple(
                layer._replace(blocks=put(layer.blocks, block, value))
                if layer.number == s.live
                else layer
                for layer in s.layers
            )
            content = put(s.content, block, value)
            after = self.less(s, "writes")._replace(layers=layers, content=content)
            yield Step(f"block {block} is written", after, False)

    def above(self, s: State, parent: int) -> State:
        """Let the guest write to a new layer above ``parent``."""
        new = s.last + 1
        return s._replace(layers=(*s.layers, Layer(new, parent, (0, 0))), live=new, last=new)

    def merge(self, s: State, number: int) -> State:
        """Give the blocks of a snapshot to its children, and remove it."""
        gone = next(layer for layer in s.layers if layer.number == number)
        children = [layer for layer in s.layers if layer.parent == number]
        if not self.has["all-children"]:
            children = children[:1]
        layers = []
        for layer in s.layers:
            if layer in children:
                layers.append(Layer(layer.number, gone.parent, self.filled(layer, gone)))
            elif layer is not gone:
                layers.append(layer)
        return s._replace(layers=tuple(layers))

    def filled(self, child: Layer, gone: Layer) -> Blocks:
        """Return the blocks of a child after the merge."""
        if not self.has["one-transaction"]:
            return child.blocks  # the array restarts after the parent was changed
        first, then = child.blocks, gone.blocks
        if not self.has["fill-only"]:
            first, then = then, first
        return first[0] or then[0], first[1] or then[1]

    def read(self, s: State, number: int) -> Blocks:
        """Return the blocks that can be read through a layer."""
        layers = {layer.number: layer for layer in s.layers}
        found = (0, 0)
        while number in layers:
            blocks = layers[number].blocks
            found = found[0] or blocks[0], found[1] or blocks[1]
            number = layers[number].parent
        return found

    def violation(self, s: State) -> str:
        if self.read(s, s.live) != s.content:
            return f"BLOCK LOST: the guest wrote {s.content}, and reads {self.read(s, s.live)}"
        for number, content in s.kept:
            if self.read(s, number) != content:
                return f"SNAPSHOT {number} CHANGED: {content} is now {self.read(s, number)}"
        return ""
