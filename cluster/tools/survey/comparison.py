"""Comparison of two designs: downtime that a change saves, and weak spots that come and go."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Set
from dataclasses import asdict, dataclass, replace
from typing import Any

from cluster.tools.survey.result import Effect, ServiceYear, Surveyed, SurveyResult, WeakSpot
from cluster.tools.survey.yearly.causes import by_service
from cluster.tools.survey.yearly.year import Difference, difference
from fusion.settings.services import Dependencies


@dataclass(frozen=True, slots=True)
class ServiceChange:
    """Downtime of a service in a year before and after a change; None where it does not exist.

    There is no ``difference`` if one design lacks the service, or if not every single failure was
    tried in both.
    """

    name: str
    before: ServiceYear | None
    after: ServiceYear | None
    difference: Difference | None


@dataclass(frozen=True, slots=True)
class Comparison:
    """Effect of a change from one design to the ``changed`` one, which has a ``name`` for people.

    Each weak spot has the services for which it is ``gone``, ``remaining`` or ``new``. Those that
    are gone have the numbers of the first design, and the others those of the changed one.
    ``unsure`` ones may be in both designs, since not everything was tried: those of the first
    design, and those of the changed one. ``assumptions`` are those of the changed design alone.
    Weak spots of the first design are ``not_compared`` if the changed one lacks what they harm.
    """

    name: str
    changed: SurveyResult
    services: tuple[ServiceChange, ...]
    gone: tuple[WeakSpot, ...]
    remaining: tuple[WeakSpot, ...]
    new: tuple[WeakSpot, ...]
    unsure: tuple[tuple[WeakSpot, ...], tuple[WeakSpot, ...]]
    assumptions: tuple[str, ...] = ()
    not_compared: tuple[WeakSpot, ...] = ()

    def to_json(self) -> dict[str, Any]:
        """Return the comparison, with the whole result of the changed design."""
        return {
            "services": [_change_json(change) for change in self.services],
            "gone": _spots_json(self.gone),
            "remaining": _spots_json(self.remaining),
            "new": _spots_json(self.new),
            "unsure_before": _spots_json(self.unsure[0]),
            "unsure_after": _spots_json(self.unsure[1]),
            "not_compared": _spots_json(self.not_compared),
            "changed": self.changed.to_json(),
        }


def compared(before: Surveyed, after: Surveyed, name: str) -> Comparison:
    """Return the effect of a change from the first design to the second one, with its ``name``."""
    old, new = _signs(before.result), _signs(after.result)
    lacking = set(_signs_of_missing(before, after)) - new
    gone = tuple(_without(before.result, new | lacking))
    added = tuple(_without(after.result, old))
    return Comparison(
        name=name,
        changed=after.result,
        services=tuple(_changes(before, after)),
        gone=tuple(spot for spot in gone if _examined(after.result, spot)),
        remaining=tuple(_without(after.result, new - old)),
        new=tuple(spot for spot in added if _examined(before.result, spot)),
        unsure=(
            tuple(spot for spot in gone if not _examined(after.result, spot)),
            tuple(spot for spot in added if not _examined(before.result, spot)),
        ),
        assumptions=tuple(
            each for each in after.result.assumptions if each not in before.result.assumptions
        ),
        not_compared=tuple(_without(before.result, old - lacking)),
    )


def _signs_of_missing(before: Surveyed, after: Surveyed) -> Iterator[Hashable]:
    """Yield the signs of the weak spots whose service, or a VM that they take down, is missing."""
    remaining = {service.name for service in after.result.services}
    old, new = Dependencies(before.services), Dependencies(after.services)
    for spot in before.result.weak_spots:
        down = {fate.vm for fate in spot.vms}
        for effect in spot.services:
            if effect.name not in remaining or down & _dropped_vms(effect.name, old, new):
                yield _sign(spot, effect)


def _dropped_vms(service: str, old: Dependencies, new: Dependencies) -> set[str]:
    """Return the VMs that ``service`` has lost, unless others have taken their place.

    A single VM that becomes a pair with other names is a remedy, and no loss.
    """
    if service not in old.by_name or service not in new.by_name:
        return set()
    old_vms, new_vms = set(old.vms_of(service)), set(new.vms_of(service))
    keeps_its_needs = len(new.groups_of(service)) >= len(old.groups_of(service))
    are_replaced = keeps_its_needs and len(new_vms) >= len(old_vms)
    return set() if are_replaced else old_vms - new_vms


def _changes(before: Surveyed, after: Surveyed) -> Iterator[ServiceChange]:
    """Yield the changes of all services, in the order of the first design."""
    old = {service.name: service for service in before.result.services}
    new = {service.name: service for service in after.result.services}
    old_causes = by_service(before.causes)
    new_causes = by_service(after.causes)
    known = before.result.complete and after.result.complete
    for name in dict.fromkeys((*old, *new)):
        more = None
        if known and name in old and name in new:
            more = difference(name, old_causes[name], new_causes[name])
        yield ServiceChange(name, old.get(name), new.get(name), more)


def _sign(spot: WeakSpot, effect: Effect) -> Hashable:
    """Return what makes weak spots of two designs the same one: the service, and the remedy."""
    return effect.name, effect.sort, effect.about, len(spot.parts)


def _signs(result: SurveyResult) -> set[Hashable]:
    return {_sign(spot, effect) for spot in result.weak_spots for effect in spot.services}


def _without(result: SurveyResult, signs: Set[Hashable]) -> Iterator[WeakSpot]:
    """Yield the weak spots, each with the services for which it is not among ``signs``."""
    for spot in result.weak_spots:
        services = tuple(each for each in spot.services if _sign(spot, each) not in signs)
        if services:
            yield replace(spot, services=services)


def _examined(result: SurveyResult, spot: WeakSpot) -> bool:
    """Return whether a survey would have found ``spot``."""
    return result.complete and (len(spot.parts) == 1 or result.has_all_pairs)


def _change_json(change: ServiceChange) -> dict[str, Any]:
    return {
        "name": change.name,
        "before_s": change.before and change.before.expected_s,
        "after_s": change.after and change.after.expected_s,
        "verdict_before": change.before and change.before.verdict,
        "verdict_after": change.after and change.after.verdict,
        "difference": change.difference and asdict(change.difference),
    }


def _spots_json(spots: tuple[WeakSpot, ...]) -> list[dict[str, Any]]:
    return [
        {
            "finding": spot.finding,
            "failure": spot.failure,
            "services": [effect.name for effect in spot.services],
        }
        for spot in spots
    ]
