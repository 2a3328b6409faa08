"""The edits that are worth a run after an experiment has failed, and advice where none is."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import islice

from cluster.files.datacenter.loader import has_groups
from cluster.files.datacenter.room import foreseen_launch
from cluster.tools.chaos.file import Loaded
from cluster.tools.remedies.edits import Edit
from cluster.tools.remedies.shortfalls import Shortfall, failed_findings
from cluster.tools.remedies.sorts import Sort
from cluster.tools.remedies.table import EDITS_BY_FIGURE, REMEDIES, remedy_for
from cluster.tools.remedies.weaknesses import weaknesses_of
from cluster.tools.remedies.written_file import WrittenDatacenter
from fusion.chaos.experiment.copy_ages import more_frequent_copies
from fusion.chaos.experiment.evidence import Evidence
from fusion.chaos.experiment.selection import Parties, candidates
from fusion.chaos.experiment.spec import PlannedFault
from fusion.chaos.faults.kinds import Extent, PartyRole
from fusion.errors import FusionError
from fusion.settings.platforms import has_setting
from fusion.spec import Datacenter

#: Limit of the edits that are tested, since each takes at least one further run.
MOST_CANDIDATES = 3


@dataclass(frozen=True, slots=True)
class Candidate:
    """An edit against a ``sort`` of weakness: its ``lines``, and the experiment with them."""

    sort: Sort
    title: str
    lines: tuple[str, ...]
    loaded: Loaded


def candidates_for(loaded: Loaded, evidence: Evidence) -> list[Candidate]:
    """Return the candidates, those against the longest cause first.

    Raises ``FusionError`` if the files cannot be read again.
    """
    if not failed_findings(evidence) or not has_groups(loaded.experiment.scenario):
        return []
    return list(islice(_candidates(loaded, evidence), MOST_CANDIDATES))


def advice_for(evidence: Evidence, datacenter: Datacenter) -> tuple[Sort, str]:
    """Return the sort of the longest cause, and untested advice against it, which may be empty."""
    for reason, _ in weaknesses_of(evidence, datacenter):
        return reason.sort, remedy_for(reason, datacenter)
    on_copies = (more_frequent_copies(it, evidence.run) for it in failed_findings(evidence))
    return Sort.OTHER, next(filter(None, on_copies), "")


def _candidates(loaded: Loaded, evidence: Evidence) -> Iterator[Candidate]:
    file = WrittenDatacenter(loaded)
    seen: list[Edit] = []
    for sort, edit in _edits(evidence, loaded.datacenter, file):
        if edit in seen:
            continue
        seen.append(edit)
        edited = _edited(edit, file, loaded.datacenter)
        is_against_outage = sort is not Sort.OTHER
        if edited and not (is_against_outage and _loses_new_hosts(edited, loaded.datacenter)):
            yield Candidate(sort, edit.title, file.lines(edit.changes), edited)


def _edits(
    evidence: Evidence, datacenter: Datacenter, file: WrittenDatacenter
) -> Iterator[tuple[Sort, Edit]]:
    """Yield the few edits for single figures, and then those against the causes of outages."""
    for finding in failed_findings(evidence):
        if edits_for := EDITS_BY_FIGURE.get(finding.condition.figure):
            shortfall = Shortfall(finding, evidence.run, datacenter)
            yield from ((Sort.OTHER, edit) for edit in edits_for(shortfall, file))
    for reason, weakness in weaknesses_of(evidence, datacenter):
        for make in REMEDIES[reason.sort].edits:
            yield from ((reason.sort, edit) for edit in make(weakness, file))


def _edited(edit: Edit, file: WrittenDatacenter, before: Datacenter) -> Loaded | None:
    """Return the experiment with ``edit``; None if that is impossible, or changes nothing."""
    keys = [f"{change.place[0]}.{change.key}" for change in edit.changes]
    if not keys or not all(has_setting(before.platform, key) for key in keys):
        return None
    try:
        edited = file.load(edit.changes)
    except FusionError:  # the loader knows which settings exclude each other
        return None
    after = edited.datacenter
    is_same = replace(after, notes=before.notes, written_keys=before.written_keys) == before
    return None if is_same or _displaces_vms(before, after) else edited


def _loses_new_hosts(edited: Loaded, before: Datacenter) -> bool:
    """Return whether the edit adds hosts, and one fault stops them with all of their clusters."""
    after = edited.datacenter
    old = {host.name for host in before.hosts}
    clusters = {host.cluster for host in after.hosts if host.name not in old}
    hosts = {host.name for host in after.hosts if host.cluster in clusters}
    return bool(hosts) and any(
        hosts <= _stopped_hosts(it, after) for it in edited.experiment.faults
    )


def _stopped_hosts(fault: PlannedFault, datacenter: Datacenter) -> set[str]:
    """Return the hosts that ``fault`` stops with any seed."""
    spec, selector = fault.kind.spec, fault.targets
    if spec.extent is Extent.SITE:
        sites = candidates(selector, spec.targets, Parties.of(datacenter))
        return {host.name for host in datacenter.hosts if sites == (datacenter.name,)}
    is_certain = not (selector.depends_on_run or selector.count or selector.share)
    if not (is_certain and spec.stops_target and spec.targets_only(PartyRole.HOST)):
        return set()
    return set(candidates(selector, spec.targets, Parties.of(datacenter)))


def _displaces_vms(before: Datacenter, after: Datacenter) -> bool:
    """Return whether further VMs or standbys get no host at the launch."""
    old = foreseen_launch(before)
    new = foreseen_launch(after)
    without_host = new.why_none.keys() - old.why_none.keys()
    without_standby = new.standbys.why_none.keys() - old.standbys.why_none.keys()
    return bool(without_host or without_standby)
