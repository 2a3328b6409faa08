"""Loader of the estates of datacenter files and packaged scenarios."""

from __future__ import annotations

from pathlib import Path

from cluster.files.datacenter.loader import check_file
from cluster.studies.file_columns import estate_of_file
from fusion.studies.estate import Estate


def load_estate(source: str | Path, *, datasets: str | Path | None = None) -> Estate:
    """Return the estate of a datacenter file or a packaged scenario.

    Trace files are searched for as ``cluster.files.datacenter.load`` does. Raises
    ``DatacenterFileError`` with all mistakes found.
    """
    found = check_file(str(source), datasets=None if datasets is None else Path(datasets))
    return estate_of_file(found)
