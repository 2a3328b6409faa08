"""Weak spots of an imported estate that need no simulation, and the command that finds the rest.

They come from the written file, by the functions of ``validate`` and of the overview of a study. So
these commands cannot contradict the import.
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from cluster.files.datacenter import room
from cluster.files.datacenter.loader import NO_FILE, check_file
from cluster.files.datacenter.reading import document
from cluster.studies.basis import basis_of
from cluster.studies.file_columns import estate_of_file
from cluster.studies.overview import overview_of
from cluster.studies.overview_phrases import findings_on_failures
from cluster.studies.storage_notes import blocking_racks
from fusion.base.shared_reasons import sentences
from fusion.errors import InvalidInput

_NOTHING = "every running VM has HA, and each cluster has room for the failure of a host"


@dataclass(frozen=True, slots=True)
class Findings:
    """The ``weak_spots`` of an estate as sentences. A survey needs running VMs that all start."""

    weak_spots: tuple[str, ...]
    can_be_surveyed: bool

    @property
    def sentences(self) -> tuple[str, ...]:
        """The weak spots, or what was examined if there are none."""
        return self.weak_spots or (_NOTHING,)


def findings_of(text: str, folder: Path) -> Findings:
    """Return the findings on the datacenter file with ``text``, whose traces are in ``folder``."""
    try:
        return _examined(text, folder)
    except InvalidInput as mistakes:  # the file is written, and its owner can correct it
        first = str(mistakes).partition("\n")[0]
        return Findings((f"the file needs a correction: {first}",), can_be_surveyed=False)


def _examined(text: str, folder: Path) -> Findings:
    tree, _ = document.parse(text, NO_FILE)
    assert isinstance(tree, dict)
    checked = check_file(NO_FILE, datasets=folder, keys=tree)
    datacenter = checked.expand()
    if not any(vm.start for vm in datacenter.vms):
        return Findings(("no VM is running",), can_be_surveyed=False)
    estate = estate_of_file(checked, datacenter)
    overview = overview_of(checked, estate, basis_of(estate).until_s)
    without_room = room.vms_without_room(datacenter)
    weak_spots = (
        *sentences(without_room, "will not start"),
        *map(str, findings_on_failures(overview)),
        *blocking_racks(datacenter),
        room.why_outvoted(datacenter),
    )
    return Findings(tuple(filter(None, weak_spots)), can_be_surveyed=not without_room)
