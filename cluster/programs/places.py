"""Files of the programs of a run."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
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

    def data(self, vm: str) -> Path:
        return self.folder / "data" / vm

    def log(self, vm: str) -> Path:
        return self.folder / "logs" / f"{vm}.jsonl"

    @contextmanager
    def socket_address(self) -> Iterator[str]:
        """Yield a path of the socket that is short enough for the kernel, however deep it lies."""
        folder = os.open(self.folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            yield f"/proc/self/fd/{folder}/{self.socket.name}"
        finally:
            os.close(folder)
