"""Entries of text and page: all weak spots that one remedy helps against."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from cluster.tools.survey.result import Effect, SurveyResult, WeakSpot


@dataclass(frozen=True, slots=True)
class Entry:
    """Weak spots with the same ``remedies``, each with the services that these help.

    The ``first`` one is shown in full.
    """

    remedies: tuple[str, ...]
    first: WeakSpot
    others: tuple[WeakSpot, ...]
    #: Whether an earlier entry starts with the same weak spot, for other services.
    continues: bool = False

    @property
    def title(self) -> str:
        """The failure after its number, with which only one entry starts."""
        number, failure = self.first.finding, self.first.failure
        return f"Also in no. {number}: {failure}" if self.continues else f"{number}. {failure}"

    def line(self, text: str) -> tuple[str, str]:
        """Return ``text`` after that number, for a terminal."""
        number = self.first.finding
        return (
            ("     ", f"also in no. {number}: {text}")
            if self.continues
            else (f"{number:3}  ", text)
        )


def shown_spots(result: SurveyResult) -> list[WeakSpot]:
    """Return the weak spots. A quick survey confirms none, and says that once for all."""
    return [replace(it, confirmed=it.confirmed or result.deaths_only) for it in result.weak_spots]


def entries_of(spots: Sequence[WeakSpot]) -> list[Entry]:
    """Return ``spots`` by remedy, in their order. Each remedy is in one entry, so a weak spot
    whose services need different ones can be in several.
    """
    helped: dict[str | int, list[int]] = {}
    for place, spot in enumerate(spots):
        for key in dict.fromkeys(_key(spot, each) for each in spot.services):
            helped.setdefault(key, []).append(place)
    keys: dict[tuple[int, ...], list[str | int]] = {}
    for key, helps in helped.items():
        keys.setdefault(tuple(helps), []).append(key)
    found: list[Entry] = []
    leading = set[int]()
    for places, ours in keys.items():
        entry = _entry([_part(spots[it], ours) for it in places])
        found.append(replace(entry, continues=places[0] in leading))
        leading.add(places[0])
    return found


def _key(spot: WeakSpot, effect: Effect) -> str | int:
    """Return the remedy without its additions. Weak spots without one have nothing in common."""
    return effect.remedy.partition(";")[0] or spot.finding


def _part(spot: WeakSpot, keys: Sequence[str | int]) -> WeakSpot:
    ours = tuple(each for each in spot.services if _key(spot, each) in keys)
    others = (each for each in spot.services if _key(spot, each) not in keys)
    part = replace(spot, services=ours, beside=(*others, *spot.beside))
    if not any(each.lost_writes_s for each in spot.services):
        return part
    # Lost writes belong to the remedy of the services that lose them.
    own_s = max(each.lost_writes_s for each in ours)
    keeps_entries = own_s or any(each.data_lost for each in ours)
    return replace(
        part, lost_writes_s=own_s, lost_entries=spot.lost_entries if keeps_entries else 0.0
    )


def _entry(spots: Sequence[WeakSpot]) -> Entry:
    clauses: dict[str, list[str]] = {}
    for remedy in (each.remedy for spot in spots for each in spot.services if each.remedy):
        clauses.setdefault(remedy.partition(";")[0], []).extend(remedy.split(";"))
    # Lists are cut, which must not hide a loss of data.
    others = sorted(spots[1:], key=lambda spot: not (spot.lost_entries or spot.lost_writes_s))
    remedies = tuple(";".join(dict.fromkeys(each)) for each in clauses.values())
    return Entry(remedies, spots[0], tuple(others))
