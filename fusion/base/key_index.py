"""An index from keys to the objects that have them, so that a lookup needs no search."""

from __future__ import annotations

from bisect import insort
from collections.abc import Hashable, Iterable, Sequence


class KeyIndex[Key: Hashable, Id: int | tuple[int, ...]]:
    """IDs of objects by key. An object can have several keys, and a key several objects."""

    def __init__(self) -> None:
        self._ids: dict[Key, list[Id]] = {}
        self._keys: dict[Id, tuple[Key, ...]] = {}

    def __len__(self) -> int:
        """Return the number of keys that are in use."""
        return len(self._ids)

    def get(self, key: Key) -> Sequence[Id]:
        """Return the IDs of the objects with ``key``, in rising order."""
        return self._ids.get(key, ())

    def put(self, identity: Id, keys: Iterable[Key]) -> None:
        """Give an object exactly these keys."""
        wanted = tuple(dict.fromkeys(keys))
        if wanted == self._keys.get(identity, ()):
            return
        self.remove(identity)
        for key in wanted:
            insort(self._ids.setdefault(key, []), identity)
            self._keys[identity] = wanted

    def remove(self, identity: Id) -> None:
        for key in self._keys.pop(identity, ()):
            self._ids[key].remove(identity)
            if not self._ids[key]:
                del self._ids[key]
