"""Mappings that share their unchanged items with earlier versions of themselves."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

#: Smaller mappings are copied, and so are those of which more than one in ``_PART`` has changed.
_FEW, _PART = 256, 16


def changed[T](items: Mapping[str, T], changes: Mapping[str, T | None]) -> Mapping[str, T]:
    """Return ``items`` with ``changes``, of which ``None`` are removals.

    With tens of thousands of items on hundreds of hosts, copies would take longer than everything
    else, and most of the memory.
    """
    base = items
    if isinstance(items, Layers):
        base, changes = items.base, {**items.changes, **changes}
    layers = Layers(base, changes)
    if len(base) < _FEW or len(changes) * _PART > len(base):
        return dict(layers)
    return layers


class Layers[T](Mapping[str, T]):
    """Mapping ``base`` with ``changes``, of which ``None`` are removals. Neither may change."""

    __slots__ = ("_count", "base", "changes")

    def __init__(self, base: Mapping[str, T], changes: Mapping[str, T | None]) -> None:
        self.base = base
        self.changes = changes
        self._count = len(base) + sum(
            (item is not None) - (name in base) for name, item in changes.items()
        )

    def __getitem__(self, name: str) -> T:
        if name not in self.changes:
            return self.base[name]
        item = self.changes[name]
        if item is None:
            raise KeyError(name)
        return item

    def __iter__(self) -> Iterator[str]:
        for name in self.base:
            if name not in self.changes or self.changes[name] is not None:
                yield name
        for name, item in self.changes.items():
            if item is not None and name not in self.base:
                yield name

    def __len__(self) -> int:
        return self._count
