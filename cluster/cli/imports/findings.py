"""Weak spots of an imported estate that need no simulation, and the command that finds the rest.

They come from the written file, by the functions of ``validate`` and of the overview of a study. So
these commands cannot contradict the import.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from cluster.files.datacenter import room
from cluster.files.datacenter.loader import NO_FILE, check_file
from cluster.files.datacenter.reading import document
from cluster.studies.basis import basis_of
from cluster.studies.file_columns import estate_of_file
from cluster.studies.overview import Overview, overview_of
from cluster.studies.overview_phrases import doubts_on_room, findings_on_failures
from cluster.studies.storage_notes import blocking_racks
from fusion.base.shared_reasons import sentences
from fusion.errors import InvalidInput
from fusion.settings.unknowns import UnknownKind
from fusion.spec import Datacenter
from fusion.unknowns.replica_rules import explain_missing_rule, hosts_without_copy
from fusion.unknowns.sentences import unknown_sentences
from fusion.unknowns.uncounted_memory import MeasuredRoom

_NOTHING = "every running VM has HA, and every cluster has the capacity to survive a host failure"

_BEST_CASES = (UnknownKind.HA, UnknownKind.HOST_MEMORY, UnknownKind.STORAGE_MEMORY)


@dataclass(frozen=True, slots=True)
class Findings:
    """The ``weak_spots`` of an estate as sentences. A survey needs running VMs that all start."""

    weak_spots: tuple[str, ...]
    can_be_surveyed: bool
    #: Clauses on guesses that could reverse the finding that all is well.
    caveats: tuple[str, ...] = ()
    #: The examined datacenter; None if it has errors, or no running VM.
    datacenter: Datacenter | None = None

    @property
    def sentences(self) -> tuple[str, ...]:
        """The weak spots, or what was examined if there are none."""
        return self.weak_spots or ("; ".join((_NOTHING, *self.caveats)),)


def findings_of(text: str, folder: Path) -> Findings:
    """Return the findings on the datacenter file with ``text``, whose traces are in ``folder``."""
    try:
        return _examined(text, folder)
    except InvalidInput as mistakes:  # the file is written, and its owner can correct it
        first = str(mistakes).partition("\n")[0]
        return Findings((f"the file needs fixing: {first}",), can_be_surveyed=False)


def _examined(text: str, folder: Path) -> Findings:
    tree, _ = document.parse(text, NO_FILE)
    assert isinstance(tree, dict)
    checked = check_file(NO_FILE, datasets=folder, keys=tree)
    datacenter = checked.expand()
    if not any(vm.start for vm in datacenter.vms):
        return Findings(("no VMs are running",), can_be_surveyed=False)
    estate = estate_of_file(checked, datacenter)
    overview = overview_of(checked, estate, basis_of(estate).until_s)
    without_room = room.vms_without_room(datacenter)
    weak_spots = (
        *sentences(without_room, "will not start"),
        *map(str, findings_on_failures(overview)),
        *map(str, doubts_on_room(_overcommitted_room(overview, datacenter))),
        explain_missing_rule(hosts_without_copy(datacenter)),
        *blocking_racks(datacenter),
        room.why_outvoted(datacenter),
    )
    caveats = unknown_sentences(each for each in estate.unknowns if each.kind in _BEST_CASES)
    return Findings(tuple(filter(None, weak_spots)), not without_room, tuple(caveats), datacenter)


def _overcommitted_room(overview: Overview, datacenter: Datacenter) -> Mapping[str, str]:
    """Return the clusters that survive a failure only by overcommitting memory that is in use."""
    surviving = {it.name for it in overview.clusters if it.survives} - overview.doubted.keys()
    measured = {cluster.name for cluster in datacenter.clusters if cluster.counts_used_memory}
    return MeasuredRoom(datacenter).shortages_after_a_failure(surviving & measured)
