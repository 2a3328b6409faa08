"""Saved states on this machine."""

from __future__ import annotations

from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, cast

from cluster.api import values
from cluster.api.operations.rows import Row
from cluster.api.worlds.driver import Driver
from cluster.files.output_files import reported
from cluster.files.saved_states.folder import MANIFEST, read_manifest
from cluster.live.resume import places
from cluster.system.file_names import has_separator
from fusion.errors import Refused

if TYPE_CHECKING:
    from cluster.api.worlds.simulation import Simulation


def save_state(driver: Driver, name: str | PathLike[str]) -> Row:
    """Save the datacenter of ``driver`` under a name or in a folder, and return its row."""
    driver.check_open()
    folder = _folder_of(driver.name, name)
    if driver.remote is not None:
        write_state = driver.remote.state_writer()
        _make_parent(folder)
        write_state(folder)
    else:
        from cluster.simulated.world.saved_states import WorldState  # it needs all roles

        simulation = cast("Simulation", driver)
        state = simulation.in_turn(lambda: WorldState.of(simulation.world))
        _make_parent(folder)
        with places.locked(folder.parent):
            state.write(folder, driver.run_folder)
    return state_row(folder)


def state_rows(datacenter: str) -> list[Row]:
    return [state_row(folder) for folder in places.states_of(datacenter)]


def state_row(folder: Path) -> Row:
    """Return a state as commands show it; one that cannot be read has a ``problem``."""
    row: Row = {
        "name": folder.name,
        "datacenter": folder.parent.parent.name,
        "folder": str(folder),
        "size_bytes": sum(file.stat().st_size for file in folder.rglob("*") if file.is_file()),
    }
    try:
        manifest = read_manifest(folder)
    except Refused as refusal:
        return (
            row | dict.fromkeys(("at_s", "saved_at", "fusion_version")) | {"problem": str(refusal)}
        )
    return row | {
        "at_s": manifest.moment.at_s,
        "saved_at": manifest.saved_at,
        "fusion_version": manifest.fusion_version,
        "problem": None,
    }


def _folder_of(datacenter: str, name: str | PathLike[str]) -> Path:
    if isinstance(name, str) and not has_separator(name):
        return places.folder_to_save(datacenter, name)
    folder = values.path(name, "name").absolute()
    is_free = not folder.exists() or (folder.is_dir() and not any(folder.iterdir()))
    if not (is_free or _is_state(folder)):
        raise Refused(
            f"{folder}: not a saved state, so it won't be overwritten; choose another folder"
        )
    return folder


def _is_state(folder: Path) -> bool:
    return (folder / MANIFEST).is_file() and state_row(folder)["problem"] is None


def _make_parent(folder: Path) -> None:
    with reported(folder.parent):
        folder.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
