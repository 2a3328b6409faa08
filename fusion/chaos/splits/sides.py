"""The search for the largest group of hosts that all reach each other, and have enough votes.

This is a search for a clique. It is exact, and quick for cuts as people write them: hosts are
decided one by one, and of the groups that have the same prospects only the best one is kept.
"""

from __future__ import annotations

from collections.abc import Mapping, Set
from typing import NamedTuple


class _SearchState(NamedTuple):
    """All that matters about a group for the hosts that are still to be decided."""

    barred: frozenset[str]  # hosts that do not reach one of the group
    counted: frozenset[str]  # votes that the group has, and that these hosts would bring again
    lacking: int  # number of further votes that it needs


def largest_side(
    cut_from: Mapping[str, Set[str]], vote_of: Mapping[str, str], votes: int
) -> tuple[str, ...]:
    """Return the largest group that has so many different ``votes``; empty if there is none.

    ``cut_from`` has each host with those that it does not reach. Its first host breaks ties.
    """
    place_of = {host: place for place, host in enumerate(cut_from)}

    def rank(side: tuple[str, ...]) -> tuple[int, list[int]]:
        return -len(side), sorted(place_of[host] for host in side)

    best: dict[_SearchState, tuple[str, ...]] = {_SearchState(frozenset(), frozenset(), votes): ()}
    undecided = set(cut_from)
    for host in _along_cuts(cut_from):
        undecided.remove(host)
        open_votes = {vote_of[each] for each in undecided if each in vote_of}
        groups = list(best.items())
        for before, side in best.items():
            if host not in before.barred:
                groups.append((_joined(before, cut_from[host], vote_of.get(host)), (*side, host)))
        best = {}
        for (barred, counted, lacking), side in sorted(groups, key=lambda group: rank(group[1])):
            best.setdefault(_SearchState(barred & undecided, counted & open_votes, lacking), side)
    with_votes = (side for search_state, side in best.items() if not search_state.lacking)
    return tuple(sorted(next(with_votes, ()), key=place_of.__getitem__))


def _joined(before: _SearchState, unreached: Set[str], vote: str | None) -> _SearchState:
    """Return the prospects of a group after a host has joined it."""
    barred = before.barred | unreached
    if vote is None or vote in before.counted or not before.lacking:
        return before._replace(barred=barred)
    return _SearchState(barred, before.counted | {vote}, before.lacking - 1)


def _along_cuts(cut_from: Mapping[str, Set[str]]) -> list[str]:
    """Return the hosts with both ends of each cut close together, which keeps the groups few."""
    ordered: dict[str, None] = {}
    waiting = list(cut_from)
    while waiting:
        host = waiting.pop()
        if host not in ordered:
            ordered[host] = None
            waiting += sorted(cut_from[host])
    return list(ordered)
