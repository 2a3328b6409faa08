"""History of services: all changes of their states, as far as they are kept."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

from fusion.availability.services.states import ServiceState
from fusion.availability.services.tracker import Changes


@dataclass(frozen=True, slots=True)
class HistoryPart:
    """All ``changes`` from ``from_s`` to ``now_s``; it may have earlier ones too.

    Silences become known late, so the changes from ``settled_s`` on are provisional.
    """

    from_s: float
    settled_s: float
    now_s: float
    changes: Changes


class ServiceHistory:
    """States of services up to ``now_s``. Nothing is known of later times."""

    def __init__(self) -> None:
        #: States before this instant are final; later ones may still be replaced.
        self.settled_s = -math.inf
        self.now_s = -math.inf
        #: Changes of each service, in the order of time.
        self.states: dict[str, list[ServiceState]] = {}
        #: Beginning of the earliest part that was added.
        self._began_s = math.inf

    def add(self, part: HistoryPart) -> list[str]:
        """Replace provisional states by those of ``part``; return the services that changed."""
        changed = self.interrupt() if part.from_s > self.now_s else []
        provisional = (name for name, own in self.states.items() if own[-1].at_s >= part.from_s)
        for name in dict.fromkeys((*part.changes, *provisional)):
            own, new = self.states.setdefault(name, []), list(part.changes.get(name, ()))
            first = _first_from(own, min(part.from_s, new[0].at_s) if new else part.from_s)
            if own[first:] != new:
                own[first:] = new
                changed.append(name)
        self._began_s = min(self._began_s, part.from_s)
        self.settled_s, self.now_s = part.settled_s, part.now_s
        return list(dict.fromkeys(changed))

    def interrupt(self) -> list[str]:
        """End all states at ``now_s``, until a later part has more; return the changed services."""
        changed = []
        for name, own in self.states.items():
            if end := self._unknown_end(own):
                own.extend(end)
                changed.append(name)
        return changed

    def interrupted(self, name: str) -> list[ServiceState]:
        """Return the states of a service as they would be after ``interrupt``."""
        own = self.states.get(name, [])
        return [*own, *self._unknown_end(own)]

    def _unknown_end(self, own: list[ServiceState]) -> list[ServiceState]:
        """Return the state that ends ``own`` at ``now_s``; none if it is unknown already."""
        if not own:
            return []
        unknown = own[-1].unmeasured_from(self.now_s)
        return [] if unknown == own[-1].at(self.now_s) else [unknown]

    def since(self, from_s: float) -> HistoryPart:
        """Return the part that a reader lacks whose history has settled at ``from_s``."""
        if from_s < self._began_s:  # the reader has followed another process, or none
            return HistoryPart(self._began_s, self.settled_s, self.now_s, self.states)
        changes = {
            name: own[_first_from(own, from_s) :]
            for name, own in self.states.items()
            if own[-1].at_s >= from_s
        }
        return HistoryPart(from_s, self.settled_s, self.now_s, changes)

    def forget(self, name: str, kept: int) -> None:
        """Keep only the last ``kept`` settled states of a service."""
        own = self.states[name]
        del own[: max(_first_from(own, self.settled_s) - kept, 0)]


def _first_from(states: Sequence[ServiceState], from_s: float) -> int:
    return bisect_left(states, from_s, key=lambda state: state.at_s)


def continued_by(
    earlier: Sequence[ServiceState], later: Sequence[ServiceState]
) -> list[ServiceState]:
    """Return the states of one service from two sources; ``later`` counts from its first one on."""
    if not later:
        return list(earlier)
    return [*(state for state in earlier if state.at_s < later[0].at_s), *later]


def with_outage_starts(reported: Sequence[ServiceState]) -> list[ServiceState]:
    """Return the ``reported`` states of one service, with each outage from its true beginning.

    A report has only the last of several changes, such as that by a second VM without answers.
    """
    states = list(reported[:1])
    for before, state in pairwise(reported):
        lacks_start = state.state.is_outage and before.at_s < state.since_s < state.at_s
        if lacks_start:
            lost_s = before.at(state.since_s).lost_s
            states.append(replace(state, at_s=state.since_s, lost_s=lost_s))
        states.append(state)
    return states
