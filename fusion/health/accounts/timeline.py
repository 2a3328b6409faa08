"""The rule that chooses one wait for each instant of a silence.

Go back from the end of the silence. Take the wait that ended there; of waits that ended together,
the oldest. Continue from its beginning. So no cause has precedence over another, and a wait that
added nothing does not appear. Open waits count with their expected ends, so that a present wait has
the cause that the final account will have.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import NamedTuple

from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait

#: A shorter stretch is the latency of a few messages, and counts for its neighbour.
_LEAST_S = 0.25

_BOOTS = (WaitCause.HOST_BOOT, WaitCause.ARRAY_BOOT, WaitCause.CONTROLLER_BOOT)


class Stretch(NamedTuple):
    """Part of a silence with one wait. It is ``minor`` if the wait only fills a gap."""

    wait: Wait
    from_s: float
    to_s: float
    is_minor: bool = False


def timeline(
    sources: Sequence[Sequence[Wait]], from_s: float, to_s: float, slack_s: float
) -> list[Stretch]:
    """Return stretches that cover a silence, in the order of time.

    Each of ``sources`` fills only the gaps that those before it leave. The last has to cover all.
    """
    stretches: list[Stretch] = []
    while to_s > from_s:
        earliest_s = from_s
        for rank, waits in enumerate(sources):
            begun = [wait for wait in waits if wait.from_s < to_s]
            if wait := _decisive(begun, to_s, slack_s, is_last=not stretches):
                is_overtaken = bool(stretches) and wait.to_s > to_s + slack_s
                began_s = max(wait.from_s, earliest_s)
                stretches.append(Stretch(wait, began_s, to_s, rank > 0 or is_overtaken))
                break
            earliest_s = max([earliest_s, *(wait.to_s for wait in begun)])
        to_s = stretches[-1].from_s
    return stretches[::-1]


def _decisive(waits: Sequence[Wait], at_s: float, slack_s: float, *, is_last: bool) -> Wait | None:
    """Return the wait that ended at ``at_s``, or else the longest one that went on."""
    ended = [wait for wait in waits if abs(wait.to_s - at_s) <= slack_s]
    lasting = [wait for wait in waits if wait.to_s > at_s + slack_s]
    is_awaited = is_last and any(wait.is_open for wait in lasting)
    if is_awaited or not ended:
        if still_open := [wait for wait in lasting if wait.is_open]:
            last_s = max(map(_timers_end_s, still_open))
            due_last = [wait for wait in still_open if _timers_end_s(wait) >= last_s - slack_s]
            return _oldest(due_last, lambda wait: wait.due_s)
        return max(lasting, key=lambda wait: (wait.to_s, wait.due_s, -wait.from_s), default=None)
    # A boot that was cut short has decided nothing, if another boot ran to its end.
    boots = [wait for wait in ended if wait.cause in _BOOTS]
    cut_short = [wait for wait in boots if wait.due_s > at_s + slack_s]
    if len(cut_short) < len(boots):
        ended = [wait for wait in ended if wait not in cut_short]
    return _oldest(ended, lambda wait: wait.to_s)


def _timers_end_s(wait: Wait) -> float:
    """Return the end of ``wait`` and of the timed steps after it; infinite if it has no timer."""
    return max((it.due_s for it in wait.expected() if it.has_timer), default=math.inf)


def _oldest(waits: Sequence[Wait], end_s: Callable[[Wait], float]) -> Wait:
    """Return the oldest of waits that end together, without those that only precede the last."""
    last = max(waits, key=end_s)
    together = [wait for wait in waits if wait is last or end_s(wait) > last.from_s + _LEAST_S]
    return min(together, key=lambda wait: wait.from_s)


def without_slivers(
    stretches: Sequence[Stretch], slack_s: float, renewal_s: float
) -> list[Stretch]:
    """Return ``stretches`` without those that only stem from the times of polls and messages."""

    def is_sliver(stretch: Stretch) -> bool:
        most_s = slack_s if stretch.is_minor else _LEAST_S
        if stretch.is_minor and stretch.wait.cause is WaitCause.NO_STORAGE:
            most_s += renewal_s  # hosts notice at a renewal that storage has gone or returned
        return stretch.to_s - stretch.from_s <= most_s

    def weight(stretch: Stretch) -> tuple[bool, float]:
        return stretch.wait.cause is not WaitCause.NO_ANSWER, stretch.to_s - stretch.from_s

    longest = max(stretches, key=weight)
    kept = [it for it in stretches if it is longest or not is_sliver(it)]
    edges_s = [stretches[0].from_s, *(it.from_s for it in kept[1:]), stretches[-1].to_s]
    return [it._replace(from_s=edges_s[k], to_s=edges_s[k + 1]) for k, it in enumerate(kept)]


def clipped(stretches: Sequence[Stretch], from_s: float, to_s: float) -> list[Stretch]:
    """Return the stretches of a period. The outer ones are cut or extended to its ends."""
    edges_s = [-math.inf, *(it.from_s for it in stretches[1:]), math.inf]
    parts = (
        it._replace(from_s=max(edges_s[k], from_s), to_s=min(edges_s[k + 1], to_s))
        for k, it in enumerate(stretches)
    )
    return [part for part in parts if part.from_s < part.to_s]
