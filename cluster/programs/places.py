"""Files of the programs of a run."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True, slots=True)
class ProgramPlaces:
    """Paths below ``run_folder``, which is absolute."""

    run_folder: Path

    @property
    def folder(self) -> Path:
        return self.run_folder / "programs"

    @property
    def exist(self) -> bool:
        """Whether the run has programs, or has had them."""
        return self.folder.is_dir()

    @property
    def socket(self) -> Path:
        return self.folder / "socket"

    @property
    def datacenter(self) -> Path:
        """Datacenter of the supervisor, as JSON."""
        return self.folder / "datacenter.json"

    @property
    def errors(self) -> Path:
        """Standard error of the supervisor."""
        return self.folder / "supervisor.log"

    @property
    def events(self) -> Path:
        return self.folder / "events.jsonl"

    @property
    def clients(self) -> Path:
        """``DATA`` of the clients."""
        return self.folder / "clients"

    @property
    def etc(self) -> Path:
        """Files that replace those of /etc in all namespaces."""
        return self.folder / "etc"

    @property
    def mount_point(self) -> Path:
        """Empty folder at which each VM assembles its root."""
        return self.folder / "root"

    @property
    def owners(self) -> Path:
        """Record of the VMs that have programs."""
        return self.folder / "owners.json"

    def snapshots(self, number: int) -> Path:
        """Return the folder with the copies of ``DATA`` in the snapshots of a VM."""
        return self.folder / "snapshots" / str(number)

    def data(self, vm: str) -> Path:
        return self.folder / "data" / vm

    def log(self, vm: str) -> Path:
        return self.folder / "logs" / f"{vm}.jsonl"

    def copy_logs(self, record: Path) -> None:
        """Copy the logs of VMs and of events to the folder of a record. Raises ``OSError``."""
        for file in (*self.folder.glob(f"{self.events.name}*"), *self.folder.glob("logs/*")):
            copy = record / file.relative_to(self.run_folder)
            copy.parent.mkdir(parents=True, exist_ok=True)
            with suppress(FileNotFoundError):  # it has just been rotated
                shutil.copy2(file, copy)

    @contextmanager
    def socket_address(self) -> Iterator[str]:
        """Yield a path of the socket that is short enough for the kernel, however deep it lies."""
        folder = os.open(self.folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            yield f"/proc/self/fd/{folder}/{self.socket.name}"
        finally:
            os.close(folder)
