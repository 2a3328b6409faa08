"""Detects faults that exclude each other at the same time: a host that is down cannot hang."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import combinations

from cluster.files.datacenter.expansion.plan import Mistakes
from fusion.chaos.experiment.selection import Parties, candidates, size_of
from fusion.chaos.experiment.spec import PlannedFault, Selector
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.parameters import PLANES, LinkCut, LinkFault, LinkFlapping
from fusion.errors import NotFound


def check_contradictions(
    faults: Sequence[PlannedFault], parties: Parties, mistakes: Mistakes
) -> None:
    """Add to ``mistakes`` the pairs of ``faults`` that overlap and exclude each other."""
    for (_, first), (index, second) in combinations(enumerate(faults), 2):
        if not overlap(first, second):
            continue
        shared = common_target(first, second, parties)
        if shared:
            earlier = min(first, second, key=lambda fault: fault.at_s)
            endless = (
                f"; {earlier.name} stays active until the end unless you set lasts, such as "
                "lasts: 30s"
            )
            mistakes.add(
                f"faults[{index}]",
                f"conflicts with {first.name}: both affect {shared} at the same time; move one, "
                f"or change its targets{endless if earlier.to_the_end else ''}",
            )


def common_target(first: PlannedFault, second: PlannedFault, parties: Parties) -> str:
    """Return a common target of two faults that exclude each other, empty if there is none."""
    ours, theirs = (
        certain_matches(first, first.targets, parties),
        certain_matches(second, second.targets, parties),
    )
    if first.kind.spec.targets_only(PartyRole.DATASTORE) and first.at_s >= second.at_s:
        return _out_of_reach(ours, second.kind, theirs, parties)
    if second.kind.spec.targets_only(PartyRole.DATASTORE) and second.at_s >= first.at_s:
        return _out_of_reach(theirs, first.kind, ours, parties)
    if not _of_links(first) and not _of_links(second):
        if not _exclude_each_other(first, second):
            return ""
        return next((name for name in ours if name in theirs), "") or _too_many(
            first, second, parties
        )
    if not (_of_links(first) and _of_links(second)):
        return ""
    cut = any(isinstance(each.parameters, LinkCut | LinkFlapping) for each in (first, second))
    if not cut or not set(_planes(first)) & set(_planes(second)):
        return ""
    links = _links(second, theirs, parties)
    return next(
        (" and ".join(sorted(link)) for link in _links(first, ours, parties) if link in links), ""
    )


def _out_of_reach(
    datastores: Sequence[str], kind: FaultKind, targets: Sequence[str], parties: Parties
) -> str:
    """Return one of ``datastores`` on an array that ``kind`` has affected, empty if there is none:
    it cannot be filled then. One that was filled before is filled again when the array comes up.
    """
    if kind.spec.targets != (PartyRole.ARRAY,):
        return ""
    return next((name for name in datastores if parties.array_of.get(name) in targets), "")


def _too_many(first: PlannedFault, second: PlannedFault, parties: Parties) -> str:
    """Return a text if two faults together draw more targets than there are, else an empty one."""
    try:
        ours = candidates(first.targets, first.kind.spec.targets, parties)
        theirs = candidates(second.targets, second.kind.spec.targets, parties)
    except NotFound:  # reported by the check of the selector
        return ""
    if first.targets.depends_on_run or second.targets.depends_on_run:
        return ""
    wanted = size_of(first.targets, len(ours)) + size_of(second.targets, len(theirs))
    there = len({*ours, *theirs})
    return f"some of the same {there} targets" if wanted > there else ""


def excludes(earlier: FaultKind, later: FaultKind) -> bool:
    """Return whether a target that suffers ``earlier`` cannot suffer ``later`` as well: a slow host
    can crash, but one that is down cannot become slow. It can still lose its disks.

    A link can fail, and stay so, whether its ends are up or down.
    """
    if any(it.spec.of_links_or_uplinks or it.spec.cuts_site_line for it in (earlier, later)):
        return False
    if earlier.spec.targets != later.spec.targets or later.spec.destroys_host_disks:
        return False
    stops_later = later.spec.stops_target and not earlier.spec.outlasts_stops
    return earlier.spec.stops_target or stops_later


def _exclude_each_other(one: PlannedFault, other: PlannedFault) -> bool:
    """Return whether one target cannot suffer both. Of two that begin together, either can be the
    first.
    """
    return any(
        earlier.at_s <= later.at_s and excludes(earlier.kind, later.kind)
        for earlier, later in ((one, other), (other, one))
    )


def overlap(first: PlannedFault, second: PlannedFault) -> bool:
    """Return whether two faults are active at the same time."""
    return first.at_s < second.at_s + second.lasts_s and second.at_s < first.at_s + first.lasts_s


def certain_matches(fault: PlannedFault, selector: Selector, parties: Parties) -> tuple[str, ...]:
    """Return the targets of ``selector`` that depend neither on the seed nor on the locations of
    VMs.
    """
    try:
        found = candidates(selector, fault.kind.spec.targets, parties)
    except NotFound:  # reported by the check of the selector
        return ()
    if selector.depends_on_run or size_of(selector, len(found)) < len(found):
        return ()
    return found


def _links(fault: PlannedFault, targets: tuple[str, ...], parties: Parties) -> list[frozenset[str]]:
    peers = parties.all_others(targets)
    if fault.peers is not None:
        peers = certain_matches(fault, fault.peers, parties)
    return [frozenset((one, other)) for one in targets for other in peers if one != other]


def _of_links(fault: PlannedFault) -> bool:
    return isinstance(fault.parameters, LinkFault)


def _planes(fault: PlannedFault) -> tuple[str, ...]:
    parameters = fault.parameters
    return parameters.planes if isinstance(parameters, LinkFault) else PLANES
