"""Swap files as messages."""

from __future__ import annotations

from collections.abc import Mapping

from cluster.rpc.columns import check_lengths
from cluster.rpc.v1.swap_files_pb2 import SwapFileRows
from fusion.storage.swap_files import SwapFile

_NONE = SwapFile("", 0)


def files_to_message(files: Mapping[int, SwapFile | None]) -> SwapFileRows:
    found = [file or _NONE for file in files.values()]
    return SwapFileRows(
        vm_number=files.keys(),
        datastore=[file.datastore for file in found],
        size_bytes=[file.size_bytes for file in found],
    )


def files_from_message(rows: SwapFileRows) -> dict[int, SwapFile]:
    """Return the files by VM number, of size 0 where there is none. Raises ``InvalidInput``."""
    check_lengths(len(rows.vm_number), rows.datastore, rows.size_bytes)
    return dict(zip(rows.vm_number, map(SwapFile, rows.datastore, rows.size_bytes), strict=True))
