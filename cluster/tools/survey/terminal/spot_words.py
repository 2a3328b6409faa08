"""Words for the effects and reasons of a weak spot, each said once however many services it has.

Each service has a reason of its own, made of clauses. Most clauses are those of other services,
or differ from them only in a name.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence

from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.result import WeakSpot
from cluster.tools.survey.terminal.words import by_duration, span
from fusion.base.names import format_names
from fusion.chaos.experiment.formatting import format_count
from fusion.health.vm_fates.words import format_returned

#: Most durations of outages that end by themselves; more are given as their longest.
MOST_DURATIONS = 2

#: Most similar clauses whose subjects are named; more are counted.
MOST_SIMILAR = 2

#: A semicolon outside parentheses.
_BETWEEN_CLAUSES = re.compile(r"; (?![^()]*\))")
_WORD = re.compile(r"[^\s,;:()]+")
_DURATION = re.compile(r"([0-9.]+(ms|[dhms]))+")

#: Name of a host or of storage, or a pattern of VMs. Ordinary words have no digit or wildcard.
_NAME = re.compile(r"[^0-9].*[0-9].*|.*[*?].*")


def outages(spot: WeakSpot, most_names: int) -> list[str]:
    """Return a clause for each duration: ``web, db down until the repair``."""
    names = {how: [it.name for it in effects] for how, effects in by_duration(spot).items()}
    ending = [how for how, effects in by_duration(spot).items() if not effects[0].until_repair]
    if len(ending) > MOST_DURATIONS:
        longest_s = max(it.lost_s for it in spot.services if not it.until_repair)
        names[f"for up to {span(longest_s)}"] = [name for how in ending for name in names.pop(how)]
    return [f"{format_names(each, most_names)} down {how}" for how, each in names.items()]


def reasons(spot: WeakSpot, most: int) -> list[str]:
    """Return up to ``most`` reasons, without the clauses that an earlier one has, too."""
    names = {*(fate.vm for fate in spot.vms), *(effect.name for effect in spot.services)}
    similar: dict[str, dict[str, None]] = {}  # clauses, by their form
    lines: list[list[str]] = []  # forms
    for why in dict.fromkeys(effect.why for effect in spot.services):
        new_forms = []
        for clause in _BETWEEN_CLAUSES.split(why):
            form = _form(clause, names)
            if form not in similar:
                new_forms.append(form)
            similar.setdefault(form, {})[clause] = None
        if new_forms:
            lines.append(new_forms)
    found = ["; ".join(_merged([*similar[it]], names) for it in forms) for forms in lines[:most]]
    more = len(lines) - most
    return [*found, f"and {format_count(more, 'other reason')}"] if more > 0 else found


def other_vms(spot: WeakSpot, basis: Basis) -> str:
    """Return how many VMs the failure hits, in or outside services; empty if that is no news."""
    named = {effect.name for effect in spot.services}
    # Where each VM is a service, the table of failures already has those that return.
    others = (fate for fate in spot.vms if fate.is_down or basis is not Basis.VMS)
    if all(fate.vm in named for fate in others):
        return ""
    down = sum(fate.is_down for fate in spot.vms)
    still_down = f"{format_count(down, 'VM')} {'is' if down == 1 else 'are'} still down"
    clauses = filter(None, (still_down if down else "", format_returned(spot.vms)))
    return f"in total, {'; '.join(clauses)}"


def _form(clause: str, names: Collection[str]) -> str:
    """Return ``clause`` without its names, and without its times if it is a breakdown of these."""
    is_breakdown = _DURATION.fullmatch(clause.partition(" ")[0]) is not None

    def blanked(word: re.Match[str]) -> str:
        is_time = is_breakdown and _DURATION.fullmatch(word[0])
        return "" if is_time or _is_name(word[0], names) else word[0]

    return _WORD.sub(blanked, clause)


def _is_name(word: str, names: Collection[str]) -> bool:
    return word in names or _NAME.fullmatch(word) is not None


def _merged(clauses: Sequence[str], names: Collection[str]) -> str:
    """Return the first of ``clauses``, which have one form, and whom the others are about."""
    first, *others = clauses
    ours = set(_WORD.findall(first))
    subjects: dict[str, None] = {}
    for clause in others:
        new = [it for it in _WORD.findall(clause) if it not in ours and _is_name(it, names)]
        if new:  # a VM or a service says more than a host
            subjects[max(new, key=names.__contains__)] = None
    if not subjects:
        return first
    return f"{first}, likewise for {format_names([*subjects], MOST_SIMILAR)}"
