"""Saved states, at which datacenters of either world can begin."""

from __future__ import annotations

from os import PathLike
from pathlib import Path

from cluster.api.connection import Connection
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.operations.rows import Row
from fusion.errors import NotFound

__all__ = ["SavedState", "SavedStates"]

# The methods import the modules for the files of states late, since most datacenters have no state.


class SavedState(Handle):
    """A saved state. It outlives its datacenter, and ``simulate`` and ``launch`` can resume it."""

    _identity = "folder"

    datacenter: str
    folder: str
    size_bytes: int
    #: Emulated time when it was saved.
    at_s: float | None
    #: Date when it was saved, in ISO 8601 format.
    saved_at: str | None
    fusion_version: str | None
    #: Why it can't be read, if it can't.
    problem: str | None

    def _row(self) -> Row:
        if not Path(self._key).is_dir():
            raise NotFound(f"saved state {self._name!r} not found")
        from cluster.api.worlds.state_files import state_row

        return state_row(Path(self._key)) | {"datacenter": self._driver.name}

    def delete(self) -> None:
        """Delete the saved state."""
        from cluster.live.resume.places import delete_state

        delete_state(Path(self._row()["folder"]))

    def __fspath__(self) -> str:
        return self._key


class SavedStates(Collection[SavedState]):
    """The states saved on this machine under the datacenter's name."""

    _handle, _noun = SavedState, "saved state"

    async def _read(self, connection: Connection) -> list[Row]:
        from cluster.api.worlds.state_files import state_rows

        return state_rows(connection.name)


class WithStates(Driven):
    """Part of ``Datacenter``."""

    @property
    def states(self) -> SavedStates:
        """Its saved states."""
        return SavedStates(self._driver)

    def save_state(self, name: str | PathLike[str]) -> SavedState:
        """Save its VMs, disks, settings and time, but not guest memory.

        ``name`` is a name for ``fusion up --resume --state``, or a folder path. An existing state
        is overwritten.
        """
        from cluster.api.worlds.state_files import save_state

        return SavedState(self._driver, save_state(self._driver, name))


COMMANDS = {
    "state delete": "SavedState.delete",
    "state list": "Datacenter.states",
    "state save": "Datacenter.save_state",
}
