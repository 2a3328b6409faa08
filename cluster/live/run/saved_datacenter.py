"""The datacenter of a run, in a file for its processes and for commands."""

from __future__ import annotations

import json
import os
from pathlib import Path

from cluster.files.datacenter_json import from_json, to_text
from cluster.live.run.other_version import launched_by_other_version
from cluster.live.run.run_folder import DATACENTER_FILE, SHOWN_NAMES_FILE
from cluster.system.files import write_atomically
from fusion.errors import InvalidInput
from fusion.hosts.shown_names import shown_names
from fusion.spec import Datacenter, PresentDatacenter


def save_datacenter(datacenter: Datacenter, folder: Path) -> None:
    """Write ``datacenter`` to the ``folder`` of its run."""
    write_atomically(folder / SHOWN_NAMES_FILE, json.dumps(shown_names(datacenter).to_lists()))
    # With this file, the run is the one to resume.
    write_atomically(file_of(folder), to_text(datacenter), is_durable=True)


def update_datacenter(datacenter: Datacenter, folder: Path) -> None:
    """Write ``datacenter`` with other hosts. The time of the file stays that of the launch."""
    before = file_of(folder).stat()
    save_datacenter(datacenter, folder)
    os.utime(file_of(folder), ns=(before.st_atime_ns, before.st_mtime_ns))


def file_of(folder: Path) -> Path:
    """Return the file in the ``folder`` of a run."""
    return folder / DATACENTER_FILE


def file_version(folder: Path) -> tuple[int, int, int] | None:
    """Return a value that changes whenever the file is written; None if there is no file."""
    try:
        found = file_of(folder).stat()
    except FileNotFoundError:
        return None
    return found.st_ino, found.st_size, found.st_ctime_ns


def load_datacenter(folder: Path, *, with_vms: bool = True) -> PresentDatacenter:
    """Return the datacenter of the run in ``folder``, with the hosts that it has now.

    Raises ``Refused`` where a version with another form of the file has launched it.
    """
    try:
        tree = json.loads(file_of(folder).read_bytes())
        return PresentDatacenter(from_json(tree if with_vms else {**tree, "vms": []}))
    except (FileNotFoundError, InvalidInput, ValueError) as error:
        raise launched_by_other_version(folder.parent.name) from error


class SavedTopology:
    """The datacenter of the run in ``folder`` without its VMs, loaded again only after a change.

    Every process needs it at a fault of links, and thousands of VMs would take seconds to load.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._loaded: PresentDatacenter | None = None
        #: The ``file_version`` at the last ``read``.
        self.version: object = None

    def read(self) -> PresentDatacenter:
        """Return it with its present hosts; raises as ``load_datacenter``."""
        version = file_version(self._folder)
        if self._loaded is None or version != self.version:
            self._loaded = load_datacenter(self._folder, with_vms=False)
            self.version = version
        return self._loaded
