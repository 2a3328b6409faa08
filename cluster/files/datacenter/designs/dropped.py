"""The list of what did not carry over to other hardware."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from cluster.files.datacenter.carried import Dropped


class DroppedList:
    """Collector that joins the entries which lose the same key for the same reason."""

    def __init__(self) -> None:
        self._names: dict[tuple[str, str], dict[str, None]] = {}

    def add(self, key: str, names: Iterable[str], why: str) -> None:
        self._names.setdefault((key, why), {}).update(dict.fromkeys(names))

    def __iter__(self) -> Iterator[Dropped]:
        return (Dropped(key, tuple(names), why) for (key, why), names in self._names.items())
