"""Records of the data that VMs bring to other hardware, and of the settings that they lose."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from fusion.base.names import some_of

#: Name of a VM or a guest cluster, and the index of one of its volumes.
VolumeKey = tuple[str, int]


class CarriedData(NamedTuple):
    """Bytes in use that the key ``used`` of the new datastores doesn't count yet."""

    of_volumes: Mapping[VolumeKey, int]
    #: Data of no volume, by its new datastore.
    of_datastores: Mapping[str, int]


class Dropped(NamedTuple):
    """A ``key`` of a file, the ``names`` of the entries that had it or were in it, and a reason."""

    key: str
    names: tuple[str, ...]
    why: str

    @property
    def sentence(self) -> str:
        which = f" ({some_of(self.names)})" if self.names else ""
        guess = "the import's assumption " if self.key.startswith("unknown.") else ""
        return f"{guess}{self.key}{which}: {self.why}"

    def document(self) -> dict[str, Any]:
        return {"key": self.key, "names": list(self.names), "why": self.why}
