"""Loader of the estates of datacenter files and packaged scenarios."""

from __future__ import annotations

from pathlib import Path

from cluster.files.datacenter.loader import CheckedFile, check_file, has_groups, load
from cluster.studies.columns import estate_of
from cluster.studies.file_columns import estate_of_file
from fusion.spec import Datacenter
from fusion.studies.estate import Estate


def load_estate(source: str | Path, *, datasets: str | Path | None = None) -> Estate:
    """Return the estate of a datacenter file or a packaged scenario.

    Trace files are searched for as ``cluster.files.datacenter.load`` does. Raises
    ``DatacenterFileError`` with all mistakes found.
    """
    found = check_file(str(source), datasets=None if datasets is None else Path(datasets))
    return estate_of_file(found)


def load_site(source: str, datasets: Path | None) -> tuple[Datacenter, Estate, CheckedFile | None]:
    """Return the datacenter of any file, its estate, and the file itself unless it is a state."""
    if not has_groups(source):
        datacenter = load(source, datasets=datasets)
        return datacenter, estate_of(datacenter), None
    checked = check_file(source, datasets=datasets)
    datacenter = checked.expand()
    return datacenter, estate_of_file(checked, datacenter), checked


def check_studied(source: str, datasets: Path | None) -> tuple[CheckedFile, list[str]]:
    """Return any file with its entries, and for a state notes on what these lack."""
    if has_groups(source):
        return check_file(source, datasets=datasets), []
    from cluster.files.datacenter.states.description import describe, undescribed  # few are states

    state = load(source, datasets=datasets)
    return describe(state), [each.sentence for each in undescribed(state)]
