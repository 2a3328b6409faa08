"""Check that the parties of a datacenter get files of their own in the folder of its run."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from cluster.live.run.run_state import home
from cluster.runtime.parties import ARBITER, GATEWAY, PARTIES, VRM
from cluster.system.file_names import check_file_names, check_folder_name
from fusion.chaos.splits.ends import pairs_of
from fusion.spec import Datacenter

#: Stores that lie beside those of the arrays.
OWN_STORES = (VRM, GATEWAY, "power", "requests", ARBITER)


def check_names(datacenter: Datacenter, new_hosts: Iterable[str] = ()) -> None:
    """Raise ``Refused`` if this system would confuse the files of ``datacenter``."""
    folder = home() / datacenter.name
    check_folder_name(folder, "datacenter")
    check_file_names(folder, _files_of(datacenter, new_hosts))


def _files_of(datacenter: Datacenter, new_hosts: Iterable[str]) -> Iterator[tuple[str, str]]:
    """Yield the store and the log of each party, whose other files are named alike."""
    yield from ((f"the emulator's {name}", f"{name}.sqlite") for name in OWN_STORES)
    yield from ((f"the emulator's {name}", f"{name}.jsonl") for name in PARTIES)
    for array in datacenter.arrays:
        yield f"array {array.name}", f"{array.name}.sqlite"
        yield f"array {array.name}", f"{array.name}.jsonl"
    for nodes in pairs_of(datacenter).values():
        yield from ((f"node {node}", f"{node}.jsonl") for node in nodes)
    for host in (*(each.name for each in datacenter.all_hosts), *new_hosts):
        yield f"host {host}", f"{host}.jsonl"
