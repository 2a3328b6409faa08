"""Datastores that a datacenter has at present; its file has those of the launch."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from fusion.base.names import suggestion
from fusion.errors import NotFound, Refused
from fusion.spec import ArraySpec, VolumeSpec
from fusion.storage.local_volumes import entry_of


class Catalog:
    """Arrays with their devices and datastores. The mappings change in place."""

    def __init__(self, arrays: Iterable[ArraySpec]) -> None:
        self.arrays = {array.name: array for array in arrays}
        self.array_of: dict[str, str] = {}
        self.capacity_bytes: dict[str, int] = {}
        #: Hosts of local datastores, and the local datastores of hosts. They never change.
        self.host_of = {
            it.name: it.host for array in self.arrays.values() for it in array.datastores if it.host
        }
        self.local_to: dict[str, list[str]] = {}
        for name, host in self.host_of.items():
            self.local_to.setdefault(host, []).append(name)
        #: Names that stand for a local datastore of whichever host has the VM.
        self.entries = dict.fromkeys(entry_of(name, host) for name, host in self.host_of.items())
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
            known = f"available: {', '.join(self.array_of) or 'none'}"
            hint = suggestion(datastore, self.array_of, known)
            raise NotFound(f"datastore {datastore!r} not found; {hint}")
        return self.array_of[datastore]

    def admitting(self) -> list[str]:
        """Return the datastores that admit new volumes."""
        return [name for name in self.array_of if name not in self.closed]

    def default(self) -> str:
        """Return the datastore of volumes that name none: the first that admits them.

        If none does, it is the first of all; without arrays it is empty.
        """
        admitting = (name for name in self.array_of if name not in self.closed)
        return next(admitting, next(iter(self.array_of), ""))

    def needs_host(self, name: str) -> bool:
        """Return whether the datastore that ``name`` means depends on the host; it may be empty."""
        if not name:
            return self.default() in self.host_of
        return name in self.entries and name not in self.array_of

    def on_host(self, volumes: Iterable[VolumeSpec], host: str) -> tuple[VolumeSpec, ...]:
        """Return volumes on the datastores that their names mean on ``host``, which may be empty.

        One whose name means none there keeps it, and has no array.
        """
        return tuple(self._on(volume, self._meant(volume.datastore, host)) for volume in volumes)

    def _meant(self, name: str, host: str) -> str:
        if not self.needs_host(name):
            return name or self.default()
        own = (it for it in self.local_to.get(host, ()) if name in ("", entry_of(it, host)))
        return min(own, key=self.closed.__contains__, default=name)

    def _on(self, volume: VolumeSpec, datastore: str) -> VolumeSpec:
        array, host = self.array_of.get(datastore, ""), self.host_of.get(datastore, "")
        return replace(volume, datastore=datastore, array=array, host=host)

    def on_open_datastore(self, volume: VolumeSpec) -> VolumeSpec:
        """Return a new volume on its datastore if that admits it, or else on one that does, if
        possible of the same array, and not local to another host. Raises ``Refused`` without any.
        """
        admitting = [it for it in self.admitting() if self.host_of.get(it) in (None, volume.host)]
        if not admitting:
            raise Refused("no datastore is accepting new volumes; reopen one, or create another")
        name = volume.datastore
        if name not in admitting:
            beside = (each for each in admitting if self.array_of[each] == volume.array)
            name = next(beside, admitting[0])
        if (name, self.array_of[name]) == (volume.datastore, volume.array):
            return volume
        return self._on(volume, name)

    def check_admits(self, datastore: str) -> None:
        """Raise ``Refused`` if a datastore admits no new volumes."""
        if datastore in self.closed:
            others = ", ".join(self.admitting())
            advice = f"choose one of {others}" if others else "reopen it, or create another"
            reason = self.closed[datastore]
            raise Refused(
                f"datastore {datastore} is not accepting new volumes because {reason}; {advice}"
            )
