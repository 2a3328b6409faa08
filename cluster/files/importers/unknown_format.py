"""The refusal of a file that is in none of the formats that the import reads."""

from __future__ import annotations

from pathlib import Path

from cluster.files.importers.proxmox import COMMAND
from fusion.errors import InvalidInput


def unknown_format(source: Path, reason: str) -> InvalidInput:
    """Return the error for ``source``, with the ``reason`` and the list of sources."""
    return InvalidInput(
        f"{source} is not a supported export or trace format: {reason}; a load table needs the "
        "columns time, vm and cpu, and an inventory must be an RVTools or FC Inventory Tool "
        f"(FusionCompute) workbook or folder, a Live Optics workbook, or the output of: {COMMAND}"
    )
