"""Saved states, at which datacenters of either world can begin."""

from __future__ import annotations

from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, cast

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.operations.rows import Row
from cluster.api.worlds.keeping import check_savable, save_state, state_row
from cluster.api.worlds.remote_driver import RemoteDriver
from cluster.api.worlds.silence import find_living
from cluster.files.output_files import reported
from cluster.files.saved_states.folder import MANIFEST
from cluster.live.resume import places
from fusion.errors import NotFound, Refused

if TYPE_CHECKING:
    from cluster.api.worlds.simulation import Simulation

__all__ = ["SavedState", "SavedStates"]


class SavedState(Handle):
    """A saved state. It outlives its datacenter, as a source for ``simulate`` and ``launch``."""

    _identity = "folder"

    datacenter: str
    folder: str
    size_bytes: int
    #: The emulated instant at which it was saved.
    at_s: float | None
    #: The date at which it was saved, in ISO 8601.
    saved_at: str | None
    fusion_version: str | None
    #: Why it cannot be read, if so.
    problem: str | None

    def _row(self) -> Row:
        if not Path(self._key).is_dir():
            raise NotFound(f"there is no saved state {self._name!r}")
        return state_row(Path(self._key)) | {"datacenter": self._driver.name}

    def delete(self) -> None:
        """Delete it."""
        places.delete_state(Path(self._row()["folder"]))

    def __fspath__(self) -> str:
        return self._key


class SavedStates(Collection[SavedState]):
    """The states that this machine has under the name of the datacenter."""

    _handle, _noun = SavedState, "saved state"

    async def _read(self, connection: Connection) -> list[Row]:
        return [state_row(folder) for folder in places.states_of(connection.name)]


class WithStates(Driven):
    """Part of ``Datacenter``."""

    @property
    def states(self) -> SavedStates:
        """Its saved states."""
        return SavedStates(self._driver)

    def save_state(self, name: str | PathLike[str]) -> SavedState:
        """Save its VMs, disks, settings and time, but no memory of guests.

        ``name`` is a name for ``fusion up --resume --state``, or the path of a folder. A state that
        is there already is replaced.
        """
        driver = self._driver
        driver.check_open()
        folder = _folder_of(driver.name, name)
        if isinstance(driver, RemoteDriver):
            run = find_living(driver.name)
            check_savable(run)
            _make_parent(folder)
            save_state(run, folder, wait=lambda work: driver.do(lambda _: work))
        else:
            from cluster.simulated.world.saved_states import WorldState  # it needs all roles

            simulation = cast("Simulation", driver)
            state = simulation.in_turn(lambda: WorldState.of(simulation.world))
            _make_parent(folder)
            with places.locked(folder.parent):
                state.write(folder, driver.run_folder)
        return SavedState(driver, state_row(folder))


def _folder_of(datacenter: str, name: str | PathLike[str]) -> Path:
    if isinstance(name, str) and "/" not in name:
        return places.state_folder(datacenter, name)
    folder = values.path(name, "name").absolute()
    is_free = not folder.exists() or (folder.is_dir() and not any(folder.iterdir()))
    if not (is_free or _is_state(folder)):
        raise Refused(
            f"{folder}: this is not a saved state, and is not replaced; name another folder"
        )
    return folder


def _is_state(folder: Path) -> bool:
    return (folder / MANIFEST).is_file() and state_row(folder)["problem"] is None


def _make_parent(folder: Path) -> None:
    with reported(folder.parent):
        folder.parent.mkdir(mode=0o700, parents=True, exist_ok=True)


COMMANDS = {
    "state delete": "SavedState.delete",
    "state list": "Datacenter.states",
    "state save": "Datacenter.save_state",
}
