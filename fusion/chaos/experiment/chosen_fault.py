"""Faults that people choose by names or patterns, in a command or on a page."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from fusion.chaos.experiment.links import check_links
from fusion.chaos.experiment.selection import Parties, candidates
from fusion.chaos.experiment.spec import Selector
from fusion.chaos.faults.kinds import ENDS, FaultKind
from fusion.chaos.faults.parameters import LateForwarding, LinkFault, Parameters
from fusion.chaos.faults.schedule import Fault
from fusion.errors import Refused
from fusion.units import format_duration


def chosen_fault(
    kind: FaultKind,
    targets: Sequence[str],
    lasts_s: float,
    parameters: Parameters,
    parties: Parties,
) -> Fault:
    """Return a fault of those of ``parties`` that ``targets`` match, which has yet to begin.

    Raises ``NotFound`` and ``Refused`` if this datacenter cannot have it.
    """
    check_switch(kind, parties)
    affected = candidates(Selector(names=tuple(targets)), kind.spec.targets, parties)
    parties.check_targets(kind, affected)
    if isinstance(parameters, LinkFault):
        peers = _peers(parameters.peers, affected, parties)
        parameters = replace(parameters, peers=peers)
        check_links(affected, peers, parameters.planes, parties)
    if why := why_too_short(kind, parameters, lasts_s):
        raise Refused(why)
    lasts_s = lasts_s if kind.spec.takes_duration else 0.0
    return Fault(kind, 0.0, lasts_s, affected, parameters, is_timed=kind.spec.is_timed_by(lasts_s))


def why_too_short(kind: FaultKind, parameters: Parameters, lasts_s: float) -> str:
    """Return a sentence if ``lasts_s``, which is 0 for no set end, has no room for the delay."""
    if not isinstance(parameters, LateForwarding) or parameters.delay_s <= lasts_s:
        return ""
    delay = format_duration(parameters.delay_s)
    return (
        f"{kind} needs a duration of at least {delay}, because its delay is the last part of that"
    )


def check_switch(kind: FaultKind, parties: Parties) -> None:
    """Raise ``Refused`` if ``kind`` needs a distributed switch or a gateway, and there is none."""
    if why := parties.why_lacking(kind):
        raise Refused(why)


def _peers(wanted: Sequence[str], affected: Sequence[str], parties: Parties) -> tuple[str, ...]:
    """Return the other ends of links; by default all parties that are not ``affected``."""
    if wanted:
        return candidates(Selector(names=tuple(wanted)), ENDS, parties)
    return parties.all_others(affected)
