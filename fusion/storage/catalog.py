"""Datastores that a datacenter has at present; its file has those of the launch."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from fusion.base.names import suggestion
from fusion.errors import NotFound, Refused
from fusion.spec import ArraySpec, VolumeSpec


class Catalog:
    """Arrays with their devices and datastores. The mappings change in place."""

    def __init__(self, arrays: Iterable[ArraySpec]) -> None:
        self.arrays = {array.name: array for array in arrays}
        self.array_of: dict[str, str] = {}
        self.capacity_bytes: dict[str, int] = {}
        #: Datastores that admit no new volumes, each with the reason as a clause.
        self.closed: dict[str, str] = {}
        self._index()

    def replace(self, array: ArraySpec) -> None:
        """Take the devices and datastores that an array has now."""
        self.arrays[array.name] = array
        self._index()

    def _index(self) -> None:
        self.array_of.clear()
        self.capacity_bytes.clear()
        for array in self.arrays.values():
            for datastore in array.datastores:
                self.array_of[datastore.name] = array.name
                self.capacity_bytes[datastore.name] = datastore.capacity_bytes

    def find(self, datastore: str) -> str:
        """Return the array of a datastore. Raises ``NotFound``."""
        if datastore not in self.array_of:
            known = f"there are: {', '.join(self.array_of) or 'none'}"
            hint = suggestion(datastore, self.array_of, known)
            raise NotFound(f"there is no datastore {datastore!r}; {hint}")
        return self.array_of[datastore]

    def admitting(self) -> list[str]:
        """Return the datastores that admit new volumes."""
        return [name for name in self.array_of if name not in self.closed]

    def default(self) -> str:
        """Return the datastore of volumes that name none: the first that admits them.

        If none does, it is the first of all; without arrays it is empty.
        """
        return next(iter(self.admitting() or self.array_of), "")

    def on_open_datastore(self, volume: VolumeSpec) -> VolumeSpec:
        """Return a new volume on its datastore if that admits it, or else on one that does, if
        possible of the same array. Raises ``Refused`` if there is none.
        """
        admitting = self.admitting()
        if not admitting:
            raise Refused("no datastore admits new volumes; reopen one, or create another")
        name = volume.datastore
        if name not in admitting:
            beside = (each for each in admitting if self.array_of[each] == volume.array)
            name = next(beside, admitting[0])
        if (name, self.array_of[name]) == (volume.datastore, volume.array):
            return volume
        return replace(volume, datastore=name, array=self.array_of[name])

    def check_admits(self, datastore: str) -> None:
        """Raise ``Refused`` if a datastore admits no new volumes."""
        if datastore in self.closed:
            others = ", ".join(self.admitting())
            advice = f"choose one of {others}" if others else "reopen it, or create another"
            reason = self.closed[datastore]
            raise Refused(f"datastore {datastore} admits no new volumes, as {reason}; {advice}")
