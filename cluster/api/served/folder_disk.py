"""Stores of a simulated world as files in the folder of its run, as a live one has them.

So commands read them, and a resume continues the run however it has ended.
"""

from __future__ import annotations

from contextlib import closing, suppress
from pathlib import Path
from sqlite3 import Error

from cluster.api.worlds.simulation import Simulation
from cluster.files.saved_states.folder import store_file
from cluster.live.actors.stores import WAL_BYTES, LiveStores
from cluster.live.run.permissions import create_private
from cluster.simulated.world.saved_states import store_power
from cluster.simulated.world.stores import MemoryDisk, SimulatedStore
from cluster.simulated.world.world import SimulatedWorld
from cluster.system import files
from cluster.system.machine import boot_identity
from fusion.chaos.splits.ends import pairs_of
from fusion.errors import FusionError


class FolderDisk(MemoryDisk):
    """Disk of one party. Its black boxes stay in memory."""

    def __init__(self, folder: Path) -> None:
        super().__init__()
        self._folder = folder
        self._names: dict[str, None] = {}  # other parties have their stores in the same folder

    @property
    def boot(self) -> str:
        return f"{boot_identity()}+{self.boots}" if self.boots else boot_identity()

    def open(self, name: str) -> SimulatedStore:
        store = SimulatedStore(str(self._created(name)), name, self)
        store.execute("PRAGMA journal_mode=WAL")
        store.execute("PRAGMA synchronous=NORMAL")
        store.execute(f"PRAGMA journal_size_limit={WAL_BYTES}")
        return store

    def keep(self, store: SimulatedStore) -> None:
        """Do nothing: its file has the data."""

    def image(self, name: str) -> bytes:
        if not store_file(self._folder, name).exists():
            return b""
        with closing(self.open(name)) as store:
            return store.image()

    def replace(self, name: str, image: bytes) -> None:
        file = store_file(self._folder, name)
        self._created(name)
        _remove_journals(file)
        files.write_atomically(file, image)

    def wipe(self) -> None:
        super().wipe()
        for name in self._names:
            _remove_journals(store_file(self._folder, name))
            files.remove(store_file(self._folder, name))

    def _created(self, name: str) -> Path:
        file = store_file(self._folder, name)
        file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        create_private(file)
        self._names[name] = None
        return file


def _remove_journals(file: Path) -> None:
    for ending in ("-wal", "-shm"):
        files.remove(Path(f"{file}{ending}"))


def use_folder(site: SimulatedWorld, folder: Path) -> None:
    """Give the parties of a ``site`` that is not launched yet their stores in ``folder``."""
    nodes = {node for both in pairs_of(site.datacenter).values() for node in both}
    site.make_disk = lambda party: FolderDisk(folder / party if party in nodes else folder)


def keep_power(simulation: Simulation, site: SimulatedWorld, folder: Path) -> None:
    """Write the records of power control and of the witness to ``folder`` after each change."""
    written: list[object] = []

    def write() -> None:
        present = [site.supply.incarnations, site.witness.terms]
        if present != written:
            with suppress(FusionError, Error):  # the next step tries again
                store_power(site, LiveStores(folder))
                written[:] = dict(site.supply.incarnations), dict(site.witness.terms)

    simulation.stepped.follow(write)
